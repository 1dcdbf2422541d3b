/**
 * Checks the history of Redis clients against a single, sequential store. The whole keyspace is one
 * object, so linearizability of this history is strict serializability of its transactions.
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
import { maxOf } from '../../machines/arrays.js';
import { keySlot } from '../../services/kv/store/keySlot.js';
import type { Linearization } from '../../sim/analysis/linearization.js';
import { checkLinearizable } from '../../sim/linearizability/checkLinearizable.js';
import type { Model } from '../../sim/linearizability/model.js';
import { linearizationPointsOf, type Operation } from '../../sim/linearizability/operation.js';
import type { Verdict } from '../../sim/linearizability/verdict.js';
import { blockingStepsOf } from './blockingSteps.js';
import {
  findGuidedOrder,
  type GuidedStep,
  independentComponents,
  replyTimesOf,
} from './guidedSearch.js';
import type { KvOperation } from './kvClients.js';
import { blockingOf, bodyOf, keysOf, kvCommands, runCommand } from './kvCommands.js';
import type { Words } from './model/command.js';
import type { ModelStore } from './model/values.js';
import { ObservedValues, tokenNamesIn } from './observedValues.js';
import type { Execution } from './portCalls.js';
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
   * Maps each unique test value ("token") in an applied entry to when it first appeared, if known.
   * A write never took effect if it has no reply and none of its values is in this map.
   */
  readonly loggedTokens: ReadonlyMap<string, number | undefined>;
  /** Estimates when the cluster executed an operation. It only guides the search. */
  readonly executionOf?: (operation: KvOperation) => Execution | undefined;
  /**
   * The checker gives up as `undecided` after copying this many entries of model states. The
   * default takes a few seconds to reach.
   */
  readonly workMax?: number;
  /**
   * If set, each set of operations that shares no slot with the others is checked separately, with
   * this limit instead of `workMax`. A hard set then cannot hide a violation in an easy one.
   */
  readonly componentWorkMax?: number | undefined;
}

/**
 * The state of the model: the value of each key, plus bookkeeping entries ("marks") for TTLs, WATCH
 * and request order. The name of a mark contains a space, unlike a key.
 */
type State = ReadonlyMap<string, string>;

interface Step extends GuidedStep {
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
/** The most states that one search may visit. A typical history needs a few hundred. */
const statesMax = 3_000;
/**
 * Limits the total work of checking one history, counted in entries copied from model states.
 * `statesMax` is not enough: there may be dozens of searches, and a state may try dozens of steps.
 */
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
  const steps = new StepBuilder(history, keys, options).build();
  const outputs = steps.map(({ output }) => output);
  const observed = new ObservedValues(history, outputs);
  const { workMax, componentWorkMax } = options;
  if (componentWorkMax === undefined)
    return linearizationOf(steps, checkWithinBudget(steps, observed, workMax));
  const results = independentComponents(steps).map((part) =>
    linearizationOf(
      part,
      checkWithinBudget(part, observed, componentWorkMax) ??
        checkWithinBudget(part, observed, componentWorkMax, searchExhaustively),
    ),
  );
  const withVerdict = (wanted: string) => results.find(({ verdict }) => verdict === wanted);
  const moments = new Map(results.flatMap((result) => [...result.moments]));
  const linearizable = { verdict: 'linearizable', moments, stuckAt: [] } as const;
  return withVerdict('violated') ?? withVerdict('undecided') ?? linearizable;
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
  search = searchForOrder,
): Verdict | undefined {
  let work = 0;
  const step: typeof model.step = (state, input, output) => {
    work += state.size + 1;
    if (work > workMax) throw new WorkLimitExceeded();
    const next = model.step(state, input, output) as Map<string, string> | false;
    return next && observed.allows(state, next, output) && next;
  };
  try {
    return search(steps, { ...model, step });
  } catch (error) {
    if (error instanceof WorkLimitExceeded) return undefined;
    throw error;
  }
}

function searchExhaustively(steps: readonly StepOperation[], prunedModel: typeof model): Verdict {
  return checkLinearizable(steps, prunedModel, { states: statesMax });
}

function searchForOrder(steps: readonly StepOperation[], prunedModel: typeof model): Verdict {
  const guidedVerdict = (stateLimits: readonly number[]): Verdict | undefined => {
    const order = findGuidedOrder(steps, prunedModel, stateLimits);
    return order && { verdict: 'linearizable', order };
  };
  // The heuristic search can only find a valid order. Proving a violation takes the full search.
  const verdict = guidedVerdict([statesMax / 4]) ?? searchExhaustively(steps, prunedModel);
  if (verdict.verdict === 'undecided') return guidedVerdict([statesMax, 5 * statesMax]) ?? verdict;
  if (verdict.verdict !== 'violated') return verdict;
  // Search again without pruning, so that the explanation names the impossible read, not a write.
  const unprunedVerdict = checkLinearizable(steps, model, { states: statesMax / 10 });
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

const encoder = new TextEncoder();

export function slotOfKey(key: string): number {
  return keySlot(encoder.encode(key));
}

class StepBuilder {
  readonly #history: readonly KvOperation[];
  readonly #keys: readonly string[];
  readonly #options: KvCheckOptions;
  readonly #steps: StepOperation[] = [];
  readonly #replyTimes: ReturnType<typeof replyTimesOf>;
  /** The latest completed step of each connection on each slot. */
  readonly #latestSteps = new Map<string, StepOperation>();
  /** For each command that set an expiry (by id), the latest time at which it is due, in ms. */
  readonly #dueMs = new Map<string, number>();
  /** The WATCH operations whose transaction may have committed. */
  readonly #relevantWatches: ReadonlySet<KvOperation>;

  constructor(history: readonly KvOperation[], keys: readonly string[], options: KvCheckOptions) {
    this.#history = history;
    this.#keys = keys;
    this.#options = options;
    this.#replyTimes = replyTimesOf(history);
    const watches = history.flatMap((item) => (item.outcome === 'notDone' ? [] : item.watches));
    const isKept = ({ outcome, commands }: KvOperation) =>
      outcome === 'done' && !keysOf(commands).some((key) => options.lostKeys.has(key));
    this.#relevantWatches = new Set(watches.filter(isKept));
  }

  build(): readonly StepOperation[] {
    for (const [index, operation] of this.#history.entries()) {
      if (operation.outcome === 'notDone' || this.#wasNeverLogged(operation)) continue;
      const name = nameOf(operation);
      if (name === 'WATCH') this.#addWatch(index, operation);
      else if (name === 'FLUSHALL' || isListing(operation)) this.#addForEachKey(index, operation);
      else if (blockingOf(operation.commands)) this.#addBlocking(index, operation);
      else if (name === 'MULTI' || name in kvCommands) this.#addCommands(index, operation);
    }
    return this.#steps;
  }

  #wasNeverLogged({ outcome, input = '' }: KvOperation): boolean {
    const tokens = outcome === 'unknown' ? tokenNamesIn(input) : [];
    return tokens.length > 0 && !tokens.some((token) => this.#options.loggedTokens.has(token));
  }

  /** Returns the time by which all of an operation's written values had appeared in a log. */
  #loggedMsOf({ input = '' }: KvOperation): number | undefined {
    const times = tokenNamesIn(input).flatMap((name) => this.#options.loggedTokens.get(name) ?? []);
    return times.length === 0 ? undefined : maxOf(times);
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
    for (const [position, words] of commands.entries()) this.#addExpiry(index, position, words);
  }

  #addExpiry(index: number, position: number, [name, ...args]: Words): void {
    const ttlMs = kvCommands[name!]!.ttlMs?.(args);
    if (ttlMs === undefined) return;
    const { client, called, returned, outcome } = this.#history[index]!;
    const [key, commandId] = [args[0]!, `${index}.${position}`];
    if (outcome === 'done') this.#dueMs.set(commandId, returned! + ttlMs);
    const lifetimeMinMs = this.#options.hasSteadyClocks
      ? ttlMs * (1 - clockDriftFraction) - skewErrorMs
      : 0;
    const run = (store: Store) => (store.expiryOf(key) === commandId ? +store.delete(key) : 0);
    const input = newStep(index, [key], run, `the expiry of ${key}`);
    this.#steps.push({
      client,
      input,
      called: called + Math.max(0, lifetimeMinMs),
      outcome: 'unknown',
    });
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
    const loggedMs = this.#loggedMsOf(operation);
    const input = {
      ...newStep(index, keys, run, text ?? operation.input!),
      isReadOnly,
      loggedMs,
      calledMs: called,
      endedMs: operation.returned ?? Number.POSITIVE_INFINITY,
      ...this.#replyTimes.get(operation),
      isDoubtful: outcome !== 'done' && loggedMs === undefined,
      execution: this.#options.executionOf?.(operation),
    };
    const step: StepOperation = isKnown
      ? { client, input, called, returned, output: output!, outcome }
      : { client, input, called, outcome: 'unknown' };
    this.#steps.push(step);
    if (this.#options.isOrdered) this.#enforceOrder(step, operation);
    return input;
  }

  #enforceOrder(step: StepOperation, operation: KvOperation): void {
    const { input, called, outcome } = step;
    for (const slot of input.slots) {
      const name = `${operation.connection} ${slot}`;
      const earlierStep = this.#latestSteps.get(name);
      const isSameOperation = earlierStep?.input.index === input.index;
      if (earlierStep !== undefined && earlierStep.returned! >= called && !isSameOperation) {
        const mark = `order ${this.#steps.length} ${slot}`;
        earlierStep.input.grants.push(mark);
        input.needs.push(mark);
      }
      // Later requests need not follow a SCAN, since they are sent before its remaining pages.
      if (outcome === 'done' && nameOf(operation) !== 'SCAN') this.#latestSteps.set(name, step);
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
  const traits = {
    isReadOnly: false,
    isDoubtful: false,
    loggedMs: undefined,
    execution: undefined,
    calledMs: 0,
    endedMs: Number.POSITIVE_INFINITY,
    readyMs: 0,
    turnMs: 0,
  };
  return { index, keys, slots, ...traits, needs: [], grants: [], run, toJSON: () => text };
}

function flush(store: Store, key: string): 'OK' {
  store.delete(key);
  return 'OK';
}
