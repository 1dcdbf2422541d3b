/**
 * Builders for protocol tests: logs written as in the paper's figures, by the terms of their
 * entries, and messages with defaults for every field that a test does not care about.
 */
import {
  configuration,
  encodeConfiguration,
  type Member,
} from '../../machines/state/configuration.js';
import type { Snapshot } from '../../machines/state/context.js';
import { type Entry, type EntryKind, proposal, type ServerId } from '../../machines/state/entry.js';
import type { LogBase } from '../../machines/state/log.js';
import type {
  AppendEntriesRequest,
  AppendEntriesResponse,
  InstallSnapshotRequest,
  InstallSnapshotResponse,
  PreVoteRequest,
  PreVoteResponse,
  RequestVoteRequest,
  RequestVoteResponse,
  TimeoutNowRequest,
} from '../../machines/state/messages.js';

/** An event without its time, which a harness adds. */
export type Untimed<E> = E extends unknown ? Omit<E, 'atMs'> : never;

export const threeServers: readonly ServerId[] = ['S1', 'S2', 'S3'];
export const fiveServers: readonly ServerId[] = ['S1', 'S2', 'S3', 'S4', 'S5'];

/** Builds an entry. Its default payload is derived from its index and term. */
export function entry(
  index: number,
  term: number,
  bytes: Uint8Array = Uint8Array.of(index % 256, term),
  kind: EntryKind = 'command',
): Entry {
  return { ...proposal(kind, bytes), index, term, stampMs: index };
}

/** The members of a configuration, learners last. */
export function members(voters: readonly ServerId[], learners: readonly ServerId[] = []): Member[] {
  const member = (role: Member['role']) => (id: ServerId) => ({
    id,
    storeId: '',
    address: '',
    role,
  });
  return [...voters.map(member('voter')), ...learners.map(member('learner'))];
}

/** Builds a configuration entry. With `outgoing`, the configuration is joint (§6). */
export function configurationEntry(
  index: number,
  term: number,
  to: readonly Member[],
  outgoing: readonly Member[] = [],
): Entry {
  return entry(index, term, encodeConfiguration({ members: to, outgoing }), 'configuration');
}

/**
 * Builds a log from the terms of its entries. The first entry is the bootstrap configuration. If
 * `last` is given, the last entry is a configuration too.
 */
export function logOfTerms(
  terms: readonly number[],
  initialMembers: readonly Member[] = members(threeServers),
  last?: { to: readonly Member[]; outgoing?: readonly Member[] },
): readonly Entry[] {
  return entriesAfter(0, terms).map((e) => {
    if (e.index === 1) return configurationEntry(1, e.term, initialMembers);
    if (e.index < terms.length || last === undefined) return e;
    return configurationEntry(e.index, e.term, last.to, last.outgoing);
  });
}

/** Builds entries with these terms, starting after `prevIndex`. */
export function entriesAfter(prevIndex: number, terms: readonly number[]): Entry[] {
  return terms.map((term, i) => entry(prevIndex + 1 + i, term));
}

/** Builds the log position at which a snapshot ends. */
export function logBase(index: number, term: number): LogBase {
  return { index, term, stampMs: index };
}

export function snapshotAt(
  index: number,
  term: number,
  voters: readonly ServerId[] = threeServers,
): Snapshot {
  return { base: logBase(index, term), configuration: configuration(1, members(voters)) };
}

interface MessageFields {
  readonly from?: ServerId;
  readonly term: number;
}

interface VoteRequestFields extends MessageFields {
  readonly lastIndex?: number;
  readonly lastTerm?: number;
}

/** Returns the fields that all messages have. The default sender is S2. */
function envelope({ from = 'S2', term }: MessageFields) {
  return { from, atMs: 0, term };
}

/** By default from S2, whose log is longer than any in these tests. */
export function requestPreVote(fields: VoteRequestFields): PreVoteRequest {
  const { lastIndex: lastLogIndex = 100, lastTerm: lastLogTerm = 100 } = fields;
  return { type: 'PreVoteRequest', ...envelope(fields), lastLogIndex, lastLogTerm };
}

/** Has the same defaults as {@link requestPreVote}. */
export function requestVote(
  fields: VoteRequestFields & { isTransfer?: boolean },
): RequestVoteRequest {
  const { isTransfer = false } = fields;
  return { ...requestPreVote(fields), type: 'RequestVoteRequest', isTransfer };
}

export function vote(fields: MessageFields & { granted: boolean }): RequestVoteResponse {
  return { type: 'RequestVoteResponse', ...envelope(fields), voteGranted: fields.granted };
}

export function preVote(
  fields: MessageFields & { forTerm: number; granted: boolean },
): PreVoteResponse {
  const { forTerm, granted } = fields;
  return { type: 'PreVoteResponse', ...envelope(fields), forTerm, voteGranted: granted };
}

interface AppendFields extends MessageFields {
  readonly prevIndex?: number;
  readonly prevTerm?: number;
  /** The entries, given either by their terms or in full. */
  readonly terms?: readonly number[];
  readonly entries?: readonly Entry[];
  readonly commit?: number;
  readonly round?: number;
  readonly sentMs?: number;
}

/** By default a heartbeat from S2, at the start of the log, with commit index 0. */
export function appendEntries(fields: AppendFields): AppendEntriesRequest {
  const { prevIndex = 0, prevTerm = 0, terms = [], commit = 0 } = fields;
  return {
    type: 'AppendEntriesRequest',
    ...envelope(fields),
    prevLogIndex: prevIndex,
    prevLogTerm: prevTerm,
    entries: fields.entries ?? entriesAfter(prevIndex, terms),
    leaderCommit: commit,
    round: fields.round ?? 0,
    sentMs: fields.sentMs ?? 0,
  };
}

/** A successful response: the sender's log matches the leader's up to `match`. */
export function appended(
  fields: MessageFields & { match: number; round?: number; sentMs?: number },
): AppendEntriesResponse {
  return { ...appendResponse(fields), success: true, matchIndex: fields.match };
}

interface RejectionFields extends MessageFields {
  readonly prevIndex: number;
  readonly conflictTerm: number;
  readonly conflictIndex: number;
  readonly round?: number;
}

/** A rejection: at `prevIndex` the sender has an entry of `conflictTerm`, or none (0). */
export function conflicted(fields: RejectionFields): AppendEntriesResponse {
  const { prevIndex, conflictTerm, conflictIndex } = fields;
  return {
    ...appendResponse(fields),
    success: false,
    matchIndex: prevIndex,
    conflictTerm,
    conflictIndex,
  };
}

function appendResponse(
  fields: MessageFields & { round?: number; sentMs?: number },
): Omit<AppendEntriesResponse, 'success'> {
  return {
    type: 'AppendEntriesResponse',
    ...envelope(fields),
    matchIndex: 0,
    conflictTerm: 0,
    conflictIndex: 0,
    round: fields.round ?? 0,
    sentMs: fields.sentMs ?? 0,
    configurationIndex: 1,
  };
}

interface ChunkFields extends MessageFields {
  /** The last entry that the snapshot covers: its index and term. */
  readonly index: number;
  readonly entryTerm?: number;
  readonly offset?: number;
  /** The size of the chunk, in bytes. */
  readonly length?: number;
  readonly isLast?: boolean;
  readonly sentMs?: number;
}

/** A snapshot chunk. By default it is the first, has ten bytes, and is not the last. */
export function installSnapshot(fields: ChunkFields): InstallSnapshotRequest {
  const { index, entryTerm = 1, offset = 0, length = 10 } = fields;
  return {
    type: 'InstallSnapshotRequest',
    ...envelope(fields),
    base: logBase(index, entryTerm),
    offset,
    bytes: new Uint8Array(length),
    isLast: fields.isLast ?? false,
    sentMs: fields.sentMs ?? 0,
  };
}

/** A request for the chunk at `offset` or, without `offset`, a report of success. */
export function installed(
  fields: MessageFields & { index: number; offset?: number; sentMs?: number },
): InstallSnapshotResponse {
  return {
    type: 'InstallSnapshotResponse',
    ...envelope(fields),
    baseIndex: fields.index,
    offset: fields.offset ?? 0,
    isInstalled: fields.offset === undefined,
    sentMs: fields.sentMs ?? 0,
  };
}

export function timeoutNow(fields: MessageFields): TimeoutNowRequest {
  return { type: 'TimeoutNowRequest', ...envelope(fields) };
}
