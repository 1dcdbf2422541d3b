/** `raftchart transfer`: requests a leadership transfer, and waits until another server leads. */
import type { ServerId } from '../../../machines/state/entry.js';
import type { KvReport } from '../../../services/platform/host/group/serverReport.js';
import { CliError } from '../../cliError.js';
import { poll } from '../../polling.js';
import {
  addressesOfGroup,
  fetchClusterView,
  hostedGroups,
  respondingGroup,
} from '../client/clusterView.js';
import { assertNoError, sendAdminCommand } from '../client/redisClient.js';
import {
  fetchReports,
  firstError,
  leaderReport,
  type ReportResult,
  type ServersOptions,
} from '../client/serverReports.js';

export interface TransferOptions extends ServersOptions {
  /** The new leader. Default: the server with the longest log. */
  readonly to?: ServerId;
  /** The group whose leadership is transferred. Default: the first group that the servers host. */
  readonly group?: string;
}

/** How long to wait for a new leader. The old leader itself gives up after one election timeout. */
const transferTimeoutMs = 10_000;
const replyTimeoutMs = 2_000;

/** Prints the new leader and the time taken. Rejects with a {@link CliError} on failure. */
export async function transferLeadership(givenOptions: TransferOptions): Promise<void> {
  const options = await locateGroup(givenOptions);
  const { to, group } = options;
  const results = await fetchReports(options, replyTimeoutMs, options.group);
  const leader = leaderReport(results);
  if (leader === undefined) throw noLeaderError(results);
  if (leader.id === to) return console.log(`${to} leads already, in term ${leader.term}`);
  const { address } = results.find(({ report }) => report === leader)!;
  // An empty id lets the leader choose its successor.
  const args = group === undefined ? ['TRANSFER', to] : ['TRANSFER', to ?? '', group];
  const startedMs = performance.now();
  assertNoError(address, await sendAdminCommand(address, args, options, replyTimeoutMs));
  const newLeader = await waitForNewLeader(leader, options);
  const durationMs = Math.round(performance.now() - startedMs);
  const timing = `after ${durationMs} ms; previous leader: ${leader.id}`;
  const line = `${newLeader.id} leads in term ${newLeader.term}, ${timing}`;
  if (to !== undefined && newLeader.id !== to)
    throw new CliError(`${line}; ${to} did not take over`);
  console.log(line);
}

/** Returns a copy of the options with the selected group's name and server addresses filled in. */
async function locateGroup(options: TransferOptions): Promise<TransferOptions> {
  const view = await fetchClusterView(options, replyTimeoutMs);
  const [firstGroup] = view.seedProcesses.flatMap(hostedGroups);
  const { group = firstGroup, ...others } = options;
  if (group === undefined || (view.groups.length === 0 && group === firstGroup)) return others;
  return { ...others, group, connect: addressesOfGroup(respondingGroup(view, group)) };
}

async function waitForNewLeader(
  leader: KvReport,
  options: TransferOptions,
): Promise<Pick<KvReport, 'id' | 'term'>> {
  const newLeader = await poll(transferTimeoutMs, 'handover', async () => {
    const results = await fetchReports(options, replyTimeoutMs, options.group);
    const currentLeader = leaderReport(results);
    if (currentLeader !== undefined && currentLeader.term > leader.term) return currentLeader;
    // The successor need not be in `--connect`, but its followers know it.
    for (const { report } of results)
      if (report?.leaderId && report.term > leader.term)
        return { id: report.leaderId, term: report.term };
    const isAborted = currentLeader?.id === leader.id && currentLeader.transferTo === null;
    if (!isAborted) return undefined;
    const remedy = 'check the lag of the followers with "raftchart status", then try again';
    throw new CliError(
      `${leader.id} still leads in term ${leader.term}: no other server took over; ${remedy}`,
    );
  });
  if (newLeader !== undefined) return newLeader;
  const remedy = 'name all servers with --connect, and check with "raftchart status"';
  throw new CliError(`no new leader was found within ${transferTimeoutMs / 1000} s; ${remedy}`);
}

function noLeaderError(results: readonly ReportResult[]): CliError {
  const leaderId = results.map(({ report }) => report?.leaderId).find(Boolean);
  if (leaderId)
    return new CliError(`${leaderId} leads but did not respond; add its address to --connect`);
  const isAnyUp = results.some(({ report }) => report !== undefined);
  if (isAnyUp) return new CliError('there is no leader: a majority of the servers must be up');
  return firstError(results)!;
}
