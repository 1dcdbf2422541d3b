/**
 * Checks a history for linearizability (Herlihy and Wing 1990): is there a sequential order of its
 * operations, each taking effect between its call and its return, in which a model of the object
 * gives the observed results?
 *
 * The algorithm is the backtracking search of Wing and Gong (1993) with the memoization of Lowe
 * (2017). If the model names a key for each operation, each key is checked separately.
 *
 * Parts:
 * - `model.ts`: the sequential specification. `register.ts`, `kv.ts`, `runningSum.ts` and
 *   `reducerModel.ts` implement it.
 * - `search.ts`: the search over one partition, with look-ahead pruning.
 * - `visited.ts`: the visited configurations.
 *
 * An operation with an unknown outcome may take effect at any time after its call, or never.
 * Configurations are compared exactly, so a hash collision cannot change a verdict. The problem is
 * NP-complete: a search that reaches `Limits.states` returns `undecided`.
 */

import { minOf } from '../../machines/basics/arrays.js';
import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import { valueText } from '../clients/formatValue.js';
import { checksResultOf, type Model } from './model.js';
import { isDone, linearizationPointsOf, type Operation } from './operation.js';
import { runningSum } from './runningSum.js';
import { LinearizationSearch, type SearchResult } from './search.js';
import type { Verdict, Violated } from './verdict.js';

export interface StuckOperation<S> {
  readonly index: number;
  readonly key: string | undefined;
  /** The length of the longest valid sequential order found, out of `total` operations. */
  readonly orderLength: number;
  readonly total: number;
  /** The model states in which the search tried the operation. */
  readonly states: readonly S[];
}

/** Values longer than this are shortened to the part where actual and expected first differ. */
const valueLengthMax = 60;
/** The number of characters shown before the first difference. */
const contextLength = 12;

export function explanationOf<S, I, O>(
  history: readonly Operation<I, O>[],
  model: Model<S, I, O>,
  { index, key, orderLength, total, states }: StuckOperation<S>,
): string {
  const { client, input, output, called, returned } = history[index]!;
  const keyPrefix = key === undefined || key === '' ? '' : `Key ${truncate(JSON.stringify(key))}: `;
  const inputText = truncate(toText(input));
  const expected = states.map((state) =>
    toText(model.answer === undefined ? state : model.answer(state, input)),
  );
  const offset = minOf(expected.map((other) => commonPrefixLength(toText(output), other)));
  const expectedText = [...new Set(expected.map((value) => excerpt(value, offset)))].join(' or ');
  const expectedLabel = model.answer === undefined ? 'the state is' : 'it would be';
  return (
    `${keyPrefix}${inputText} of client ${client} from ${called} to ${returned} ms ` +
    `returned ${excerpt(toText(output), offset)}. After the longest valid order ` +
    `(${orderLength} of ${total} operations), ${expectedLabel} ${expectedText}, ` +
    'and no operation that could still precede it explains its result.' +
    (mayNeedFalseState(history, model, states)
      ? ' A `step` that returns false rejects the result, so if false is a state of your model, ' +
        'wrap the state in an object, or use `reducerModel`.'
      : '')
  );
}

/** Whether a step returns false although it has no result to reject. */
function mayNeedFalseState<S, I, O>(
  history: readonly Operation<I, O>[],
  model: Model<S, I, O>,
  states: readonly S[],
): boolean {
  return history.some(({ input }) => {
    try {
      return states.slice(0, 2).some((state) => model.step(state, input) === false);
    } catch {
      return false; // The model needs a result, or the input is for another key.
    }
  });
}

function toText(value: unknown): string {
  return valueText(value) ?? String(value);
}

function truncate(value: string): string {
  return value.length <= valueLengthMax ? value : `${value.slice(0, valueLengthMax)}...`;
}

function commonPrefixLength(first: string, other: string): number {
  let i = 0;
  while (i < first.length && first[i] === other[i]) i++;
  return i;
}

/** Returns a short excerpt of `value` that starts just before `differenceOffset`. */
function excerpt(value: string, differenceOffset: number): string {
  const offset = value.length <= valueLengthMax ? 0 : Math.max(0, differenceOffset - contextLength);
  return `${offset > 0 ? '...' : ''}${truncate(value.slice(offset))}`;
}

/** Resource limits of a check. */
export interface Limits {
  /** The maximum number of search states that are stored while checking one key. */
  readonly states: number;
}

/**
 * The default limits. On a hard history, a million search states take a few hundred megabytes and
 * about ten seconds. Most histories need about one search state per operation.
 */
export const defaultLimits: Limits = { states: 1_000_000 };

const knownLimitsOptions: KnownOptions<Limits> = { states: true };

/**
 * Checks a history for linearizability, separately for each of the model's keys. Reports the first
 * key that has a violation.
 * @throws RangeError if an operation returned before it was called
 *
 * @example
 * ```ts
 * import { checkLinearizable, type Operation, reducerModel } from 'raftchart/sim';
 *
 * const model = reducerModel({
 *   initial: 0,
 *   apply: (count: number) => ({ state: count + 1, result: count + 1 }),
 * });
 * const increment = { kind: 'command', input: 1, outcome: 'done' } as const;
 * const history: Operation<number, number>[] = [
 *   { ...increment, client: 1, called: 0, returned: 1, output: 1 },
 *   { ...increment, client: 2, called: 2, returned: 3, output: 1 }, // A lost update.
 * ];
 * console.log(checkLinearizable(history, model).verdict); // violated
 * ```
 */
export function checkLinearizable<S, I, O>(
  history: readonly Operation<I, O>[],
  model: Model<S, I, O>,
  limits: Limits = defaultLimits,
): Verdict {
  assertKnownOptions('checkLinearizable', limits, knownLimitsOptions);
  for (const [i, operation] of history.entries()) assertReturnsAfterCall(operation, i);
  const recorded = withoutAbsentResults(history, model);
  const orders: number[][] = [];
  let undecidedStateCount: number | undefined;
  for (const [key, indexes] of partitionsOf(history, model)) {
    const partition = new Partition(recorded, indexes, model);
    const result = partition.search(limits.states);
    if (result.type === 'order') orders.push(partition.historyIndexesOf(result.order));
    else if (result.type === 'none') return partition.violationVerdict(result, key);
    else undecidedStateCount ??= result.states;
  }
  if (undecidedStateCount !== undefined)
    return { verdict: 'undecided', states: undecidedStateCount };
  return { verdict: 'linearizable', order: mergeOrders(history, orders) };
}

/**
 * Removes each undefined `output` that is no result. Either it was not recorded, or a machine lacks
 * a feature which the simulator assumes: a query that reveals its state, or commands that return
 * the default model's sum.
 */
export function withoutAbsentResults<T extends Operation<any, any> & { readonly kind?: string }>(
  history: readonly T[],
  model: Model<any, any, any>,
): readonly T[] {
  const isAssumed = ({ kind, input }: T): boolean =>
    kind === 'query' ? input === undefined : kind === 'command' && model === runningSum;
  const answeredKinds = new Set(
    history.filter((item) => isAssumed(item) && item.output !== undefined).map(({ kind }) => kind),
  );
  // A register that starts empty and stays empty has lost its writes.
  if (model.initial === undefined) answeredKinds.add('query');
  return history.map((operation) => {
    const isRecorded = operation.output !== undefined || operation.returnedUndefined === true;
    if (isRecorded && (!isAssumed(operation) || answeredKinds.has(operation.kind)))
      return operation;
    const { output: _, ...rest } = operation;
    return rest as T;
  });
}

function assertReturnsAfterCall({ called, returned = called }: Operation, i: number): void {
  if (called <= returned) return;
  const prefix = `operation ${i} of the history returned at ${returned}`;
  throw new RangeError(
    `${prefix}, but was called at ${called}: all times must be in ms of the same clock`,
  );
}

export function partitionsOf<S, I, O>(
  history: readonly Operation<I, O>[],
  model: Model<S, I, O>,
): Map<string | undefined, number[]> {
  const indexes = [...history.keys()].filter((i) => history[i]!.outcome !== 'notDone');
  const partitions = new Map<string | undefined, number[]>();
  for (const i of indexes) {
    const key = model.key?.(history[i]!.input);
    if (key === undefined) return new Map([[undefined, indexes]]);
    const partition = partitions.get(key);
    if (partition === undefined) partitions.set(key, [i]);
    else partition.push(i);
  }
  return partitions;
}

/** The operations on one key, which are checked together. */
class Partition<S, I, O> {
  readonly #history: readonly Operation<I, O>[];
  readonly #model: Model<S, I, O>;
  /** The history indexes of this key's operations. Those with an unknown outcome come last. */
  readonly #indexes: readonly number[];
  readonly #completedIndexes: readonly number[];
  readonly #unknownIndexes: readonly number[];

  constructor(
    history: readonly Operation<I, O>[],
    indexes: readonly number[],
    model: Model<S, I, O>,
  ) {
    this.#history = history;
    this.#model = model;
    const byCallTime = [...indexes].sort(
      (a, b) => history[a]!.called - history[b]!.called || a - b,
    );
    this.#completedIndexes = byCallTime.filter((index) => isDone(history[index]!));
    const unknown = byCallTime.filter((index) => !isDone(history[index]!));
    this.#unknownIndexes = unknown.filter((index) => this.#isObservable(index, indexes));
    this.#indexes = [...this.#completedIndexes, ...this.#unknownIndexes];
  }

  /** Whether any of `others` could observe the operation at `index`, whose outcome is unknown. */
  #isObservable(index: number, others: readonly number[]): boolean {
    const { input, called } = this.#history[index]!;
    return others.some((other) => {
      const observer = this.#history[other]!;
      if (other === index || (isDone(observer) && observer.returned! < called)) return false;
      if (this.#model.isShownBy?.(input, observer) ?? true) return true;
      // `isShownBy` takes an undefined result for an unknown one.
      const isUndefined = isDone(observer) && 'output' in observer && observer.output === undefined;
      return isUndefined && checksResultOf(this.#model, observer.input);
    });
  }

  search(statesMax: number): SearchResult<S> {
    const completed = this.#completedIndexes.map((index) => {
      const operation = this.#history[index]!;
      const { input, output, called } = operation;
      const returned = operation.returned!;
      return 'output' in operation
        ? { input, output, called, returned }
        : { input, called, returned };
    });
    const unknown = this.#unknownIndexes.map((index) => this.#history[index]!);
    return new LinearizationSearch(this.#model, completed, unknown, statesMax).run();
  }

  historyIndexesOf(operations: readonly number[]): number[] {
    return operations.map((operation) => this.#indexes[operation]!);
  }

  violationVerdict(
    { order, deadEnds }: Extract<SearchResult<S>, { type: 'none' }>,
    key: string | undefined,
  ): Violated {
    const [deadEnd] = deadEnds;
    const stuckAt = this.historyIndexesOf(deadEnd!.stuck);
    const longestOrder = this.historyIndexesOf(order);
    const total = this.#indexes.length;
    const explanation = explanationOf(this.#history, this.#model, {
      index: stuckAt[0]!,
      key,
      orderLength: longestOrder.length,
      total,
      states: deadEnds
        .filter(({ stuck }) => stuck[0] === deadEnd!.stuck[0])
        .map(({ state }) => state),
    });
    const partition = key !== undefined && { key };
    return { verdict: 'violated', ...partition, longest: longestOrder, stuckAt, explanation };
  }
}

/**
 * Merges the linearizations of the partitions. Each operation is placed at the earliest time that
 * its partition allows, which is never after the operation's return.
 */
function mergeOrders(history: readonly Operation[], orders: readonly number[][]): number[] {
  const points = orders.flatMap((order) => [...linearizationPointsOf(history, order)]);
  return points.sort(([, firstMs], [, secondMs]) => firstMs - secondMs).map(([index]) => index);
}
