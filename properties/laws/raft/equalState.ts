/**
 * Two servers that have applied the same entries return the same results and have the same state
 * (§2). State Machine Safety compares the entries; this invariant compares what the state machines
 * and session tables compute from them.
 */
import type { Applied } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

export const equalState: Law = {
  name: 'Equal State',
  sentence: 'Two servers that apply the same entry get the same result and the same state.',
  watch: () => new EqualStateWatch(),
};

type Outcome = Applied['outcome'];

interface Answered {
  readonly outcome: Outcome;
  readonly server: ServerId;
}

class EqualStateWatch implements Watch {
  readonly sometimes = {
    'an entry was answered by two servers': 0,
    'the states of two servers were compared': 0,
  };
  /** The first result for each index, and the server that produced it. */
  readonly #answered: Answered[] = [];
  /** The first state digest seen at each applied index. */
  readonly #held = new Map<number, { readonly server: ServerId; readonly digest: string }>();

  applied(server: ServerId, { entry, outcome }: Applied): string | undefined {
    const { index } = entry;
    const first = this.#answered[index];
    if (first === undefined) {
      this.#answered[index] = { outcome, server };
      return undefined;
    }
    if (first.server !== server) this.sometimes['an entry was answered by two servers']++;
    if (isSame(first.outcome, outcome)) return undefined;
    const [is, was] = [outcome, first.outcome].map((one) => JSON.stringify(one));
    return `${server} got result ${is} for entry ${index}, but ${first.server} got ${was}`;
  }

  stateSeen(server: ServerId, index: number, digest: string): string | undefined {
    const first = this.#held.get(index);
    if (first === undefined) {
      this.#held.set(index, { server, digest });
      return undefined;
    }
    if (first.server !== server) this.sometimes['the states of two servers were compared']++;
    if (first.digest === digest) return undefined;
    return `after entry ${index}, ${server} has a different state than ${first.server}`;
  }
}

/** Whether two outcomes are equal, with a fast path for primitive results. */
function isSame(one: Outcome, other: Outcome): boolean {
  if (one.type === 'done' && other.type === 'done' && one.value === other.value) {
    return one.index === other.index;
  }
  return JSON.stringify(one) === JSON.stringify(other);
}
