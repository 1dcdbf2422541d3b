/**
 * Lists the transitions that no campaign can take, each with the reason. The statecharts keep these
 * transitions because only the environment rules them out: other servers or the actor.
 * An invariant checks at every step that the reasons hold.
 */
import type { ServerStep } from '../../actors/serverActor.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Law, Watch } from '../../sim/law.js';

const successorKnowsTerm =
  'A leader sends TimeoutNow only to a server that has its whole log, no-op included. ' +
  'That server has saved this term, and knows it unless it was restored from an old copy.';

export const unreachable: Readonly<Record<string, string>> = {
  'follower: TimeoutNowRequest line 1': successorKnowsTerm,
  'preCandidate: TimeoutNowRequest line 1': successorKnowsTerm,
  'candidate: TimeoutNowRequest line 1': successorKnowsTerm,
  'leader: TimeoutNowRequest line 1': successorKnowsTerm,
  'transferring: ClientRequest line 1':
    'The actor accepts no proposals during a leadership transfer, and appends the ' +
    'accepted ones before the transfer begins.',
  'leader: snapshotStored line 1':
    'A new leader abandons any snapshot that it was receiving, and gets no more events for it.',
};

/** The invariant that no server takes a transition that is listed as {@link unreachable}. */
export const unreachableAreNotTaken: Law = {
  name: 'Unreachable Lines',
  sentence: 'No server takes a transition that its environment rules out.',
  watch: () => new UnreachableTransitionsWatch(),
};

class UnreachableTransitionsWatch implements Watch {
  readonly sometimes = { 'TimeoutNow arrived with a known term': 0 };
  /** Servers that may have lost saved state. */
  readonly #damagedServers = new Set<ServerId>();

  folderReplaced(server: ServerId): void {
    this.#damagedServers.add(server);
  }

  step(server: ServerId, { event, before }: ServerStep): string | undefined {
    const { currentTerm, leadership } = before!.context;
    switch (event?.type) {
      case 'TimeoutNowRequest':
        if (event.term <= currentTerm) {
          this.sometimes['TimeoutNow arrived with a known term']++;
          return undefined;
        }
        if (this.#damagedServers.has(server)) return undefined;
        return `${server} got TimeoutNow for term ${event.term}, but is in term ${currentTerm}`;
      case 'ClientRequest':
        if (leadership?.transfer === undefined) return undefined;
        return `${server} got a proposal during a transfer to ${leadership.transfer.to}`;
      case 'snapshotStored':
        if (leadership === undefined) return undefined;
        return `${server} leads, but stored a snapshot from another server`;
      default:
        return undefined;
    }
  }
}
