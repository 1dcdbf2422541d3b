/**
 * Elections are won with durable votes, and each server votes once per term (Figure 2: `votedFor`
 * is "updated on stable storage before responding"). If a crash could undo a vote, a server could
 * vote twice and two leaders could be elected in one term.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { isQuorum } from '../../../machines/state/quorum.js';
import type { Law, Watch } from '../../../sim/law.js';
import { DurableDisks } from './diskModel.js';

export const durableVotes: Law = {
  name: 'Durable Votes',
  sentence:
    'A candidate counts only votes that the voters have saved, a leader has a quorum of ' +
    'them, and no server saves two votes in one term.',
  watch: () => new DurableVotesWatch(),
};

class DurableVotesWatch implements Watch {
  readonly sometimes = { 'a vote was saved': 0, 'a quorum of saved votes elected a leader': 0 };
  readonly #disks = new DurableDisks();
  /** Each server's saved vote, by term. */
  readonly #votes = new Map<ServerId, Map<number, ServerId>>();

  started(server: ServerId, step: ServerStep): string | undefined {
    this.#disks.started(server, step);
    const { currentTerm, votedFor } = step.after.context;
    return this.#recordVote(server, currentTerm, votedFor);
  }

  folderReplaced(server: ServerId): void {
    this.#disks.markDamaged(server);
  }

  step(server: ServerId, step: ServerStep): string | undefined {
    for (const { currentTerm, votedFor } of this.#disks.step(server, step)) {
      const violation = this.#recordVote(server, currentTerm, votedFor);
      if (violation !== undefined) return violation;
    }
    const previous = step.before!.context;
    const { votesGranted, currentTerm, configuration, leadership } = step.after.context;
    // Skip pre-votes: they are counted before the term is incremented, and are not saved.
    const isCandidate = previous.votedFor === server && previous.currentTerm === currentTerm;
    if (!isCandidate) return undefined;
    if (votesGranted !== previous.votesGranted && countsRealVotes(step)) {
      const unsavedVoter = votesGranted.find((id) => !this.#hasVoted(id, currentTerm, server));
      if (unsavedVoter !== undefined)
        return `${server} counts a vote that ${unsavedVoter} has not saved`;
    }
    if (leadership === undefined || previous.leadership !== undefined) return undefined;
    this.sometimes['a quorum of saved votes elected a leader']++;
    const { voters } = configuration;
    if (isQuorum(voters, (id) => this.#hasVoted(id, currentTerm, server))) return undefined;
    return `${server} leads term ${currentTerm} without the votes of a quorum`;
  }

  #recordVote(server: ServerId, term: number, votedFor: ServerId | undefined): string | undefined {
    if (votedFor === undefined) return undefined;
    let votes = this.#votes.get(server);
    if (votes === undefined) this.#votes.set(server, (votes = new Map()));
    const earlierVote = votes.get(term);
    if (earlierVote === votedFor) return undefined;
    if (earlierVote !== undefined && !this.#disks.everDamaged.has(server))
      return `${server} voted for ${earlierVote} and ${votedFor} in term ${term}`;
    this.sometimes['a vote was saved']++;
    votes.set(term, votedFor);
    return undefined;
  }

  #hasVoted(server: ServerId, term: number, candidate: ServerId): boolean {
    return this.#votes.get(server)?.get(term) === candidate;
  }
}

/** Whether the step counts real votes rather than pre-votes (thesis §9.6). */
function countsRealVotes({ event }: ServerStep): boolean {
  return event?.type === 'RequestVoteResponse' || event?.type === 'persisted';
}
