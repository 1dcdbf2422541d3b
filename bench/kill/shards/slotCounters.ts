/**
 * The counter workload: clients increment one counter per slot. An acknowledged INCR must count
 * exactly once. An INCR with unknown outcome may count at most once, and a rejected INCR must not
 * count.
 */
import { sleep } from '../../../cli/polling.js';
import { keySlot, slotCount } from '../../../services/platform/redis/protocol/keySlot.js';
import { draw } from '../../../sim/random.js';
import { outcomeTypeOf } from '../appending/appender.js';
import type { KillOptions } from '../killOptions.js';
import { randomStreams } from '../randomStreams.js';
import { violationLine } from '../verify.js';
import type { ClientWorkload } from './reconnectingClients.js';

export type IncrementOutcome =
  { readonly type: 'done'; readonly value: number } | { readonly type: 'notDone' | 'unknown' };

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
  readonly #returnedValues: Set<number>[] = counterKeys.map(() => new Set());
  readonly #unknownCounts = new Uint32Array(slotCount);
  /** A description of each case in which INCR returned the same value twice for one counter. */
  readonly #duplicates: string[] = [];
  readonly counts = { done: 0, notDone: 0, unknown: 0 };

  record(slot: number, outcome: IncrementOutcome): void {
    this.counts[outcome.type]++;
    if (outcome.type === 'unknown') this.#unknownCounts[slot]!++;
    if (outcome.type !== 'done') return;
    const returnedValues = this.#returnedValues[slot]!;
    if (returnedValues.has(outcome.value))
      this.#duplicates.push(`${counterKeys[slot]} = ${outcome.value}`);
    returnedValues.add(outcome.value);
  }

  /** Checks the final `values`, indexed by slot, and returns a line for each violated guarantee. */
  verify(values: readonly number[]): readonly string[] {
    const wrongCounters = values.flatMap((value, slot) => {
      const min = this.#returnedValues[slot]!.size;
      const max = min + this.#unknownCounts[slot]!;
      if (min <= value && value <= max) return [];
      return [`${counterKeys[slot]} is ${value}; expected ${min} to ${max}`];
    });
    const casesByGuarantee = {
      'every counter is exact': wrongCounters,
      'each value is returned once': this.#duplicates,
    };
    return Object.entries(casesByGuarantee).flatMap(([guarantee, cases]) =>
      cases.length === 0 ? [] : violationLine(guarantee, cases),
    );
  }
}

/** Returns the workload of clients that increment random counters through random servers. */
export function counterWorkload(
  counters: SlotCounters,
  { seed, pauseMs }: KillOptions,
  onAcknowledged: () => void,
): ClientWorkload {
  return {
    clientCount: 64,
    drawServer: (client, connection) => draw(seed, randomStreams.server, client, connection),
    async send(redis, client, connection, request) {
      const slot = draw(seed, randomStreams.key, client, connection, request) % counterKeys.length;
      const value = await redis.incr(counterKeys[slot]!).catch((error: unknown) => {
        counters.record(slot, { type: outcomeTypeOf(error) });
        throw error;
      });
      counters.record(slot, { type: 'done', value });
      onAcknowledged();
      if (pauseMs > 0) await sleep(pauseMs);
    },
  };
}
