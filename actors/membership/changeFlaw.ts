/** Interprets and validates a membership change against the current configuration. */
import { votersOf } from '../../machines/change.js';
import { type Configuration, type Member, serversOf } from '../../machines/configuration.js';
import type { ServerId } from '../../machines/entry.js';
import type { MembersChange } from '../membersFormat.js';

/**
 * Returns the target voters of a change. Removing exactly the servers that are being added cancels
 * the whole change in progress.
 */
export function wantedBy(
  { add = {}, remove = [] }: MembersChange,
  c: Configuration,
): readonly ServerId[] {
  const voters = votersOf(c);
  const newcomers = c.wanted.filter((id) => !voters.includes(id));
  const isTakenBack =
    newcomers.length > 0 &&
    newcomers.every((id) => remove.includes(id)) &&
    remove.every((id) => newcomers.includes(id));
  const before = c.wanted.length === 0 || isTakenBack ? voters : c.wanted;
  return [...before.filter((id) => !remove.includes(id)), ...Object.keys(add)];
}

/** Returns why a change is invalid, or undefined. `knownMembers` has the current addresses. */
export function changeFlaw(
  { add = {}, remove = [], move = {} }: MembersChange,
  c: Configuration,
  known: readonly Member[],
): string | undefined {
  const placed = { ...add, ...move };
  if (Object.keys(placed).length + remove.length === 0)
    return 'it changes nothing: say whom to add, remove or move';
  const ids = serversOf(c);
  const stranger = [...remove, ...Object.keys(move)].find((id) => !ids.includes(id));
  if (stranger !== undefined) return `${stranger} is no member: these are ${ids.join(', ')}`;
  const twice = Object.keys(add).find((id) => ids.includes(id));
  if (twice !== undefined) return `${twice} is a member already; choose a new id`;
  const stay = known.filter(({ id }) => !remove.includes(id));
  const places = { ...Object.fromEntries(stay.map((m) => [m.id, m.address])), ...placed };
  for (const [id, address] of Object.entries(placed)) {
    const owner = Object.keys(places).find((other) => other !== id && places[other] === address);
    if (owner !== undefined) return `${address} is the address of ${owner}; give ${id} another one`;
  }
  return undefined;
}
