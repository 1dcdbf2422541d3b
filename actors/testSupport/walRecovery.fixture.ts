/** Runs recovery on variants of the sample log and summarizes the outcome as a string. */
import { StoreDamaged } from '../store/logStore.js';
import { recoverLog, type SegmentContents } from '../store/wal/walRecovery.js';
import {
  type History,
  identity,
  recordHistory,
  recoveredText,
  smallLog,
} from './walHistory.fixture.js';

export const segmentBytes = 4608;
export const history = recordHistory(smallLog, segmentBytes);
export const { batches, segments } = history;
export const lastBatch = batches.at(-1)!;
export const fullyRecovered = `${batches.length} batches`;
export const folder = 'place';

/** Returns the number of recovered batches and the torn position, or `refused` for corruption. */
export function recoveryOutcome(
  images: readonly SegmentContents[],
  log: History = history,
): string {
  try {
    const recovered = recoverLog(folder, identity, images);
    const text = recoveredText(recovered);
    const count = log.batches.findIndex(({ state }) => state === text) + 1;
    if (count === 0) return `invented ${text}`;
    return recovered.tornRange === undefined
      ? `${count} batches`
      : `${count} batches, cut at ${recovered.tornRange.segment}:${recovered.tornRange.from}`;
  } catch (error) {
    if (!(error instanceof StoreDamaged)) throw error;
    const isHelpful =
      /^place\/wal-\d{10}\.log$/.test(error.file) &&
      error.message.startsWith(`${error.file}, byte ${error.offset}: `) &&
      error.message.includes('. Keep a copy of the folder, then restore it');
    return isHelpful ? 'refused' : `refused with: ${error.message}`;
  }
}

export function recoveryError(images: readonly SegmentContents[]): string {
  try {
    recoverLog(folder, identity, images);
  } catch (error) {
    return (error as Error).message;
  }
  return 'none';
}

export function withChangedSegment(
  number: number,
  change: (bytes: Uint8Array) => Uint8Array,
): SegmentContents[] {
  return segments.map((segment) =>
    segment.number === number ? { number, bytes: change(segment.bytes) } : segment,
  );
}

/** Collects mismatches, for tests with thousands of cases in which `expect` would be too slow. */
export class Mismatches {
  readonly #messages: string[] = [];

  compare(actual: string, expected: string, label: string): void {
    if (actual !== expected) this.#messages.push(`${label}: ${actual} instead of ${expected}`);
  }

  /** The first 20 mismatches. */
  get messages(): readonly string[] {
    return this.#messages.slice(0, 20);
  }
}
