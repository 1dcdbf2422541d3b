/** Changes members by `raftchart member`, as a user would. */
import { giveUntilDone } from '../giveUntilDone.js';
import { idOf, type ServerNumber } from '../killableServers.js';
import type { ChangingCluster } from './changingCluster.js';

export interface MemberChange {
  readonly joining: readonly ServerNumber[];
  readonly leaving: ServerNumber | undefined;
}

/** Returns the arguments of the `raftchart member` command for a change. */
export function memberWords(
  { joining, leaving }: MemberChange,
  addressOf: (server: ServerNumber) => string,
): readonly string[] {
  const newcomers = joining.map((server) => `${idOf(server)}=${addressOf(server)}`).join(',');
  if (leaving === undefined) return ['member', 'add', newcomers];
  if (joining.length === 0) return ['member', 'remove', idOf(leaving)];
  return ['member', 'replace', idOf(leaving), newcomers];
}

/** Runs `raftchart member` until it succeeds, and returns the errors of the failed attempts. */
export function changeMembers(
  cluster: ChangingCluster,
  change: MemberChange,
  folder: string,
  name: string,
): Promise<readonly string[]> {
  const words = memberWords(change, (server) => cluster.addressOf(server));
  return giveUntilDone(words, cluster.memberPorts, folder, name);
}
