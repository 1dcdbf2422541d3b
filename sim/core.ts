/** Decides whether a cluster can be expected to make progress. */
import type { ServerId } from '../machines/entry.js';
import { type Halves, isQuorum } from '../machines/quorum.js';
import type { Weather } from './network/activeFaults.js';

interface Member {
  readonly number: number;
  readonly id: ServerId;
  /** Whether the server is running and its disk accepts writes. */
  readonly isFit: boolean;
}

/** Whether some quorum of healthy servers is fully connected in both directions. */
export function hasCore(servers: readonly Member[], weather: Weather, halves: Halves): boolean {
  const fit = servers.filter(({ id, isFit }) => isFit && halves.some((half) => half.includes(id)));
  const hear = ({ number: one }: Member, { number: other }: Member) =>
    weather.reaches(one, other) && weather.reaches(other, one);
  /** Whether the fully connected set `clique` can be extended to a quorum with `candidates`. */
  const grows = (core: readonly Member[], rest: readonly Member[]): boolean => {
    if (isQuorum(halves, (id) => core.some((member) => member.id === id))) return true;
    return rest.some((next, at) => {
      const hearsAll = core.every((member) => hear(member, next));
      return hearsAll && grows([...core, next], rest.slice(at + 1));
    });
  };
  return grows([], fit);
}
