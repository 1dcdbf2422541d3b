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
  SnapshotFrom,
} from 'xstate';
import type { CallOptions } from '../../actors/client/promisingClient.js';
import { RaftError } from '../../actors/raftError.js';
import type { ReadOptions } from '../../actors/server.js';
import { type Clock, systemClock } from '../../actors/time/clock.js';
import type { Treatment } from './activities/systemCommand.js';
import { type ActorConnection, type Follower, follow, knownHere } from './changes/follow.js';
import type { CompactedEvent, RejectedEvent } from './changes/frontEvents.js';
import { InTurn } from './changes/inTurn.js';
import type { Cancel, Update } from './changes/watchable.js';
import type { HostedMachine } from './hostedMachine.js';
import { addressOf } from './instance.js';
import type { InstanceAnswer, OfRelease } from './instanceCommand.js';
import { excuse, waking } from './observerErrors.js';
import { type Packed, pack } from './packing/pack.js';
import { errorOf } from './packing/packedError.js';
import { type PackedState, resolvedSnapshot } from './packing/packedState.js';
import { packedOf, persisted } from './persisted.js';
import { migrated, type Release } from './releases.js';

export type { CompactedEvent, RejectedEvent } from './changes/frontEvents.js';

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
  /** This side's version of the machines, with its migration function. */
  readonly release: Omit<Release, 'machines'>;
  /** Default: the connection's clock, or else the system clock. */
  readonly clock?: Clock;
}

/** Events that the proxy sends to its own actor. The `xstate.` prefix avoids clashes. */
type Notice =
  | { readonly type: 'xstate.replicated.updated'; readonly update: Update }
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
  return new Front(options).logic() as unknown as ReplicatedLogic<M>;
}

type Self = AnyActorScope['self'];

class Front {
  readonly #options: ReplicatedLogicOptions;
  readonly #clock: Clock;
  /** One subscription per actor: actors share this logic, and React restarts them on remount. */
  readonly #following = new WeakMap<Self, Cancel>();
  readonly #inTurn = new InTurn();
  /** The version that the last `retry` or `forget` produced. Older updates are ignored. */
  #treatedAt = 0;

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
        this.#transition(snapshot, event as Notice | EventObject, scope),
      getInitialSnapshot: () => this.#initial(),
      start: (_: unknown, scope: AnyActorScope) => this.#start(scope.self),
      getPersistedSnapshot: (snapshot: AnyMachineSnapshot) => persisted(snapshot),
      // A snapshot from `read` is already resolved; a persisted one must be unpacked.
      restoreSnapshot: (state: object) =>
        waking('machine' in state ? state : this.#resolved(packedOf(state))),
      execute: async (event: EventObject, call?: CallOptions) => {
        const answer = await this.#execute(pack(event, 'event'), call);
        return { index: answer.index, snapshot: this.#told(answer.snapshot, answer) };
      },
      retry: async (call?: CallOptions) => {
        const answer = await this.#treat('retry', call);
        return { index: answer.index, snapshot: this.#told(answer.snapshot, answer) };
      },
      forget: async (call?: CallOptions) => {
        await this.#treat('forget', call);
      },
      read: async (call?: ReadOptions) => {
        const view = await this.#options.connection.query(this.#query() as never, call);
        return view === undefined ? this.#resolved(this.#begun()) : this.#told(view.snapshot, view);
      },
    };
  }

  #transition(
    snapshot: AnyMachineSnapshot,
    event: Notice | EventObject,
    scope: AnyActorScope,
  ): AnyMachineSnapshot {
    const notice = event as Notice;
    switch (notice.type) {
      case 'xstate.replicated.updated':
        return this.#updated(snapshot, notice.update, scope);
      case 'xstate.replicated.refused':
        emitLater(scope, { ...notice, type: '@rejected' });
        return snapshot;
      case 'xstate.replicated.lost':
        this.#unfollow(scope.self);
        excuse(scope.self);
        return { ...snapshot, status: 'error', error: notice.error } as never;
      case 'xstate.stop':
        this.#unfollow(scope.self);
        return { ...snapshot, status: 'stopped' } as never;
      default:
        this.#send(event, scope.self);
        return snapshot;
    }
  }

  #updated(before: AnyMachineSnapshot, update: Update, scope: AnyActorScope): AnyMachineSnapshot {
    const { state, emitted, rejected, isCompacted } = update;
    if (isCompacted === true) emitLater(scope, { type: '@compacted' });
    for (const event of emitted) emitLater(scope, event);
    if (rejected !== undefined) emitLater(scope, { ...rejected, type: '@rejected' });
    const after = state === undefined ? this.#gone(before) : this.#told(state, update);
    if (after.status !== 'active') this.#unfollow(scope.self);
    if (after.status === 'error') excuse(scope.self);
    return after;
  }

  /** The instance was removed before this actor saw its final state. */
  #gone(before: AnyMachineSnapshot): AnyMachineSnapshot {
    const { hosted, key } = this.#options;
    const error = new Error(
      `${hosted.name}/${key} was removed before this actor saw its final state`,
    );
    return { ...before, status: 'error', error } as never;
  }

  #send(event: EventObject, self: Self): void {
    const refused = (error: unknown) => {
      // An actor that has stopped or ended has no listeners left.
      if (!this.#following.has(self)) return;
      self.send({ type: 'xstate.replicated.refused', event, error } as never);
    };
    try {
      // Copy the event, because the caller may mutate it while it is queued.
      const packed = JSON.parse(JSON.stringify(pack(event, 'event'))) as Packed;
      // The result arrives through the subscription, in order with all other changes.
      this.#inTurn.send(self, () => this.#execute(packed).catch(refused));
    } catch (error) {
      this.#clock.defer(() => refused(error));
    }
  }

  async #execute(event: Packed, call?: CallOptions): Promise<InstanceAnswer> {
    const { connection, hosted, key, release } = this.#options;
    const command = { machine: hosted.name, key, event, release: release.version };
    return connection.execute(command as never, call);
  }

  async #treat(duty: Treatment['duty'], call?: CallOptions): Promise<InstanceAnswer> {
    const { connection } = this.#options;
    const answer = await connection.execute({ duty, ...this.#query() } as never, call);
    this.#treatedAt = answer.version;
    return answer;
  }

  #start(self: Self): void {
    this.#unfollow(self);
    const { connection } = this.#options;
    const follower: Follower = {
      take: (update) => {
        // A lagging server may still report the failure that `retry` or `forget` resolved.
        if (update.version < this.#treatedAt) return;
        self.send({ type: 'xstate.replicated.updated', update } as never);
      },
      lost: (error) => self.send({ type: 'xstate.replicated.lost', error } as never),
    };
    this.#following.set(self, follow(connection, this.#query(), this.#clock, follower));
  }

  #unfollow(self: Self): void {
    this.#following.get(self)?.();
    this.#following.delete(self);
  }

  #query() {
    const { hosted, key } = this.#options;
    return { machine: hosted.name, key };
  }

  /** Returns the locally known state, or else the machine's initial state. */
  #initial(): AnyMachineSnapshot {
    const known = knownHere(this.#options.connection, this.#query());
    return known?.state === undefined
      ? this.#resolved(this.#begun())
      : waking(this.#told(known.state, known));
  }

  #begun(): PackedState {
    const { hosted, key } = this.#options;
    return hosted.begin(key, { at: this.#clock.wallMs(), seed: 0 }).state;
  }

  /** Resolves a state from a server, migrating it if the log is at an older version. */
  #told(state: PackedState, { release: from = 1 }: OfRelease): AnyMachineSnapshot {
    const { hosted, key, release } = this.#options;
    const made = { address: addressOf(hosted.name, key), state, from };
    return this.#resolved(migrated(release, made, { at: this.#clock.wallMs(), seed: 0 }));
  }

  #resolved(state: PackedState): AnyMachineSnapshot {
    const { machine, hosted, key, release } = this.#options;
    try {
      const snapshot = resolvedSnapshot(machine, state);
      if (state.status !== 'error') return snapshot;
      return { ...snapshot, error: errorOf(snapshot.error) } as never;
    } catch (cause) {
      const { version } = release;
      const what = `${hosted.name}/${key} is in a state that version ${version} of the machines`;
      const message = `${what} does not have: ${(cause as Error).message}`;
      throw new RaftError('RAFT_VERSION', 'done', message, { cause });
    }
  }
}

function emitLater(scope: AnyActorScope, event: EventObject): void {
  scope.defer(() => scope.emit(event as never));
}
