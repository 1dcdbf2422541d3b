/**
 * A leader serves a read only after a majority has acknowledged a message sent after the read
 * arrived. Those acknowledgements rule out a newer leader (§8, thesis §6.4). Alternatively, the
 * leader may hold a lease. A lease counts from the sending of a message, and ends when the leader
 * sends TimeoutNow (thesis §6.4.1). The read index must cover everything that was committed when
 * the read arrived. The check uses the messages themselves, not the leader's round numbers.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { EventOf, ServerContext, ServerEvent } from '../../../machines/state/context.js';
import type { Effect } from '../../../machines/state/effects.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

export const readsAreConfirmed: Law = {
  name: 'Confirmed Reads',
  sentence:
    'A leader serves a read under a lease, or after a majority acknowledges a later message.',
  watch: () => new ConfirmedReadsWatch(),
};

/** A message from a leader: its term, and its send time on the leader's clock, in ms. */
interface LeaderMessage {
  readonly term: number;
  readonly sentMs: number;
}

interface PendingRead {
  readonly atMs: number;
  /** The cluster's commit index when the read arrived. */
  readonly committed: number;
  /** The highest term in which a leader had been elected when the read arrived. */
  readonly electedTerm: number;
}

/** What one leader has sent and received in one term. */
interface LeaderTermRecord {
  readonly term: number;
  /** For each follower, the send time of the latest message that it has acknowledged. */
  readonly acknowledgedSentMs: Map<ServerId, number>;
  readonly reads: Map<number, PendingRead>;
  hasSentTimeoutNow?: true;
  hasAbortedTransfer?: true;
}

class ConfirmedReadsWatch implements Watch {
  readonly sometimes = {
    'a read was confirmed while a snapshot was sent': 0,
    'a read followed an aborted transfer, with leases on': 0,
  };
  readonly #leaders = new Map<ServerId, LeaderTermRecord>();
  /** The latest message that each follower has received from each leader. */
  readonly #lastReceived = new Map<string, LeaderMessage>();
  #commitIndex = 0;
  /** The highest term in which a leader has been elected so far. */
  #electedTerm = 0;

  started(server: ServerId): undefined {
    this.#leaders.delete(server);
  }

  step(server: ServerId, { event, before, after, effects }: ServerStep): string | undefined {
    const { context } = after;
    this.#commitIndex = Math.max(this.#commitIndex, context.commitIndex);
    if (event !== undefined) this.#onMessage(server, event, context);
    if (context.leadership === undefined) return undefined;
    this.#electedTerm = Math.max(this.#electedTerm, context.currentTerm);
    const leader = this.#leaderOf(server, context.currentTerm);
    if (event?.type === 'ReadRequest') this.#onReadRequest(leader, event, context);
    const hadTransfer = before?.context.leadership?.transfer?.isTold === true;
    if (hadTransfer && context.leadership.transfer === undefined) leader.hasAbortedTransfer = true;
    return this.#checkEffects(server, leader, event, context, effects);
  }

  #leaderOf(server: ServerId, term: number): LeaderTermRecord {
    const existing = this.#leaders.get(server);
    if (existing?.term === term) return existing;
    const leader: LeaderTermRecord = { term, acknowledgedSentMs: new Map(), reads: new Map() };
    this.#leaders.set(server, leader);
    return leader;
  }

  #onMessage(server: ServerId, event: ServerEvent, { currentTerm, leadership }: ServerContext) {
    switch (event.type) {
      case 'AppendEntriesRequest':
      case 'InstallSnapshotRequest': {
        const { term, from, sentMs } = event;
        const linkKey = `${from} ${server}`;
        const existing = this.#lastReceived.get(linkKey);
        if (term !== currentTerm || (existing?.term === term && existing.sentMs >= sentMs)) return;
        this.#lastReceived.set(linkKey, { term, sentMs });
        return;
      }
      case 'AppendEntriesResponse':
      case 'InstallSnapshotResponse': {
        const received = this.#lastReceived.get(`${server} ${event.from}`);
        if (event.term !== currentTerm || leadership === undefined || received?.term !== event.term)
          return;
        const { acknowledgedSentMs } = this.#leaderOf(server, currentTerm);
        // A response can acknowledge at most the last message that the follower received.
        const sentMs = Math.min(event.sentMs, received.sentMs);
        const latestMs = Math.max(acknowledgedSentMs.get(event.from) ?? 0, sentMs);
        acknowledgedSentMs.set(event.from, latestMs);
        return;
      }
      default:
    }
  }

  #onReadRequest(
    leader: LeaderTermRecord,
    { batch, atMs }: EventOf<'ReadRequest'>,
    { settings }: ServerContext,
  ) {
    const committed = this.#commitIndex;
    leader.reads.set(batch, { atMs, committed, electedTerm: this.#electedTerm });
    if (settings.leaseReads && leader.hasAbortedTransfer) {
      this.sometimes['a read followed an aborted transfer, with leases on']++;
    }
  }

  #checkEffects(
    server: ServerId,
    leader: LeaderTermRecord,
    event: ServerEvent | undefined,
    context: ServerContext,
    effects: readonly Effect[],
  ): string | undefined {
    for (const effect of effects) {
      if (effect.type === 'send' && effect.message.type === 'TimeoutNowRequest')
        leader.hasSentTimeoutNow = true;
      if (effect.type !== 'confirmReads') continue;
      const violation = this.#checkRead(leader, effect, event?.atMs ?? 0, context);
      if (violation !== undefined) return `${server} serves a read ${violation}`;
    }
    return undefined;
  }

  #checkRead(
    leader: LeaderTermRecord,
    { batch, readIndex }: Extract<Effect, { type: 'confirmReads' }>,
    nowMs: number,
    context: ServerContext,
  ): string | undefined {
    const read = leader.reads.get(batch);
    if (read === undefined) return 'that was not requested in this term';
    leader.reads.delete(batch);
    const { progress } = context.leadership!;
    if (Object.values(progress).some(({ installing }) => installing !== undefined)) {
      this.sometimes['a read was confirmed while a snapshot was sent']++;
    }
    if (read.electedTerm > leader.term) {
      return `although another server was elected in term ${read.electedTerm} before`;
    }
    if (readIndex < read.committed) {
      return `from entry ${readIndex}, when ${read.committed} was committed before`;
    }
    if (hasQuorumSince(leader, context, Math.floor(read.atMs))) return undefined;
    const { leaseReads, electionTimeoutMinMs, clockDriftPercentMax } = context.settings;
    if (!leaseReads) return 'although no majority has acknowledged a later message';
    if (leader.hasSentTimeoutNow) return 'by a lease after it sent TimeoutNow';
    const leaseMs = electionTimeoutMinMs * (1 - clockDriftPercentMax / 100);
    if (hasQuorumSince(leader, context, nowMs - leaseMs)) return undefined;
    return `although no majority has acknowledged a message sent in the last ${leaseMs} ms`;
  }
}

/** Whether a majority of each voter set has acknowledged a message sent at `sinceMs` or later. */
function hasQuorumSince(
  leader: LeaderTermRecord,
  { id, configuration }: ServerContext,
  sinceMs: number,
) {
  return configuration.voters.every((voters) => {
    const acknowledgingVoters = voters.filter(
      (voter) => voter === id || (leader.acknowledgedSentMs.get(voter) ?? -1) >= sinceMs,
    );
    return acknowledgingVoters.length > voters.length / 2;
  });
}
