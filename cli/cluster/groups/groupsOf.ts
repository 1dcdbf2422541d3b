/**
 * Selects the groups to which a membership command applies: by default, all that the processes
 * host.
 */
import type { MembersChange } from '../../../actors/membersFormat.js';
import type { ServerId } from '../../../machines/entry.js';
import { groupNumber } from '../../../services/kv/hosting/groupName.js';
import { answersOf, refusalAmong, type ServersOptions } from '../serverAnswer.js';
import { groupAddresses } from './groupPorts.js';

const answerMs = 2_000;

export interface GroupOptions extends ServersOptions {
  /** Default: all groups that the processes host. */
  readonly group?: string;
}

/**
 * Returns the group names, or `[undefined]` for an unsharded cluster. Rejects with a `Refusal` if
 * no server responds.
 */
export async function groupsOf(options: GroupOptions): Promise<readonly (string | undefined)[]> {
  if (options.group !== undefined) return [options.group];
  const answers = await answersOf(options, answerMs);
  const names = answers.flatMap(({ report }) => Object.keys(report?.groups ?? {}));
  if (names.length > 0) return [...new Set(names)];
  if (answers.some(({ report }) => report !== undefined)) return [undefined];
  throw refusalAmong(answers)!;
}

/** Translates a change of the first group to the ports of `group`. */
export function changeIn(group: string | undefined, change: MembersChange): MembersChange {
  const number = groupNumber(group ?? '');
  const there = (servers: Readonly<Record<ServerId, string>> | undefined) =>
    servers === undefined ? {} : groupAddresses(servers, number);
  const { add, move, remove } = change;
  return {
    ...(add && { add: there(add) }),
    ...(remove && { remove }),
    ...(move && { move: there(move) }),
  };
}
