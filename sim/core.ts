/** Decides whether a cluster can be expected to make progress. */
import type { ServerId } from '../machines/entry.js';
import { type Halves, isQuorum } from '../machines/quorum.js';
import type { Weather } from './network/activeFaults.js';

interface QuorumCandidate {
  readonly number: number;
  readonly id: ServerId;
  /** Whether the server is running and its disk accepts writes. */
  readonly isHealthy: boolean;
}

/** Whether some quorum of healthy servers is fully connected in both directions. */
export function hasConnectedQuorum(
  servers: readonly QuorumCandidate[],
  activeFaults: Weather,
  halves: Halves,
): boolean {
  const healthy = servers.filter(
    ({ id, isHealthy }) => isHealthy && halves.some((half) => half.includes(id)),
  );
  const areConnected = ({ number: first }: QuorumCandidate, { number: second }: QuorumCandidate) =>
    activeFaults.reaches(first, second) && activeFaults.reaches(second, first);
  /** Whether the fully connected set `clique` can be extended to a quorum with `candidates`. */
  const extendsToQuorum = (
    clique: readonly QuorumCandidate[],
    candidates: readonly QuorumCandidate[],
  ): boolean => {
    if (isQuorum(halves, (id) => clique.some((member) => member.id === id))) return true;
    return candidates.some((next, index) => {
      const reachesAll = clique.every((member) => areConnected(member, next));
      return reachesAll && extendsToQuorum([...clique, next], candidates.slice(index + 1));
    });
  };
  return extendsToQuorum([], healthy);
}
