/**
 * Generates random event histories for one server. Each event is built relative to the server's
 * current state, so that terms and indexes are mostly relevant and a history passes through all
 * roles.
 */
import * as fc from 'fast-check';
import type { ServerSnapshot } from '../../machines/server.js';
import type { DiskCondition, ServerContext, ServerEvent } from '../../machines/state/context.js';
import { proposal, type ServerId } from '../../machines/state/entry.js';
import type { Message } from '../../machines/state/messages.js';
import {
  appendEntries,
  appended,
  conflicted,
  entriesAfter,
  installed,
  installSnapshot,
  logBase,
  preVote,
  requestPreVote,
  requestVote,
  timeoutNow,
  vote,
} from './script.js';

/** Builds an event from the state of the server that receives it. */
export type EventBuilder = (snapshot: ServerSnapshot) => ServerEvent;

/** The random parameters of a message. Each message type interprets them in its own way. */
interface MessageParameters {
  readonly from: ServerId;
  /** Usually the server's own term, sometimes one lower or higher. */
  readonly term: number;
  readonly isYes: boolean;
  readonly count: number;
  readonly atMs: number;
}

/** Event times: zero, within the shortest election timeout, and after the longest. */
const atMs = fc.constantFrom(0, 0, 150, 1_000);

const parameters = fc.record({
  from: fc.constantFrom('S2', 'S3'),
  newer: fc.constantFrom(...Array<number>(14).fill(0), -1, 1),
  isYes: fc.constantFrom(true, true, false),
  count: fc.nat(4),
  atMs,
});

function weightedMessage(
  weight: number,
  message: (parameters: MessageParameters, context: ServerContext) => Message,
) {
  const arbitrary = parameters.map(
    ({ newer, ...chosen }): EventBuilder =>
      ({ context }) => {
        const term = context.currentTerm + newer;
        return { ...message({ ...chosen, term }, context), atMs: chosen.atMs };
      },
  );
  return { weight, arbitrary };
}

const lastTermOf = (isYes: boolean) => (isYes ? 1_000 : 0);

const elections = [
  weightedMessage(1, ({ from, term, isYes }) =>
    requestPreVote({ from, term, lastTerm: lastTermOf(isYes) }),
  ),
  weightedMessage(1, ({ from, term, isYes, count }) =>
    requestVote({ from, term, lastTerm: lastTermOf(isYes), isTransfer: count === 0 }),
  ),
  weightedMessage(4, ({ from, term, isYes: granted }, { currentTerm }) =>
    preVote({ from, term, forTerm: currentTerm + 1, granted }),
  ),
  weightedMessage(6, ({ from, term, isYes: granted }) => vote({ from, term, granted })),
];

const appends = [
  weightedMessage(1, randomAppend),
  weightedMessage(3, ({ from, term, count: round }, { log }) =>
    appended({ from, term, match: Math.min(round * 2, log.lastIndex), round }),
  ),
  weightedMessage(1, ({ from, term, isYes, count }, { log }) => {
    const prevIndex = log.lastIndex - (isYes ? 0 : 1);
    return conflicted({ from, term, prevIndex, conflictTerm: 0, conflictIndex: count + 1 });
  }),
];

/** Each term has one fixed leader (Election Safety). */
const leaderOf = (term: number): ServerId => (term % 2 === 0 ? 'S2' : 'S3');
/** Avoids the term that this server leads, in which no other leader can exist. */
const otherLeaderTerm = (term: number, { leadership, currentTerm }: ServerContext): number =>
  leadership !== undefined && term === currentTerm ? term - 1 : term;

/** AppendEntries that extend, overwrite, repeat or leave a gap, but keep committed entries. */
function randomAppend(
  { term: wanted, isYes, count }: MessageParameters,
  context: ServerContext,
): Message {
  const { log, commitIndex } = context;
  const term = otherLeaderTerm(wanted, context);
  const prevIndex = Math.max(commitIndex, log.lastIndex + 1 - count);
  return appendEntries({
    from: leaderOf(term),
    term,
    prevIndex,
    prevTerm: log.termAt(prevIndex) ?? term,
    entries: isYes ? entriesAfter(prevIndex, [term, term]) : [],
    commit: count === 0 ? log.lastIndex : 0,
  });
}

const snapshots = [
  weightedMessage(1, ({ term: wanted, isYes, count }, context) => {
    const { log, installation } = context;
    const term = otherLeaderTerm(wanted, context);
    const { index } = installation?.base ?? { index: log.lastIndex + count - 2 };
    const offset = isYes ? (installation?.offset ?? 0) : 0;
    const isLast = count < 3;
    return installSnapshot({ from: leaderOf(term), term, index, entryTerm: term, offset, isLast });
  }),
  weightedMessage(2, ({ from, term, isYes, count }, { log, leadership }) => {
    const index = leadership?.progress[from]?.installing?.base.index ?? log.base.index;
    return installed({ from, term, index, ...(isYes ? { offset: count * 10 } : {}) });
  }),
  weightedMessage(1, ({ term }) => timeoutNow({ from: leaderOf(term), term })),
];

const timers = fc
  .tuple(fc.constantFrom('timer.election', 'timer.election', 'timer.heartbeat'), atMs)
  .map(
    ([type, at]): EventBuilder =>
      () =>
        ({ type, atMs: at }) as ServerEvent,
  );

const persistedEvents = fc.constant<EventBuilder>(({ context }) => ({
  type: 'persisted',
  number: context.writeNumber,
  lastIndex: context.log.lastIndex,
  atMs: 0,
}));

/** Snapshot events from the server's disk. Committed entries are assumed to be applied. */
const snapshotEvents = fc.nat(4).chain((count) =>
  fc.constantFrom<EventBuilder>(
    ({ context: { log, commitIndex, configuration } }) => {
      const base = logBase(commitIndex, log.termAt(commitIndex) ?? 0);
      return { type: 'snapshotTaken', snapshot: { base, configuration }, atMs: 0 };
    },
    ({ context: { installation, snapshot } }) => {
      const { base, offset } = installation ?? { ...snapshot, offset: count };
      return { type: 'chunkStored', base, offset, atMs: 0 };
    },
    ({ context: { installation, snapshot } }) => {
      const base = installation?.base ?? snapshot.base;
      return { type: 'snapshotStored', snapshot: { ...snapshot, base }, atMs: 0 };
    },
    ({ context: { installation } }) => {
      const base = installation?.base ?? logBase(count, 1);
      return { type: 'snapshotFailed', base, atMs: 0 };
    },
  ),
);

const disks = fc.constantFrom<DiskCondition[]>('ok', 'ok', 'ok', 'ok', 'stalled', 'full').map(
  (disk): EventBuilder =>
    () => ({ type: 'diskChanged', disk, atMs: 0 }),
);

const clients = fc.integer({ min: 1, max: 3 }).chain((count) =>
  fc.constantFrom<EventBuilder>(
    () => ({ type: 'ReadRequest', batch: count, atMs: 0 }),
    () => ({
      type: 'ClientRequest',
      proposals: Array.from({ length: count }, () => proposal('command')),
      wallMs: count,
      atMs: 0,
    }),
    () => ({ type: 'TransferLeadership', to: count === 1 ? 'S2' : undefined, atMs: 0 }),
  ),
);

/** Generates an event history for S1, one of three servers. */
export const eventHistories: fc.Arbitrary<EventBuilder[]> = fc.array(
  fc.oneof(
    ...elections,
    ...appends,
    ...snapshots,
    { weight: 5, arbitrary: timers },
    { weight: 5, arbitrary: persistedEvents },
    { weight: 4, arbitrary: clients },
    { weight: 3, arbitrary: snapshotEvents },
    { weight: 1, arbitrary: disks },
  ),
  { maxLength: 80, size: 'max' },
);
