/**
 * Formats the trace of a golden script: state changes and messages, in the terms of Figure 2. `3:1`
 * is the entry at index 3 with term 1.
 */
import type { Configuration } from '../../../machines/state/configuration.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { LogBase } from '../../../machines/state/log.js';
import type { Message } from '../../../machines/state/messages.js';
import type { ServerHarness } from '../../../testSupport/charts/serverHarness.js';

/** The part of a server's state that a trace shows. */
export interface ServerView {
  readonly role: string;
  readonly term: number;
  readonly votedFor: ServerId | undefined;
  /** The terms of the log's entries. `[3]` stands for a snapshot up to index 3. */
  readonly log: string;
  readonly commit: number;
  /** The members, or empty while they have never changed. */
  readonly members: string;
  /** All commands that the state machine has applied. */
  readonly applied: readonly string[];
}

const roleNames: Readonly<Record<string, string>> = {
  preCandidate: 'pre-candidate',
  'candidate campaigning': 'candidate',
  'candidate lost': 'candidate that cannot win',
  'leader establishing': 'leader',
  'leader serving': 'serving leader',
  'leader transferring': 'leader that hands over',
};

export function viewOf(harness: ServerHarness, applied: readonly string[]): ServerView {
  const { context, value } = harness;
  const state = typeof value === 'string' ? value : Object.entries(value)[0]!.join(' ');
  const { base } = context.log;
  return {
    role: roleNames[state] ?? state,
    term: context.currentTerm,
    votedFor: context.votedFor,
    log: [...(base.index > 0 ? [`[${base.index}]`] : []), ...harness.logTerms].join(' '),
    commit: context.commitIndex,
    members: context.configuration.level > 1 ? membersOf(context.configuration) : '',
    applied,
  };
}

/** Formats the voters, the learners and, in a joint configuration, the outgoing voters. */
function membersOf({ voters, members }: Configuration): string {
  const learners = members.filter(({ role }) => role === 'learner').map(({ id }) => id);
  const [present = [], outgoing] = voters;
  const learnersText = learners.length > 0 ? ` and learners ${learners.join(' ')}` : '';
  const outgoingText = outgoing === undefined ? '' : ` with ${outgoing.join(' ')}`;
  return `members ${present.join(' ')}${learnersText}${outgoingText}`;
}

/** Describes the differences between two views in one line. Empty if there are none. */
export function describeChanges(before: ServerView | undefined, after: ServerView): string {
  const { role, term, votedFor, log, commit, members, applied } = after;
  const parts: string[] = [];
  if (role !== before?.role) parts.push(role);
  if (term !== before?.term) parts.push(`term ${term}`);
  if (votedFor !== before?.votedFor && votedFor !== undefined) parts.push(`votedFor ${votedFor}`);
  if (log !== before?.log) parts.push(`log ${log}`);
  if (commit !== (before?.commit ?? 0)) parts.push(`commit ${commit}`);
  if (members !== (before?.members ?? '')) parts.push(members);
  const appliedBefore = before?.applied ?? [];
  if (applied === appliedBefore) return parts.join(', ');
  const isExtension = appliedBefore.every((command, index) => command === applied[index]);
  const fresh = isExtension ? applied.slice(appliedBefore.length) : applied;
  if (fresh.length > 0) parts.push(`${isExtension ? 'applies' : 'state'} ${fresh.join(' ')}`);
  return parts.join(', ');
}

export function formatPosition({ index, term }: Pick<LogBase, 'index' | 'term'>): string {
  return `${index}:${term}`;
}

export function describeMessage(message: Message): string {
  return `${message.type} ${[`term ${message.term}`, ...details(message)].join(', ')}`;
}

function details(message: Message): readonly string[] {
  switch (message.type) {
    case 'PreVoteRequest':
      return [lastEntry(message)];
    case 'RequestVoteRequest':
      return [lastEntry(message), ...(message.isTransfer ? ['the leader wants it'] : [])];
    case 'PreVoteResponse':
      return [`${message.voteGranted ? 'granted' : 'refused'} for term ${message.forTerm}`];
    case 'RequestVoteResponse':
      return [message.voteGranted ? 'granted' : 'refused'];
    case 'AppendEntriesRequest':
      return appendDetails(message);
    case 'AppendEntriesResponse':
      return [...responseDetails(message), ...round(message)];
    case 'InstallSnapshotRequest':
      return [
        `snapshot ${formatPosition(message.base)}`,
        `offset ${message.offset}`,
        ...(message.isLast ? ['done'] : []),
      ];
    case 'InstallSnapshotResponse':
      return message.isInstalled
        ? [`has all up to ${message.baseIndex}`]
        : [`wants offset ${message.offset}`];
    default:
      return [];
  }
}

type MessageOf<T extends Message['type']> = Extract<Message, { type: T }>;

function appendDetails(message: MessageOf<'AppendEntriesRequest'>): readonly string[] {
  const { prevLogIndex, prevLogTerm, entries, leaderCommit } = message;
  return [
    `prev ${prevLogIndex}:${prevLogTerm}`,
    ...(entries.length > 0 ? [`entries ${entries.map(formatPosition).join(' ')}`] : []),
    `commit ${leaderCommit}`,
    ...round(message),
  ];
}

function responseDetails(message: MessageOf<'AppendEntriesResponse'>): readonly string[] {
  const { success, matchIndex, conflictTerm, conflictIndex } = message;
  if (success) return [`success, match ${matchIndex}`];
  return conflictTerm === 0
    ? [`failure at ${matchIndex}, its log ends at ${conflictIndex - 1}`]
    : [`failure at ${matchIndex}, there is term ${conflictTerm} from ${conflictIndex} on`];
}

function lastEntry({
  lastLogIndex,
  lastLogTerm,
}: MessageOf<'PreVoteRequest' | 'RequestVoteRequest'>) {
  return `last entry ${lastLogIndex}:${lastLogTerm}`;
}

function round(message: { readonly round: number }): readonly string[] {
  return message.round > 0 ? [`round ${message.round}`] : [];
}
