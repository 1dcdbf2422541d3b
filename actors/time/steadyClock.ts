/**
 * A clock whose wall time does not jump. A ten-minute expiry takes about ten minutes even if the
 * machine's clock is set meanwhile: time follows the monotonic clock, and is slewed until it
 * matches the wall clock again.
 */
import type { Clock } from './clock.js';

/** If this clock is within this many ms of the wall clock, it is set to the wall clock at once. */
const instantCorrectionMsMax = 20;
/** A difference from the wall clock of more than this many ms is reported as a jump. */
export const jumpMinMs = 1_000;
/**
 * Gradual clock correction, in ms per elapsed ms. It applies to differences above
 * `instantCorrectionMsMax`. At this rate, correcting a 30-minute difference takes ten hours.
 */
const slewRate = 0.05;
/** One gradual clock correction (see `slewRate`) covers at most this much elapsed time, in ms. */
const slewIntervalMsMax = 1_000;

export interface SteadyClock extends Clock {
  /** How far the underlying wall clock is ahead of this clock, in ms. */
  aheadMs(): number;
  /** Sets this clock to the cluster's time `wallMs`, if they differ by more than `jumpMinMs`. */
  setWallTime(wallMs: number): void;
}

/**
 * Wraps `clock` so that its wall time is corrected gradually instead of jumping. Calls `onJump`
 * once per jump, with its size in ms. A jump above `jumpMaxMs` is treated as a wrongly set date,
 * and is not followed at all.
 */
export function steadyClock(
  clock: Clock,
  jumpMaxMs: number,
  onJump: (ms: number) => void,
): SteadyClock {
  let lastReadMs = clock.monotonicMs();
  let offsetMs = clock.wallMs() - lastReadMs;
  let isSkewed = false;
  return {
    monotonicMs: () => clock.monotonicMs(),
    schedule: (ms, run) => clock.schedule(ms, run),
    defer: (run) => clock.defer(run),
    crowd: () => clock.crowd?.() ?? 0,
    aheadMs: () => clock.wallMs() - clock.monotonicMs() - offsetMs,
    setWallTime(wallMs) {
      const skewMs = wallMs - clock.monotonicMs() - offsetMs;
      if (Math.abs(skewMs) <= jumpMinMs) return;
      offsetMs += skewMs;
      isSkewed = true;
    },
    wallMs() {
      const wallMs = clock.wallMs();
      const nowMs = clock.monotonicMs();
      const skewMs = wallMs - nowMs - offsetMs;
      const absoluteSkewMs = Math.abs(skewMs);
      const slewMs = Math.min(
        absoluteSkewMs,
        Math.min(nowMs - lastReadMs, slewIntervalMsMax) * slewRate,
      );
      lastReadMs = nowMs;
      if (absoluteSkewMs <= instantCorrectionMsMax) {
        offsetMs += skewMs;
        isSkewed = false;
        // Entries and messages store whole milliseconds.
        return Math.floor(wallMs);
      }
      if (absoluteSkewMs > jumpMinMs && !isSkewed) {
        isSkewed = true;
        onJump(Math.round(skewMs));
      }
      if (absoluteSkewMs <= jumpMaxMs) offsetMs += Math.sign(skewMs) * slewMs;
      return Math.floor(nowMs + offsetMs);
    },
  };
}
