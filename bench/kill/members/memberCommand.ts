/** Changes members by `raftchart member`, as a user would. */
import { retryCommand } from '../giveUntilDone.js';
import { type ServerIndex, serverIdOf } from '../killableServers.js';
import type { ChangingCluster } from './changingCluster.js';

export interface MemberChange {
  readonly joining: readonly ServerIndex[];
  readonly leaving: ServerIndex | undefined;
}

/** Returns the arguments of the `raftchart member` command for a change. */
export function memberArgs(
  { joining, leaving }: MemberChange,
  addressOf: (server: ServerIndex) => string,
): readonly string[] {
  const additions = joining.map((server) => `${serverIdOf(server)}=${addressOf(server)}`).join(',');
  if (leaving === undefined) return ['member', 'add', additions];
  if (joining.length === 0) return ['member', 'remove', serverIdOf(leaving)];
  return ['member', 'replace', serverIdOf(leaving), additions];
}

/** Runs `raftchart member` until it succeeds, and returns the errors of the failed attempts. */
export function runMemberCommand(
  cluster: ChangingCluster,
  change: MemberChange,
  folder: string,
  name: string,
): Promise<readonly string[]> {
  const args = memberArgs(change, (server) => cluster.addressOf(server));
  return retryCommand(args, cluster.memberPorts, folder, name);
}
