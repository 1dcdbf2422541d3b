/** Election situations. */
import type { Step } from '../../actors/serverActor.js';
import type { EventOf, ServerContext } from '../../machines/context.js';
import type { ServerId } from '../../machines/entry.js';
import { roleOf } from '../../machines/server.js';
import type { Law, Watch } from '../../sim/law.js';

export const electionSightings: Law = {
  name: 'Sightings of Elections',
  sentence: 'Counts situations in elections, and is never violated.',
  watch: () => new ElectionSightings(),
};

class ElectionSightings implements Watch {
  readonly sometimes = {
    'votes were split, and nobody was elected': 0,
    'a vote was refused for an older log': 0,
    'a vote was asked for again, and given again': 0,
    'a candidate stepped back for a leader of its term': 0,
    'a pre-candidate stepped back for a leader': 0,
    'two leaders were at work in different terms': 0,
    'a leader of an older term was rejected': 0,
    'a leader that no quorum answered stepped down': 0,
  };
  /** The candidates of each term. */
  readonly #candidates = new Map<number, Set<ServerId>>();
  #newestLeaderTerm = 0;
  /**
   * The term of the last stale leader that was counted, so that it is not counted at every step.
   */
  #deposedTerm = 0;

  step(server: ServerId, step: Step): undefined {
    const { event, before, after } = step;
    this.#countRoleChange(server, step);
    switch (event?.type) {
      case 'RequestVoteRequest':
        return this.#countVoteRequest(event, before!.context, after.context);
      case 'AppendEntriesRequest':
        if (event.term < after.context.currentTerm) {
          this.sometimes['a leader of an older term was rejected']++;
        }
        return undefined;
      default:
        return undefined;
    }
  }

  #countRoleChange(server: ServerId, { event, before, after }: Step): void {
    const { sometimes } = this;
    const { currentTerm, leadership } = after.context;
    if (before!.value === after.value) {
      if (leadership !== undefined) this.#recordLeader(currentTerm);
      return;
    }
    const [previous, current] = [roleOf(before!), roleOf(after)];
    const isSameTerm = currentTerm === before!.context.currentTerm;
    if (current === 'candidate') this.#recordCandidate(server, currentTerm);
    if (leadership !== undefined) this.#recordLeader(currentTerm);
    const isTimeout = event?.type === 'timer.election';
    if (previous === 'candidate' && isTimeout && this.#isSplit(before!.context.currentTerm)) {
      sometimes['votes were split, and nobody was elected']++;
    }
    if (previous === 'candidate' && current === 'follower' && isSameTerm && !isTimeout) {
      sometimes['a candidate stepped back for a leader of its term']++;
    }
    if (
      previous === 'preCandidate' &&
      current === 'follower' &&
      event?.type === 'AppendEntriesRequest'
    ) {
      sometimes['a pre-candidate stepped back for a leader']++;
    }
    if (previous === 'leader' && current === 'follower' && event?.type === 'timer.heartbeat') {
      sometimes['a leader that no quorum answered stepped down']++;
    }
  }

  #recordCandidate(server: ServerId, term: number): void {
    const candidates = this.#candidates.get(term);
    if (candidates === undefined) this.#candidates.set(term, new Set([server]));
    else candidates.add(server);
  }

  #isSplit(term: number): boolean {
    return (this.#candidates.get(term)?.size ?? 0) > 1 && this.#newestLeaderTerm < term;
  }

  #recordLeader(term: number): void {
    if (term >= this.#newestLeaderTerm) {
      this.#newestLeaderTerm = term;
      return;
    }
    if (term !== this.#deposedTerm) this.sometimes['two leaders were at work in different terms']++;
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
      this.sometimes['a vote was refused for an older log']++;
    }
    if (previous.votedFor === from && previous.currentTerm === term) {
      this.sometimes['a vote was asked for again, and given again']++;
    }
  }
}
