/**
 * Linearizability (Herlihy and Wing 1990): some total order of all client operations explains every
 * result. That order must place each operation between its call and its response. The whole history
 * is checked at the end of a run. The order of the log is tried first, and then the general
 * checker. If that exceeds its limits, a separate violation is reported.
 */

import type { Law } from '../../../sim/law.js';
import {
  checkLinearizable,
  defaultLimits,
  type Limits,
  withoutAbsentResults,
} from '../../../sim/linearizability/checkLinearizable.js';
import type { Model } from '../../../sim/linearizability/model.js';
import { isDone } from '../../../sim/linearizability/operation.js';
import type { Verdict } from '../../../sim/linearizability/verdict.js';
import type { Operation } from '../../../sim/run.js';
import { LogWitness } from './logWitness.js';

/** Returns two invariants: the history is linearizable, and the check ends within `limits`. */
export function linearizability<S, I, O>(
  model: Model<S, I | undefined, O>,
  limits: Limits = defaultLimits,
): readonly Law[] {
  const verdicts = new WeakMap<readonly Operation[], Verdict>();
  const verdictOf: VerdictOf = (history, witness) => {
    const cached = verdicts.get(history);
    if (cached !== undefined) return cached;
    // A query without a response has no result and no effect, so it can be dropped.
    const relevantOperations = history.filter((item) => item.kind === 'command' || isDone(item));
    const operations = withoutAbsentResults(relevantOperations, model) as readonly Operation<
      I,
      O
    >[];
    const order = witness?.orderOf(operations, model);
    const verdict: Verdict =
      order === undefined
        ? checkLinearizable(operations, model, limits)
        : { verdict: 'linearizable', order };
    verdicts.set(history, verdict);
    return verdict;
  };
  return [linearizabilityLaw(verdictOf), decidabilityLaw(verdictOf)];
}

type VerdictOf = (history: readonly Operation[], witness?: LogWitness) => Verdict;

function linearizabilityLaw(verdictOf: VerdictOf): Law {
  return {
    name: 'Linearizability',
    sentence: 'One total order of all operations explains every result that clients received.',
    watch() {
      const sometimes = {
        'a history was linearizable': 0,
        'operations overlapped': 0,
        'a result revealed an operation of unknown outcome': 0,
      };
      const witness = new LogWitness();
      return {
        sometimes,
        commandSeen: (index, command, atMs) => witness.add(index, command, atMs),
        ended(history) {
          const verdict = verdictOf(history, witness);
          if (verdict.verdict === 'violated') return verdict.explanation;
          if (verdict.verdict === 'undecided') return undefined;
          sometimes['a history was linearizable']++;
          if (hasOverlap(history)) sometimes['operations overlapped']++;
          const includesUnknown = verdict.order.length > history.filter(isDone).length;
          if (includesUnknown) sometimes['a result revealed an operation of unknown outcome']++;
          return undefined;
        },
      };
    },
  };
}

/** The name under which a run fails if its history could not be decided. */
export const undecidedLawName = 'Linearizability (undecided)';

/** Returns the invariant that the history is decided. `reasonOf` says why it is not. */
export function undecidedLaw(reasonOf: (history: readonly Operation[]) => string | undefined): Law {
  return {
    name: undecidedLawName,
    sentence: 'The linearizability check finishes within its limits.',
    watch: () => ({ sometimes: {}, ended: reasonOf }),
  };
}

function decidabilityLaw(verdictOf: VerdictOf): Law {
  return undecidedLaw((history) => {
    const verdict = verdictOf(history);
    if (verdict.verdict !== 'undecided') return undefined;
    return `the check gave up after ${verdict.states} states`;
  });
}

function hasOverlap(history: readonly Operation[]): boolean {
  let latestReturnMs = Number.NEGATIVE_INFINITY;
  for (const { called, returned = Number.POSITIVE_INFINITY } of history) {
    if (called < latestReturnMs) return true;
    latestReturnMs = Math.max(latestReturnMs, returned);
  }
  return false;
}
