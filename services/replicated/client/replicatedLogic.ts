/**
 * The client side of a replicated instance: XState actor logic that acts as its proxy.
 *
 * The actor's snapshots are the latest known states of the instance, and match no state until the
 * first one is known. A missing instance has the state that `read` returns. `send` queues an event
 * (`actorSender.ts`) and returns nothing: a rejection is emitted as `{ type: '@rejected', event,
 * error }`, or printed if nobody listens. An actor ends only after all its events have been applied
 * or rejected.
 *
 * Changes and emitted events arrive in log order and at most once, whether the connection is a
 * server, an in-process cluster or a remote client. A client that loses its server resumes from the
 * same position at another. Entries that a local server replays at startup deliver states but no
 * events.
 *
 * An actor skips to the latest state, and emits `{ type: '@compacted' }` in place of the missed
 * events, if its server installs a snapshot, restarts, or has dropped the changes (it keeps 10,000
 * changes or 16 MiB, across all instances). Actors fail with RAFT_STOPPED when their connection
 * stops, and with the instance's error when the instance fails.
 */

import type {
  ActorLogic,
  AnyActorScope,
  AnyEventObject,
  AnyMachineSnapshot,
  AnyStateMachine,
  EmittedFrom,
  EventFromLogic,
  EventObject,
  InputFrom,
  Snapshot,
  SnapshotFrom,
} from 'xstate';
import type { CallOptions } from '../../../actors/client/asyncClient.js';
import { Deadline } from '../../../actors/client/deadline.js';
import { RaftError } from '../../../actors/raftError.js';
import type { ReadOptions } from '../../../actors/server.js';
import { type Clock, systemClock } from '../../../actors/time/clock.js';
import { scheduleRetry } from '../../../actors/time/retry.js';
import { historyStateIds } from '../../../machines/xstate/xstateInternals.js';
import { copyPacked, type Packed, pack, unpack } from '../model/packing/pack.js';
import {
  type PackedState,
  packError,
  packedChildrenOf,
  resolveSnapshot,
  unpackError,
  withChildViews,
} from '../model/packing/packedState.js';
import { withBarePaths, withBufferPaths } from '../model/packing/tagPaths.js';
import { decodeRejection } from '../model/rejectionCodec.js';
import { toStored } from '../model/state/commandCodec.js';
import { addressOf } from '../model/state/instance.js';
import {
  type InstanceQuery,
  type InstanceResult,
  type InstanceView,
  type SendCommand,
  type SendResult,
  type VersionTag,
} from '../model/state/instanceCommand.js';
import type { OperatorCommand } from '../model/systemCommand.js';
import { activeTrace } from '../model/tracing.js';
import type { InstanceUpdate, Unsubscribe } from '../reads/changes/watchable.js';
import { missingReason, noDeadLettersReason } from '../reads/listing/instanceSummary.js';
import { systemInterrupter } from '../sandbox/nodeInterrupter.js';
import { senderVersionOf } from '../step/adapting/payloadVersions.js';
import { previewMigration } from '../step/adapting/previewMigration.js';
import type { HostedMachine } from '../step/evaluation/hostedMachine.js';
import { type Migrations, migrateState, migrationsFrom } from '../step/machineVersions.js';
import type { OfType, ReplyTo } from '../step/messages/reply.js';
import { MigrationTimeout, withinTimeLimit } from '../step/timeLimit.js';
import { ActorSender, type EventBatch } from './actorSender.js';
import { awaitCatchUp } from './awaitCatchUp.js';
import { chartlessSnapshot, placeholderChart } from './chartlessSnapshot.js';
import { checkCallOptions } from './checkOptions.js';
import { withClusterTime } from './clusterTime.js';
import { type BatchingConnection, withBatching } from './directConnection.js';
import {
  type EventOptions,
  eventFieldsOf,
  type NoSnapshot,
  type RemovedSnapshot,
} from './eventOptions.js';
import {
  type ActorConnection,
  localStateOf,
  type Subscriber,
  subscribeToInstance,
} from './followChanges.js';
import {
  type ActorSelf,
  failureUpdate,
  ProxyActors,
  type ProxyUpdate,
  reportRejection,
  withoutError,
} from './proxyLogic.js';
import { repairDeadLetters } from './repairDeadLetters.js';
import { ResultCalls, type ResultOptions } from './resultCall.js';
import { endedError, sendRequest } from './sendRequest.js';
import { storeMigration } from './storeMigration.js';
import { sendUntilReply, type UntilOption } from './untilReply.js';
import { waitForEnd } from './waitForEnd.js';

export interface ExecuteOptions<Id extends string | undefined = string | undefined>
  extends CallOptions {
  /**
   * An idempotency key of 1 to 256 characters. A call that repeats an id is not applied again, and
   * gets the outcome of the first call, unless that was `notDone`. It has no `snapshot` if the
   * instance has been removed since. Another event under the same id is rejected with the reason
   * `idReused`. Ids belong to one instance, and are kept for `idKeptMs`, which is a week by
   * default. A `start` and an `execute` may have the same id.
   */
  readonly id?: Id | undefined;
}

export interface ExecuteResult<M extends AnyStateMachine, S = SnapshotFrom<M>, Reply = any> {
  /** The log index of the event. */
  readonly index: number;
  readonly snapshot: S;
  /** Whether the event triggered a transition. Can be undefined during an upgrade. */
  readonly handled: boolean | undefined;
  /** The value of the action `reply`. Absent if the step has given none. */
  readonly reply?: Reply;
}

export interface StartResult<M extends AnyStateMachine, S = SnapshotFrom<M>> {
  readonly index: number;
  readonly snapshot: S;
  /** False if the instance existed already. The input was then ignored. */
  readonly created: boolean;
}

/** The events that a machine emits: its declared ones, or any event if it declares none. */
type EmittedBy<M extends AnyStateMachine> =
  EventObject extends EmittedFrom<M> ? AnyEventObject : EmittedFrom<M>;

export interface ReplicatedLogic<
  M extends AnyStateMachine,
  S extends Snapshot<unknown> = SnapshotFrom<M>,
> extends ActorLogic<
    S,
    EventFromLogic<M>,
    InputFrom<M> | undefined,
    any,
    EmittedBy<M> | RejectedEvent | CompactedEvent
  > {
  /**
   * Creates the instance with this input, unless it already exists. Rejects with the reason `ended`
   * if an instance with this key has finished and was removed.
   */
  start(
    options?: { readonly input?: InputFrom<M> } & ExecuteOptions<undefined>,
    // oxlint-disable-next-line typescript/no-misused-promises -- XState calls the last signature
  ): Promise<StartResult<M, S>>;
  /** A call with an `id` has no `snapshot` if it is repeated after its instance was removed. */
  start(
    options?: { readonly input?: InputFrom<M> } & ExecuteOptions,
    // oxlint-disable-next-line typescript/no-misused-promises -- see above
  ): Promise<StartResult<M, S | undefined>>;
  /** Called by XState when an actor starts. */
  // oxlint-disable-next-line typescript/no-misused-promises -- see above
  start(snapshot: S, scope: any): void;
  /**
   * Sends an event and resolves with the resulting state. Rejects with a `RaftError`:
   * RAFT_APPLY_THREW if no transition takes the event, the machine throws, the instance is final,
   * or a workflow has not been started.
   */
  execute<
    Type extends string,
    HasSnapshot extends boolean = true,
    Id extends string | undefined = undefined,
  >(
    event: EventFromLogic<M> & OfType<Type>,
    options?: ExecuteOptions<Id> & EventOptions<HasSnapshot> & UntilOption,
  ): Promise<
    ExecuteResult<
      M,
      S | NoSnapshot<HasSnapshot> | RemovedSnapshot<Id>,
      ReplyTo<EventFromLogic<M>, Type>
    >
  >;
  /**
   * Waits until the instance is final, and resolves with that snapshot. Rejects with the reason
   * `failed` if the instance has failed, `ended` if it has finished and was removed, and `missing`
   * if it does not exist otherwise. The wait outlasts failovers, and has no time limit by default.
   */
  result(options?: ResultOptions): Promise<S & { readonly status: 'done' }>;
  /**
   * Resumes a failed instance: redelivers the event on which its machine threw, or reruns the
   * failed activity. Rejects with RAFT_APPLY_THREW, and has no effect, if that event throws again
   * or the instance had not failed. Otherwise it waits, within its timeout, until the instance has
   * handled its backlog, and resolves with the last snapshot that it has seen.
   *
   * With `messages`, it then delivers the dead letters again, also to an instance that has not
   * failed. It rejects if any of them remain. Those that were applied stay applied.
   *
   * An activity that has failed the instance in doubt stays in doubt until it succeeds. If the
   * other system shows no effect, pass `hadNoEffect`: the next error then goes to `onError`.
   */
  retry(
    options?: CallOptions & {
      readonly messages?: boolean | undefined;
      readonly hadNoEffect?: boolean | undefined;
    },
  ): Promise<{ readonly index: number; readonly snapshot: S }>;
  /**
   * Removes the instance in any state, with its timers and activities, and frees its key for a
   * new one.
   */
  forget(options?: CallOptions): Promise<void>;
  /**
   * Reads the instance, linearizably unless the consistency is *local*. Rejects with the reason
   * `missing` for a workflow that has not been started, and `ended` for an instance that has
   * finished and was removed. Any other missing instance reads as the initial state, in which its
   * first event will find it. To start an actor at the current state, pass the result to
   * `createActor` as the `snapshot` option.
   */
  read(options?: ReadOptions): Promise<S>;
  /** Like `read`, but resolves with undefined if the instance does not exist. */
  find(options?: ReadOptions): Promise<S | undefined>;
  /** Converts a state from a raw command, query or watch to a snapshot, migrating it if needed. */
  resolve(state: PackedState, tag?: VersionTag): S;
  /** Whether the instance has been created and has not been removed. */
  exists(options?: ReadOptions): Promise<boolean>;
}

export interface ReplicatedLogicOptions {
  readonly connection: ActorConnection;
  /** `begin` and `machine` are absent if the client has only the types of the machines. */
  readonly hosted: Pick<HostedMachine, 'name'> & Partial<Pick<HostedMachine, 'begin'>>;
  /** The user's original machine. */
  readonly machine?: AnyStateMachine;
  /** Whether a state that this code cannot resolve is shown as stored, instead of throwing. */
  readonly isTolerant?: boolean | undefined;
  readonly key: string;
  /** The version of the machines that this process has, with its migration function. */
  readonly versionCode: Migrations;
  /** The clock to use. Default: the connection's clock, or else the system clock. */
  readonly clock?: Clock;
}

/** Creates the actor logic for one instance. Any number of actors may share it. */
export function replicatedLogic<M extends AnyStateMachine>(
  options: ReplicatedLogicOptions,
): ReplicatedLogic<M> {
  return new InstanceProxy(options).logic() as unknown as ReplicatedLogic<M>;
}

type ReadFlags = Pick<InstanceQuery, 'isRead'>;

const emptyState: PackedState = { status: 'active', value: {}, context: {} };

/** The instance and the version of each snapshot that a call has returned. */
const origins = new WeakMap<object, readonly [machine: string, key: string, version: number]>();

class InstanceProxy {
  readonly #options: ReplicatedLogicOptions;
  readonly #clock: Clock;
  readonly #connection: BatchingConnection;
  /** Most logic serves one call and no actor, so these are created on demand. */
  #senders: WeakMap<ActorSelf, ActorSender> | undefined;
  #proxyActors: ProxyActors | undefined;
  #resultCalls: ResultCalls | undefined;
  /** How far the cluster's time was ahead of the local clock in the latest response, in ms. */
  #clockOffsetMs = 0;
  /** The instance's version after the last `retry` or `forget`. Older updates are ignored. */
  #versionMin = 0;

  constructor(options: ReplicatedLogicOptions) {
    this.#options = options;
    this.#clock = options.clock ?? options.connection.clock ?? systemClock();
    this.#connection = withBatching(options.connection, this.#clock);
  }

  get #actors(): ProxyActors {
    return (this.#proxyActors ??= new ProxyActors({
      address: addressOf(this.#options.hosted.name, this.#options.key),
      follow: (self, onUpdate, input) => this.#follow(self, onUpdate, input),
      send: (self, event) => this.#senderOf(self).send(event),
      drain: (self, last, done) => this.#drain(self, last, done),
    }));
  }

  get #results(): ResultCalls {
    const { connection, hosted, key } = this.#options;
    const clock = this.#clock;
    return (this.#resultCalls ??= new ResultCalls(
      addressOf(hosted.name, key),
      clock,
      async (after, signal) => {
        const [query, read] = [this.#instanceQuery(), () => this.#migratedView({ signal })];
        const end = await waitForEnd({ connection, query, clock, signal, read }, after);
        return end && this.#snapshotAfter(end);
      },
      (signal) => this.#query({ signal, timeoutMs: Infinity }, { isRead: true }),
    ));
  }

  logic() {
    const { machine = placeholderChart() } = this.#options;
    return {
      config: machine.config,
      implementations: machine.implementations,
      transition: (snapshot: AnyMachineSnapshot, event: EventObject, scope: AnyActorScope) =>
        this.#actors.transition(snapshot, event, scope),
      getInitialSnapshot: (scope: AnyActorScope, input: unknown) => {
        this.#actors.keepInput(scope, input);
        return this.#initialSnapshot();
      },
      // XState calls `start` with a snapshot and a scope. Users call it with options.
      start: (options?: object, scope?: AnyActorScope) =>
        scope?.self === undefined ? this.#begin(options) : this.#actors.start(scope.self),
      getPersistedSnapshot: (snapshot: AnyMachineSnapshot) => toPersistedSnapshot(snapshot),
      // A snapshot from `read` is already resolved; a persisted one must be unpacked.
      restoreSnapshot: (state: object) =>
        withoutError('machine' in state ? state : this.#resolve(fromPersistedSnapshot(state))),
      execute: (event: EventObject, options?: ExecuteOptions) => this.#execute(event, options),
      result: (options?: ResultOptions) => this.#results.call(options),
      retry: async (given?: Parameters<ReplicatedLogic<AnyStateMachine>['retry']>[0]) => {
        checkCallOptions('retry', given);
        const { messages, hadNoEffect, ...options } = given ?? {};
        const fields = hadNoEffect === true ? { hadNoEffect } : {};
        return messages === true
          ? this.#retryWithMessages(fields, options)
          : this.#retry(fields, options);
      },
      forget: async (callOptions?: CallOptions) => {
        checkCallOptions('forget', callOptions);
        await this.#executeOperatorCommand('forget', callOptions);
      },
      read: (options?: ReadOptions) => this.#read(options),
      resolve: (state: PackedState, tag: VersionTag = {}) =>
        this.#resolveServerState(copyPacked(state), tag),
      find: (options?: ReadOptions) => this.#find(options),
      exists: async (options?: ReadOptions) => (await this.#query(options)) !== undefined,
    };
  }

  async #retry(fields: RetryFields, options?: CallOptions) {
    const deadline = new Deadline(this.#clock, options);
    const first = await this.#executeOperatorCommand('retry', options, fields);
    const catchUp = async () => this.#executeOperatorCommand('catchUp', deadline.nextOptions());
    const result = (await awaitCatchUp(first, catchUp)) ?? first;
    return { index: first.index, snapshot: this.#resolveServerState(result.snapshot, result) };
  }

  async #retryWithMessages(fields: RetryFields, options: CallOptions) {
    const deadline = new Deadline(this.#clock, options);
    const hasFailed = (await this.#query(deadline.nextOptions()))?.snapshot.status === 'error';
    const retried = hasFailed ? await this.#retry(fields, deadline.nextOptions()) : undefined;
    const command = { kind: 'repair', operation: 'redeliver', ...this.#instanceQuery() } as const;
    const { outcome, reason, index } = await repairDeadLetters(command, (next) =>
      this.#submit(toStored(next), deadline.nextOptions()),
    );
    if (outcome === 'done')
      return {
        index,
        snapshot: (await this.#find(deadline.nextOptions())) ?? this.#emptySnapshot(),
      };
    if (retried && [noDeadLettersReason, missingReason].includes(reason!)) return retried;
    const error = `${addressOf(command.machine, command.key)}: ${reason}`;
    throw decodeRejection({ error, reason: outcome === 'rejected' ? 'threw' : 'invalid' });
  }

  async #read(options?: ReadOptions): Promise<AnyMachineSnapshot> {
    const view = await this.#migratedView(options, { isRead: true });
    return view === undefined ? this.#snapshotBeforeStart() : this.#snapshotAfter(view);
  }

  #query(options?: ReadOptions, flags?: ReadFlags): Promise<InstanceView | undefined> {
    checkCallOptions('read', options);
    return sendRequest(this.#connection, 'query', { ...this.#instanceQuery(), ...flags }, options);
  }

  async #find(options?: ReadOptions): Promise<AnyMachineSnapshot | undefined> {
    const view = await this.#migratedView(options);
    return view && this.#snapshotAfter(view);
  }

  async #migratedView(options?: ReadOptions, flags?: ReadFlags): Promise<InstanceView | undefined> {
    const deadline = new Deadline(this.#clock, options);
    let view = await this.#query(options, flags);
    if (view?.awaitsMigration)
      view =
        (await storeMigration(this.#connection, this.#instanceQuery(), deadline.nextOptions())) ??
        view;
    return view;
  }

  async #begin({ input, ...options }: { readonly input?: unknown } & ExecuteOptions = {}) {
    checkCallOptions('start', options);
    const start = input === undefined ? {} : { input: copyPacked(pack(input, 'input')) };
    const result = await this.#executeSend({ events: [], start }, options);
    const { index, version: revision, created = false } = result;
    const snapshot = this.#snapshotIfAny(result);
    if (snapshot !== undefined) this.#results.onStarted({ version: revision, snapshot });
    return { index, snapshot, created };
  }

  async #execute(event: EventObject, options?: ExecuteOptions & EventOptions & UntilOption) {
    checkCallOptions('execute', options);
    const packed = copyPacked(pack(event, 'event'));
    const fields = eventFieldsOf(options);
    const isPlain = options?.id === undefined && options?.until === undefined;
    if (isPlain && fields.start === undefined && !fields.omitsState) {
      const command = this.#eventCommand(packed, { ...activeTrace(), ...fields });
      const result = await this.#submit<InstanceResult>(command, options);
      const { index, handled } = result;
      return withReply({ index, snapshot: this.#snapshotAfter(result), handled }, result);
    }
    const send = (more?: Pick<SendCommand, 'start'>): Promise<SendResult> =>
      this.#executeSend({ events: [packed], ...fields, ...more }, options!);
    const [{ connection }, clock] = [this.#options, this.#clock];
    const result = await (options!.until === undefined
      ? send()
      : sendUntilReply({ ...this.#instanceQuery(), connection, clock, fields, send }, options!));
    // `outcomes` is empty if a `start` has used the same id below feature level 9.
    const [outcome = { handled: false }] = result.outcomes;
    if ('error' in outcome) throw decodeRejection(outcome);
    const state = fields.omitsState ? undefined : { snapshot: this.#snapshotIfAny(result) };
    return withReply({ index: result.index, ...state, handled: outcome.handled }, outcome);
  }

  /** A repeated call has no state if its instance has been removed. */
  #snapshotIfAny(result: SendResult): AnyMachineSnapshot | undefined {
    return result.snapshot && this.#snapshotAfter(result as InstanceView);
  }

  #snapshotAfter(result: InstanceView): AnyMachineSnapshot {
    const snapshot = this.#resolveServerState(result.snapshot, result);
    origins.set(snapshot, [this.#options.hosted.name, this.#options.key, result.version]);
    return snapshot;
  }

  /** Returns the version of an actor's first snapshot, or 0 if that is unknown. */
  #versionOf(snapshot: object): number {
    const [machine, key, version = 0] = origins.get(snapshot) ?? [];
    return machine === this.#options.hosted.name && key === this.#options.key ? version : 0;
  }

  #toProxyUpdate(update: InstanceUpdate): ProxyUpdate {
    const { state, emitted, rejected, isCompacted } = update;
    return {
      emitted: [
        ...(isCompacted === true ? [{ type: '@compacted' }] : []),
        ...emitted,
        ...(rejected === undefined ? [] : [{ ...rejected, type: '@rejected' }]),
      ],
      snapshot: (before) =>
        state === undefined
          ? this.#removedSnapshot(before)
          : this.#resolveServerState(state, update),
    };
  }

  /** Called when an actor ends. Rejects its queued events, and waits for those in flight. */
  #drain(self: ActorSelf, last: AnyMachineSnapshot, done: () => void): boolean {
    const queue = this.#senders?.get(self);
    if (queue === undefined || queue.isIdle) return false;
    const { hosted, key } = this.#options;
    const error = last.error as Error | undefined;
    queue.close(
      error === undefined ? endedError(addressOf(hosted.name, key)) : unsentError(error),
      done,
    );
    return true;
  }

  /** Builds the last snapshot for an instance that was removed before its final state was seen. */
  #removedSnapshot(before: AnyMachineSnapshot): AnyMachineSnapshot {
    const { hosted, key } = this.#options;
    const error = new InstanceRemoved(
      `${hosted.name}/${key} was removed before this actor saw its final state`,
    );
    return { ...before, status: 'error', error } as never;
  }

  #senderOf(self: ActorSelf): ActorSender {
    let queue = this.#senders?.get(self);
    if (queue !== undefined) return queue;
    const { connection, hosted, key } = this.#options;
    const address = addressOf(hosted.name, key);
    // The queue ignores the states in responses, as the subscription delivers states in order.
    queue = new ActorSender({
      address,
      connection,
      clock: this.#clock,
      execute: (batch, options) => this.#executeQueued(batch, options),
      onRejected: (event, error) => reportRejection(self, address, event, error),
    });
    (this.#senders ??= new WeakMap()).set(self, queue);
    return queue;
  }

  #executeQueued(batch: EventBatch, options: CallOptions): Promise<Partial<SendResult>> {
    const { start, events, trace } = batch;
    const isSingle = start === undefined && events.length === 1;
    const command = isSingle ? this.#eventCommand(events[0]!, { trace }) : this.#sendCommand(batch);
    return this.#submit(command, options);
  }

  #eventCommand(event: Packed, fields: Pick<SendCommand, 'trace' | 'strict'>): object {
    const { hosted, key, versionCode } = this.#options;
    return {
      machine: hosted.name,
      key,
      event: event as never,
      ...senderVersionOf(versionCode, hosted.name, { events: [event] }),
      ...fields,
    };
  }

  #executeSend(batch: EventBatch, { id, ...options }: ExecuteOptions): Promise<SendResult> {
    return this.#submit(this.#sendCommand(batch, id), options);
  }

  #sendCommand(batch: EventBatch, id?: string): object {
    const { hosted, key, versionCode } = this.#options;
    return toStored<SendCommand>({
      kind: 'send',
      machine: hosted.name,
      key,
      ...activeTrace(),
      ...batch,
      ...(id === undefined ? {} : { id }),
      ...senderVersionOf(versionCode, hosted.name, batch),
    });
  }

  async #submit<R>(command: object, options?: CallOptions): Promise<R> {
    return this.#noteTime(await this.#send<R>(command, options));
  }

  #send<R>(command: object, options?: CallOptions): Promise<R> {
    return sendRequest(
      this.#connection,
      'execute',
      withBufferPaths(withBarePaths(command)),
      options,
    );
  }

  #noteTime<R>(result: R): R {
    const { at } = result as InstanceResult;
    if (at !== undefined) this.#clockOffsetMs = at - this.#clock.wallMs();
    return result;
  }

  async #executeOperatorCommand(
    kind: OperatorCommand['kind'] | 'catchUp',
    callOptions?: CallOptions,
    fields?: RetryFields,
  ): Promise<InstanceResult> {
    const command = toStored({ kind, ...this.#instanceQuery(), ...fields });
    const result = await this.#submit<InstanceResult>(command, callOptions);
    this.#versionMin = result.version;
    this.#resultCalls?.forgetStart();
    return result;
  }

  #follow(self: ActorSelf, onUpdate: (update: ProxyUpdate) => void, input: unknown): Unsubscribe {
    const { connection } = this.#options;
    let latest: InstanceUpdate | undefined;
    const startRevision = this.#versionOf(self.getSnapshot());
    const deliver = (update: InstanceUpdate): void => {
      // A lagging server may still report the states before the actor's first snapshot, or a
      // failure that `retry` or `forget` has already resolved.
      if (update.version >= Math.max(startRevision, this.#versionMin))
        onUpdate(this.#toProxyUpdate(update));
    };
    let isCancelled = false;
    const isEmpty = () => !isCancelled && latest === undefined && startRevision === 0;
    const showInitial = (): void => {
      if (!isEmpty() || input !== undefined || this.#options.hosted.begin === undefined) return;
      this.#query(undefined, { isRead: true }).then(
        (view) => {
          if (view === undefined && isEmpty())
            onUpdate({ emitted: [], snapshot: () => this.#snapshotBeforeStart() });
        },
        // A rejection has a reason, and means that the instance has no such state.
        ({ reason }: RaftError) => {
          if (reason === undefined && isEmpty())
            scheduleRetry(this.#clock, 'background', showInitial);
        },
      );
    };
    const subscriber: Subscriber = {
      onMissing: showInitial,
      onUpdate: (update) => {
        latest = update;
        if (!update.awaitsMigration) return deliver(update);
        // The migration arrives as the next change. The preview serves only if that is refused.
        if (update.isCompacted) onUpdate({ ...this.#toProxyUpdate(update), snapshot: (it) => it });
        const { isCompacted: _, ...preview } = update;
        void storeMigration(this.#connection, this.#instanceQuery()).then((stored) => {
          if (stored === undefined && latest === update) deliver(preview);
        });
      },
      onStopped: (error) => onUpdate(failureUpdate(error)),
    };
    const stop = subscribeToInstance(connection, this.#instanceQuery(), this.#clock, subscriber);
    const cancel = (): void => {
      [latest, isCancelled] = [undefined, true];
      stop();
    };
    if (input === undefined) return cancel;
    try {
      this.#senderOf(self).start(copyPacked(pack(input, 'input')));
    } catch (error) {
      subscriber.onStopped(error as RaftError);
    }
    return cancel;
  }

  #instanceQuery() {
    const { hosted, key } = this.#options;
    return { machine: hosted.name, key };
  }

  #initialSnapshot(): AnyMachineSnapshot {
    const localState = localStateOf(this.#options.connection, this.#instanceQuery());
    return localState?.state === undefined
      ? this.#emptySnapshot()
      : withoutError(this.#resolveServerState(localState.state, localState));
  }

  /** Returns a snapshot that matches no state. */
  #emptySnapshot(): AnyMachineSnapshot {
    return chartlessSnapshot(copyPacked(emptyState), this.#options.machine !== undefined);
  }

  /** Returns the initial state, or an empty one if this client cannot compute it. */
  #snapshotBeforeStart(): AnyMachineSnapshot {
    const { hosted, key } = this.#options;
    if (hosted.begin === undefined) return this.#emptySnapshot();
    try {
      return this.#resolve(copyPacked(hosted.begin(key, this.#stepContext()).state));
    } catch {
      return this.#emptySnapshot();
    }
  }

  #clusterNowMs(): number {
    return this.#clock.wallMs() + this.#clockOffsetMs;
  }

  #stepContext() {
    return { at: this.#clusterNowMs(), seed: 0, runsOnce: true };
  }

  /** Converts a server's state to a snapshot, migrating it if the server's machine is older. */
  #resolveServerState(state: PackedState, { release: from = 1 }: VersionTag): AnyMachineSnapshot {
    const { hosted, key, versionCode } = this.#options;
    if (migrationsFrom(versionCode, from).length === 0) return this.#resolve(state);
    const address = addressOf(hosted.name, key);
    const { stepTimeoutMs = Number.POSITIVE_INFINITY } = versionCode;
    const context = this.#stepContext();
    const migrate = (offsetMs: number): PackedState =>
      withinTimeLimit(systemInterrupter(), stepTimeoutMs, () => {
        const at = context.at + offsetMs;
        return migrateState(
          versionCode,
          { address, state: copyPacked(state), from },
          { ...context, at },
        );
      });
    try {
      return this.#resolve(previewMigration(state, migrate));
    } catch (error) {
      // A page of instances must not wait for one timeout after another.
      if (this.#options.isTolerant !== true || error instanceof MigrationTimeout) throw error;
      return this.#resolve({ ...state, status: 'error', error: packError(error) });
    }
  }

  #resolve(state: PackedState): AnyMachineSnapshot {
    const snapshot = this.#snapshotOf(state);
    if (state.status !== 'error') return snapshot;
    return { ...snapshot, error: unpackError(snapshot.error) } as never;
  }

  #snapshotOf(state: PackedState): AnyMachineSnapshot {
    const { machine, hosted, key, versionCode, isTolerant } = this.#options;
    if (machine === undefined) return chartlessSnapshot(state, false);
    try {
      const snapshot = withClusterTime(resolveSnapshot(machine, state), () => this.#clusterNowMs());
      // All snapshots of a state come from one template, which steps use too.
      return Object.assign(snapshot, {
        value: copyPacked(snapshot.value),
        tags: new Set(snapshot.tags),
      });
    } catch (cause) {
      if (isTolerant === true) return chartlessSnapshot(state, true);
      const { version } = versionCode;
      const subject = `${hosted.name}/${key} is in a state that version ${version} of the machines`;
      const message = `${subject} does not have: ${(cause as Error).message}`;
      throw new RaftError('RAFT_VERSION', 'done', message, { cause });
    }
  }
}

function withReply(result: object, { replyJson }: Pick<InstanceResult, 'replyJson'>): object {
  if (replyJson === undefined) return result;
  return { ...result, reply: unpack(JSON.parse(replyJson), 'reply') };
}

/** Returns the error for the events that an actor has not sent when it fails with `cause`. */
function unsentError(cause: Error): RaftError {
  if (cause instanceof RaftError) return cause;
  const reason = cause instanceof InstanceRemoved ? 'ended' : 'failed';
  return Object.assign(decodeRejection({ error: cause.message, reason }), { cause });
}

class InstanceRemoved extends Error {}

type RetryFields = Pick<OperatorCommand, 'hadNoEffect'>;

/** Emitted when the actor has missed changes and skipped to the instance's latest state. */
export interface CompactedEvent {
  readonly type: '@compacted';
}

/**
 * Emitted when an event is rejected. Only the actor that sent the event emits it. If the event came
 * from a timer or an activity, all actors of the instance emit it. The rejection of an actor's own
 * event is printed if the actor has no listener for it.
 */
export interface RejectedEvent {
  readonly type: '@rejected';
  readonly event: EventObject;
  readonly error: Error & Pick<RaftError, 'origin' | 'reason'>;
}

interface PersistedSnapshot extends Omit<PackedState, 'context' | 'output' | 'history'> {
  readonly context: unknown;
  readonly output: unknown;
  readonly children: object;
  readonly historyValue: Readonly<Record<string, readonly { readonly id: string }[]>>;
}

/**
 * Implements `getPersistedSnapshot` in XState's format, so `createActor` accepts the result with
 * either the replicated logic or the plain machine. Its `toJSON` packs the context losslessly.
 */
function toPersistedSnapshot(snapshot: AnyMachineSnapshot): Snapshot<unknown> {
  const { status, value, context, output } = snapshot;
  const { error } = snapshot as { readonly error?: unknown };
  const history = Object.entries(historyStateIds(snapshot));
  const fields = {
    status,
    value: value as Packed,
    context: context as unknown,
    output: output as unknown,
    error: (error instanceof Error ? error.message : error) as Packed,
    children: {},
    ...packedChildrenOf(snapshot),
    historyValue: Object.fromEntries(
      history.map(([id, states]) => [id, states.map((stateId) => ({ id: stateId }))]),
    ),
  } satisfies PersistedSnapshot;
  const toJSON = () => ({ ...fields, ...packedValues(fields) });
  return Object.defineProperty(fields, 'toJSON', { value: toJSON }) as unknown as Snapshot<unknown>;
}

/** Also accepts snapshots that were parsed from JSON or written by release 0.1.0. */
function fromPersistedSnapshot(state: object): PackedState {
  const { children: _, historyValue, ...rest } = state as PersistedSnapshot;
  if (historyValue === undefined) return state as PackedState;
  const history = historyStateIds({ historyValue });
  // A snapshot that still has `toJSON` was never serialized, so its values must be encoded now.
  const values = Object.hasOwn(state, 'toJSON') ? packedValues(rest) : rest;
  return { ...rest, ...values, history } as PackedState;
}

function packedValues({ context, output }: Pick<PersistedSnapshot, 'context' | 'output'>) {
  const packed = { context: pack(context, 'context', withChildViews) };
  return output === undefined
    ? packed
    : { ...packed, output: pack(output, 'output', withChildViews) };
}
