/** Interprets and validates a membership change against the current configuration. */
import { votersOf } from '../../machines/change.js';
import { type Configuration, type Member, serversOf } from '../../machines/configuration.js';
import type { ServerId } from '../../machines/entry.js';
import type { MembersChange } from '../membersFormat.js';

/**
 * Returns the target voters of a change. Removing exactly the servers that are being added cancels
 * the whole change in progress.
 */
export function targetVoters(
  { add = {}, remove = [] }: MembersChange,
  config: Configuration,
): readonly ServerId[] {
  const voters = votersOf(config);
  const learners = config.wanted.filter((id) => !voters.includes(id));
  const isCancellation =
    learners.length > 0 &&
    learners.every((id) => remove.includes(id)) &&
    remove.every((id) => learners.includes(id));
  const baseVoters = config.wanted.length === 0 || isCancellation ? voters : config.wanted;
  return [...baseVoters.filter((id) => !remove.includes(id)), ...Object.keys(add)];
}

/** Returns why a change is invalid, or undefined. `knownMembers` has the current addresses. */
export function validateChange(
  { add = {}, remove = [], move = {} }: MembersChange,
  config: Configuration,
  knownMembers: readonly Member[],
): string | undefined {
  const newAddresses = { ...add, ...move };
  if (Object.keys(newAddresses).length + remove.length === 0)
    return 'it changes nothing: say whom to add, remove or move';
  const ids = serversOf(config);
  const nonMember = [...remove, ...Object.keys(move)].find((id) => !ids.includes(id));
  if (nonMember !== undefined) return `${nonMember} is no member: these are ${ids.join(', ')}`;
  const existingId = Object.keys(add).find((id) => ids.includes(id));
  if (existingId !== undefined) return `${existingId} is a member already; choose a new id`;
  const remaining = knownMembers.filter(({ id }) => !remove.includes(id));
  const addresses = {
    ...Object.fromEntries(remaining.map((m) => [m.id, m.address])),
    ...newAddresses,
  };
  for (const [id, address] of Object.entries(newAddresses)) {
    const owner = Object.keys(addresses).find(
      (other) => other !== id && addresses[other] === address,
    );
    if (owner !== undefined) return `${address} is the address of ${owner}; give ${id} another one`;
  }
  return undefined;
}
