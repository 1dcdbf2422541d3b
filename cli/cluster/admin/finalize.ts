/** `raftchart finalize`: ends the hold on the feature level, which makes an upgrade permanent. */
import { maxOf } from '../../../machines/basics/arrays.js';
import { CliError } from '../../cliError.js';
import { poll } from '../../polling.js';
import { type ClusterView, fetchClusterView, type GroupServer } from '../client/clusterView.js';
import { assertNoError, sendAdminCommand } from '../client/redisClient.js';
import { firstError, type ServersOptions } from '../client/serverReports.js';

const timeoutMs = 30_000;

/** Rejects with a {@link CliError}, and changes nothing, unless every member is upgraded and up. */
export async function finalizeUpgrade(options: ServersOptions): Promise<void> {
  const view = await fetchClusterView(options);
  const error = firstError(view.seedProcesses);
  if (error !== undefined) throw error;
  const members = membersOf(view);
  const level = maxOf(members.map(({ report }) => report?.featureLevel?.supported ?? 0));
  for (const member of members) assertUpgraded(member, level);
  const hasLevel = ({ report }: GroupServer): boolean =>
    (report?.featureLevel?.logged ?? report?.featureLevel?.active ?? 0) >= level;
  const isFinal = await poll(timeoutMs, 'progress', async () => {
    for (const address of new Set(members.map(({ process }) => process!.address)))
      assertNoError(address, await sendAdminCommand(address, ['FINALIZE'], options));
    const latest = membersOf(await fetchClusterView(options));
    return (latest.length > 0 && latest.every(hasLevel)) || undefined;
  });
  if (isFinal === undefined)
    throw new CliError(
      `the hold has ended, but not every server has adopted feature level ${level} yet; ` +
        'see "raftchart status"',
    );
  console.log(`feature level ${level} is active; do not downgrade this cluster`);
}

/** Returns every member of every group, including those that did not respond. */
function membersOf({ groups, seedProcesses }: ClusterView): readonly GroupServer[] {
  if (groups.length > 0) return groups.flatMap((group) => (group.isRemoved ? [] : group.servers));
  const members = seedProcesses.flatMap(({ report }) =>
    report ? [report, ...(report.members ?? [])] : [],
  );
  return Array.from(new Set(members.map(({ id }) => id)), (id) => {
    const process = seedProcesses.find(({ report }) => report?.id === id);
    return { id, process, report: process?.report };
  });
}

function assertUpgraded({ id = 'a server', report }: GroupServer, level: number): void {
  if (report?.featureLevel?.supported === level) return;
  const obstacle =
    report === undefined
      ? 'was not reached; start it, and name every member with --connect'
      : 'runs an earlier release; upgrade it first';
  throw new CliError(`nothing was changed: ${id} ${obstacle}`);
}
