/**
 * The protocol trace: one line of JSON for each step of a server, for validation against the
 * specification in `properties/evidence/spec`. `docs/internals/specification.md` has the method.
 *
 * A line is written before the effects that it describes, so a killed process has done nothing that
 * its trace lacks. Commands appear only as checksums. Times, the hints of a rejection and the
 * offsets of snapshot chunks are left out, because the specification has none.
 */

import { type Role, roleOf, type ServerSnapshot } from '../../machines/server.js';
import { type Configuration, decodeConfiguration } from '../../machines/state/configuration.js';
import type { ServerEvent } from '../../machines/state/context.js';
import type { Effect, Persist } from '../../machines/state/effects.js';
import type { Entry, ServerId } from '../../machines/state/entry.js';
import type { Message } from '../../machines/state/messages.js';
import { crc32 } from '../wire/crc32.js';

export interface TracedConfiguration {
  readonly voters: readonly ServerId[];
  /** Empty, except in a joint configuration. */
  readonly oldVoters: readonly ServerId[];
  readonly nonVoters: readonly ServerId[];
}

export interface TracedEntry {
  readonly term: number;
  /** A configuration, `noOp`, or the entry's kind and the checksum of its payload. */
  readonly content: TracedConfiguration | string;
}

/** A message with those of its fields that the specification covers. */
export interface TracedMessage {
  readonly type: Message['type'];
  readonly from: ServerId;
  readonly to: ServerId;
  readonly term: number;
  /** The last, previous, matching or last included index, according to `type`. */
  readonly index?: number;
  readonly logTerm?: number;
  readonly success?: boolean;
  readonly forTerm?: number;
  readonly isTransfer?: boolean;
  readonly isLast?: boolean;
  readonly entries?: readonly TracedEntry[];
  readonly leaderCommit?: number;
  readonly round?: number;
}

export interface TracedState {
  readonly role: Role;
  readonly term: number;
  readonly votedFor: ServerId | null;
  readonly baseIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly commitIndex: number;
  readonly snapshotIndex: number;
  readonly configuration: TracedConfiguration;
  /** While the server campaigns: the other servers that have granted their vote or pre-vote. */
  readonly votes?: readonly ServerId[];
  /** On a leader: its heartbeat round, the target of its transfer, and each member's progress. */
  readonly round?: number;
  readonly transferee?: ServerId | null;
  readonly matchIndex?: Readonly<Record<ServerId, number>>;
}

export interface TracedWrite {
  readonly write: number;
  readonly kind: 'vote' | 'entries' | 'snapshot';
  readonly term: number;
  readonly votedFor: ServerId | null;
  readonly lastIndex: number;
  readonly entries: readonly TracedEntry[];
}

/** The server has started from its disk. `entries` follow `state.baseIndex`. */
export interface StartRecord {
  readonly type: 'start';
  readonly state: TracedState;
  readonly entries: readonly TracedEntry[];
  readonly hasLeases?: true;
}

/** The statechart has handled an event. `messages` may still have to wait for a write. */
export interface StepRecord {
  readonly type: 'step';
  readonly event: ServerEvent['type'];
  readonly received?: TracedMessage;
  /** The id of a `ReadRequest`, or the index of a snapshot that was taken or stored. */
  readonly argument?: number;
  readonly isDiskFaulty?: true;
  readonly state: TracedState;
  readonly writes: readonly TracedWrite[];
  readonly messages: readonly TracedMessage[];
  readonly confirmedReads: readonly { readonly read: number; readonly index: number }[];
}

export type TraceRecord =
  | StartRecord
  | StepRecord
  /** The writes up to this one are durable. */
  | { readonly type: 'durable'; readonly write: number }
  /** A message leaves the server. */
  | { readonly type: 'send'; readonly message: TracedMessage }
  | { readonly type: 'apply'; readonly index: number; readonly entry: TracedEntry }
  /** A batch of reads is served. */
  | { readonly type: 'serve'; readonly read: number };

/** A line of a trace. `number` counts a server's lines from 1, anew after each start. */
export type TraceLine = TraceRecord & {
  readonly cluster: string;
  readonly server: ServerId;
  readonly number: number;
};

/** Writes the trace of one run of a server. */
export class ProtocolTrace {
  readonly #cluster: string;
  readonly #server: ServerId;
  readonly #write: (line: string) => void;
  readonly #durableWrite: () => number;
  #lineCount = 0;
  #tracedDurableWrite = 0;

  constructor(
    cluster: string,
    server: ServerId,
    write: (line: string) => void,
    durableWrite: () => number,
  ) {
    this.#cluster = cluster;
    this.#server = server;
    this.#write = write;
    this.#durableWrite = durableWrite;
  }

  onStart(snapshot: ServerSnapshot): void {
    const { log, settings } = snapshot.context;
    this.#add({
      type: 'start',
      state: tracedState(snapshot),
      entries: log.slice(log.firstIndex, log.length).map(tracedEntry),
      ...(settings.leaseReads && { hasLeases: true }),
    });
  }

  onStep(event: ServerEvent, after: ServerSnapshot, effects: readonly Effect[]): void {
    this.#add({
      type: 'step',
      event: event.type,
      ...('term' in event && { received: tracedMessage(this.#server, event) }),
      ...('batch' in event && { argument: event.batch }),
      ...('snapshot' in event && { argument: event.snapshot.base.index }),
      ...(after.context.disk !== 'ok' && { isDiskFaulty: true }),
      state: tracedState(after),
      writes: effects.flatMap((effect) => (effect.type === 'persist' ? tracedWrite(effect) : [])),
      messages: tracedMessages(effects),
      confirmedReads: effects.flatMap((effect) =>
        effect.type === 'confirmReads' ? { read: effect.batch, index: effect.readIndex } : [],
      ),
    });
  }

  onSend(to: ServerId, message: Message): void {
    this.#add({ type: 'send', message: tracedMessage(to, message) });
  }

  onApply(entry: Entry): void {
    this.#add({ type: 'apply', index: entry.index, entry: tracedEntry(entry) });
  }

  onServe(batchId: number): void {
    this.#add({ type: 'serve', read: batchId });
  }

  #add(record: TraceRecord): void {
    // The durability gate may release a message before the statechart has learned of the write.
    const write = this.#durableWrite();
    if (write > this.#tracedDurableWrite) {
      this.#tracedDurableWrite = write;
      this.#add({ type: 'durable', write });
    }
    const number = ++this.#lineCount;
    this.#write(
      JSON.stringify({ cluster: this.#cluster, server: this.#server, number, ...record }),
    );
  }
}

export function tracedState(snapshot: ServerSnapshot): TracedState {
  const { context } = snapshot;
  const { id, log, leadership } = context;
  const role = roleOf(snapshot);
  const isCampaigning = role === 'preCandidate' || role === 'candidate';
  return {
    role,
    term: context.currentTerm,
    votedFor: context.votedFor ?? null,
    baseIndex: log.base.index,
    lastIndex: log.lastIndex,
    lastTerm: log.lastTerm,
    commitIndex: context.commitIndex,
    snapshotIndex: context.snapshot.base.index,
    configuration: tracedConfiguration(context.configuration),
    ...(isCampaigning && { votes: context.votesGranted.filter((voter) => voter !== id).sort() }),
    ...(leadership && {
      round: leadership.round,
      transferee: leadership.transfer?.to ?? null,
      matchIndex: Object.fromEntries(
        Object.entries(leadership.progress).map(([peer, { matchIndex }]) => [peer, matchIndex]),
      ),
    }),
  };
}

function tracedConfiguration({ voters, members }: Configuration): TracedConfiguration {
  return {
    voters: voters[0]!.toSorted(),
    oldVoters: voters[1]?.toSorted() ?? [],
    nonVoters: members.flatMap(({ id, role }) => (role === 'learner' ? id : [])).sort(),
  };
}

export function tracedEntry({ index, term, kind, bytes }: Entry): TracedEntry {
  if (kind === 'noOp') return { term, content: kind };
  if (kind !== 'configuration') return { term, content: `${kind}:${crc32(bytes).toString(16)}` };
  return { term, content: tracedConfiguration(decodeConfiguration(index, bytes)) };
}

function tracedWrite(write: Persist): TracedWrite {
  return {
    write: write.number,
    kind: write.isVote ? 'vote' : write.base === undefined ? 'entries' : 'snapshot',
    term: write.currentTerm,
    votedFor: write.votedFor ?? null,
    lastIndex: write.lastIndex,
    entries: write.entries.map(tracedEntry),
  };
}

export function tracedMessages(effects: readonly Effect[]): TracedMessage[] {
  return effects.flatMap((effect) =>
    'message' in effect ? tracedMessage(effect.to, effect.message) : [],
  );
}

function tracedMessage(to: ServerId, message: Message): TracedMessage {
  return { type: message.type, from: message.from, to, term: message.term, ...fieldsOf(message) };
}

function fieldsOf(message: Message): Partial<TracedMessage> {
  switch (message.type) {
    case 'PreVoteRequest':
      return { index: message.lastLogIndex, logTerm: message.lastLogTerm };
    case 'PreVoteResponse':
      return { success: message.voteGranted, forTerm: message.forTerm };
    case 'RequestVoteRequest': {
      const { lastLogIndex, lastLogTerm, isTransfer } = message;
      return { index: lastLogIndex, logTerm: lastLogTerm, isTransfer };
    }
    case 'RequestVoteResponse':
      return { success: message.voteGranted };
    case 'AppendEntriesRequest': {
      const { prevLogIndex: index, prevLogTerm: logTerm, leaderCommit, round } = message;
      return { index, logTerm, entries: message.entries.map(tracedEntry), leaderCommit, round };
    }
    case 'AppendEntriesResponse': {
      const { success, matchIndex: index, round } = message;
      return success ? { success, index, round } : { success };
    }
    case 'InstallSnapshotRequest':
      return { index: message.base.index, logTerm: message.base.term, isLast: message.isLast };
    case 'InstallSnapshotResponse':
      return message.isInstalled ? { success: true, index: message.baseIndex } : { success: false };
    default:
      return {};
  }
}
