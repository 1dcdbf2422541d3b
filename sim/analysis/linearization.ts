/** Computes the linearization point of each operation in a history, for display. */
import { checkLinearizable } from '../linearizability/checkLinearizable.js';
import type { Model } from '../linearizability/model.js';
import { isDone, linearizationPointsOf } from '../linearizability/operation.js';
import { firstInvalidStep, orderByWitness, type Witness } from '../linearizability/witness.js';
import type { Operation } from '../run.js';

export interface Linearization {
  readonly verdict: 'linearizable' | 'violated' | 'undecided';
  /** The linearization point of each operation, in virtual ms, by index in the history. */
  readonly moments: ReadonlyMap<number, number>;
  /** The history indexes of the operations that cannot follow the longest valid order. */
  readonly stuckAt: readonly number[];
  /** Explains a violation in one line. */
  readonly explanation?: string;
}

/** The checker's limit on search states. It is low, so that generating a page takes about 1 s. */
const statesMax = 100_000;

/** Checks a history, and returns the linearization points of the longest valid order. */
export function linearizationOf(
  history: readonly Operation[],
  model: Model<any, any, any>,
  witness?: Witness<any, any>,
): Linearization {
  const proposed = witness && orderByWitness(history, model, witness).order;
  if (proposed !== undefined && firstInvalidStep(history, model, proposed) === undefined)
    return {
      verdict: 'linearizable',
      moments: linearizationPointsOf(history, proposed),
      stuckAt: [],
    };
  // A query without a result cannot affect the verdict.
  const indexes = [...history.keys()].filter(
    (index) => history[index]!.kind === 'command' || isDone(history[index]! as never),
  );
  const relevantOperations = indexes.map((index) => history[index]!);
  const verdict = checkLinearizable(relevantOperations as never[], model, { states: statesMax });
  if (verdict.verdict === 'undecided') {
    return { verdict: 'undecided', moments: new Map(), stuckAt: [] };
  }
  const order = verdict.verdict === 'violated' ? verdict.longest : verdict.order;
  const moments = linearizationPointsOf(
    history,
    order.map((position) => indexes[position]!),
  );
  if (verdict.verdict === 'linearizable') return { verdict: 'linearizable', moments, stuckAt: [] };
  const { explanation } = verdict;
  const stuckAt = verdict.stuckAt.map((position) => indexes[position]!);
  return { verdict: 'violated', moments, stuckAt, explanation };
}
