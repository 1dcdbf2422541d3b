/**
 * The counter workload: clients increment one counter per slot. An acknowledged INCR must count
 * exactly once, one with unknown outcome at most once, and a rejected one never.
 */
import { keySlot, slotCount } from '../../../services/kv/store/keySlot.js';
import { violationLine } from '../brokenLine.js';

/** The outcome of an INCR, with the returned value if it was acknowledged. */
export type IncrementOutcome =
  | { readonly type: 'done'; readonly value: number }
  | { readonly type: 'notDone' | 'unknown' };

/** One key per slot, indexed by slot. */
export const counterKeys: readonly string[] = (() => {
  const keys: string[] = [];
  let foundCount = 0;
  for (let i = 0; foundCount < slotCount; i++) {
    const key = `count:${i}`;
    const bytes = new TextEncoder().encode(key);
    const slot = keySlot(bytes, 0, bytes.length);
    if (keys[slot] !== undefined) continue;
    keys[slot] = key;
    foundCount++;
  }
  return keys;
})();

export class SlotCounters {
  /** The values that INCR returned, by slot. */
  readonly #returnedValues: Set<number>[] = counterKeys.map(() => new Set());
  readonly #unknownCounts = new Uint32Array(slotCount);
  /** Values that INCR returned more than once. */
  readonly #duplicates: string[] = [];
  readonly counts = { done: 0, notDone: 0, unknown: 0 };

  record(slot: number, outcome: IncrementOutcome): void {
    this.counts[outcome.type]++;
    if (outcome.type === 'unknown') this.#unknownCounts[slot]!++;
    if (outcome.type !== 'done') return;
    const returned = this.#returnedValues[slot]!;
    if (returned.has(outcome.value))
      this.#duplicates.push(`${counterKeys[slot]} = ${outcome.value}`);
    returned.add(outcome.value);
  }

  /** Checks the final `values`, indexed by slot, and returns a line for each violated guarantee. */
  verify(values: readonly number[]): readonly string[] {
    const wrongCounters = values.flatMap((value, slot) => {
      const min = this.#returnedValues[slot]!.size;
      const max = min + this.#unknownCounts[slot]!;
      if (min <= value && value <= max) return [];
      return [`${counterKeys[slot]} is ${value}; expected ${min} to ${max}`];
    });
    return [
      ...(wrongCounters.length === 0
        ? []
        : [violationLine('every counter is exact', wrongCounters)]),
      ...(this.#duplicates.length === 0
        ? []
        : [violationLine('each value is returned once', this.#duplicates)]),
    ];
  }
}
