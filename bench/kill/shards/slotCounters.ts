/**
 * The counter workload: clients increment one counter per slot. An acknowledged INCR must count
 * exactly once, one with unknown outcome at most once, and a rejected one never.
 */
import { keySlot, slotCount } from '../../../services/kv/store/keySlot.js';
import { brokenLine } from '../brokenLine.js';

/** The outcome of an INCR, with the returned value if it was acknowledged. */
export type Counted =
  | { readonly type: 'done'; readonly value: number }
  | { readonly type: 'notDone' | 'unknown' };

/** One key per slot, indexed by slot. */
export const counterKeys: readonly string[] = (() => {
  const keys: string[] = [];
  let found = 0;
  for (let number = 0; found < slotCount; number++) {
    const key = `count:${number}`;
    const bytes = new TextEncoder().encode(key);
    const slot = keySlot(bytes, 0, bytes.length);
    if (keys[slot] !== undefined) continue;
    keys[slot] = key;
    found++;
  }
  return keys;
})();

export class SlotCounters {
  /** The values that INCR returned, by slot. */
  readonly #answered: Set<number>[] = counterKeys.map(() => new Set());
  readonly #unknown = new Uint32Array(slotCount);
  /** Values that INCR returned more than once. */
  readonly #twice: string[] = [];
  readonly counts = { done: 0, notDone: 0, unknown: 0 };

  count(slot: number, counted: Counted): void {
    this.counts[counted.type]++;
    if (counted.type === 'unknown') this.#unknown[slot]!++;
    if (counted.type !== 'done') return;
    const answered = this.#answered[slot]!;
    if (answered.has(counted.value)) this.#twice.push(`${counterKeys[slot]} = ${counted.value}`);
    answered.add(counted.value);
  }

  /** Checks the final `values`, indexed by slot, and returns a line for each violated guarantee. */
  verify(values: readonly number[]): readonly string[] {
    const wrong = values.flatMap((value, slot) => {
      const least = this.#answered[slot]!.size;
      const most = least + this.#unknown[slot]!;
      if (least <= value && value <= most) return [];
      return [`${counterKeys[slot]} is ${value}; expected ${least} to ${most}`];
    });
    return [
      ...(wrong.length === 0 ? [] : [brokenLine('every counter is exact', wrong)]),
      ...(this.#twice.length === 0 ? [] : [brokenLine('each value is returned once', this.#twice)]),
    ];
  }
}
