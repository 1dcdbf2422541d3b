/**
 * Derives the voter sets of a configuration from its members. A joint configuration has two sets,
 * and any other configuration has one. The invariants must not trust the voter sets that the
 * servers compute.
 */
import type { Configuration, Member } from '../../../machines/state/configuration.js';
import type { ServerId } from '../../../machines/state/entry.js';

export function voterSetsOf({
  members,
  outgoing,
}: Pick<Configuration, 'members' | 'outgoing'>): readonly (readonly ServerId[])[] {
  const voters = (memberSet: readonly Member[]) =>
    memberSet
      .filter(({ role }) => role === 'voter')
      .map(({ id }) => id)
      .sort();
  return outgoing.length === 0 ? [voters(members)] : [voters(members), voters(outgoing)];
}
