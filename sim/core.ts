/** Whether anything is owed by a cluster that is left alone. */
import type { ServerId } from '../machines/entry.js';
import { type Halves, isQuorum } from '../machines/quorum.js';
import type { Weather } from './network/activeFaults.js';

/** A server as far as this is concerned. */
interface Member {
  readonly number: number;
  readonly id: ServerId;
  /** It runs, and its disk takes what it writes. */
  readonly isFit: boolean;
}

/** Whether a quorum of them is fit, and its members all reach each other both ways. */
export function hasCore(servers: readonly Member[], weather: Weather, halves: Halves): boolean {
  const fit = servers.filter(({ id, isFit }) => isFit && halves.some((half) => half.includes(id)));
  const hear = ({ number: one }: Member, { number: other }: Member) =>
    weather.reaches(one, other) && weather.reaches(other, one);
  /** Whether so many more of the rest join those who all hear each other already. */
  const grows = (core: readonly Member[], rest: readonly Member[]): boolean => {
    if (isQuorum(halves, (id) => core.some((member) => member.id === id))) return true;
    return rest.some((next, at) => {
      const hearsAll = core.every((member) => hear(member, next));
      return hearsAll && grows([...core, next], rest.slice(at + 1));
    });
  };
  return grows([], fit);
}
