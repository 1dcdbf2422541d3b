/**
 * The client side of a replicated instance: XState actor logic that acts as its proxy.
 *
 * The actor's snapshots are the latest known states of the instance. `send` proposes an event after
 * the actor's previous event has completed, and returns nothing: a rejection is emitted as `{ type:
 * '@rejected', event, error }`.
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
  AnyMachineSnapshot,
  AnyStateMachine,
  EmittedFrom,
  EventFromLogic,
  EventObject,
  Snapshot,
  SnapshotFrom,
} from 'xstate';
import type { CallOptions } from '../../actors/client/asyncClient.js';
import { RaftError } from '../../actors/raftError.js';
import type { ReadOptions } from '../../actors/server.js';
import { type Clock, systemClock } from '../../actors/time/clock.js';
import { historyStateIds, observersOf } from '../../machines/xstateInternals.js';
import type { OperatorCommand } from './activities/systemCommand.js';
import {
  type ActorConnection,
  localStateOf,
  type Subscriber,
  subscribeToInstance,
} from './changes/followChanges.js';
import type { InstanceUpdate, Unsubscribe } from './changes/watchable.js';
import type { HostedMachine } from './hostedMachine.js';
import { type MachineRelease, migrateState } from './machineVersions.js';
import { type Packed, pack } from './packing/pack.js';
import { type PackedState, resolveSnapshot, unpackError } from './packing/packedState.js';
import { addressOf } from './state/instance.js';
import type { InstanceResult, ReleaseTag } from './state/instanceCommand.js';

export interface ReplicatedLogic<M extends AnyStateMachine>
  extends ActorLogic<
    SnapshotFrom<M>,
    EventFromLogic<M>,
    undefined,
    any,
    EmittedFrom<M> | RejectedEvent | CompactedEvent
  > {
  /**
   * Sends an event and resolves with the resulting state. Rejects with a `RaftError`:
   * RAFT_APPLY_THREW if the machine throws or the instance is final.
   */
  execute(
    event: EventFromLogic<M>,
    options?: CallOptions,
  ): Promise<{ readonly index: number; readonly snapshot: SnapshotFrom<M> }>;
  /**
   * Resumes a failed instance: redelivers the event on which its machine threw, or reruns the
   * failed activity. Rejects with RAFT_APPLY_THREW, and has no effect, if the instance fails again
   * or had not failed.
   */
  retry(
    options?: CallOptions,
  ): Promise<{ readonly index: number; readonly snapshot: SnapshotFrom<M> }>;
  /**
   * Removes the instance in any state, with its timers and activities. The next event for its key
   * creates a new one.
   */
  forget(options?: CallOptions): Promise<void>;
  /**
   * Reads the instance, linearizably unless the consistency is *local*. Returns the initial state
   * if the instance does not exist. To start an actor at the current state: `createActor(logic, {
   * snapshot: await logic.read() })`.
   */
  read(options?: ReadOptions): Promise<SnapshotFrom<M>>;
}

export interface ReplicatedLogicOptions {
  readonly connection: ActorConnection;
  readonly hosted: HostedMachine;
  /** The user's original machine. */
  readonly machine: AnyStateMachine;
  readonly key: string;
  /** The version of the machines that this process has, with its migration function. */
  readonly release: Omit<MachineRelease, 'machines'>;
  /** The clock to use. Default: the connection's clock, or else the system clock. */
  readonly clock?: Clock;
}

/**
 * Events that the proxy sends to its own actor. The `xstate.` prefix keeps them from clashing with
 * the user's event types.
 */
type InternalEvent =
  | { readonly type: 'xstate.replicated.updated'; readonly update: InstanceUpdate }
  | {
      readonly type: 'xstate.replicated.refused';
      readonly event: EventObject;
      readonly error: Error;
    }
  | { readonly type: 'xstate.replicated.lost'; readonly error: Error }
  | { readonly type: 'xstate.stop' };

/** Creates the actor logic for one instance. Any number of actors may share it. */
export function replicatedLogic<M extends AnyStateMachine>(
  options: ReplicatedLogicOptions,
): ReplicatedLogic<M> {
  return new InstanceProxy(options).logic() as unknown as ReplicatedLogic<M>;
}

type ActorSelf = AnyActorScope['self'];

class InstanceProxy {
  readonly #options: ReplicatedLogicOptions;
  readonly #clock: Clock;
  /**
   * The subscription of each actor. They are kept per actor because several actors may share this
   * logic, and React restarts an actor when its component remounts.
   */
  readonly #subscriptions = new WeakMap<ActorSelf, Unsubscribe>();
  readonly #sendQueue = new SendQueue();
  /** The version that the last `retry` or `forget` produced. Older updates are ignored. */
  #versionMin = 0;

  constructor(options: ReplicatedLogicOptions) {
    this.#options = options;
    this.#clock = options.clock ?? options.connection.clock ?? systemClock();
  }

  logic() {
    const { machine } = this.#options;
    return {
      config: machine.config,
      implementations: machine.implementations,
      transition: (snapshot: AnyMachineSnapshot, event: EventObject, scope: AnyActorScope) =>
        this.#transition(snapshot, event as InternalEvent | EventObject, scope),
      getInitialSnapshot: () => this.#initialSnapshot(),
      start: (_: unknown, scope: AnyActorScope) => this.#start(scope.self),
      getPersistedSnapshot: (snapshot: AnyMachineSnapshot) => toPersistedSnapshot(snapshot),
      // A snapshot from `read` is already resolved; a persisted one must be unpacked.
      restoreSnapshot: (state: object) =>
        withoutError('machine' in state ? state : this.#resolve(fromPersistedSnapshot(state))),
      execute: async (event: EventObject, callOptions?: CallOptions) => {
        const result = await this.#execute(pack(event, 'event'), callOptions);
        return { index: result.index, snapshot: this.#resolveServerState(result.snapshot, result) };
      },
      retry: async (callOptions?: CallOptions) => {
        const result = await this.#executeOperatorCommand('retry', callOptions);
        return { index: result.index, snapshot: this.#resolveServerState(result.snapshot, result) };
      },
      forget: async (callOptions?: CallOptions) => {
        await this.#executeOperatorCommand('forget', callOptions);
      },
      read: async (callOptions?: ReadOptions) => {
        const view = await this.#options.connection.query(
          this.#instanceQuery() as never,
          callOptions,
        );
        return view === undefined
          ? this.#resolve(this.#initialState())
          : this.#resolveServerState(view.snapshot, view);
      },
    };
  }

  #transition(
    snapshot: AnyMachineSnapshot,
    event: InternalEvent | EventObject,
    scope: AnyActorScope,
  ): AnyMachineSnapshot {
    const internalEvent = event as InternalEvent;
    switch (internalEvent.type) {
      case 'xstate.replicated.updated':
        return this.#applyUpdate(snapshot, internalEvent.update, scope);
      case 'xstate.replicated.refused':
        emitLater(scope, { ...internalEvent, type: '@rejected' });
        return snapshot;
      case 'xstate.replicated.lost':
        this.#unsubscribe(scope.self);
        suppressUnhandledError(scope.self);
        return { ...snapshot, status: 'error', error: internalEvent.error } as never;
      case 'xstate.stop':
        this.#unsubscribe(scope.self);
        return { ...snapshot, status: 'stopped' } as never;
      default:
        this.#send(event, scope.self);
        return snapshot;
    }
  }

  #applyUpdate(
    before: AnyMachineSnapshot,
    update: InstanceUpdate,
    scope: AnyActorScope,
  ): AnyMachineSnapshot {
    const { state, emitted, rejected, isCompacted } = update;
    if (isCompacted === true) emitLater(scope, { type: '@compacted' });
    for (const event of emitted) emitLater(scope, event);
    if (rejected !== undefined) emitLater(scope, { ...rejected, type: '@rejected' });
    const after =
      state === undefined ? this.#removedSnapshot(before) : this.#resolveServerState(state, update);
    if (after.status !== 'active') this.#unsubscribe(scope.self);
    if (after.status === 'error') suppressUnhandledError(scope.self);
    return after;
  }

  /**
   * Builds the snapshot to show if the instance was removed before this actor saw its final state.
   */
  #removedSnapshot(before: AnyMachineSnapshot): AnyMachineSnapshot {
    const { hosted, key } = this.#options;
    const error = new Error(
      `${hosted.name}/${key} was removed before this actor saw its final state`,
    );
    return { ...before, status: 'error', error } as never;
  }

  #send(event: EventObject, self: ActorSelf): void {
    const onRejected = (error: unknown) => {
      // Do not report the rejection if the actor has stopped or ended, because it has no listeners
      // left.
      if (!this.#subscriptions.has(self)) return;
      self.send({ type: 'xstate.replicated.refused', event, error } as never);
    };
    try {
      // Copy the event, because the caller may mutate it while it is queued.
      const packed = JSON.parse(JSON.stringify(pack(event, 'event'))) as Packed;
      // Ignore the successful result here: the new state arrives through the subscription, in order
      // with all other changes.
      this.#sendQueue.send(self, () => this.#execute(packed).catch(onRejected));
    } catch (error) {
      this.#clock.defer(() => onRejected(error));
    }
  }

  async #execute(event: Packed, callOptions?: CallOptions): Promise<InstanceResult> {
    const { connection, hosted, key, release } = this.#options;
    const command = { machine: hosted.name, key, event, release: release.version };
    return connection.execute(command as never, callOptions);
  }

  async #executeOperatorCommand(
    duty: OperatorCommand['duty'],
    callOptions?: CallOptions,
  ): Promise<InstanceResult> {
    const { connection } = this.#options;
    const result = await connection.execute(
      { duty, ...this.#instanceQuery() } as never,
      callOptions,
    );
    this.#versionMin = result.version;
    return result;
  }

  #start(self: ActorSelf): void {
    this.#unsubscribe(self);
    const { connection } = this.#options;
    const subscriber: Subscriber = {
      onUpdate: (update) => {
        // Ignore older updates: a lagging server may still report a failure that `retry` or
        // `forget` has already resolved.
        if (update.version < this.#versionMin) return;
        self.send({ type: 'xstate.replicated.updated', update } as never);
      },
      onStopped: (error) => self.send({ type: 'xstate.replicated.lost', error } as never),
    };
    this.#subscriptions.set(
      self,
      subscribeToInstance(connection, this.#instanceQuery(), this.#clock, subscriber),
    );
  }

  #unsubscribe(self: ActorSelf): void {
    this.#subscriptions.get(self)?.();
    this.#subscriptions.delete(self);
  }

  #instanceQuery() {
    const { hosted, key } = this.#options;
    return { machine: hosted.name, key };
  }

  /** Returns the locally known state, or else the machine's initial state. */
  #initialSnapshot(): AnyMachineSnapshot {
    const local = localStateOf(this.#options.connection, this.#instanceQuery());
    return local?.state === undefined
      ? this.#resolve(this.#initialState())
      : withoutError(this.#resolveServerState(local.state, local));
  }

  #initialState(): PackedState {
    const { hosted, key } = this.#options;
    return hosted.begin(key, { at: this.#clock.wallMs(), seed: 0 }).state;
  }

  /** Resolves a state from a server, migrating it if the log is at an older version. */
  #resolveServerState(state: PackedState, { release: from = 1 }: ReleaseTag): AnyMachineSnapshot {
    const { hosted, key, release } = this.#options;
    const versionedState = { address: addressOf(hosted.name, key), state, from };
    return this.#resolve(
      migrateState(release, versionedState, { at: this.#clock.wallMs(), seed: 0 }),
    );
  }

  #resolve(state: PackedState): AnyMachineSnapshot {
    const { machine, hosted, key, release } = this.#options;
    try {
      const snapshot = resolveSnapshot(machine, state);
      if (state.status !== 'error') return snapshot;
      return { ...snapshot, error: unpackError(snapshot.error) } as never;
    } catch (cause) {
      const { version } = release;
      const subject = `${hosted.name}/${key} is in a state that version ${version} of the machines`;
      const message = `${subject} does not have: ${(cause as Error).message}`;
      throw new RaftError('RAFT_VERSION', 'done', message, { cause });
    }
  }
}

function emitLater(scope: AnyActorScope, event: EventObject): void {
  scope.defer(() => scope.emit(event as never));
}

/**
 * Emitted when the actor has missed some changes and has skipped ahead to the instance's latest
 * state.
 */
export interface CompactedEvent {
  readonly type: '@compacted';
}

/**
 * Reports a rejected event. The actor that sent the event emits this report. If the event came from
 * a timer or an activity, all actors of the instance emit the report.
 */
export interface RejectedEvent {
  readonly type: '@rejected';
  readonly event: EventObject;
  readonly error: Error;
}

/** Sends each actor's events one at a time, since a leader change could reorder them. */
class SendQueue {
  readonly #lastSend = new WeakMap<object, Promise<void>>();

  /**
   * Calls `send` once the previous send of `actor` has settled, or immediately if there is none.
   * `send` must report its own outcome: a rejection is swallowed.
   */
  send(actor: object, send: () => Promise<unknown>): void {
    const previous = this.#lastSend.get(actor);
    const onSettled = () => {
      if (this.#lastSend.get(actor) === sent) this.#lastSend.delete(actor);
    };
    const sent = (previous === undefined ? send() : previous.then(send)).then(onSettled, onSettled);
    this.#lastSend.set(actor, sent);
  }
}

/**
 * Gives every observer a no-op error handler. XState rethrows unobserved errors globally, so a
 * deliberately stopped connection or a failed instance would crash every process that watches it.
 */
function suppressUnhandledError(self: AnyActorScope['self']): void {
  self.subscribe({ error: () => {} });
  for (const observer of observersOf(self)) observer.error ??= () => {};
}

/**
 * Turns an error snapshot into an active snapshot, because the instance may have been retried since
 * the snapshot was taken. If the instance is still failed, the subscription reports the failure
 * once the actor's observers are attached.
 */
function withoutError<S extends object>(snapshot: S): S {
  const { status } = snapshot as { readonly status?: string };
  return status === 'error' ? { ...snapshot, status: 'active', error: undefined } : snapshot;
}

/** The shape of XState's persisted snapshots. */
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
    historyValue: Object.fromEntries(
      history.map(([id, states]) => [id, states.map((stateId) => ({ id: stateId }))]),
    ),
  } satisfies PersistedSnapshot;
  const toJSON = () => ({ ...fields, ...packedValues(fields) });
  return Object.defineProperty(fields, 'toJSON', { value: toJSON }) as unknown as Snapshot<unknown>;
}

/**
 * Converts a persisted snapshot, as an object or parsed from JSON, to a packed state. Also accepts
 * the format of this package's first release.
 */
function fromPersistedSnapshot(state: object): PackedState {
  const { children: _, historyValue, ...rest } = state as PersistedSnapshot;
  if (historyValue === undefined) return state as PackedState;
  const history = historyStateIds({ historyValue });
  // Only a snapshot that never went through JSON has `toJSON`. Its values still need packing.
  const values = Object.hasOwn(state, 'toJSON') ? packedValues(rest) : rest;
  return { ...rest, ...values, history } as PackedState;
}

function packedValues({ context, output }: Pick<PersistedSnapshot, 'context' | 'output'>) {
  const packed = { context: pack(context, 'context') };
  return output === undefined ? packed : { ...packed, output: pack(output, 'output') };
}
