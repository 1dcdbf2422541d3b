/**
 * Observers that count situations in elections, logs, snapshots, reads and leadership transfers.
 * They have the form of invariants, but never report a violation. `requiredSituations.ts` lists the
 * situations that a campaign must reach.
 */
import type { ServerStep } from '../../actors/serverActor.js';
import { roleOf } from '../../machines/server.js';
import type { EventOf, ServerContext } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Law, Watch } from '../../sim/law.js';

export const leadershipSituations: Law = {
  name: 'Sightings of Office',
  sentence: 'Counts situations in reads and leadership transfers, and is never violated.',
  watch: () => new LeadershipSituations(),
};

class LeadershipSituations implements Watch {
  readonly sometimes = {
    'a leader was deposed with reads in flight': 0,
    'a read was served under a lease': 0,
    'a round of heartbeats confirmed a read': 0,
    'a read came before the no-op was committed': 0,
    'a leadership transfer succeeded': 0,
    'a leadership transfer was aborted': 0,
    'a leader with a faulty disk transferred leadership': 0,
  };
  /** For each server, the term of the election that it started because of a TimeoutNow. */
  readonly #transferTerms = new Map<ServerId, number>();

  step(server: ServerId, { event, before, after, effects }: ServerStep): undefined {
    const previous = before!.context.leadership;
    const { leadership: current, currentTerm, commitIndex, disk } = after.context;
    const { sometimes } = this;
    if (previous === undefined && current === undefined) {
      if (event?.type === 'TimeoutNowRequest') this.#transferTerms.set(server, currentTerm);
      return;
    }
    if (previous === undefined) {
      if (this.#transferTerms.get(server) === currentTerm)
        sometimes['a leadership transfer succeeded']++;
      return;
    }
    if (current === undefined) {
      if (previous.reads.length > 0) sometimes['a leader was deposed with reads in flight']++;
      return;
    }
    if (previous.transfer !== current.transfer) {
      if (current.transfer === undefined) sometimes['a leadership transfer was aborted']++;
      else if (previous.transfer === undefined && disk !== 'ok') {
        sometimes['a leader with a faulty disk transferred leadership']++;
      }
    }
    if (event?.type === 'ReadRequest') {
      if (commitIndex < current.noOpIndex)
        sometimes['a read came before the no-op was committed']++;
      const isConfirmed = effects.some(({ type }) => type === 'confirmReads');
      if (isConfirmed && current.round === previous.round)
        sometimes['a read was served under a lease']++;
    } else if (current.reads.length < previous.reads.length) {
      sometimes['a round of heartbeats confirmed a read']++;
    }
  }
}

export const logSituations: Law = {
  name: 'Sightings of Logs',
  sentence: 'Counts situations in logs and snapshots, and is never violated.',
  watch: () => new LogSituations(),
};

class LogSituations implements Watch {
  readonly sometimes = {
    'entries of an earlier term were committed by a later leader': 0,
    'a conflict hint skipped a term': 0,
    'a follower received entries that it already had': 0,
    'commands were committed while a snapshot was installed': 0,
    'the installation of a snapshot restarted': 0,
    'a server took a snapshot after restoring one': 0,
  };
  #commitIndex = 0;
  /** The cluster's commit index when each server began to receive a snapshot. */
  readonly #commitIndexAtInstall = new Map<ServerId, number>();
  /** The index of the snapshot from which each server restored its state. */
  readonly #restoredIndexes = new Map<ServerId, number>();

  started(server: ServerId, { after }: ServerStep): undefined {
    this.#commitIndexAtInstall.delete(server);
    this.#restoredIndexes.set(server, after.context.snapshot.base.index);
  }

  step(server: ServerId, step: ServerStep): undefined {
    const [previous, current] = [step.before!.context, step.after.context];
    if (current.commitIndex > previous.commitIndex) this.#onCommit(previous, current);
    switch (step.event?.type) {
      case 'AppendEntriesResponse':
        return this.#onAppendResponse(step.event, previous, current);
      case 'AppendEntriesRequest':
        return this.#onAppendRequest(step.event, previous, current);
      case 'InstallSnapshotRequest':
        return this.#onSnapshotChunk(server, step.event, previous, current);
      case 'snapshotStored':
        return this.#onSnapshotStored(server, step);
      case 'snapshotTaken':
        return this.#onSnapshotTaken(server, step.event);
      default:
        return undefined;
    }
  }

  #onCommit(previous: ServerContext, current: ServerContext): void {
    this.#commitIndex = Math.max(this.#commitIndex, current.commitIndex);
    if (current.leadership === undefined) return;
    const firstTerm = current.log.termAt(previous.commitIndex + 1);
    if (firstTerm !== undefined && firstTerm < current.currentTerm) {
      this.sometimes['entries of an earlier term were committed by a later leader']++;
    }
  }

  #onAppendResponse(
    event: EventOf<'AppendEntriesResponse'>,
    previous: ServerContext,
    current: ServerContext,
  ): undefined {
    if (event.success || event.conflictTerm === 0 || current.leadership === undefined) return;
    const nextIndex = current.leadership.progress[event.from]?.nextIndex ?? 0;
    const previousNextIndex = previous.leadership?.progress[event.from]?.nextIndex ?? 0;
    if (nextIndex < previousNextIndex && nextIndex < event.matchIndex)
      this.sometimes['a conflict hint skipped a term']++;
  }

  #onAppendRequest(
    { entries, term }: EventOf<'AppendEntriesRequest'>,
    previous: ServerContext,
    current: ServerContext,
  ): undefined {
    if (entries.length === 0 || previous.log !== current.log || term !== current.currentTerm)
      return;
    const { index, term: lastTerm } = entries.at(-1)!;
    if (current.log.termAt(index) === lastTerm && index < current.log.lastIndex) {
      this.sometimes['a follower received entries that it already had']++;
    }
  }

  #onSnapshotChunk(
    server: ServerId,
    { offset }: EventOf<'InstallSnapshotRequest'>,
    previous: ServerContext,
    current: ServerContext,
  ): undefined {
    if (offset !== 0 || previous.installation === current.installation) return;
    this.#commitIndexAtInstall.set(server, this.#commitIndex);
    if (previous.installation !== undefined)
      this.sometimes['the installation of a snapshot restarted']++;
  }

  #onSnapshotStored(server: ServerId, { effects }: ServerStep): undefined {
    const restore = effects.find((effect) => effect.type === 'restore');
    if (restore === undefined) return;
    this.#restoredIndexes.set(server, restore.base.index);
    if (this.#commitIndex > (this.#commitIndexAtInstall.get(server) ?? this.#commitIndex)) {
      this.sometimes['commands were committed while a snapshot was installed']++;
    }
  }

  #onSnapshotTaken(server: ServerId, { snapshot }: EventOf<'snapshotTaken'>): undefined {
    const restoredIndex = this.#restoredIndexes.get(server) ?? 0;
    if (restoredIndex > 0 && snapshot.base.index > restoredIndex) {
      this.sometimes['a server took a snapshot after restoring one']++;
    }
  }
}

export const electionSituations: Law = {
  name: 'Sightings of Elections',
  sentence: 'Counts situations in elections, and is never violated.',
  watch: () => new ElectionSituations(),
};

class ElectionSituations implements Watch {
  readonly sometimes = {
    'votes were split, and nobody was elected': 0,
    'a vote was refused because the candidate’s log was behind': 0,
    'a repeated vote request was granted again': 0,
    'a candidate yielded to the leader of its term': 0,
    'a pre-candidate yielded to a leader': 0,
    'two leaders of different terms were active at once': 0,
    'a leader of an older term was rejected': 0,
    'a leader stepped down after losing its quorum': 0,
  };
  /** The servers that were candidates, by term. */
  readonly #candidates = new Map<number, Set<ServerId>>();
  #newestLeaderTerm = 0;
  /** The term of the last deposed leader that was counted, to avoid counting it twice. */
  #deposedTerm = 0;

  step(server: ServerId, step: ServerStep): undefined {
    const { event, before, after } = step;
    this.#countRoleChange(server, step);
    if (event?.type === 'RequestVoteRequest') {
      this.#countVoteRequest(event, before!.context, after.context);
    } else if (event?.type === 'AppendEntriesRequest' && event.term < after.context.currentTerm) {
      this.sometimes['a leader of an older term was rejected']++;
    }
  }

  #countRoleChange(server: ServerId, { event, before, after }: ServerStep): void {
    const { sometimes } = this;
    const { currentTerm, leadership } = after.context;
    if (leadership !== undefined) this.#recordLeader(currentTerm);
    if (before!.value === after.value) return;
    const [previous, current] = [roleOf(before!), roleOf(after)];
    const isSameTerm = currentTerm === before!.context.currentTerm;
    if (current === 'candidate') this.#recordCandidate(server, currentTerm);
    const isTimeout = event?.type === 'timer.election';
    if (previous === 'candidate' && isTimeout && this.#isSplitVote(before!.context.currentTerm)) {
      sometimes['votes were split, and nobody was elected']++;
    }
    if (previous === 'candidate' && current === 'follower' && isSameTerm && !isTimeout) {
      sometimes['a candidate yielded to the leader of its term']++;
    }
    const isFromLeader = event?.type === 'AppendEntriesRequest';
    if (previous === 'preCandidate' && current === 'follower' && isFromLeader) {
      sometimes['a pre-candidate yielded to a leader']++;
    }
    if (previous === 'leader' && current === 'follower' && event?.type === 'timer.heartbeat') {
      sometimes['a leader stepped down after losing its quorum']++;
    }
  }

  #recordCandidate(server: ServerId, term: number): void {
    const candidates = this.#candidates.get(term);
    if (candidates === undefined) this.#candidates.set(term, new Set([server]));
    else candidates.add(server);
  }

  #isSplitVote(term: number): boolean {
    return (this.#candidates.get(term)?.size ?? 0) > 1 && this.#newestLeaderTerm < term;
  }

  #recordLeader(term: number): void {
    if (term >= this.#newestLeaderTerm) {
      this.#newestLeaderTerm = term;
      return;
    }
    if (term !== this.#deposedTerm)
      this.sometimes['two leaders of different terms were active at once']++;
    this.#deposedTerm = term;
  }

  #countVoteRequest(
    event: EventOf<'RequestVoteRequest'>,
    previous: ServerContext,
    current: ServerContext,
  ): undefined {
    const { from, term, lastLogIndex, lastLogTerm } = event;
    if (term !== current.currentTerm) return;
    const { log } = current;
    const isOlder =
      lastLogTerm < log.lastTerm || (lastLogTerm === log.lastTerm && lastLogIndex < log.lastIndex);
    if (isOlder && current.votedFor === undefined) {
      this.sometimes['a vote was refused because the candidate’s log was behind']++;
    }
    if (previous.votedFor === from && previous.currentTerm === term) {
      this.sometimes['a repeated vote request was granted again']++;
    }
  }
}
