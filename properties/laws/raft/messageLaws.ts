/** The invariants on how messages arrive, and how a server reacts to messages and timers. */

import type { ServerStep } from '../../../actors/serverActor.js';
import { roleOf } from '../../../machines/server.js';
import type { ServerContext, ServerEvent } from '../../../machines/state/context.js';
import type { StoreChunk } from '../../../machines/state/effects.js';
import type { Entry, ServerId } from '../../../machines/state/entry.js';
import type { Message } from '../../../machines/state/messages.js';
import { applyLagMsOf, leaseMsOf } from '../../../machines/state/messages.js';
import { isQuorum } from '../../../machines/state/quorum.js';
import type { Law, Watch } from '../../../sim/law.js';

/**
 * Every message that a server receives was sent to it with the same content. Messages may be
 * delayed, duplicated or lost, but not altered (§5.1). All of Figure 2 assumes this.
 */
export const faithfulMessages: Law = {
  name: 'Faithful Messages',
  sentence: 'A message arrives with the content that it was sent with.',
  watch: () => new FaithfulMessagesWatch(),
};

class FaithfulMessagesWatch implements Watch {
  readonly sometimes = { 'a message arrived as it was sent': 0 };
  readonly #sentMessages = new Set<string>();

  step(server: ServerId, { event, effects }: ServerStep): string | undefined {
    for (const effect of effects) {
      if (effect.type !== 'send' && effect.type !== 'sendChunk') continue;
      this.#sentMessages.add(messageText(effect.message, effect.to));
    }
    if (event === undefined || !isMessage(event)) return undefined;
    const text = messageText(event, server);
    if (!this.#sentMessages.has(text)) {
      return `${event.from} has not sent ${server} this ${event.type}: ${text}`;
    }
    this.sometimes['a message arrived as it was sent']++;
    return undefined;
  }
}

function isMessage(event: ServerEvent): event is Message {
  return 'term' in event;
}

/** Formats a message without its payload. Other invariants check the payloads. */
function messageText(message: Message, to: ServerId): string {
  const { from, type, term } = message;
  return `${from} ${to} ${type} ${term} ${fieldsText(message)}`;
}

function fieldsText(m: Message): string {
  switch (m.type) {
    case 'PreVoteRequest':
      return `${m.lastLogIndex} ${m.lastLogTerm}`;
    case 'PreVoteResponse':
      return `${m.forTerm} ${m.voteGranted}`;
    case 'RequestVoteRequest':
      return `${m.lastLogIndex} ${m.lastLogTerm} ${m.isTransfer}`;
    case 'RequestVoteResponse':
      return `${m.voteGranted}`;
    case 'AppendEntriesRequest':
      return (
        `${m.prevLogIndex} ${m.prevLogTerm} ${m.leaderCommit} ${m.round} ${m.sentMs}` +
        m.entries.map(entryText).join('')
      );
    case 'AppendEntriesResponse':
      return (
        `${m.success} ${m.matchIndex} ${m.conflictTerm} ${m.conflictIndex} ` +
        `${m.round} ${m.sentMs} ${m.configurationIndex}` +
        (m.success ? ` ${applyLagMsOf(m)} ${leaseMsOf(m)}` : '')
      );
    case 'InstallSnapshotRequest':
      return `${m.base.index} ${m.base.term} ${m.offset} ${m.sentMs}`;
    case 'InstallSnapshotResponse':
      return `${m.baseIndex} ${m.offset} ${m.isInstalled} ${m.sentMs}`;
    default:
      return '';
  }
}

function entryText({ index, term, kind, stampMs, sessionId, sequence, bytes }: Entry): string {
  return `, ${index} ${term} ${kind} ${stampMs} ${sessionId} ${sequence} ${bytes.length}`;
}

/**
 * A follower resets its election timer on every AppendEntries from its leader, even if it rejects
 * the request. Otherwise the follower would depose a healthy leader. Timeouts are randomized, so
 * that split votes are rare (§5.2).
 */
export const electionTimeouts: Law = {
  name: 'Election Timeouts',
  sentence: 'A message from the leader resets the election timer, to a randomized timeout.',
  watch: () => new ElectionTimeoutsWatch(),
};

class ElectionTimeoutsWatch implements Watch {
  readonly sometimes = { 'a leader’s message reset an election timer': 0 };

  step(server: ServerId, { event, after, effects }: ServerStep): string | undefined {
    const { settings, currentTerm, configuration } = after.context;
    const voterSets = configuration.voters;
    const isRandomized =
      settings.electionTimeoutMinMs < settings.electionTimeoutMaxMs &&
      settings.retryMinMs < settings.retryMaxMs;
    let isTimerReset = false;
    for (const effect of effects) {
      if (effect.type !== 'setTimer' || effect.timer !== 'election') continue;
      isTimerReset = true;
      const { minMs, maxMs } = effect;
      // A server that is a quorum by itself campaigns immediately.
      const isSoleVoter = maxMs === 0 && isQuorum(voterSets, (id) => id === server);
      if (isRandomized && minMs >= maxMs && !isSoleVoter)
        return `${server} uses a fixed election timeout of ${minMs} ms`;
    }
    if (event?.type !== 'AppendEntriesRequest' || event.term !== currentTerm) return undefined;
    if (roleOf(after) !== 'follower') return undefined;
    if (!isTimerReset) return `${server} did not reset its timer for leader ${event.from}`;
    this.sometimes['a leader’s message reset an election timer']++;
    return undefined;
  }
}

/** Checks that a follower campaigns at once on a TimeoutNow that is not stale (thesis §3.10). */
export const obeysTimeoutNow: Law = {
  name: 'Leader’s Word',
  sentence: 'A follower campaigns immediately on TimeoutNow, unless the message is stale.',
  watch: () => new TimeoutNowWatch(),
};

class TimeoutNowWatch implements Watch {
  readonly sometimes = { 'TimeoutNow made a follower start an election': 0 };

  step(server: ServerId, { event, before, after }: ServerStep): string | undefined {
    if (event?.type !== 'TimeoutNowRequest' || roleOf(before!) !== 'follower') return undefined;
    const { currentTerm } = before!.context;
    const isCandidate = after.context.currentTerm > Math.max(currentTerm, event.term);
    if (event.term < currentTerm) {
      return isCandidate ? `${server} of term ${currentTerm} obeys term ${event.term}` : undefined;
    }
    if (!canCampaign(before!.context)) return undefined;
    if (!isCandidate) return `${server} got TimeoutNow, but did not campaign immediately`;
    this.sometimes['TimeoutNow made a follower start an election']++;
    return undefined;
  }
}

function canCampaign({ id, configuration, disk }: ServerContext): boolean {
  return disk === 'ok' && configuration.voters.some((voters) => voters.includes(id));
}

/**
 * A follower must not reject an AppendEntries whose `prevLogIndex` it has already committed, since
 * every leader has that entry (Figure 2, AppendEntries rule 2; §5.4). A follower that mistook a
 * compacted entry for a conflict would make its leader resend from the start.
 */
export const committedEntriesMatch: Law = {
  name: 'Committed Entries Match',
  sentence: 'No server rejects entries that follow an entry which it knows to be committed.',
  watch: () => new CommittedEntriesMatchWatch(),
};

class CommittedEntriesMatchWatch implements Watch {
  readonly sometimes = { 'AppendEntries arrived with a committed prevLogIndex': 0 };

  step(server: ServerId, { event, before, after, effects }: ServerStep): string | undefined {
    if (event?.type !== 'AppendEntriesRequest') return undefined;
    const { commitIndex } = before!.context;
    const { prevLogIndex, term } = event;
    if (term !== after.context.currentTerm || prevLogIndex > commitIndex) return undefined;
    this.sometimes['AppendEntries arrived with a committed prevLogIndex']++;
    const isRejected = effects.some(
      (effect) =>
        effect.type === 'send' &&
        effect.message.type === 'AppendEntriesResponse' &&
        !effect.message.success,
    );
    if (!isRejected) return undefined;
    return `${server} rejects entries after ${prevLogIndex}, but has committed ${commitIndex}`;
  }
}

/**
 * A follower stores the chunks of a snapshot contiguously from offset 0 (§7, Figure 13, steps 2 to
 * 4). If one leader sends two snapshots, the follower keeps the newer snapshot, regardless of the
 * order of arrival.
 */
export const chunksInOrder: Law = {
  name: 'Pieces In Order',
  sentence: 'Snapshot chunks are stored in order, and an older snapshot never replaces a newer.',
  watch: () => new ChunksInOrderWatch(),
};

class ChunksInOrderWatch implements Watch {
  readonly sometimes = { 'a snapshot arrived in several chunks': 0 };
  /** For each server, the index of the snapshot that it is receiving, and the offset reached. */
  readonly #partialSnapshots = new Map<ServerId, { index: number; end: number }>();

  started(server: ServerId): undefined {
    this.#partialSnapshots.delete(server);
  }

  step(server: ServerId, { event, before, effects }: ServerStep): string | undefined {
    for (const effect of effects) {
      if (effect.type !== 'storeChunk') continue;
      const installation = before!.context.installation;
      const isFromSameLeader =
        event?.type === 'InstallSnapshotRequest' && event.term === installation?.term;
      if (isFromSameLeader && effect.base.index < installation!.base.index) {
        return `${server} abandons snapshot ${installation!.base.index} for ${effect.base.index}`;
      }
      const violation = this.#checkChunk(server, effect);
      if (violation !== undefined) return violation;
    }
    return undefined;
  }

  #checkChunk(server: ServerId, { base: { index }, offset, bytes }: StoreChunk) {
    const before = this.#partialSnapshots.get(server);
    this.#partialSnapshots.set(server, { index, end: offset + bytes.length });
    if (offset === 0) return undefined;
    this.sometimes['a snapshot arrived in several chunks']++;
    if (before?.index === index && before.end === offset) return undefined;
    return `${server} puts byte ${offset} of snapshot ${index} after byte ${before?.end ?? 0}`;
  }
}

/**
 * A leader with a failing disk blocks a cluster that could proceed under another leader. Such a
 * leader must try to transfer leadership to a responsive voter (thesis §3.10). The transfer need
 * not succeed.
 */
export const unhealthyLeadersHandOver: Law = {
  name: 'Fit Leaders',
  sentence:
    'A leader that has committed in its term, and whose disk is not working, starts a ' +
    'transfer at its next heartbeat if a voter is responsive.',
  watch: () => new UnhealthyLeaderWatch(),
};

class UnhealthyLeaderWatch implements Watch {
  readonly sometimes = { 'a leader with a faulty disk was due to transfer leadership': 0 };

  step(server: ServerId, { event, before, after }: ServerStep): string | undefined {
    if (event?.type !== 'timer.heartbeat') return undefined;
    const { context } = before!;
    const { leadership, disk, commitIndex } = context;
    if (disk === 'ok' || leadership === undefined || leadership.transfer !== undefined) {
      return undefined;
    }
    // Before its no-op commits, a leader does not know which entries are committed.
    if (commitIndex < leadership.noOpIndex) return undefined;
    if (!hasResponsiveVoter(context, event.atMs) || after.context.leadership === undefined)
      return undefined;
    this.sometimes['a leader with a faulty disk was due to transfer leadership']++;
    if (after.context.leadership.transfer !== undefined) return undefined;
    return `${server} keeps leading with a disk that is ${disk}`;
  }
}

/** Whether another voter has responded within the minimum election timeout. */
function hasResponsiveVoter(context: ServerContext, atMs: number): boolean {
  const { id, configuration, leadership, settings } = context;
  return configuration.voters.flat().some((voter) => {
    const contactMs = leadership!.progress[voter]?.contactMs ?? Number.NEGATIVE_INFINITY;
    return voter !== id && atMs - contactMs < settings.electionTimeoutMinMs;
  });
}
