/**
 * A test harness for one server's statechart. The test feeds it events and inspects the effects.
 * There is no clock and no disk: the test decides when time passes and when a write is durable.
 */

import { type Role, roleOf, type ServerSnapshot, server } from '../../machines/server.js';
import {
  type DiskCondition,
  noSnapshot,
  type ServerContext,
  type ServerEvent,
  type Snapshot,
} from '../../machines/state/context.js';
import type {
  ClearTimer,
  Effect,
  Persist,
  Send,
  SendChunk,
  SetTimer,
} from '../../machines/state/effects.js';
import { type Entry, proposal, type ServerId } from '../../machines/state/entry.js';
import { type LogBase, logStart } from '../../machines/state/log.js';
import type { Message, MessageType } from '../../machines/state/messages.js';
import { defaultSettings, type Settings } from '../../machines/state/settings.js';
import { createStepper, type Stepper } from '../../machines/stepper.js';
import {
  appended,
  logOfTerms,
  members,
  preVote,
  snapshotAt,
  threeServers,
  vote,
} from './script.js';

/**
 * A server's starting state. The default is S1 of three, with only the configuration in its log.
 */
export interface ServerSetup {
  readonly id?: ServerId;
  readonly voters?: readonly ServerId[];
  readonly learners?: readonly ServerId[];
  /** The terms of the log's entries. The first entry holds the configuration. */
  readonly log?: readonly number[];
  /** The full entries, instead of `log`. */
  readonly entries?: readonly Entry[];
  readonly base?: LogBase;
  /** By default a snapshot that ends at `base`. */
  readonly snapshot?: Snapshot;
  /** The current term. By default the term of the last entry. */
  readonly term?: number;
  readonly votedFor?: ServerId;
  readonly settings?: Partial<Settings>;
  readonly earlierLeaseMs?: number;
}

export type StartServer = (setup?: ServerSetup) => ServerHarness;

/** An outgoing message, with its recipient and the number of the write that it waits for. */
export interface SentMessage<M> {
  readonly to: ServerId;
  readonly message: M;
  readonly awaits: number;
}

export class ServerHarness {
  /** The effects of the last step, in order. */
  effects: readonly Effect[];
  /** The server's monotonic clock, in ms. */
  nowMs = 0;
  readonly #stepper: Stepper;
  readonly #writes: Persist[] = [];

  constructor(setup: ServerSetup = {}, machine: typeof server = server) {
    const { id = 'S1', voters = threeServers, learners = [], log = [1], base } = setup;
    const entries = setup.entries ?? logOfTerms(log, members(voters, learners));
    const { stepper, effects } = createStepper(
      {
        id,
        settings: { ...defaultSettings, ...setup.settings },
        currentTerm: setup.term ?? entries[entries.length - 1]?.term ?? 0,
        votedFor: setup.votedFor,
        base: base ?? logStart,
        entries,
        snapshot: setup.snapshot ?? (base ? snapshotAt(base.index, base.term, voters) : noSnapshot),
        nowMs: 0,
        earlierLeaseMs: setup.earlierLeaseMs,
      },
      machine,
    );
    this.#stepper = stepper;
    this.effects = effects;
  }

  // ---- inputs

  step(event: ServerEvent): this {
    this.effects = this.#stepper.step(event);
    this.#writes.push(...this.writes);
    const isForged = ({ message }: Send) => message.from !== this.context.id;
    if (this.sends.some(isForged)) throw new Error('a message has the wrong sender id');
    return this;
  }

  receives(message: Message): this {
    return this.step({ ...message, atMs: this.nowMs });
  }

  /** Fires the election timer. */
  timesOut(): this {
    return this.step({ type: 'timer.election', atMs: this.nowMs });
  }

  firesHeartbeat(): this {
    return this.step({ type: 'timer.heartbeat', atMs: this.nowMs });
  }

  /** Reports all writes up to `number` as durable (default: all). */
  saves(number = this.context.writeNumber): this {
    const lastIndex = this.#writes.findLast((write) => write.number <= number)?.lastIndex ?? 0;
    return this.step({ type: 'persisted', number, lastIndex, atMs: this.nowMs });
  }

  /** Proposes commands with payloads of these lengths. */
  receivesCommands(...lengths: readonly number[]): this {
    const proposals = lengths.map((length) => proposal('command', new Uint8Array(length)));
    return this.step({ type: 'ClientRequest', proposals, wallMs: 0, atMs: this.nowMs });
  }

  receivesRead(batch: number): this {
    return this.step({ type: 'ReadRequest', batch, atMs: this.nowMs });
  }

  /** Requests a leadership transfer to `to`, or to any server. */
  requestsTransfer(to?: ServerId): this {
    return this.step({ type: 'TransferLeadership', to, atMs: this.nowMs });
  }

  /** Requests a membership change to the voters `wanted`. Addresses are the lowercase ids. */
  requestsMembers(wanted: readonly ServerId[], ifIndex?: number): this {
    const known = members([...new Set([...wanted, this.context.id, ...this.others])]).map((m) => ({
      ...m,
      address: m.id.toLowerCase(),
    }));
    const atMs = this.nowMs;
    return this.step({ type: 'ChangeMembers', wanted, known, founding: 'f', ifIndex, atMs });
  }

  /** Reports that a snapshot up to `index` was taken. */
  takesSnapshot(index: number): this {
    const { log, configuration } = this.context;
    const { term, stampMs } = log.entryAt(index)!;
    const snapshot = { base: { index, term, stampMs }, configuration };
    return this.step({ type: 'snapshotTaken', snapshot, atMs: this.nowMs });
  }

  /** Reports that the last received chunk is stored. */
  storesChunk(): this {
    const { base, offset } = this.context.installation!;
    return this.step({ type: 'chunkStored', base, offset, atMs: this.nowMs });
  }

  /** Reports that the received snapshot is committed. */
  storesSnapshot(snapshot: Snapshot): this {
    return this.step({ type: 'snapshotStored', snapshot, atMs: this.nowMs });
  }

  failsToStore(base: LogBase): this {
    return this.step({ type: 'snapshotFailed', base, atMs: this.nowMs });
  }

  diskIs(disk: DiskCondition): this {
    return this.step({ type: 'diskChanged', disk, atMs: this.nowMs });
  }

  /** Reports the measured fsync latency, event-loop pause and CPU contention, in ms. */
  isSlow(syncMs: number, pauseMs = 0, crowdMs = 0): this {
    return this.step({ type: 'paceMeasured', syncMs, pauseMs, crowdMs, atMs: this.nowMs });
  }

  // ---- shortcuts to a role

  asPreCandidate(): this {
    return this.timesOut();
  }

  /** Times out and wins the pre-vote. */
  asCandidate(): this {
    this.asPreCandidate();
    const { currentTerm: term } = this.context;
    for (const from of this.others) {
      if (this.role !== 'preCandidate') break;
      this.receives(preVote({ from, term, forTerm: term + 1, granted: true }));
    }
    return this;
  }

  /** Wins an election. */
  asLeader(): this {
    this.asCandidate().saves();
    for (const from of this.others) {
      if (this.role !== 'candidate') break;
      this.receives(vote({ from, term: this.context.currentTerm, granted: true }));
    }
    return this;
  }

  /** Wins an election and replicates the whole log, which commits the no-op. */
  asServing(): this {
    return this.asLeader().isReplicated();
  }

  /** Makes the whole log durable on this server and on the servers `to`. */
  isReplicated(to: readonly ServerId[] = this.others): this {
    this.saves();
    const { currentTerm: term, log } = this.context;
    for (const from of to) this.receives(appended({ from, term, match: log.lastIndex }));
    return this;
  }

  // ---- state

  get snapshot(): ServerSnapshot {
    return this.#stepper.snapshot;
  }

  get context(): ServerContext {
    return this.snapshot.context;
  }

  get value(): ServerSnapshot['value'] {
    return this.snapshot.value;
  }

  get role(): Role {
    return roleOf(this.snapshot);
  }

  /** The terms of the log's entries. */
  get logTerms(): readonly number[] {
    const { log } = this.context;
    return log.slice(log.firstIndex, log.length).map((entry) => entry.term);
  }

  get others(): readonly ServerId[] {
    const { configuration, id } = this.context;
    const ids = [...configuration.members, ...configuration.outgoing].map((member) => member.id);
    return [...new Set(ids)].filter((other) => other !== id);
  }

  // ---- effects of the last step

  sent<T extends MessageType>(type: T): readonly SentMessage<Extract<Message, { type: T }>>[] {
    const isOfType = (effect: Effect): effect is Send =>
      effect.type === 'send' && effect.message.type === type;
    return this.effects.filter(isOfType) as SentMessage<any>[];
  }

  /** The snapshot chunks to send. They have no bytes yet: the actor reads those from disk. */
  get chunks(): readonly SendChunk[] {
    return this.effects.filter((effect) => effect.type === 'sendChunk');
  }

  get sends(): readonly Send[] {
    return this.effects.filter((effect) => effect.type === 'send');
  }

  /** The only sent message. Throws unless there is exactly one. */
  get answer(): Message {
    const { sends } = this;
    if (sends.length !== 1) throw new Error(`expected one response, but got ${sends.length}`);
    return sends[0]!.message;
  }

  get writes(): readonly Persist[] {
    return this.effects.filter((effect) => effect.type === 'persist');
  }

  get timers(): readonly (SetTimer | ClearTimer)[] {
    return this.effects.filter(
      (effect) => effect.type === 'setTimer' || effect.type === 'clearTimer',
    );
  }
}
