/**
 * The shard router for any `Shardable` whose groups throw redirects as errors. It routes commands
 * (in per-shard order), queries, watches, transactions, and consistent reads across groups. It uses
 * callbacks, so it also runs in the simulator. `RoutedConnection` wraps it in promises.
 *
 * A batch is a one-phase transaction (`run`), which every release can apply. A group checks all of
 * its commands before it runs any, so a rejected batch has no effect.
 */

import type { InternalCallOptions } from '../../../../../actors/client/asyncClient.js';
import { RaftError } from '../../../../../actors/raftError.js';
import type { ReadOptions } from '../../../../../actors/server.js';
import type { Clock } from '../../../../../actors/time/clock.js';
import { defaultTimeoutMs, scheduleRetry } from '../../../../../actors/time/retry.js';
import { maxOf, minOf } from '../../../../../machines/basics/arrays.js';
import {
  parseRedirect,
  type Shardable,
  ShardElsewhere,
  type ShardObjection,
  unescapeRedirect,
} from '../../shardable/shardable.js';
import { LivenessProbe } from '../../transactions/livenessProbe.js';
import {
  type PartReadResult,
  type ReadOutcome,
  type ReadPart,
  readTransaction,
} from '../../transactions/readTransaction.js';
import { ReadValidationBatcher } from '../../transactions/readValidationBatcher.js';
import { type TransactionOutcome, transact } from '../../transactions/transact.js';
import type {
  CommandResult,
  ParticipantResponse,
  TransactionCommand,
} from '../../transactions/transactionCommand.js';
import type { ShardCodec } from '../shardCodec.js';
import { GroupQueue, isRefusedForOverload } from './groupQueue.js';
import { GroupSplit } from './groupSplit.js';
import { type IdleTimeout, type RequestKind, RoutedCall, type Settled } from './routedCall.js';
import type { RoutingTable } from './routingTable.js';
import { ShardRouter } from './shardRouter.js';
import type { Batching } from './shardSequencer.js';

export interface MachineRouterOptions<C, R, Q> {
  readonly machine: Pick<Shardable<C, R, Q, unknown>, 'shardsOf' | 'refuses'>;
  readonly codec: ShardCodec<C, R>;
  readonly routingTable: RoutingTable;
  readonly clock: Clock;
  /** How long a request is retried, in ms. */
  readonly timeoutMs: number;
  /**
   * A command without its own timeout ends if its group does not respond for this many ms. By
   * default, only the group's connection ends it.
   */
  readonly idleTimeoutMs?: number;
  /** Whether a command passes the waiting ones. Default: none does. */
  readonly isUrgent?: (command: C) => boolean;
  /** Whether commands may share a log entry. If they may not, a shard move can reorder them. */
  readonly batching: boolean;
  /** Sends a request to one group. A failure is a `RaftError` if its outcome is known. */
  readonly send: (
    group: string,
    kind: RequestKind,
    request: unknown,
    done: (outcome: Settled) => void,
    options?: ReadOptions,
  ) => void;
}

/** The transaction was aborted because a command's precondition failed. Nothing was applied. */
export class TransactionRefused extends Error {
  /** The result that the state machine's `refuses` returned. */
  readonly refusal: unknown;

  constructor(refusal: unknown) {
    super(`the transaction was rejected: ${JSON.stringify(refusal)}`);
    this.name = 'TransactionRefused';
    this.refusal = refusal;
  }
}

/** The calls that share a request. */
type Calls = readonly RoutedCall[];

/** The outcome of a batch that a group has applied, or has rejected without any effect. */
type CallOutcome = Settled | { readonly results: readonly Settled[] };

const rejectedBatch: CallOutcome = { results: [] };
/** Removes a call from its queue. The caller has its outcome already. */
const endedCall: Settled = { value: undefined };

export class MachineRouter<C, R, Q = never, A = never> {
  readonly #options: MachineRouterOptions<C, R, Q>;
  readonly #router: ShardRouter<Calls, CallOutcome>;
  readonly #livenessProbe: LivenessProbe<C, R>;
  readonly #validations: ReadValidationBatcher;
  readonly #queues = new Map<string, GroupQueue>();
  /** Whether commands wait in the queues of their shards, where no retry is overtaken. */
  readonly #isOrdered: boolean;
  readonly #idleTimeout: IdleTimeout | undefined;

  constructor(options: MachineRouterOptions<C, R, Q>) {
    const { routingTable, clock, timeoutMs, idleTimeoutMs, codec, send } = options;
    this.#options = options;
    this.#isOrdered = options.batching && codec.transactions !== undefined;
    if (idleTimeoutMs !== undefined)
      this.#idleTimeout = {
        ms: idleTimeoutMs,
        responseMsByShard: new Map(),
        ownerResponseMs: (shard) => this.#queueOf(routingTable.groupOf(shard)).responseMs,
      };
    this.#router = new ShardRouter<Calls, CallOutcome>({
      routingTable,
      clock,
      timeoutMs,
      hasOwnDeadline: (calls) => calls.some((call) => call.hasOwnDeadline),
      send: (group, { kind, message }, done) =>
        kind === 'watch'
          ? this.#sendWatch(group, message[0]!, done)
          : this.#send(group, message, done),
      redirectOf,
      timedOut: (redirect) => ({ error: timeoutError(new ShardElsewhere(redirect).message) }),
      batching: this.#isOrdered ? this.#batching() : undefined,
    });
    this.#livenessProbe = new LivenessProbe(
      (group, command, onResponse) => this.#sendToParticipant(group, command, onResponse),
      clock,
    );
    this.#validations = new ReadValidationBatcher((group, readings, onValidated) => {
      send(group, 'query', codec.readings!.query(readings), (outcome) =>
        onValidated('error' in outcome ? undefined : codec.readings!.readAnswer(outcome.value)),
      );
    }, clock);
  }

  /** Executes a command exactly once in the group that owns its shards. */
  execute(command: C, done: (outcome: Settled<R>) => void, options?: ReadOptions): void {
    this.submit(this.createCall('execute', command, done, options));
  }

  query(query: Q, done: (outcome: Settled<A>) => void, options?: ReadOptions): void {
    this.submit(this.createCall('query', query, done, options));
  }

  /** Creates a call for `submit`. Its timeout runs from now. A watch has none. */
  createCall(
    kind: RequestKind,
    request: C | Q,
    done: (outcome: Settled<any>) => void,
    options: ReadOptions | undefined,
  ): RoutedCall {
    const [shards, idleTimeout] = [this.#shardsOf(request), this.#idleTimeout];
    const { clock } = this.#options;
    return new RoutedCall({ kind, request, shards, options, idleTimeout, clock, done });
  }

  /** Sends a call to the group that owns its shards, and follows them if they move. */
  submit(call: RoutedCall): void {
    const { routingTable, isUrgent } = this.#options;
    const { kind, shards } = call;
    const done = (outcome: CallOutcome): void =>
      call.settle('results' in outcome ? outcome.results[0]! : outcome);
    if (kind !== 'execute' || !this.#isOrdered || isUrgent?.(call.request as C) === true)
      return this.#router.route({ kind, message: [call], shards, done });
    const queue = this.#queueOf(routingTable.groupOf(shards[0]!));
    if (queue.admit(call)) this.#router.execute([call], shards, done);
  }

  /** Runs the commands atomically, and returns their results in order. */
  transaction(commands: readonly C[], done: (outcome: Settled<readonly R[]>) => void): void {
    const { routingTable, clock, timeoutMs, codec, machine } = this.#options;
    if (codec.transactions === undefined)
      throw new Error('this codec does not support transactions');
    // Only the first participant could report this. Another would make every attempt abort.
    if (commands.some((command) => machine.shardsOf(command) === 'all'))
      return done({ error: new RangeError('a command accesses all shards') });
    const split = new GroupSplit(commands, (item) => this.#shardsOf(item)[0]!, routingTable);
    transact<C, R>(
      {
        parts: () => split.parts(),
        onRedirect: (redirect) => routingTable.learnRedirect(redirect),
        probe: this.#livenessProbe,
        clock,
        timeoutMs,
      },
      (outcome) => done(settledOf(outcome, split)),
    );
  }

  /**
   * Runs the queries as one consistent snapshot read, without locks or log entries. If their shards
   * keep changing, calls `fallback`. Without a fallback, retries until the timeout.
   */
  read(
    queries: readonly Q[],
    done: (outcome: Settled<readonly A[]>) => void,
    fallback?: () => void,
  ): void {
    const { clock, timeoutMs, codec, machine } = this.#options;
    if (queries.some((query) => machine.shardsOf(query) === 'all'))
      throw new RangeError('a query accesses all shards');
    if (codec.readings?.indexed === undefined) {
      if (fallback === undefined)
        throw new Error('this codec does not support reads across groups');
      return fallback();
    }
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const attempt = () =>
      this.#readOnce(queries, (outcome, error) => {
        if (outcome.type === 'read') return done({ value: outcome.whole });
        if (outcome.type === 'changing' && fallback !== undefined) return fallback();
        if (outcome.type === 'silent')
          return done({ error: error ?? timeoutError(`group ${outcome.group} does not answer`) });
        if (clock.monotonicMs() < deadlineMs) scheduleRetry(clock, 'contendedRead', attempt);
        else done({ error: timeoutError('the shards kept changing during the read') });
      });
    attempt();
  }

  #readOnce(
    queries: readonly Q[],
    done: (outcome: ReadOutcome<readonly A[]>, error: unknown) => void,
  ): void {
    const { routingTable, clock } = this.#options;
    const split = new GroupSplit(queries, (item) => this.#shardsOf(item)[0]!, routingTable);
    let parts: readonly ReadPart<readonly Q[]>[] = [];
    let firstError: unknown;
    readTransaction<readonly Q[], readonly A[], readonly A[]>(
      {
        clock,
        parts: () =>
          (parts = split.parts().map(({ group, commands }) => ({
            group,
            query: commands,
            shards: commands.flatMap((query) => this.#shardsOf(query)),
          }))),
        readPart: (part, _, onRead) =>
          this.#readPart(part, parts.length > 1, (result, error) => {
            firstError ??= error;
            onRead(result);
          }),
        join: (answers) =>
          split.merge((group) => answers[parts.findIndex((part) => part.group === group)]!),
        // A single linearizable query is already consistent, so it needs no validation.
        validate: (group, reading, onValidated) =>
          parts.length === 1
            ? onValidated(true)
            : this.#validations.validate(group, reading, onValidated),
      },
      (outcome) => done(outcome, firstError),
    );
  }

  #readPart(
    { group, query }: ReadPart<readonly Q[]>,
    needsIndex: boolean,
    done: (result: PartReadResult<readonly A[]>, error?: unknown) => void,
  ): void {
    const { codec, send, routingTable } = this.#options;
    const indexed = codec.readings!.indexed!;
    send(group, 'query', indexed.query(query), (outcome) => {
      if ('error' in outcome) {
        const redirect = redirectOf(outcome);
        if (redirect === undefined) return done('silent', unescapeRedirect(outcome.error));
        routingTable.learnRedirect(redirect);
        return done('elsewhere');
      }
      const read = indexed.readAnswer(outcome.value);
      if (read === undefined) return done('silent');
      if (read.index > 0 || !needsIndex)
        return done({ index: read.index, answer: read.answers as readonly A[] });
      // Write an empty entry and retry. A server that has just received a snapshot or its first
      // shards tracks changes only from the next entry on.
      this.#sendToParticipant(group, { order: 'run', commands: [] }, () => done('elsewhere'));
    });
  }

  /** A request that names no shard goes to the owner of shard 0. */
  #shardsOf(request: C | Q): readonly number[] {
    const shards = this.#options.machine.shardsOf(request);
    if (shards === 'all' || shards.length === 0) return [0];
    return shards.length === 1 ? shards : [...new Set(shards)];
  }

  #queueOf(group: string): GroupQueue {
    return this.#queues.get(group) ?? this.#queues.set(group, new GroupQueue()).get(group)!;
  }

  #batching(): Batching<Calls, CallOutcome> {
    const { machine } = this.#options;
    return {
      sizeOf: (calls) => (calls[0]!.bytes ??= batchedSizeOf(calls[0]!.request as C, machine)),
      mayBatch: () => true,
      mayMixShards: () => true,
      join: (messages) => messages.map((calls) => calls[0]!),
      split: (outcome, length) =>
        'results' in outcome ? outcome.results : Array.from({ length }, () => outcome),
    };
  }

  /** A watch has no deadline, queue or batch. */
  #sendWatch(group: string, call: RoutedCall, done: (outcome: CallOutcome) => void): void {
    if (!call.checkOpen(call.startMs)) return done(endedCall);
    this.#options.send(
      group,
      'watch',
      call.request,
      (it) => done(singleOutcomeOf(it)),
      call.options,
    );
  }

  /** Sends the calls that have not ended as one request, which lasts as long as any of them. */
  #send(group: string, calls: Calls, done: (outcome: CallOutcome) => void): void {
    const { clock, codec, send } = this.#options;
    const nowMs = clock.monotonicMs();
    const queue = calls[0]!.kind === 'execute' ? this.#queueOf(group) : undefined;
    queue?.refuseLate(calls, nowMs);
    const open = calls.filter((call) => call.checkOpen(nowMs));
    const [first] = open;
    if (first === undefined) return done(endedCall);
    const attempt = { deadlineMs: latestDeadlineOf(open, nowMs), isShared: open.length > 1 };
    const { deadlineMs, isShared } = attempt;
    let { request } = first;
    let options: InternalCallOptions | undefined = first.options;
    if (isShared) {
      const commands = open.map((call) => call.request as C);
      request = codec.transactions!.order({ order: 'run', commands, isDivisible: true });
      options = undefined;
    }
    const earliestMs = minOf(
      open.map((call) => (call.hasOwnDeadline ? call.deadlineMs! : Infinity)),
    );
    if (deadlineMs !== undefined) {
      const timeoutMs = Math.ceil(deadlineMs - nowMs);
      const restarts = this.#idleTimeout !== undefined && open.some((call) => !call.hasOwnDeadline);
      options = restarts
        ? { ...options, timeoutMs, restartsTimeout: true }
        : { ...options, timeoutMs };
      if (earliestMs < (restarts ? Infinity : deadlineMs))
        options = { ...options, admissionTimeoutMs: Math.ceil(earliestMs - nowMs) };
    }
    const onResponse = (response: Settled): void => {
      let outcome = isShared ? this.#batchOutcomeOf(response) : singleOutcomeOf(response);
      const results = 'results' in outcome ? outcome.results : [];
      const endsRefused = queue !== undefined && isRefusedForOverload(results.at(-1) ?? response);
      const isRefused = endsRefused && results.length <= 1;
      if (endsRefused && !isRefused) outcome = { results: results.slice(0, -1) };
      const redirect = redirectOf(outcome);
      const responseMs = isRefused || isFromGroup(response) ? clock.monotonicMs() : undefined;
      if (responseMs !== undefined) queue?.onResponse(responseMs);
      for (const call of open) call.onAttemptEnded(responseMs, redirect);
      if (isRefused && this.#isOrdered) {
        // The calls that have time left keep their places in their shards' queues.
        queue.onRefused(open, earliestMs);
        return void scheduleRetry(clock, 'proposal', () => this.#send(group, calls, done));
      }
      done(open.length === calls.length ? outcome : withEndedCalls(outcome, calls, open));
    };
    for (const call of open) call.onSent(attempt);
    send(group, first.kind, request, onResponse, options);
  }

  #batchOutcomeOf(outcome: Settled): CallOutcome {
    if ('error' in outcome) return isTooLarge(outcome.error) ? rejectedBatch : outcome;
    const response = this.#options.codec.transactions!.readAnswer(outcome.value);
    if (response === undefined) return { error: new Error('this group is not sharded') };
    if (response.verdict === 'decided') return { results: response.answers!.map(settledResultOf) };
    const rejection = response.verdict === 'refused' ? response.why : response;
    if (!('objection' in rejection)) return rejectedBatch;
    // Report the same error that the command would get outside a batch.
    const { message } = new ShardElsewhere(rejection.objection);
    return { error: new RaftError('RAFT_APPLY_THREW', 'done', message) };
  }

  #sendToParticipant(
    group: string,
    command: TransactionCommand<C, R>,
    onResponse: (response: ParticipantResponse<R>) => void,
  ): void {
    const { codec, send } = this.#options;
    send(group, 'execute', codec.transactions!.order(command), (outcome) => {
      if (!('error' in outcome)) {
        const response = codec.transactions!.readAnswer(outcome.value);
        return onResponse(response ?? { verdict: 'unknown', reason: String(outcome.value) });
      }
      const error = outcome.error as Partial<RaftError>;
      const reason = String(error.message);
      if (isTooLarge(error)) return onResponse({ verdict: 'malformed', reason });
      onResponse({ verdict: error.outcome === 'notDone' ? 'notDone' : 'unknown', reason });
    });
  }
}

const timeoutError = (message: string) => new RaftError('RAFT_TIMEOUT', 'notDone', message);

const isTooLarge = (error: unknown) =>
  (error as Partial<RaftError> | null | undefined)?.code === 'RAFT_TOO_LARGE';

function redirectOf(outcome: CallOutcome): ShardObjection | undefined {
  return 'error' in outcome ? parseRedirect(outcome.error ?? {}) : undefined;
}

function isFromGroup(response: Settled): boolean {
  return !('error' in response) || Object(response.error).code === 'RAFT_APPLY_THREW';
}

/** Presents a machine's own error as a result, so that its text cannot pass for a redirect. */
function singleOutcomeOf(response: Settled): CallOutcome {
  if (!('error' in response) || redirectOf(response) !== undefined) return response;
  return { results: [{ error: unescapeRedirect(response.error) }] };
}

/** Returns undefined if every call leaves its timeout to the group's connection. */
function latestDeadlineOf(calls: Calls, nowMs: number): number | undefined {
  if (calls.every(({ deadlineMs }) => deadlineMs === undefined)) return undefined;
  return maxOf(calls.map(({ deadlineMs }) => deadlineMs ?? nowMs + defaultTimeoutMs));
}

/** Aligns the results of the calls that were `sent` with all `calls` of their batch. */
function withEndedCalls(outcome: CallOutcome, calls: Calls, sent: Calls): CallOutcome {
  if (!('results' in outcome)) return outcome;
  const results: Settled[] = [];
  for (let next = 0; next < outcome.results.length;)
    results.push(calls[results.length] === sent[next] ? outcome.results[next++]! : endedCall);
  return { results };
}

/** Estimates a command's size. Returns infinity for an invalid command, so it is never batched. */
function batchedSizeOf<C>(command: C, machine: Pick<Shardable<C, unknown>, 'refuses'>): number {
  try {
    machine.refuses?.(command);
    return command instanceof Uint8Array ? command.length : JSON.stringify(command).length;
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

/** Converts a command's result. Checks for `error`, because JSON omits an undefined `result`. */
function settledResultOf<R>(result: CommandResult<R>): Settled<R> {
  if (!('error' in result)) return { value: result.result };
  return { error: new RaftError('RAFT_APPLY_THREW', 'done', result.error) };
}

function settledOf<C, R>(
  outcome: TransactionOutcome<R>,
  split: GroupSplit<C>,
): Settled<readonly R[]> {
  if (outcome.type === 'refused') return { error: new TransactionRefused(outcome.refusal) };
  if (outcome.type === 'invalid') return { error: new RangeError(outcome.reason) };
  if (outcome.type !== 'done')
    return { error: new RaftError('RAFT_TIMEOUT', outcome.type, outcome.reason) };
  const value: R[] = [];
  for (const result of split.merge((group) => outcome.answers[group]!).map(settledResultOf)) {
    if ('error' in result) return result;
    value.push(result.value);
  }
  return { value };
}
