/**
 * A clock whose wall time does not jump. A ten-minute expiry takes about ten minutes even if the
 * machine's clock is set meanwhile: time follows the monotonic clock, and is slewed until it
 * matches the wall clock again.
 */
import type { Clock } from './clock.js';

/** Differences up to this size, such as NTP corrections, are followed at once; in ms. */
const followedMs = 20;
/** A difference above this size is reported as a jump; in ms. */
export const jumpMinMs = 1_000;
/** Rate at which larger differences are corrected: half an hour takes ten hours. */
const slewRate = 0.05;
/** Cap on the interval between two readings that counts towards slewing, in ms. */
const lookMaxMs = 1_000;

export interface SteadyClock extends Clock {
  /** Lead of the underlying wall clock over this clock, in ms. */
  readonly aheadMs: number;
  /**
   * Sets this clock to `wallMs`, a more trustworthy time from the cluster. Does nothing if the
   * difference is at most `jumpMinMs`.
   */
  goOnFrom(wallMs: number): void;
}

/**
 * Wraps `clock` so that its wall time is slewed. Calls `onJump` once per jump, with its size in ms.
 * A jump above `jumpMaxMs` is treated as a wrongly set date, and is not followed at all.
 */
export function steadyClock(
  clock: Clock,
  jumpMaxMs: number,
  jumped: (ms: number) => void,
): SteadyClock {
  let lookedMs = clock.monotonicMs();
  let offsetMs = clock.wallMs() - lookedMs;
  let isApart = false;
  return {
    monotonicMs: () => clock.monotonicMs(),
    schedule: (ms, run) => clock.schedule(ms, run),
    defer: (run) => clock.defer(run),
    crowd: () => clock.crowd?.() ?? 0,
    get aheadMs() {
      return clock.wallMs() - clock.monotonicMs() - offsetMs;
    },
    goOnFrom(wallMs) {
      const apartMs = wallMs - clock.monotonicMs() - offsetMs;
      if (Math.abs(apartMs) <= jumpMinMs) return;
      offsetMs += apartMs;
      isApart = true;
    },
    wallMs() {
      const wallMs = clock.wallMs();
      const nowMs = clock.monotonicMs();
      const apartMs = wallMs - nowMs - offsetMs;
      const sizeMs = Math.abs(apartMs);
      const slewMs = Math.min(sizeMs, Math.min(nowMs - lookedMs, lookMaxMs) * slewRate);
      lookedMs = nowMs;
      if (sizeMs <= followedMs) {
        offsetMs += apartMs;
        isApart = false;
        return wallMs;
      }
      if (sizeMs > jumpMinMs && !isApart) {
        isApart = true;
        jumped(Math.round(apartMs));
      }
      if (sizeMs <= jumpMaxMs) offsetMs += Math.sign(apartMs) * slewMs;
      return Math.floor(nowMs + offsetMs);
    },
  };
}
