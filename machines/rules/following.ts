/** Follower rules for AppendEntries (Figure 2; raft.tla HandleAppendEntriesRequest). */
import { type EventOf, latestConfiguration, type Outcome, type ServerContext } from '../context.js';
import type { Effect, Persist, Send } from '../effects.js';
import type { Entry, ServerId } from '../entry.js';
import { invariant } from '../invariant.js';
import { assertOneLeader, assertSameEntry } from './forgetting.js';
import { answer, persistEntries } from './persistence.js';
import { leaderTimer, silenceMs } from './timeouts.js';

type Request = EventOf<'AppendEntriesRequest'>;

/** The consistency check: whether the log matches at `prevLogIndex` (AppendEntries 2). */
export function logOk({ log }: ServerContext, event: Request): boolean {
  return (
    event.prevLogIndex < log.base.index || log.termAt(event.prevLogIndex) === event.prevLogTerm
  );
}

/** AppendEntries 1: rejects a stale leader's request and reports the current term. */
export function rejectAppend(context: ServerContext, event: Request): Outcome {
  if (event.term === context.currentTerm) assertOneLeader(context.id, event.from, event.term);
  return { patch: {}, effects: [refusal(context, event)] };
}

/** AppendEntries 2: rejects the request, with the conflicting term as a hint (§5.3). */
export function askForEarlierEntries(context: ServerContext, event: Request): Outcome {
  return {
    patch: hearLeader(context, event),
    effects: [refusal(context, event), leaderTimer(context)],
  };
}

/**
 * AppendEntries 3 to 5. Only a real conflict truncates the log; a late duplicate changes nothing.
 * The response waits until the entries are durable. A heartbeat's response acknowledges only what
 * is already durable, so that slow writes do not delay it.
 */
export function acceptEntries(context: ServerContext, event: Request): Outcome {
  const matchIndex = event.prevLogIndex + event.entries.length;
  const effects: Effect[] = [];
  const patch = hearLeader(context, event);
  const fresh = withoutKnown(context, event.entries);
  if (fresh.length > 0) effects.push(appendFresh(context, fresh, patch));
  const { configuration = context.configuration, writeNumber = context.writeNumber } = patch;
  const { pace = context.pace } = patch;
  const isHeartbeat = event.entries.length === 0;
  effects.push(
    isHeartbeat
      ? acceptance(context, event, Math.min(context.savedIndex, matchIndex), configuration.index)
      : acceptance(context, event, matchIndex, configuration.index, writeNumber),
    leaderTimer({ settings: context.settings, pace }),
  );

  const commitIndex = Math.min(event.leaderCommit, matchIndex); // (AppendEntries 5)
  if (commitIndex > context.commitIndex) {
    patch.commitIndex = commitIndex;
    effects.push({ type: 'apply', commitIndex });
  }
  return { patch, effects };
}

/** A mutable context patch, built up in several steps. */
type Patch = { -readonly [K in keyof ServerContext]?: ServerContext[K] };

/** Appends new entries, truncating any conflicting suffix first. */
function appendFresh(context: ServerContext, fresh: readonly Entry[], patch: Patch): Persist {
  const { log, savedIndex } = context;
  const first = fresh[0]!.index;
  invariant(
    first > context.commitIndex,
    'Leader Completeness',
    `entry ${first} would be overwritten`,
  );
  patch.log = log.truncate(first).append(fresh);
  const write = persistEntries(context, fresh);
  patch.writeNumber = write.number;
  if (first <= log.lastIndex) {
    patch.savedIndex = Math.min(savedIndex, first - 1);
    patch.savedSince = write.number;
  }
  if (first <= context.configuration.index || fresh.some((e) => e.kind === 'configuration')) {
    patch.configuration = latestConfiguration(patch.log, context.snapshot);
  }
  return write;
}

/** Skips the leading entries that the log already has with the same term (AppendEntries 3, 4). */
function withoutKnown({ log }: ServerContext, entries: readonly Entry[]): readonly Entry[] {
  const start = entries.findIndex((entry) => {
    if (entry.index <= log.base.index) return false;
    const ours = log.entryAt(entry.index);
    if (ours?.term !== entry.term) return true;
    assertSameEntry(ours, entry);
    return false;
  });
  if (start < 0) return [];
  return start === 0 ? entries : entries.slice(start);
}

/** With a full disk: records the contact with the leader, but drops the entries and the reply. */
export function hearLeaderOnly(context: ServerContext, event: Request): Outcome {
  return { patch: hearLeader(context, event), effects: [leaderTimer(context)] };
}

/** Treats a fragment of a large message from the leader as a heartbeat. */
export function waitOn(context: ServerContext, event: EventOf<'pieceArrived'>): Outcome {
  const patch = hearLeader(context, event);
  const { pace = context.pace } = patch;
  return { patch, effects: [leaderTimer({ settings: context.settings, pace })] };
}

/**
 * The leader's connection closed, so the leader is down rather than slow. Removes the allowance for
 * a busy leader from the election timeout, which still counts from the last contact.
 */
export function waitNoLonger(context: ServerContext, { atMs }: { readonly atMs: number }): Outcome {
  const { settings, leaderContactMs } = context;
  const pace = { ...context.pace, crowdMs: 0, silenceMs: 0 };
  const timer = leaderTimer({ settings, pace });
  const left = (ms: number) => Math.max(0, ms - Math.floor(atMs - leaderContactMs));
  return {
    patch: { leaderId: undefined, pace },
    effects: [{ ...timer, minMs: left(timer.minMs), maxMs: left(timer.maxMs) }],
  };
}

/** Returns the patch that records a message from the current term's leader. */
export function hearLeader(
  context: ServerContext,
  event: { readonly from: ServerId; readonly atMs: number },
): Patch {
  const { leaderId, currentTerm, pace } = context;
  assertOneLeader(leaderId, event.from, currentTerm);
  const heard = { leaderId: event.from, leaderContactMs: event.atMs };
  const silentMs = silenceMs(context, event.atMs);
  const isSame = leaderId !== undefined && silentMs === pace.silenceMs;
  if (isSame) return heard;
  return {
    ...heard,
    leaderContactTerm: currentTerm,
    campaigns: 0,
    hasYielded: false,
    pace: { ...pace, silenceMs: silentMs },
  };
}

function acceptance(
  context: ServerContext,
  event: Request,
  matchIndex: number,
  configurationIndex: number,
  awaits = context.voteNumber,
): Send {
  return answer(
    event.from,
    {
      type: 'AppendEntriesResponse',
      from: context.id,
      atMs: 0,
      term: context.currentTerm,
      success: true,
      matchIndex,
      conflictTerm: 0,
      conflictIndex: 0,
      round: event.round,
      sentMs: event.sentMs,
      configurationIndex,
    },
    awaits,
  );
}

/**
 * Builds a rejection. It acknowledges no entries, so it does not wait for pending entry writes.
 * Otherwise a heartbeat that overtook entries would get no response during a slow write.
 */
function refusal(context: ServerContext, event: Request): Send {
  const { log } = context;
  const isShort = event.prevLogIndex > log.lastIndex;
  return answer(
    event.from,
    {
      type: 'AppendEntriesResponse',
      from: context.id,
      atMs: 0,
      term: context.currentTerm,
      success: false,
      matchIndex: event.prevLogIndex,
      conflictTerm: isShort ? 0 : (log.termAt(event.prevLogIndex) ?? 0),
      conflictIndex: isShort ? log.lastIndex + 1 : log.firstIndexOfTermAt(event.prevLogIndex),
      round: event.round,
      sentMs: event.sentMs,
      configurationIndex: context.configuration.index,
    },
    context.voteNumber,
  );
}
