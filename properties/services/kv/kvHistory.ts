/**
 * Checks the history of Redis clients against a single, sequential store. The whole keyspace is one
 * object, so linearizability of this history is strict serializability of its transactions.
 *
 * The order of the logs is tried first (`sim/linearizability/witness.ts`). Only if it does not
 * explain the replies does the general checker search for another order.
 *
 * Each operation becomes steps of the model:
 * - A command or a transaction is one step. KEYS, SCAN and FLUSHALL are one step for each key.
 * - A blocking command is one step for each key that it tries (`blockingSteps.ts`).
 * - A time to live adds an optional step that deletes the key, no earlier than it is due.
 * - WATCH sets a mark that a write to the key removes, and a successful EXEC needs its marks. EXEC
 *   may abort without a cause.
 * - Pipelined requests on one slot must take effect in their order. The earlier request sets a mark
 *   that the later one needs.
 */
import { encoder } from '../../../actors/wire/utf8.js';
import { keySlot } from '../../../services/platform/redis/protocol/keySlot.js';
import type { Linearization } from '../../../sim/analysis/linearization.js';
import { checkLinearizable } from '../../../sim/linearizability/checkLinearizable.js';
import type { Model } from '../../../sim/linearizability/model.js';
import { linearizationPointsOf, type Operation } from '../../../sim/linearizability/operation.js';
import type { Verdict } from '../../../sim/linearizability/verdict.js';
import {
  type Commit,
  firstInvalidStep,
  orderByWitness,
  type Witness,
  type WitnessResult,
} from '../../../sim/linearizability/witness.js';
import { blockingStepsOf } from './blockingSteps.js';
import { labelOf } from './keyLabels.js';
import type { KvOperation } from './kvClients.js';
import { blockingOf, bodyOf, keysOf, kvCommands, runCommand } from './kvCommands.js';
import type { Words } from './model/command.js';
import type { ModelStore } from './model/values.js';
import { ObservedValues, tokenNamesIn } from './observedValues.js';
import { isError, type RespValue } from './respClient.js';

export interface KvCheckOptions {
  /** Whether pipelined requests on one slot must keep their order. */
  readonly isOrdered: boolean;
  /** Whether no wall clock jumped during the run. Only then is the time of an expiry checked. */
  readonly hasSteadyClocks: boolean;
  /**
   * The time from which the cluster counts as settled, in ms. Reads that begin from then on must
   * not see a key that expired long ago.
   */
  readonly settledMs: number;
  /** Maps each key whose group may have been lost to the time of that loss. */
  readonly lostKeys: ReadonlyMap<string, number>;
  /**
   * The unique test values ("tokens") in the applied entries. A write never took effect if it has
   * no reply and none of its values is in this set.
   */
  readonly loggedTokens: ReadonlySet<string>;
  /** How the logs changed the keys (`keyChanges.ts`). Without it, the checker must search. */
  readonly commits?: readonly Commit[];
  /**
   * The checker gives up as `undecided` after copying this many entries of model states. The
   * default takes a few seconds to reach.
   */
  readonly workMax?: number;
}

/**
 * The state of the model: the value of each key, plus bookkeeping entries ("marks") for TTLs, WATCH
 * and request order. The name of a mark contains a space, unlike a key.
 */
type State = ReadonlyMap<string, string>;

interface Step {
  readonly keys: readonly string[];
  readonly slots: readonly number[];
  readonly index: number;
  readonly isReadOnly: boolean;
  /** The marks (flags in the model's state) that must be set before the step can run. */
  readonly needs: string[];
  /** The marks (flags in the model's state) that the step sets when it runs. */
  readonly grants: string[];
  /** Applies the step and returns its reply, or undefined if the step is impossible. */
  readonly run: (store: Store) => RespValue | undefined;
  /** Returns the text that stands for the step in the report of a violation. */
  readonly toJSON: () => string;
}

type StepOperation = Operation<Step, RespValue>;

/** Because clocks drift, a key may expire early by this fraction of its time to live. */
const clockDriftFraction = 0.1;
/** A key may expire this many ms early, because a shard move only estimates the clock skew. */
const skewErrorMs = 20;
/** Once the cluster has settled, a key must be gone at most this many ms after it expires. */
const overdueMs = 1_000;
/** The most states that one search may visit. */
const statesMax = 15_000;
/** Limits the work of one search, counted in entries copied from model states. */
const defaultWorkMax = 10_000_000;

class WorkLimitExceeded extends Error {}

class Store implements ModelStore {
  readonly state: Map<string, string>;
  /** The id of the running command. An expiry is stored with the id of the command that set it. */
  commandId = '';

  constructor(state: State) {
    this.state = new Map(state);
  }

  get(key: string): string | undefined {
    return this.state.get(key);
  }

  update(key: string, value: string, isWatched = true): void {
    this.state.set(key, value);
    if (isWatched) this.#invalidateWatches(key);
  }

  delete(key: string): boolean {
    if (!this.state.delete(key)) return false;
    this.persist(key);
    this.#invalidateWatches(key);
    return true;
  }

  expire(key: string): void {
    this.state.set(`ttl ${key}`, this.commandId);
  }

  persist(key: string): boolean {
    return this.state.delete(`ttl ${key}`);
  }

  /** Returns the id of the command that gave the key its expiry. */
  expiryOf(key: string): string | undefined {
    return this.state.get(`ttl ${key}`);
  }

  #invalidateWatches(key: string): void {
    for (const name of this.state.keys())
      if (name.startsWith(`watch ${key} `)) this.state.delete(name);
  }
}

const model: Model<State, Step, RespValue> = {
  initial: new Map(),
  step(state, { needs, grants, run }, output) {
    if (!needs.every((mark) => state.has(mark))) return false;
    const store = new Store(state);
    const reply = run(store);
    if (reply === undefined) return false;
    if (output !== undefined) {
      if (JSON.stringify(reply) !== JSON.stringify(output)) return false;
      for (const mark of needs) store.state.delete(mark);
    }
    for (const mark of grants) store.state.set(mark, '');
    return store.state;
  },
  footprint: ({ slots }) => slots,
  isReadOnly: ({ isReadOnly }) => isReadOnly,
  canonical: (state) =>
    Array.from(state, ([name, value]) => `${name}=${value}`)
      .sort()
      .join('\n'),
  answer(state, { needs, run }) {
    const missingMark = needs.find((mark) => !state.has(mark));
    if (missingMark === undefined) return run(new Store(state)) ?? null;
    return missingMark.startsWith('watch') ? 'aborted by WATCH' : 'ahead of an earlier request';
  },
};

/** Checks a history for linearizability. The result includes when each operation took effect. */
export function checkKvHistory(
  history: readonly KvOperation[],
  options: KvCheckOptions,
): Linearization {
  const keys = [...new Set(history.flatMap(({ commands }) => keysOf(commands)))];
  for (const [index, operation] of history.entries()) {
    const explanation = validateListing(operation, keys);
    if (explanation !== undefined)
      return { verdict: 'violated', moments: new Map(), stuckAt: [index], explanation };
  }
  const builder = new StepBuilder(history, keys, options);
  const steps = builder.build();
  const { workMax, commits } = options;
  const results = independentComponents(steps).map((part): Linearization => {
    const { order, stuckAt } = commits ? followWitness(part, commits, builder.ttlsMs) : {};
    if (order !== undefined && stuckAt === undefined)
      return linearizationOf(part, { verdict: 'linearizable', order });
    const outputs = steps.map(({ output }) => output);
    const observed = new ObservedValues(history, outputs);
    const result = linearizationOf(part, checkWithinBudget(part, observed, workMax));
    if (result.verdict !== 'undecided' || stuckAt === undefined) return result;
    const { input, client, called, returned, output } = part[stuckAt]!;
    const explanation =
      `${input.toJSON()} of client ${client} from ${called} to ${returned} ms returned ` +
      `${JSON.stringify(output)}. The order of the logs does not explain that, and the search ` +
      'for another order gave up.';
    return { ...result, stuckAt: [input.index], explanation };
  });
  const withVerdict = (wanted: string) => results.find(({ verdict }) => verdict === wanted);
  const moments = new Map(results.flatMap((result) => [...result.moments]));
  const linearizable = { verdict: 'linearizable', moments, stuckAt: [] } as const;
  return withVerdict('violated') ?? withVerdict('undecided') ?? linearizable;
}

/** Partitions the steps into independent sets, such that no two sets share a slot. */
function independentComponents(steps: readonly StepOperation[]): readonly StepOperation[][] {
  let slotSets: (readonly number[])[] = [];
  for (const { slots } of steps.map(({ input }) => input)) {
    const sharesSlot = (set: readonly number[]) => slots.some((slot) => set.includes(slot));
    const merged = new Set([...slotSets.filter(sharesSlot).flat(), ...slots]);
    slotSets = [...slotSets.filter((set) => !sharesSlot(set)), [...merged]];
  }
  return slotSets.map((set) => steps.filter(({ input }) => set.includes(input.slots[0]!)));
}

const isWatchMark = (mark: string): boolean => mark.startsWith('watch ');

/** The model for proposing an order. It ignores WATCH, and a step leaves its marks in place. */
const lenientModel: typeof model = {
  ...model,
  step(state, step, output) {
    if (!step.needs.every((mark) => isWatchMark(mark) || state.has(mark))) return false;
    return model.step(state, { ...step, needs: [] }, output);
  },
};

/** Orders the steps as the logs did. Unless `stuckAt` is set, the order has been verified. */
function followWitness(
  steps: readonly StepOperation[],
  allCommits: readonly Commit[],
  ttlsMs: ReadonlyMap<string, number>,
): WitnessResult {
  const keys = new Set(steps.flatMap(({ input }) => input.keys));
  const ttlOf = (state: State, key: string) => ttlsMs.get(state.get(`ttl ${key}`) ?? '');
  const labelIn = (state: State, key: string) => {
    const store = new Store(new Map(state.has(key) ? [[key, state.get(key)!]] : []));
    return labelOf(key, (words) => runCommand(store, words), ttlOf(state, key));
  };
  const witness: Witness<State, Step> = {
    commits: allCommits
      .map(({ atMs, changes }) => ({ atMs, changes: changes.filter(({ part }) => keys.has(part)) }))
      .filter(({ changes }) => changes.length > 0),
    partsOf: (step) => step.keys,
    changesOf: (step, before, after) =>
      [...new Set(step.keys)].flatMap((key) => {
        if (before.get(key) === after.get(key) && ttlOf(before, key) === ttlOf(after, key))
          return [];
        const label = labelIn(after, key);
        return label === labelIn(before, key) ? [] : { part: key, label };
      }),
  };
  let repairCount = 0;
  const follow = (constraints: Constraints): WitnessResult => {
    const { narrowedSteps, predecessors } = constraints;
    const result = orderByWitness(narrowedSteps, lenientModel, { ...witness, predecessors });
    if (result.stuckAt !== undefined) return result;
    const stuckAt = firstInvalidStep(steps, model, result.order);
    if (stuckAt === undefined) return result;
    for (const repair of watchRepairsOf(constraints, result.order, stuckAt)) {
      if (repairCount++ >= steps.length) break;
      const repaired = follow(repair);
      if (repaired.stuckAt === undefined) return repaired;
    }
    return { ...result, stuckAt };
  };
  return follow({ narrowedSteps: steps, predecessors: new Map() });
}

/** Restrictions on the order that the witness proposes. */
interface Constraints {
  /** The steps, some with a later time of their call. */
  readonly narrowedSteps: readonly StepOperation[];
  readonly predecessors: ReadonlyMap<number, readonly number[]>;
}

/**
 * Finds the write that has broken a WATCH of the step `exec`, and returns the constraints that
 * could each avoid that. The logs do not show when a WATCH ran, so it may follow the write, unless
 * it had returned by then. The write may follow the EXEC. An EXEC without a reply may also have
 * aborted, which is expressed as a step that must follow itself. Finally, another write may have
 * made the change, so the WATCH is tried at the moment of its reply.
 */
function watchRepairsOf(
  { narrowedSteps: steps, predecessors }: Constraints,
  order: readonly number[],
  exec: number,
): readonly Constraints[] {
  const inOrder = (earlier: number, later: number): Constraints => ({
    narrowedSteps: steps,
    predecessors: new Map(predecessors).set(later, [...(predecessors.get(later) ?? []), earlier]),
  });
  const marks = steps[exec]!.input.needs.filter(isWatchMark);
  let [state, nowMs] = [model.initial, 0];
  for (const index of order.slice(0, order.indexOf(exec))) {
    const { input, output, called, returned = Number.POSITIVE_INFINITY } = steps[index]!;
    const next = model.step(state, input, output) as State;
    const mark = marks.find((name) => state.has(name) && !next.has(name));
    [state, nowMs] = [next, Math.max(nowMs, called)];
    if (mark === undefined) continue;
    const watch = steps.findIndex((step) => step.input.grants.includes(mark));
    const lateWatch = { ...steps[watch]!, called: steps[watch]!.returned! };
    const hasReturned = lateWatch.called < nowMs;
    const mayDelay = !hasReturned && steps[watch]!.called < lateWatch.called;
    return [
      ...(hasReturned ? [] : [inOrder(index, watch)]),
      ...(steps[exec]!.outcome === 'done' ? [] : [inOrder(exec, exec)]),
      ...(returned < steps[exec]!.called ? [] : [inOrder(exec, index)]),
      ...(mayDelay ? [{ narrowedSteps: steps.with(watch, lateWatch), predecessors }] : []),
    ];
  }
  return [];
}

function linearizationOf(
  steps: readonly StepOperation[],
  verdict: Verdict | undefined,
): Linearization {
  if (verdict === undefined || verdict.verdict === 'undecided')
    return { verdict: 'undecided', moments: new Map(), stuckAt: [] };
  const indexOf = (step: number) => steps[step]!.input.index;
  const order = verdict.verdict === 'violated' ? verdict.longest : verdict.order;
  const points = [...linearizationPointsOf(steps, order)].toReversed();
  const moments = new Map(points.map(([step, ms]) => [indexOf(step), ms]));
  if (verdict.verdict === 'linearizable') return { verdict: 'linearizable', moments, stuckAt: [] };
  const { explanation, stuckAt } = verdict;
  return { verdict: 'violated', moments, stuckAt: stuckAt.slice(0, 1).map(indexOf), explanation };
}

/** Checks the steps for linearizability. Returns undefined if the work exceeds `workMax`. */
function checkWithinBudget(
  steps: readonly StepOperation[],
  observed: ObservedValues,
  workMax = defaultWorkMax,
): Verdict | undefined {
  let work = 0;
  const step: typeof model.step = (state, input, output) => {
    work += state.size + 1;
    if (work > workMax) throw new WorkLimitExceeded();
    const next = model.step(state, input, output) as Map<string, string> | false;
    return next && observed.allows(state, next, output) && next;
  };
  try {
    return searchForOrder(steps, { ...model, step });
  } catch (error) {
    if (error instanceof WorkLimitExceeded) return undefined;
    throw error;
  }
}

function searchForOrder(steps: readonly StepOperation[], prunedModel: typeof model): Verdict {
  const verdict = checkLinearizable(steps, prunedModel, { states: statesMax });
  if (verdict.verdict !== 'violated') return verdict;
  // Search again without pruning, so that the explanation names the impossible read, not a write.
  const unprunedVerdict = checkLinearizable(steps, model, { states: statesMax / 50 });
  return unprunedVerdict.verdict === 'violated' ? unprunedVerdict : verdict;
}

const nameOf = ({ commands }: KvOperation) => commands[0]![0]!;
const isListing = (operation: KvOperation) => ['KEYS', 'SCAN'].includes(nameOf(operation));

/** Checks that KEYS or SCAN has returned only keys of the workload, and none twice. */
function validateListing(operation: KvOperation, keys: readonly string[]): string | undefined {
  const { input, client, called, output, outcome } = operation;
  if (!isListing(operation) || outcome !== 'done') return undefined;
  const isValid =
    Array.isArray(output) &&
    new Set(output).size === output.length &&
    output.every((key) => keys.includes(key));
  if (isValid) return undefined;
  return `${input} of client ${client} at ${called} ms returned ${JSON.stringify(output)}`;
}

export function slotOfKey(key: string): number {
  return keySlot(encoder.encode(key));
}

class StepBuilder {
  /** The time to live of each command that sets one, by the command's id, in ms. */
  readonly ttlsMs = new Map<string, number>();
  readonly #history: readonly KvOperation[];
  readonly #keys: readonly string[];
  readonly #options: KvCheckOptions;
  readonly #steps: StepOperation[] = [];
  /** The steps of the latest completed request of each connection on each slot. */
  readonly #latestSteps = new Map<string, readonly StepOperation[]>();
  /** For each command that set an expiry (by id), the latest time at which it is due, in ms. */
  readonly #dueMs = new Map<string, number>();
  /** The WATCH operations whose transaction may have committed. */
  readonly #relevantWatches: ReadonlySet<KvOperation>;
  #orderMarkCount = 0;

  constructor(history: readonly KvOperation[], keys: readonly string[], options: KvCheckOptions) {
    this.#history = history;
    this.#keys = keys;
    this.#options = options;
    const watches = history.flatMap((item) => (item.outcome === 'notDone' ? [] : item.watches));
    const isKept = ({ outcome, commands }: KvOperation) =>
      outcome === 'done' && !keysOf(commands).some((key) => options.lostKeys.has(key));
    this.#relevantWatches = new Set(watches.filter(isKept));
  }

  build(): readonly StepOperation[] {
    for (const [index, operation] of this.#history.entries()) {
      if (operation.outcome === 'notDone' || this.#wasNeverLogged(operation)) continue;
      const [name, firstStep] = [nameOf(operation), this.#steps.length];
      if (name === 'WATCH') this.#addWatch(index, operation);
      else if (name === 'FLUSHALL' || isListing(operation)) this.#addForEachKey(index, operation);
      else if (blockingOf(operation.commands)) this.#addBlocking(index, operation);
      else if (name === 'MULTI' || name in kvCommands) this.#addCommands(index, operation);
      if (this.#options.isOrdered) this.#enforceOrder(this.#steps.slice(firstStep), operation);
      for (const [position, words] of bodyOf(operation.commands).entries())
        this.#addExpiry(index, position, words);
    }
    return this.#steps;
  }

  #wasNeverLogged({ outcome, input = '' }: KvOperation): boolean {
    const tokens = outcome === 'unknown' ? tokenNamesIn(input) : [];
    return tokens.length > 0 && !tokens.some((token) => this.#options.loggedTokens.has(token));
  }

  #addWatch(index: number, operation: KvOperation): void {
    if (!this.#relevantWatches.has(operation)) return;
    const step = this.#add(index, keysOf(operation.commands), () => 'OK', operation.output);
    for (const mark of this.#marksOf(operation)) step?.grants.push(mark);
  }

  #marksOf(watch: KvOperation): string[] {
    return keysOf(watch.commands).map((key) => `watch ${key} ${this.#history.indexOf(watch)}`);
  }

  #addForEachKey(index: number, operation: KvOperation): void {
    const { output, called } = operation;
    for (const key of this.#keys) {
      if (called >= (this.#options.lostKeys.get(key) ?? Number.POSITIVE_INFINITY)) continue;
      const run: Step['run'] = isListing(operation)
        ? (store) => (store.get(key) === undefined ? 'absent' : 'present')
        : (store) => flush(store, key);
      const listed = Array.isArray(output) && (output.includes(key) ? 'present' : 'absent');
      this.#add(index, [key], run, listed || output, `${operation.input}, for key ${key},`);
    }
  }

  #addBlocking(index: number, operation: KvOperation): void {
    const { commands } = operation;
    for (const { run, output, text } of blockingStepsOf(operation, index, blockingOf(commands)!))
      this.#add(index, keysOf(commands), run, output, text, output === null);
  }

  #addCommands(index: number, operation: KvOperation): void {
    const isTransaction = nameOf(operation) === 'MULTI';
    const commands = bodyOf(operation.commands);
    const watches = operation.watches.filter((watch) => this.#relevantWatches.has(watch));
    const output = normalizedOutputOf(operation);
    const keys = keysOf(commands);
    const isSettled = operation.called >= this.#options.settledMs && this.#options.hasSteadyClocks;
    const isOverdue = (store: Store, key: string) =>
      (this.#dueMs.get(store.expiryOf(key) ?? '') ?? Number.POSITIVE_INFINITY) + overdueMs <
      operation.called;
    const run = (store: Store) => {
      if (isSettled && keys.some((key) => isOverdue(store, key))) return undefined;
      const replies = commands.map((words, position) => {
        // As in Redis, a script in a transaction can be refused its first write for lack of memory.
        const reply = isTransaction && Array.isArray(output) ? output[position] : undefined;
        if (words[0]!.startsWith('EVAL') && isOutOfMemory(reply)) return reply!;
        store.commandId = `${index}.${position}`;
        return runCommand(store, words);
      });
      return isTransaction ? replies : replies[0];
    };
    const watchedKeys = watches.flatMap((watch) => keysOf(watch.commands));
    const step = this.#add(index, [...keys, ...watchedKeys], run, output);
    for (const mark of watches.flatMap((watch) => this.#marksOf(watch))) step?.needs.push(mark);
  }

  #addExpiry(index: number, position: number, [name, ...args]: Words): void {
    const ttlMs = kvCommands[name!]?.ttlMs?.(args);
    if (ttlMs === undefined) return;
    const { client, called, returned, outcome } = this.#history[index]!;
    const [key, commandId] = [args[0]!, `${index}.${position}`];
    this.ttlsMs.set(commandId, ttlMs);
    if (outcome === 'done') this.#dueMs.set(commandId, returned! + ttlMs);
    const lifetimeMinMs = this.#options.hasSteadyClocks
      ? ttlMs * (1 - clockDriftFraction) - skewErrorMs
      : 0;
    const run = (store: Store) => (store.expiryOf(key) === commandId ? +store.delete(key) : 0);
    const input = newStep(index, [key], run, `the expiry of ${key}`);
    this.#steps.push({
      client,
      input,
      called: this.#earliestExpiryMs(key, called, called + lifetimeMinMs),
      outcome: 'unknown',
    });
  }

  /**
   * Time advances during a transaction across groups: one group may show its writes before another
   * finds that a key has expired. Such an expiry takes effect as early as the transaction does.
   * This holds for every key in the slots that the transaction locks.
   */
  #earliestExpiryMs(key: string, setMs: number, dueMs: number): number {
    const transactions = this.#history.filter(({ commands, kind, outcome, returned = dueMs }) => {
      const mayEndLater =
        outcome === 'done' ? returned >= dueMs : kind === 'command' && returned >= setMs;
      const keys = outcome !== 'notDone' && mayEndLater ? keysOf(commands) : [];
      const slots = new Set(keys.map(slotOfKey));
      return slots.size > 1 && slots.has(slotOfKey(key));
    });
    const earliestMs = transactions.reduce((ms, { called }) => Math.min(ms, called), dueMs);
    return Math.max(setMs, earliestMs);
  }

  /** Adds a step of an operation, unless the step has neither an effect nor a known result. */
  #add(
    index: number,
    keys: readonly string[],
    run: Step['run'],
    output: RespValue | undefined,
    text?: string,
    changesNothing = false,
  ): Step | undefined {
    const operation = this.#history[index]!;
    const { client, kind, called, returned = called, outcome } = operation;
    const isAfterLoss = (key: string) =>
      returned >= (this.#options.lostKeys.get(key) ?? Number.POSITIVE_INFINITY);
    const isKnown = outcome === 'done' && !keys.some(isAfterLoss);
    if (!isKnown && (changesNothing || kind === 'query')) return undefined;
    // WATCH does not count as read-only, because its position decides which writes invalidate it.
    const isReadOnly = changesNothing || (kind === 'query' && nameOf(operation) !== 'WATCH');
    const input = { ...newStep(index, keys, run, text ?? operation.input!), isReadOnly };
    const step: StepOperation = isKnown
      ? { client, input, called, returned, ...(output !== undefined && { output }), outcome }
      : { client, input, called, outcome: 'unknown' };
    this.#steps.push(step);
    return input;
  }

  /** Makes every step of a request follow every step of the previous request on the same slot. */
  #enforceOrder(steps: readonly StepOperation[], operation: KvOperation): void {
    for (const slot of new Set(steps.flatMap(({ input }) => input.slots))) {
      const name = `${operation.connection} ${slot}`;
      const stepsOfSlot = steps.filter(({ input }) => input.slots.includes(slot));
      for (const earlier of this.#latestSteps.get(name) ?? []) {
        if (earlier.returned! < operation.called) continue;
        for (const { input } of stepsOfSlot) {
          const mark = `order ${this.#orderMarkCount++}`;
          earlier.input.grants.push(mark);
          input.needs.push(mark);
        }
      }
      const completed = stepsOfSlot.filter(({ outcome }) => outcome === 'done');
      // Later requests need not follow a SCAN, since they are sent before its remaining pages.
      if (completed.length > 0 && nameOf(operation) !== 'SCAN')
        this.#latestSteps.set(name, completed);
    }
  }
}

function isOutOfMemory(reply: RespValue | undefined): boolean {
  return reply !== undefined && isError(reply) && reply.error.startsWith('OOM ');
}

function normalizedOutputOf({ commands, output }: KvOperation): RespValue | undefined {
  const normalize = (reply: RespValue, position: number) =>
    kvCommands[bodyOf(commands)[position]?.[0] ?? '']?.normalize?.(reply) ?? reply;
  if (commands[0]![0] === 'MULTI') return Array.isArray(output) ? output.map(normalize) : output;
  return output === undefined ? undefined : normalize(output, 0);
}

function newStep(index: number, keys: readonly string[], run: Step['run'], text: string): Step {
  const slots = [...new Set(keys.map(slotOfKey))];
  return { index, keys, slots, isReadOnly: false, needs: [], grants: [], run, toJSON: () => text };
}

function flush(store: Store, key: string): 'OK' {
  store.delete(key);
  return 'OK';
}
