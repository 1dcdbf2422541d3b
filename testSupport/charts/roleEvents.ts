/**
 * The events with which a role is explored: a few of each type, in older, equal and newer terms.
 * They are built relative to the server's state, so that a finite abstraction of the state
 * determines their effect.
 */
import type { ServerContext, ServerEvent } from '../../machines/state/context.js';
import { proposal, type ServerId } from '../../machines/state/entry.js';
import {
  appendEntries,
  appended,
  conflicted,
  installed,
  installSnapshot,
  members,
  preVote,
  requestPreVote,
  requestVote,
  snapshotAt,
  threeServers,
  timeoutNow,
  vote,
} from './script.js';

/** Event times: within the shortest election timeout of all earlier contact, and long after it. */
const soonMs = 0;
const lateMs = 1_000;

const nearbyTerms = ({ currentTerm }: ServerContext) => [
  currentTerm - 1,
  currentTerm,
  currentTerm + 1,
];

export function roleEvents(context: ServerContext): readonly ServerEvent[] {
  return [
    ...timersAndClients(context),
    ...nearbyTerms(context).flatMap((term) => [
      ...voteRequests(context, term),
      ...votes(context, term),
      ...appends(context, term),
      ...appendResponses(context, term),
      ...snapshots(context, term),
      timeoutNow({ from: leadersOf(context, term)[0]!, term }),
    ]),
  ];
}

function timersAndClients(context: ServerContext): ServerEvent[] {
  const { log, writeNumber, disk } = context;
  const atMs = soonMs;
  return [
    { type: 'timer.election', atMs },
    { type: 'timer.heartbeat', atMs },
    { type: 'timer.heartbeat', atMs: lateMs },
    { type: 'heartbeatOverdue', atMs: lateMs },
    { type: 'entryBlocked', ms: 0, atMs },
    { type: 'tickDue', atMs },
    { type: 'diskChanged', disk: disk === 'ok' ? 'full' : 'ok', atMs },
    { type: 'paceMeasured', syncMs: 0, pauseMs: 0, crowdMs: 0, atMs },
    { type: 'pieceArrived', from: 'S2', atMs },
    { type: 'connectionEnded', from: 'S2', atMs },
    { type: 'TransferLeadership', to: 'S3', atMs },
    { type: 'TransferLeadership', to: undefined, atMs: lateMs },
    {
      type: 'ChangeMembers',
      wanted: ['S1', 'S2'],
      known: members(threeServers),
      founding: '',
      ifIndex: undefined,
      atMs,
    },
    // Number 0 stands for a write from before this role.
    { type: 'persisted', number: 0, lastIndex: 1, atMs },
    { type: 'persisted', number: writeNumber, lastIndex: log.lastIndex, atMs },
    { type: 'ClientRequest', proposals: [proposal('command')], wallMs: 0, atMs },
    { type: 'ReadRequest', batch: 1, atMs },
  ];
}

function voteRequests({ log }: ServerContext, term: number): ServerEvent[] {
  const { lastIndex, lastTerm } = log;
  const logs = [
    { lastIndex, lastTerm },
    { lastIndex: lastIndex - 1, lastTerm },
    { lastIndex: lastIndex + 5, lastTerm: lastTerm - 1 },
    { lastIndex: 1, lastTerm: lastTerm + 1 },
  ];
  return [
    requestVote({ from: 'S3', term }),
    requestVote({ from: 'S2', term, isTransfer: true }),
    ...[soonMs, lateMs].flatMap((atMs) =>
      logs.flatMap((lastEntry) => [
        { ...requestVote({ term, ...lastEntry }), atMs },
        { ...requestPreVote({ term, ...lastEntry }), atMs },
      ]),
    ),
  ];
}

function votes({ currentTerm }: ServerContext, term: number): ServerEvent[] {
  return ['S2', 'S3'].flatMap((from) =>
    [true, false].flatMap((granted) => [
      vote({ from, term, granted }),
      preVote({ from, term, forTerm: currentTerm + 1, granted }),
      preVote({ from, term, forTerm: currentTerm, granted }),
    ]),
  );
}

/** Whether this server leads `term`, in which case no other does (Election Safety). */
function isLedBy({ leadership, currentTerm }: ServerContext, term: number): boolean {
  return leadership !== undefined && term === currentTerm;
}

/** Returns the servers that may lead `term`: only the known leader, if there is one. */
function leadersOf(
  { id, currentTerm, leaderId }: ServerContext,
  term: number,
): readonly ServerId[] {
  const isKnown = term === currentTerm && leaderId !== undefined && leaderId !== id;
  return isKnown ? [leaderId] : ['S2', 'S3'];
}

function appends(context: ServerContext, term: number): ServerEvent[] {
  if (isLedBy(context, term)) return [];
  const { log, commitIndex } = context;
  const { lastIndex, lastTerm } = log;
  const leaders = leadersOf(context, term);
  const from = leaders[0]!;
  const atEnd = { from, term, prevIndex: lastIndex, prevTerm: lastTerm };
  const events = [
    ...leaders.map((leader) => appendEntries({ ...atEnd, from: leader })),
    appendEntries({ ...atEnd, commit: lastIndex }),
    appendEntries({ ...atEnd, terms: [term] }),
    appendEntries({ ...atEnd, terms: [term], commit: lastIndex + 9 }),
    appendEntries({ ...atEnd, prevIndex: lastIndex + 2 }),
    appendEntries({ ...atEnd, prevTerm: lastTerm + 5 }),
    // A late duplicate that carries a prefix.
    appendEntries({ from, term, prevIndex: 1, prevTerm: 1, entries: log.slice(2, 1), commit: 9 }),
  ];
  const prevIndex = lastIndex - 1;
  if (prevIndex > commitIndex) {
    const prevTerm = log.termAt(prevIndex)!;
    events.push(appendEntries({ from, term, prevIndex, prevTerm, terms: [term] }));
  }
  return events;
}

function appendResponses({ log, leadership }: ServerContext, term: number): ServerEvent[] {
  return ['S2', 'S3'].flatMap((from) => {
    const prevIndex = (leadership?.progress[from]?.nextIndex ?? 2) - 1;
    return [
      appended({ from, term, match: 1 }),
      appended({ from, term, match: log.lastIndex }),
      { ...appended({ from, term, match: 1 }), atMs: lateMs },
      conflicted({ from, term, prevIndex, conflictTerm: 0, conflictIndex: 1 }),
    ];
  });
}

/** Snapshot chunks that are expected, out of order or redundant, and responses to chunks. */
function snapshots(context: ServerContext, term: number): ServerEvent[] {
  const { log, commitIndex, leadership } = context;
  const [from] = leadersOf(context, term);
  const index = log.lastIndex + 5;
  const snapshot = snapshotAt(index, term);
  const chunks = [
    installSnapshot({ from: from!, term, index }),
    installSnapshot({ from: from!, term, index, offset: 50 }),
    installSnapshot({ from: from!, term, index: Math.max(1, commitIndex) }),
  ];
  const stored = { type: 'snapshotStored', snapshot, atMs: soonMs } as const;
  return [
    // Only for a leader: other roles would reset their log, which the reference model omits.
    ...(leadership === undefined ? [] : [stored]),
    ...(isLedBy(context, term) ? [] : chunks),
    installed({ term, index: 1 }),
    installed({ term, index: 1, offset: 10 }),
  ];
}
