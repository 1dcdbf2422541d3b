/** The cursor in a recording, and the playback that moves it. Seeking never runs the simulator. */
import { partitionPoint } from '../../../machines/basics/arrays.js';
import type { Interval } from '../../components/timelineTypes.js';
import {
  type RecordedEvent,
  type RecordedFault,
  type RecordedMessage,
  type Recording,
  type ServerState,
} from '../recording.js';

/** The playback speeds that the user can choose, in real ms per virtual ms. */
export const slowdowns = [500, 100, 50, 20, 5, 1] as const;

/** The most real time that one animation frame may advance, in ms. Slower frames slow playback. */
const frameMsMax = 100;

export class Player {
  recording: Recording;
  ms = 0;
  /** The index of the last event that has happened. Several events can share one time. */
  index = 0;
  slowdown = 20;
  /** Whether the timeline and single-stepping skip the heartbeats that changed nothing. */
  foldsHeartbeats = true;
  isPlaying = false;
  /** While true, playback waits for a new recording. */
  isWaiting = false;
  /** The part of the run that the timeline shows. */
  range = initialRange();
  /** Set by `playTo`: the position at which playback stops, and the playback speed until then. */
  #target: { readonly ms: number; readonly index: number; readonly slowdown: number } | undefined;
  #animationFrameId = 0;
  readonly #onChange: () => void;

  constructor(recording: Recording, onChange: () => void) {
    this.recording = recording;
    this.#onChange = onChange;
  }

  get servers(): readonly ServerState[] {
    return this.recording.events[this.index]!.servers;
  }

  /** The index of the latest event that `foldsHeartbeats` does not hide. */
  get shownIndex(): number {
    let { index } = this;
    while (this.#isHidden(this.recording.events[index]!)) index--;
    return index;
  }

  get activeFaults(): RecordedFault[] {
    return this.recording.faults.filter(({ at, healedAt }) => at <= this.ms && this.ms < healedAt);
  }

  get messagesInFlight(): RecordedMessage[] {
    return this.recording.messages.filter(
      ({ sentAt, dueAt, lostAfter = 1 }) =>
        sentAt <= this.ms && this.ms < sentAt + (dueAt - sentAt) * lostAfter,
    );
  }

  /** Moves the cursor. The visible range follows it, unless `keepsRange` is set. */
  seek(ms: number, { index = -1, keepsRange = false } = {}): void {
    const { events, endMs } = this.recording;
    this.ms = Math.min(endMs, Math.max(0, ms));
    this.index = index >= 0 ? index : partitionPoint(events, ({ at }) => at <= this.ms) - 1;
    if (!keepsRange)
      this.#keepCursorVisible(this.range.fromMs, this.range.toMs - this.range.fromMs);
    this.#onChange();
  }

  /** Moves to the next or previous event, and pauses there. */
  step(direction: 1 | -1): void {
    this.pause();
    const { events } = this.recording;
    const isBetweenEvents = direction < 0 && events[this.index]!.at < this.ms;
    let index = isBetweenEvents ? this.index : this.index + direction;
    while (events[index] !== undefined && this.#isHidden(events[index]!)) index += direction;
    this.seek(events[index]?.at ?? direction * Number.POSITIVE_INFINITY, {
      index: events[index] === undefined ? -1 : index,
    });
  }

  zoom(factor: number): void {
    const { fromMs, toMs } = this.range;
    const widestMs = Math.max(initialRange().toMs, this.recording.endMs);
    const spanMs = Math.min(widestMs, Math.max(20, (toMs - fromMs) * factor));
    this.#keepCursorVisible(this.ms - ((this.ms - fromMs) * spanMs) / (toMs - fromMs), spanMs);
    this.#onChange();
  }

  play(): void {
    this.pause();
    this.isPlaying = true;
    let lastMs: number | undefined;
    const onFrame = (nowMs: number) => {
      this.#animationFrameId = requestAnimationFrame(onFrame);
      const elapsedMs = Math.min(frameMsMax, nowMs - (lastMs ?? nowMs));
      lastMs = nowMs;
      if (!this.isWaiting) this.#advance(elapsedMs);
    };
    this.#animationFrameId = requestAnimationFrame(onFrame);
    this.#onChange();
  }

  /** Plays up to `ms` within a few seconds, and pauses there. Jumps if `ms` has already passed. */
  playTo(ms: number, index: number): void {
    this.pause();
    if (ms <= this.ms || prefersReducedMotion()) return this.seek(ms, { index });
    this.play();
    this.#target = { ms, index, slowdown: Math.min(60, 2_500 / (ms - this.ms)) };
  }

  pause(): void {
    cancelAnimationFrame(this.#animationFrameId);
    this.isPlaying = false;
    this.#target = undefined;
    this.#onChange();
  }

  #advance(elapsedMs: number): void {
    const target = this.#target ?? { ms: this.recording.endMs, index: -1, slowdown: this.slowdown };
    const ms = this.ms + elapsedMs / target.slowdown;
    if (ms < target.ms) return this.seek(ms);
    this.seek(target.ms, { index: target.index });
    // Pause, unless playback is waiting for the recording of an extended run.
    if (!this.isWaiting) this.pause();
  }

  #isHidden({ isIdle }: RecordedEvent): boolean {
    return isIdle && this.foldsHeartbeats;
  }

  /** Shifts the visible range as little as possible to keep the cursor away from its edges. */
  #keepCursorVisible(wantedFromMs: number, spanMs: number): void {
    const clampedFromMs = Math.min(
      this.ms - spanMs * 0.1,
      Math.max(this.ms - spanMs * 0.7, wantedFromMs),
    );
    const fromMs = Math.max(0, Math.min(clampedFromMs, this.recording.endMs - spanMs * 0.97));
    this.range = { fromMs, toMs: fromMs + spanMs };
  }
}

export function prefersReducedMotion(): boolean {
  return matchMedia('(prefers-reduced-motion: reduce)').matches;
}

/** Returns the initial visible range: about 1 ms per pixel, so that arrows visibly slant. */
export function initialRange(): Interval {
  return { fromMs: 0, toMs: Math.min(1_000, innerWidth * 1.2) };
}
