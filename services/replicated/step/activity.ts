/**
 * Defines activities: side effects that the leader or a worker runs. Their outcomes are written to
 * the log and delivered to the machine as events.
 */
import { type AnyActorRef, type AnyEventObject, fromPromise, type PromiseActorLogic } from 'xstate';
import { systemRandom } from '../../../actors/basics/random.js';
import { assertKnownOptions, type KnownOptions } from '../../../machines/basics/knownOptions.js';
import { hostedActor } from '../../../machines/xstate/xstateInternals.js';
import { digestOf } from '../model/state/instance.js';
import { isAsyncFunction, isPromise } from '../model/synchronous.js';
import { localProgress, withHiddenField, withProgress } from './progress.js';

/** The argument of an activity's function, if it needs nothing of {@link ProgressCall}. */
export interface ActivityCall<I = unknown> {
  readonly input: I;
  /**
   * Aborts once the outcome of this call will be ignored. `signal.reason.code` says why:
   * `ACTIVITY_CANCELLED` (the state was exited, and no attempt follows), `ACTIVITY_REASSIGNED`
   * (another process may go on), `ACTIVITY_SUSPENDED` (the instance is paused or has failed),
   * `ACTIVITY_TIMEOUT`, or `ACTIVITY_OUTPUT` (its event or checkpoint cannot be stored).
   */
  readonly signal: AbortSignal;
  /**
   * A fencing token. Each run of an instance's activity gets a higher token than all earlier runs.
   * To block deposed leaders, a resource should reject tokens lower than the highest it has seen.
   * Outside a cluster the token is 0.
   */
  readonly token: number;
  /**
   * An idempotency key of at most 64 characters. It is the same for all attempts of one invocation,
   * and differs between invocations. Work that begins again after a restore is a new invocation.
   */
  readonly id: string;
  /** The number of this attempt, from 1. Attempts that were interrupted count too. */
  readonly attempt: number;
}

/**
 * The argument of an activity that reports progress. `C` is the type of its checkpoint. These three
 * fields are not enumerable, so `{ ...call }` lacks them.
 */
export interface ProgressCall<I = unknown, C = any> extends ActivityCall<I> {
  /** The last checkpoint that an earlier attempt of this invocation has saved. */
  readonly checkpoint: C | undefined;
  /**
   * Sends an event to the invoking machine. Events arrive in order, and before the outcome. With a
   * `checkpoint`, either both are stored or neither, so the next attempt can go on exactly there.
   *
   * Resolves once the event is committed, and rejects with `signal.reason` if the attempt is
   * aborted first. Awaiting it gives backpressure, and is optional.
   */
  readonly sendBack: (
    event: AnyEventObject,
    options?: { readonly checkpoint?: C },
  ) => Promise<void>;
  /** Like `sendBack` without an event. A checkpoint is data of at most 32 KiB as JSON. */
  readonly saveCheckpoint: (checkpoint: C) => Promise<void>;
}

/** The whole argument of an activity's function. These two fields are not enumerable either. */
export interface InstanceCall<I = unknown, C = any> extends ProgressCall<I, C> {
  /**
   * The name that the instance's machine has in `replicate`. Outside a cluster it is the `id` of
   * the root actor's machine.
   */
  readonly machine: string;
  /** The key of the instance. Outside a cluster it is the `id` of the root actor. */
  readonly key: string;
}

export type InvokingInstance = Pick<InstanceCall, 'machine' | 'key'>;

export type ActivityWork<O = unknown, I = unknown> = (call: ActivityCall<I>) => PromiseLike<O>;

export interface RetryOptions {
  /** The maximum number of failed attempts, or `Infinity`. `onError` receives the last error. */
  readonly attempts: number;
  /** The delay after the first failure, in ms. Default: 1,000. */
  readonly delayMs?: number;
  /** The factor by which the delay grows with each failure. Default: 2. */
  readonly factor?: number;
  /** The longest delay, in ms. Default: one minute, or `delayMs` if that is longer. */
  readonly delayMsMax?: number;
  /**
   * Shortens each delay by a random part of at most this fraction, from 0 to 1, so that jobs that
   * fail together do not retry together. It does not apply to `retryAfterMs`. Default: 0.
   */
  readonly jitter?: number;
  /**
   * Returns whether an error is worth another attempt. By default every error is. If this function
   * throws, the attempt is retried, and `onActionError` of `replicate` receives what it threw.
   */
  readonly when?: (error: any) => boolean;
}

export type AnyConcurrency<I = any> =
  number | { readonly key: (input: I) => string; readonly limit: number; readonly total?: number };

/** A rate limit. `I` is the input of the activity. */
export interface RateOptions<I = any> {
  /** The most attempts that start in any period: an integer up to a million. Groups share it. */
  readonly limit: number;
  /** The length of the sliding window, in ms. It is at most 366 days. */
  readonly periodMs: number;
  /**
   * Gives each key a limit of its own. If it throws or returns no string, `onError` gets
   * `ACTIVITY_KEY`. Default: one limit for all inputs.
   */
  readonly key?: (input: I) => string;
}

export interface ActivityOptions<Concurrency = number, I = any> {
  /**
   * Retries failed attempts with exponential backoff. An error with a number in its field
   * `retryAfterMs` sets the next delay itself. If any attempt may have had its effect, the error
   * that `onError` receives has `outcome: 'unknown'`.
   *
   * By default the first failure is final, unless an attempt may have had its effect. The activity
   * then gets ten attempts, after which its instance fails with `ACTIVITY_IN_DOUBT`.
   */
  readonly retry?: RetryOptions;
  /**
   * Fails an attempt after this many ms, with the code `ACTIVITY_TIMEOUT` and `outcome: 'unknown'`.
   * `Infinity` sets no limit. By default, an attempt that reports no progress for ten minutes is
   * aborted, and treated like one whose connection has broken.
   */
  readonly timeoutMs?: number;
  /**
   * How many calls a group runs at a time; the others start oldest first. The limit is shared by
   * all machines that invoke this activity. Default: 256 for each machine.
   *
   * With a `key`, a group runs `limit` calls for each key and `total` (default: 256) in all, and
   * the keys take turns. If `key` throws or returns no string, `onError` gets `ACTIVITY_KEY`.
   */
  readonly concurrency?: Concurrency;
  /**
   * Limits how often attempts start, in all machines that invoke this activity. The others wait,
   * oldest first, and use up neither a retry nor their timeout. An error's `retryAfterMs` pauses
   * all attempts of its key. Default: no limit.
   */
  readonly rate?: RateOptions<I>;
  /**
   * How many attempts may be interrupted by the loss of their leader or their worker, or
   * `Infinity`, so that work which kills its process does not kill one leader after another. Then
   * `onError` receives an error with the code `ACTIVITY_INTERRUPTED` and `outcome: 'unknown'`. A
   * transfer of leadership, as in a rolling restart, does not count, and a new checkpoint restarts
   * the count. By default, the instance fails with `ACTIVITY_IN_DOUBT` after five such attempts.
   */
  readonly interruptionsMax?: number;
  /**
   * Whether the activity waits while no worker is connected, instead of running on the leader. A
   * development server and a search ignore this. Default: false.
   */
  readonly workerOnly?: boolean;
}

export interface ActivityDefinition extends ActivityOptions<AnyConcurrency> {
  readonly work: (call: InstanceCall) => PromiseLike<unknown>;
}

/** The longest delay that the platform's timers support, in ms. */
const timerMsMax = 2 ** 31 - 1;
const hourMs = 3_600_000;

const definitionsByLogic = new WeakMap<object, ActivityDefinition>();

/**
 * Creates actor logic for `invoke`. In a replicated machine the leader runs `work` at least once:
 * if the leader crashes or steps down, the next one runs it again with the same `id` and a higher
 * token. Only the outcome of the latest run is applied. `onDone` receives the resolved value, which
 * must be serializable like a context. `onError` receives a copy of the thrown value. An `Error`
 * keeps the fields that are data, except its request, and `instanceof` recognizes its class.
 *
 * An attempt that hangs, or loses its connection or its process, may have had its effect. Unless
 * `options` set a limit for that, `onError` is not told: the attempt is repeated, and in the end
 * the instance fails and waits for an operator's `retry`.
 *
 * Outside a cluster it behaves like XState's `fromPromise`, and `options` have no effect.
 * `sendBack` then sends to the parent at once, and no checkpoint is kept.
 *
 * @example
 * ```ts
 * import { activity, createCluster, replicate } from 'raftchart';
 * import { createActor, setup, waitFor } from 'xstate';
 *
 * const charge = activity(async ({ id }) => `receipt ${id}`, { retry: { attempts: 3 } });
 * const order = setup({ actors: { charge } }).createMachine({
 *   initial: 'charging',
 *   states: { charging: { invoke: { src: 'charge', onDone: 'paid' } }, paid: {} },
 * });
 * const machines = replicate({ order });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const logic = machines.actor(cluster, 'order', '7');
 * await logic.start();
 * const { value } = await waitFor(createActor(logic).start(), (it) => it.matches('paid'));
 * console.log(value); // paid
 * await cluster.stop();
 * ```
 */
export function activity<O, I = unknown, C = any>(
  work: (call: InstanceCall<I, C>) => PromiseLike<O>,
  options: ActivityOptions<AnyConcurrency<NoInfer<I>>, NoInfer<I>> = {},
): PromiseActorLogic<O, I> {
  validateOptions(options);
  let prefix: string | undefined;
  const logic = fromPromise<O, I>(({ input, signal, self }) => {
    prefix ??= randomPrefix();
    const id = `${prefix}-${self.sessionId}`;
    const call = withInstance({ input, signal, token: 0, id, attempt: 1 }, localInstanceOf(self));
    return work(withProgress(call, localProgress(self, signal)));
  });
  definitionsByLogic.set(logic, { ...options, work: work as ActivityDefinition['work'] });
  return logic;
}

export function withInstance<T extends object>(
  call: T,
  { machine, key }: InvokingInstance,
): T & InvokingInstance {
  withHiddenField(call, 'machine', machine);
  return withHiddenField(call, 'key', key) as T & InvokingInstance;
}

/** Outside a cluster, the root actor takes the place of the instance. */
function localInstanceOf(actor: AnyActorRef): InvokingInstance {
  const parent = hostedActor.parentOf(actor);
  if (parent !== undefined) return localInstanceOf(parent);
  return { machine: actor.getSnapshot().machine?.id ?? '', key: actor.id };
}

/** The prefix gives activities outside a cluster distinct ids in each process. */
function randomPrefix(): string {
  const random = systemRandom();
  return [0, 1, 2].map(() => random.integer(2 ** 32, 'activity id').toString(36)).join('-');
}

const knownOptions: KnownOptions<ActivityOptions> = {
  retry: true,
  timeoutMs: true,
  concurrency: true,
  rate: true,
  interruptionsMax: true,
  workerOnly: true,
};

const knownRetryOptions: KnownOptions<RetryOptions> = {
  attempts: true,
  delayMs: true,
  factor: true,
  delayMsMax: true,
  jitter: true,
  when: true,
};

const knownConcurrencyOptions: KnownOptions<Exclude<AnyConcurrency, number>> = {
  key: true,
  limit: true,
  total: true,
};
const knownRateOptions: KnownOptions<RateOptions> = { limit: true, periodMs: true, key: true };

function validateOptions(options: ActivityOptions<AnyConcurrency>): void {
  assertKnownOptions('activity', options, knownOptions);
  assertKnownOptions('activity: retry', options.retry, knownRetryOptions);
  const { retry, timeoutMs, concurrency, interruptionsMax } = options;
  const { POSITIVE_INFINITY: infinity } = Number;
  if (timeoutMs !== infinity) assertInRange('timeoutMs', timeoutMs ?? 1, 1, timerMsMax);
  validateConcurrency(concurrency ?? 1);
  if (options.rate !== undefined) validateRate(options.rate);
  assertInRange('interruptionsMax', interruptionsMax ?? 1, 1, infinity);
  if (retry === undefined) return;
  if (isAsyncFunction(retry.when)) throw new TypeError('retry.when must be synchronous');
  assertInRange('retry.attempts', retry.attempts, 1, infinity);
  assertInRange('retry.delayMs', retry.delayMs ?? 0, 0, timerMsMax);
  assertInRange('retry.delayMsMax', retry.delayMsMax ?? 0, 0, timerMsMax);
  assertInRange('retry.factor', retry.factor ?? 1, 1, 1_000);
  assertInRange('retry.jitter', retry.jitter ?? 0, 0, 1);
}

function validateConcurrency(option: AnyConcurrency): void {
  if (typeof option !== 'object') return assertInRange('concurrency', option, 1, Infinity);
  assertKnownOptions('activity: concurrency', option, knownConcurrencyOptions);
  const { key, limit, total = 1 } = option;
  assertKeyFunction('concurrency.key', key);
  assertInRange('concurrency.limit', limit, 1, Infinity);
  assertInRange('concurrency.total', total, 1, Infinity);
}

function validateRate(option: RateOptions): void {
  if (Object(option) !== option)
    throw new TypeError('rate must be an object, such as { limit: 10, periodMs: 1000 }');
  assertKnownOptions('activity: rate', option, knownRateOptions);
  const { limit, periodMs, key } = option;
  if (key !== undefined) assertKeyFunction('rate.key', key);
  assertInRange('rate.limit', limit, 1, 1_000_000);
  if (!Number.isInteger(limit))
    throw new RangeError(`rate.limit: ${limit} is not an integer; change periodMs instead`);
  assertInRange('rate.periodMs', periodMs, 1, 366 * 24 * hourMs);
}

function assertKeyFunction(name: string, key: unknown): void {
  if (typeof key !== 'function' || isAsyncFunction(key))
    throw new TypeError(`${name} must be a synchronous function of the input`);
}

function assertInRange(name: string, value: unknown, min: number, max: number): void {
  if (typeof value === 'number' && value >= min && value <= max) return;
  const text = typeof value === 'string' ? JSON.stringify(value) : String(value);
  throw new RangeError(`${name}: ${text} is not a number from ${min} to ${max}`);
}

/**
 * Returns the delay before the next attempt in ms, or undefined if the error is final. If the
 * user's code throws, it has not declared the error final, so the usual delay applies. The jitter
 * is a hash of `id` and `failures`, so a simulated run can be replayed.
 */
export function retryDelayMs(
  retry: RetryOptions | undefined,
  failures: number,
  error: unknown,
  onThrown?: (thrown: unknown) => void,
  id = '',
): number | undefined {
  if (retry === undefined || failures >= retry.attempts) return undefined;
  try {
    if (!isRetried(retry, error)) return undefined;
    const retryAfterMs = retryAfterMsOf(error);
    if (retryAfterMs !== undefined) return Math.ceil(Math.min(retryAfterMs, timerMsMax));
  } catch (thrown) {
    onThrown?.(thrown);
  }
  const { delayMs = 1_000, factor = 2, delayMsMax = Math.max(delayMs, 60_000) } = retry;
  const growth = Math.min(factor ** (failures - 1), timerMsMax);
  const cut = ((retry.jitter ?? 0) * (digestOf(id, ` ${failures}`).low >>> 0)) / 2 ** 32;
  return Math.ceil(Math.min(delayMs * growth, delayMsMax) * (1 - cut));
}

function isRetried(retry: RetryOptions, error: unknown): boolean {
  const result: unknown = retry.when === undefined || retry.when(error);
  if (!isPromise(result)) return Boolean(result);
  // Nothing awaits the promise, so its rejection would end the process.
  result.then(undefined, () => {});
  throw new TypeError('retry.when returned a promise, but must be synchronous');
}

/** Returns how long an error pauses its rate key, in ms. One absurd value must not stop a key. */
export function pauseMsOf(rate: RateOptions | undefined, error: unknown): number {
  try {
    return Math.ceil(Math.min(retryAfterMsOf(error) ?? 0, Math.max(rate?.periodMs ?? 0, hourMs)));
  } catch {
    return 0;
  }
}

/** Throws if a getter of the error does. */
function retryAfterMsOf(error: unknown): number | undefined {
  const { retryAfterMs } = Object(error) as { readonly retryAfterMs?: unknown };
  return typeof retryAfterMs === 'number' && retryAfterMs >= 0 ? retryAfterMs : undefined;
}

/** Returns the last name in the source of an activity, which is a path if a child invokes it. */
export function logicNameOf(source: string): string {
  return source.startsWith('["') ? (JSON.parse(source) as string[]).at(-1)! : source;
}

export function activityDefinitionOf(logic: unknown): ActivityDefinition | undefined {
  return typeof logic === 'object' && logic !== null ? definitionsByLogic.get(logic) : undefined;
}
