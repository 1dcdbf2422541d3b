/**
 * A test harness for one server actor. The test plays the peers: it sends their messages and
 * inspects what the actor sends. The network and the store run on a manual clock.
 */
import type { BytesStateMachine } from '../../actors/applying/bytesStateMachine.js';
import { bootstrapStore } from '../../actors/bootstrap.js';
import type { RaftEvent } from '../../actors/observing/raftEvents.js';
import type { EntryOutcome, SettleCallback } from '../../actors/outcome.js';
import { type ProposeResult, ServerActor } from '../../actors/serverActor.js';
import type { ServerActorOptions } from '../../actors/serverActorOptions.js';
import { memoryStore } from '../../actors/store/memoryStore.js';
import { memoryNetwork } from '../../actors/transport/memoryTransport.js';
import type { Transport } from '../../actors/transport/transport.js';
import { type Entry, proposal, type ServerId } from '../../machines/state/entry.js';
import type { Message, MessageType } from '../../machines/state/messages.js';
import { appended, preVote, threeServers, vote } from '../charts/script.js';
import { ManualClock } from '../manualClock.js';
import { WatchedStore } from './watchedStore.js';

export const clusterId = 'proof';

export interface ActorHarnessOptions extends Partial<ServerActorOptions> {
  readonly voters?: readonly ServerId[];
  /** The clock that drives a custom `store`. */
  readonly clock?: ManualClock;
}

/** A state machine that does nothing, except for the methods in `overrides`. */
export function stateMachineOf(overrides: Partial<BytesStateMachine> = {}): BytesStateMachine {
  return { apply: () => undefined, snapshot: () => [], restore: () => {}, ...overrides };
}

/** A state machine whose state is the list of the first byte of each command. */
export function listStateMachine() {
  const state: number[] = [];
  const stateMachine = stateMachineOf({
    apply: ([byte]) => state.push(byte!),
    snapshot: () => [Uint8Array.from(state)],
    restore(chunks) {
      state.length = 0;
      for (const chunk of chunks) state.push(...chunk);
    },
  });
  return { state, stateMachine };
}

export class ActorHarness {
  readonly clock: ManualClock;
  readonly store: WatchedStore;
  readonly actor: ServerActor;
  readonly voters: readonly ServerId[];
  readonly sent: { readonly to: ServerId; readonly message: Message }[] = [];
  readonly applied: Entry[] = [];
  /** All events that the actor has emitted, except `changed`. */
  readonly events: Exclude<RaftEvent, { type: 'changed' }>[] = [];
  readonly failures: Error[] = [];
  /** The result of each completed start. */
  readonly started: (Error | undefined)[] = [];
  readonly #peers = new Map<ServerId, Transport>();

  constructor(options: ActorHarnessOptions = {}) {
    const { clock = new ManualClock() } = options;
    this.clock = clock;
    this.voters = options.voters ?? threeServers;
    const defer = (run: () => void) => clock.defer(run);
    const network = memoryNetwork({ defer });
    const servers = Object.fromEntries(this.voters.map((id) => [id, id]));
    this.store = new WatchedStore(options.store ?? memoryStore({ defer }));
    this.actor = new ServerActor({
      id: 'S1',
      clusterId,
      servers,
      stateMachine: stateMachineOf(),
      transport: network.transport('S1'),
      clock,
      random: { integer: () => 0 },
      ...options,
      store: this.store,
    });
    this.actor.applied$.subscribe(({ entry }) => this.applied.push(entry));
    this.actor.events$.subscribe((event) => {
      if (event.type === 'failed') this.failures.push(event.error);
      if (event.type !== 'changed') this.events.push(event);
    });
    for (const id of this.voters.slice(1)) this.#addPeer(id, network.transport(id), servers);
  }

  #addPeer(id: ServerId, transport: Transport, servers: Readonly<Record<ServerId, string>>): void {
    transport.messages$.subscribe((message) => this.sent.push({ to: id, message }));
    const identity = { clusterId, serverId: id, storeId: id, servers, knownStores: {} };
    transport.open(identity, () => {});
    this.#peers.set(id, transport);
  }

  // ---- inputs

  bootstrapped({ id = 'S1', cluster = clusterId } = {}): this {
    const servers = Object.fromEntries(this.voters.map((voter) => [voter, voter]));
    const founding = { clusterId: cluster, serverId: id, servers };
    this.store.open(() => bootstrapStore(this.store, founding, { integer: () => 1 }, () => {}));
    this.clock.settle();
    return this;
  }

  /** Starts the actor and waits for the start to complete. */
  starts(): this {
    this.actor.start((error) => this.started.push(error));
    this.clock.settle();
    return this;
  }

  /** Delivers a message from `message.from`, and runs the clock's ticks until the actor is idle. */
  receives(message: Message): this {
    this.sendToActor(message);
    this.clock.settle();
    return this;
  }

  /** Sends the actor a message, which arrives in the next tick. */
  sendToActor(message: Message): void {
    this.#peers.get(message.from)!.send('S1', 0, message);
  }

  // ---- shortcuts to a role

  asFollower(): this {
    return this.bootstrapped().starts();
  }

  /** Makes the actor win an election. Its no-op is not committed yet. */
  asLeader(): this {
    if (this.status.role === 'stopped') this.asFollower();
    this.clock.advance(400);
    for (const from of this.voters.slice(1)) {
      if (this.status.role === 'leader') break;
      const { term } = this.status;
      if (this.status.role === 'preCandidate') {
        this.receives(preVote({ from, term, forTerm: term + 1, granted: true }));
      }
      this.receives(vote({ from, term: this.status.term, granted: true }));
    }
    return this;
  }

  /** Makes the actor a leader whose whole log is committed. */
  asServing(): this {
    return this.asLeader().isReplicated();
  }

  /** Makes S2 acknowledge the actor's whole log. */
  isReplicated(): this {
    if (this.voters.length === 1) return this;
    const { term, lastIndex } = this.status;
    return this.receives(appended({ term, match: lastIndex, round: this.round }));
  }

  // ---- state and outputs

  get status() {
    return this.actor.status();
  }

  get log() {
    return this.actor.snapshot!.context.log;
  }

  /** The latest leadership confirmation round that the actor has sent. */
  get round(): number {
    return this.sentOf('AppendEntriesRequest').at(-1)?.round ?? 0;
  }

  eventsOf<T extends RaftEvent['type']>(type: T): readonly Extract<RaftEvent, { type: T }>[] {
    return this.events.filter((event) => event.type === type) as never;
  }

  /** Returns the messages of one type that were sent to S2. */
  sentOf<T extends MessageType>(type: T): readonly Extract<Message, { type: T }>[] {
    const messages = this.sent.filter(({ to }) => to === 'S2').map(({ message }) => message);
    return messages.filter((message) => message.type === type) as Extract<Message, { type: T }>[];
  }

  /** Proposes a command and collects its outcomes. Returns undefined if it is rejected. */
  proposes(...bytes: number[]) {
    const endings: EntryOutcome[] = [];
    const result = this.#propose(bytes, (outcome) => endings.push(outcome));
    return 'index' in result ? { ...result, endings } : undefined;
  }

  /** Proposes a command. Returns the rejection, or undefined if it is accepted. */
  refusal(...bytes: number[]): Exclude<ProposeResult, { index: number }> | undefined {
    const result = this.#propose(bytes, () => {});
    return 'refusal' in result ? result : undefined;
  }

  #propose(bytes: readonly number[], settle: SettleCallback): ProposeResult {
    return this.actor.propose(proposal('command', Uint8Array.from(bytes)), settle);
  }

  /** Requests a read, and collects the results: `ok` or the reason for rejection. */
  reads(): string[] {
    const results: string[] = [];
    this.actor.read((refusal) => results.push(refusal ?? 'ok'));
    return results;
  }
}

export function listHarness(options: ActorHarnessOptions = {}) {
  const { state, stateMachine } = listStateMachine();
  return { s1: new ActorHarness({ stateMachine, ...options }), state };
}
