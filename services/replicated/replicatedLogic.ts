/**
 * The front of a replicated instance: actor logic, so that what `createActor` makes of it is an
 * XState actor like any other, and yet lives on all servers at once.
 *
 * Its snapshots are those of the instance, as they are known here; `send` has the event replicated,
 * once what this actor has sent before is answered, and answers nothing: a refusal is emitted as
 * `{ type: '@rejected', event, error }`.
 *
 * Each change is seen, and what the machine emits is emitted, in the order of the log and at most
 * once: on a server, in a cluster in this process, and at a remote client, which is told by some
 * server and goes on from where it is with another one when that is lost. Of what a server of this
 * process has in its log when it starts, actors see the states alone.
 *
 * Who falls behind by more than a server remembers (10,000 changes to all its instances, or 16 MiB
 * of them), or watches a server that gets a snapshot from its leader or has restarted meanwhile,
 * sees the latest state next: what was emitted before it is lost, and `{ type: '@compacted' }` is
 * emitted in its place. When the connection stops, its actors fail with RAFT_STOPPED; when the
 * instance fails, with what it has failed at.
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
   * Sends an event, and answers with what it has made of the instance. Rejects with a `RaftError`;
   * what the machine throws, and the refusal of an event to a final instance, is RAFT_APPLY_THREW.
   */
  execute(
    event: EventFromLogic<M>,
    options?: CallOptions,
  ): Promise<{ readonly index: number; readonly snapshot: SnapshotFrom<M> }>;
  /**
   * Lets an instance go on that has failed, from where it was: its machine takes the event again at
   * which it threw, and an activity that has failed is done again. Rejects where it fails as before
   * (RAFT_APPLY_THREW), and for one that has not failed; nothing has happened then.
   */
  retry(
    options?: CallOptions,
  ): Promise<{ readonly index: number; readonly snapshot: SnapshotFrom<M> }>;
  /**
   * Removes the instance, whatever it is in, with its timers and activities: the next event for its
   * key begins another.
   */
  forget(options?: CallOptions): Promise<void>;
  /**
   * The instance at a linearizable point, or as *local* says; one that has not begun as it would
   * begin now. For an actor that is to begin with what there is:
   * `createActor(logic, { snapshot: await logic.read() })`.
   */
  read(options?: ReadOptions): Promise<SnapshotFrom<M>>;
}

export interface ReplicatedLogicOptions {
  readonly connection: ActorConnection;
  readonly hosted: HostedMachine;
  /** The user's own. */
  readonly machine: AnyStateMachine;
  readonly key: string;
  /** The version of the machines, and what it makes of states of earlier ones. */
  readonly release: Omit<Release, 'machines'>;
  /** The machine's. */
  readonly clock?: Clock;
}

/** What the front sends to itself; no machine has events of such names. */
type Notice =
  | { readonly type: 'xstate.replicated.updated'; readonly update: Update }
  | {
      readonly type: 'xstate.replicated.refused';
      readonly event: EventObject;
      readonly error: Error;
    }
  | { readonly type: 'xstate.replicated.lost'; readonly error: Error }
  | { readonly type: 'xstate.stop' };

/** The logic of one instance: many actors may run it. */
export function replicatedLogic<M extends AnyStateMachine>(
  options: ReplicatedLogicOptions,
): ReplicatedLogic<M> {
  return new Front(options).logic() as unknown as ReplicatedLogic<M>;
}

type Self = AnyActorScope['self'];

class Front {
  readonly #options: ReplicatedLogicOptions;
  readonly #clock: Clock;
  /** One logic may be behind several actors, and an actor may be started by a view that is not. */
  readonly #following = new WeakMap<Self, Cancel>();
  readonly #inTurn = new InTurn();
  /** The version of the instance that `retry` or `forget` made last. */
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
      // One that was read is whole; one that was persisted is packed.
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

  /** How it ended was to be had for a while, and this actor has missed it. */
  #gone(before: AnyMachineSnapshot): AnyMachineSnapshot {
    const { hosted, key } = this.#options;
    const error = new Error(`${hosted.name}/${key} was final, and is kept no longer`);
    return { ...before, status: 'error', error } as never;
  }

  #send(event: EventObject, self: Self): void {
    const refused = (error: unknown) => {
      // Who is stopped, or has seen the end, has nobody left to tell.
      if (!this.#following.has(self)) return;
      self.send({ type: 'xstate.replicated.refused', event, error } as never);
    };
    try {
      // As it is now, whatever becomes of it while it waits for its turn.
      const packed = JSON.parse(JSON.stringify(pack(event, 'event'))) as Packed;
      // What it does is seen as all other changes are, in their order and with what was emitted.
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
        // The server that tells may not have come so far, and what failed is alive again.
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

  /** What is known here, or what an instance is like that has not begun. */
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

  /** A state that servers have told: the log may be for earlier machines than these still. */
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
