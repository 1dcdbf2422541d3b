/**
 * Two servers that have applied the same entries return the same results and have the same state
 * (§2). State Machine Safety compares the entries; this invariant compares what the state machines
 * and session tables compute from them.
 */

import { DeferredResult } from '../../../actors/applying/slicing.js';
import type { Applied } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { valueText } from '../../../sim/clients/formatValue.js';
import type { Law, Watch } from '../../../sim/law.js';
import { resultKey } from '../../../sim/valueKey.js';

export const equalState: Law = {
  name: 'Equal State',
  sentence: 'Two servers that apply the same entry get the same result and the same state.',
  watch: () => new EqualStateWatch(),
};

type Outcome = Applied['outcome'];

class EqualStateWatch implements Watch {
  readonly sometimes = {
    'two servers’ results of an entry were compared': 0,
    'the states of two servers were compared': 0,
  };
  /** For each log index, the first result that any server produced, and that server. */
  readonly #firstResults: { outcome: Outcome; server: ServerId }[] = [];
  /** The first state digest seen at each applied index. */
  readonly #firstDigests = new Map<number, { server: ServerId; digest: string }>();

  applied(server: ServerId, { entry, outcome }: Applied): string | undefined {
    const { index } = entry;
    const first = this.#firstResults[index];
    if (first === undefined) {
      this.#firstResults[index] = { outcome, server };
      return undefined;
    }
    if (first.server !== server) this.sometimes['two servers’ results of an entry were compared']++;
    if (isSameOutcome(first.outcome, outcome)) return undefined;
    const [actual, expected] = [outcome, first.outcome].map(valueText);
    return `${server} got result ${actual} for entry ${index}, but ${first.server} got ${expected}`;
  }

  stateSeen(server: ServerId, index: number, digest: string): string | undefined {
    const first = this.#firstDigests.get(index);
    if (first === undefined) {
      this.#firstDigests.set(index, { server, digest });
      return undefined;
    }
    if (first.server !== server) this.sometimes['the states of two servers were compared']++;
    if (first.digest === digest) return undefined;
    return `after entry ${index}, ${server} has a different state than ${first.server}`;
  }
}

/** Whether two outcomes are equal, with a fast path for primitives and bytes. */
function isSameOutcome(a: Outcome, b: Outcome): boolean {
  if (a.type === 'done' && b.type === 'done' && a.value === b.value) return a.index === b.index;
  // Skip lazily computed results: only the server that the client waits on computes them.
  if ([a, b].some((item) => item.type === 'done' && item.value instanceof DeferredResult))
    return true;
  if (a.type === 'done' && b.type === 'done' && a.value instanceof Uint8Array)
    return a.index === b.index && b.value instanceof Uint8Array && isSameBytes(a.value, b.value);
  // An answer may be encoded only when it is read, unless it comes from a snapshot.
  if (a.type === 'answered' && b.type === 'answered') {
    const [{ index, threw, bytes }, other] = [a.answer, b.answer];
    return index === other.index && threw === other.threw && isSameBytes(bytes, other.bytes);
  }
  return resultKey(a) === resultKey(b);
}

function isSameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, n) => byte === b[n]);
}
