/**
 * A server in a golden script: its statechart, with a disk and a network that the script drives.
 */
import { Applier } from '../../../actors/applying/applier.js';
import type { SnapshotContent } from '../../../actors/applying/snapshotContent.js';
import { notDone, type SettleCallback } from '../../../actors/outcome.js';
import { PendingProposals } from '../../../actors/pending/pendingProposals.js';
import { changeRejectionReason } from '../../../machines/rules/membership.js';
import type { server as serverMachine } from '../../../machines/server.js';
import { serversOf } from '../../../machines/state/configuration.js';
import type { ServerEvent, Snapshot } from '../../../machines/state/context.js';
import type {
  Effect,
  Persist,
  Send,
  SendChunk,
  StoreChunk,
} from '../../../machines/state/effects.js';
import type { Entry, ProposedEntry, ServerId } from '../../../machines/state/entry.js';
import { type Log, type LogBase, logStart } from '../../../machines/state/log.js';
import type { Message } from '../../../machines/state/messages.js';
import { members, type Untimed } from '../../../testSupport/charts/script.js';
import { ServerHarness, type ServerSetup } from '../../../testSupport/charts/serverHarness.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import {
  describeChanges,
  describeMessage,
  formatPosition,
  type ServerView,
  viewOf,
} from './goldenTrace.js';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** A server's applied state: a list of commands, fed by the production applier. */
class GoldenState {
  /** The applied commands, in order. */
  commands: readonly string[] = [];
  /** Proposals never time out here; the script controls the client's timeouts. */
  readonly #pending = new PendingProposals(new ManualClock(), Number.POSITIVE_INFINITY);
  readonly #applier = new Applier({
    stateMachine: {
      apply: (bytes) => {
        // The entries of a script's initial log are empty, and are not traced.
        if (bytes.length > 0) this.commands = [...this.commands, decoder.decode(bytes)];
        return this.commands.length;
      },
      snapshot: () => this.commands.map((command) => encoder.encode(command)),
      restore: () => {},
    },
    encodeValue: (value) => encoder.encode(String(value)),
    onApplied: (entry, outcome) => this.#pending.onApplied(entry, outcome),
    monotonicMs: () => 0,
  });

  /** Registers `settle` for the outcome of the entry at this index and term. */
  awaitOutcome(index: number, term: number, settle: SettleCallback): void {
    this.#pending.add(index, term, settle);
  }

  apply(log: Log, commitIndex: number): void {
    this.#applier.apply(log, commitIndex);
  }

  freeze(): SnapshotContent {
    return this.#applier.freeze();
  }

  restore(content: SnapshotContent): void {
    this.#applier.adoptSnapshot(content);
    this.#pending.onSnapshotInstalled(content.base.index);
    this.commands = [...content.state].map((bytes) => decoder.decode(bytes));
  }
}

/** A server's disk: its durable state and its pending writes. */
class GoldenDisk {
  /** The number of the last durable write. */
  saved = 0;
  pendingWrites: readonly Persist[] = [];
  /** A snapshot chunk that is not stored yet. */
  chunk: StoreChunk | undefined;
  #durable: ServerSetup;

  constructor(setup: ServerSetup & { readonly entries: readonly Entry[] }) {
    this.#durable = { base: logStart, ...setup };
  }

  /** The state that a server recovers from this disk. */
  get recoveredState(): ServerSetup {
    const { snapshot, entries = [] } = this.#durable;
    const base = snapshot?.base ?? logStart;
    const isBehind = (entries.at(-1)?.index ?? 0) < base.index && this.#base.index < base.index;
    return isBehind ? { ...this.#durable, base, entries: [] } : this.#durable;
  }

  /** Makes all pending writes durable. */
  save(): void {
    for (const write of this.pendingWrites) this.#save(write);
    this.pendingWrites = [];
  }

  storeSnapshot(snapshot: Snapshot): void {
    this.#durable = { ...this.#durable, snapshot };
  }

  /** Drops the pending writes. A restarted server numbers its writes from the start. */
  crash(): void {
    this.pendingWrites = [];
    this.chunk = undefined;
    this.saved = 0;
  }

  /** Drops the entries up to `index`, if that entry is durable. */
  compact(index: number): void {
    const entries = this.#durable.entries ?? [];
    const last = entries.find((entry) => entry.index === index);
    if (last === undefined) return;
    const { term, stampMs } = last;
    const rest = entries.filter((entry) => entry.index > index);
    this.#durable = { ...this.#durable, base: { index, term, stampMs }, entries: rest };
  }

  get #base(): LogBase {
    return this.#durable.base ?? logStart;
  }

  #save({ number, currentTerm, votedFor, base, entries }: Persist): void {
    const { entries: before = [], ...state } = base
      ? { ...this.#durable, base, entries: [] }
      : this.#durable;
    const first = entries[0]?.index ?? Number.POSITIVE_INFINITY;
    const log = [...before.filter(({ index }) => index < first), ...entries];
    this.saved = number;
    const vote = votedFor === undefined ? {} : { votedFor };
    const { votedFor: _, ...rest } = state;
    this.#durable = { ...rest, ...vote, term: currentTerm, entries: log };
  }
}

/** The time that all clocks share, in ms. */
export interface SharedTime {
  nowMs: number;
}

/** The services that the cluster provides to a server. */
export interface ServerEnvironment {
  readonly machine: typeof serverMachine;
  readonly time: SharedTime;
  /** The content of all snapshots by last index, shared by all servers. */
  readonly snapshots: Map<number, SnapshotContent>;
  send(to: ServerId, message: Message): void;
  /** Adds a trace line that `settle` and `elect` suppress. */
  trace(line: string): void;
  /** Adds a trace line that is never suppressed. */
  announce(line: string): void;
}

/** Every snapshot is sent in two chunks. */
const chunkBytes = 10;
const chunksPerSnapshot = 2;

export class GoldenServer {
  readonly id: ServerId;
  readonly disk: GoldenDisk;
  harness: ServerHarness;
  isUp = true;
  readonly #environment: ServerEnvironment;
  #state = new GoldenState();
  /** Messages that wait for a write. */
  #blockedSends: Send[] = [];
  #reads = 0;
  /** Responses to clients, delayed until the step's other trace lines are written. */
  readonly #pendingResponses: (() => void)[] = [];

  constructor(
    setup: ServerSetup & { id: ServerId; entries: readonly Entry[] },
    environment: ServerEnvironment,
  ) {
    this.id = setup.id;
    this.#environment = environment;
    this.disk = new GoldenDisk(setup);
    this.harness = new ServerHarness(this.disk.recoveredState, environment.machine);
  }

  get view(): ServerView {
    return viewOf(this.harness, this.#state.commands);
  }

  // ---- inputs

  receives(message: Message): void {
    const { context } = this.harness;
    const lines = this.step(message);
    if (lines > 0) return;
    const isSame = Object.entries(this.harness.context).every(
      ([name, value]) => context[name as keyof typeof context] === value,
    );
    const verb = isSame ? 'ignores' : 'notes';
    this.#environment.trace(`${this.id}: ${verb} ${message.type} from ${message.from}`);
  }

  /** Steps the server and performs the effects. Returns the number of trace lines. */
  step(event: Untimed<ServerEvent>): number {
    const before = this.view;
    this.harness.nowMs = this.#environment.time.nowMs;
    this.harness.step({ ...event, atMs: this.harness.nowMs });
    const { effects } = this.harness;
    const writes = effects.filter((effect): effect is Persist => effect.type === 'persist');
    this.disk.pendingWrites = [...this.disk.pendingWrites, ...writes];
    for (const effect of effects) this.#perform(effect);
    const change = describeChanges(before, this.view);
    const changeLine = [change, ...writes.map(({ number }) => `(write ${number})`)]
      .join(' ')
      .trim();
    if (changeLine !== '') this.#environment.trace(`${this.id}: ${changeLine}`);
    const lines = (changeLine === '' ? 0 : 1) + this.#sendMessages(effects);
    for (const respond of this.#pendingResponses.splice(0)) respond();
    return lines;
  }

  /** Makes all writes durable, and sends the messages that waited for them. */
  saveWrites(): void {
    const last = this.disk.pendingWrites.at(-1);
    if (last === undefined) throw new Error(`${this.id} has nothing to save`);
    this.disk.save();
    const unblocked = this.#blockedSends.filter(({ awaits }) => awaits <= last.number);
    this.#blockedSends = this.#blockedSends.filter(({ awaits }) => awaits > last.number);
    const recipientsByType = [
      ...groupRecipients(unblocked.map(({ to, message }) => [message.type, to])),
    ];
    const departures = recipientsByType.map(([type, to]) => {
      const ids = [...new Set(to)];
      const count = to.length > ids.length ? ` (${to.length})` : '';
      return `${type}${count} leaves for ${ids.join(' ')}`;
    });
    this.#environment.trace([`${this.id}: saved ${last.number}`, ...departures].join(', '));
    for (const { to, message } of unblocked) this.#environment.send(to, message);
    const { number, lastIndex } = last;
    this.step({ type: 'persisted', number, lastIndex });
  }

  /** Stores the received snapshot chunk. The last chunk commits the snapshot. */
  storeChunk(): void {
    const { chunk } = this.disk;
    if (chunk === undefined) throw new Error(`${this.id} has no snapshot chunk to store`);
    const { base, offset, bytes, isLast } = chunk;
    this.disk.chunk = undefined;
    const end = offset + bytes.length;
    this.#environment.trace(
      `${this.id}: stored snapshot ${formatPosition(base)} up to offset ${end}`,
    );
    if (!isLast) {
      this.step({ type: 'chunkStored', base, offset: end });
      return;
    }
    const { configuration } = this.#environment.snapshots.get(base.index)!;
    const snapshot = { base, configuration };
    if (base.index > this.harness.context.commitIndex) this.disk.storeSnapshot(snapshot);
    this.step({ type: 'snapshotStored', snapshot });
  }

  propose(proposal: ProposedEntry, settle: SettleCallback = () => {}): void {
    const { nowMs: wallMs } = this.#environment.time;
    const { lastIndex } = this.harness.context.log;
    this.step({ type: 'ClientRequest', proposals: [proposal], wallMs });
    const { log, currentTerm } = this.harness.context;
    if (log.lastIndex === lastIndex) return settle(notDone('no leader'));
    this.#state.awaitOutcome(log.lastIndex, currentTerm, (outcome) => {
      this.#pendingResponses.push(() => settle(outcome));
    });
  }

  requestRead(): void {
    this.#reads++;
    this.step({ type: 'ReadRequest', batch: this.#reads });
  }

  /** Requests a membership change, and traces the reason if it is rejected. */
  requestMembers(wanted: readonly ServerId[]): void {
    const { nowMs: atMs } = this.#environment.time;
    const known = members([
      ...new Set([...wanted, ...serversOf(this.harness.context.configuration)]),
    ]);
    const event = { type: 'ChangeMembers', wanted, known, founding: '', atMs } as const;
    const { context } = this.harness;
    if (this.step({ ...event, ifIndex: undefined }) > 0) return;
    const rejection =
      context.leadership && changeRejectionReason(context, { ...event, ifIndex: undefined });
    this.#environment.trace(`${this.id}: ${rejection ?? 'changes no members'}`);
  }

  /** Takes a snapshot of everything applied. */
  takesSnapshot(): void {
    const content = this.#state.freeze();
    this.#environment.snapshots.set(content.base.index, content);
    const snapshot = { base: content.base, configuration: content.configuration };
    this.disk.storeSnapshot(snapshot);
    this.step({ type: 'snapshotTaken', snapshot });
  }

  /** Loses all pending writes, and the messages that wait for them. */
  crashes(): void {
    const numbers = this.disk.pendingWrites.map(({ number }) => number);
    if (numbers.length > 0)
      this.#environment.trace(`${this.id}: write ${numbers.join(', ')} is lost`);
    this.disk.crash();
    this.#blockedSends = [];
    this.isUp = false;
  }

  /** Restarts from the durable state. */
  restarts(): void {
    this.isUp = true;
    this.harness = new ServerHarness(this.disk.recoveredState, this.#environment.machine);
    this.#state = new GoldenState();
    const { base } = this.harness.context.snapshot;
    if (base.index > 0) this.#restoreSnapshot(base);
    this.#environment.announce(`${this.id}: ${describeChanges(undefined, this.view)}`);
  }

  // ---- effects

  #restoreSnapshot({ index }: LogBase): void {
    this.#state.restore(this.#environment.snapshots.get(index)!);
  }

  #perform(effect: Effect): void {
    if (effect.type === 'storeChunk') this.disk.chunk = effect;
    if (effect.type === 'restore') this.#restoreSnapshot(effect.base);
    if (effect.type === 'compact') this.disk.compact(effect.index);
    if (effect.type === 'apply') this.#state.apply(this.harness.context.log, effect.commitIndex);
  }

  /** Sends and traces messages, one line per distinct message. Returns the number of lines. */
  #sendMessages(effects: readonly Effect[]): number {
    const messages: [string, ServerId][] = [];
    let confirmed = 0;
    for (const effect of effects) {
      if (effect.type === 'confirmReads') {
        confirmed++;
        this.#environment.announce(
          `${this.id}: read ${effect.batch} sees all up to ${effect.readIndex}`,
        );
      }
      if (effect.type !== 'send' && effect.type !== 'sendChunk') continue;
      const send = effect.type === 'send' ? effect : withChunkBytes(effect);
      const isHeld = send.awaits > this.disk.saved;
      messages.push([
        `${describeMessage(send.message)}${isHeld ? `, after write ${send.awaits}` : ''}`,
        send.to,
      ]);
      if (isHeld) this.#blockedSends.push(send);
      else this.#environment.send(send.to, send.message);
    }
    const lines = groupRecipients(messages);
    for (const [line, to] of lines)
      this.#environment.trace(`${this.id} -> ${to.join(' ')}: ${line}`);
    return lines.size + confirmed;
  }
}

/** Groups the recipients by message text. */
function groupRecipients(
  messages: readonly (readonly [string, ServerId])[],
): Map<string, ServerId[]> {
  const groups = new Map<string, ServerId[]>();
  for (const [words, to] of messages) groups.set(words, [...(groups.get(words) ?? []), to]);
  return groups;
}

function withChunkBytes({ to, message }: SendChunk): Send {
  const isLast = message.offset + chunkBytes === chunksPerSnapshot * chunkBytes;
  const filled = { ...message, bytes: new Uint8Array(chunkBytes), isLast };
  return { type: 'send', to, message: filled, awaits: 0 };
}
