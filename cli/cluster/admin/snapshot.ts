/** `raftchart snapshot`: makes servers take a snapshot, and waits for each to finish. */
import type { Address } from '../../../actors/transport/address.js';
import { addressText } from '../../../actors/transport/address.js';
import type { KvReport } from '../../../services/platform/host/group/serverReport.js';
import { CliError } from '../../cliError.js';
import { poll } from '../../polling.js';
import { type ClusterView, fetchClusterView, respondingGroup } from '../client/clusterView.js';
import {
  assertNoError,
  defaultReplyTimeoutMs,
  type RedisAccess,
  sendAdminCommand,
} from '../client/redisClient.js';
import type { GroupOptions } from '../client/selectGroups.js';
import { fetchReport, firstError } from '../client/serverReports.js';

/** Timeout for one snapshot. A snapshot that takes longer still continues on the server. */
const snapshotTimeoutMs = 600_000;

/**
 * Makes the servers take their snapshots one at a time, so that a majority is never slowed down at
 * once. Rejects with a {@link CliError} on failure.
 */
export async function takeSnapshots(options: GroupOptions): Promise<void> {
  const view = await fetchClusterView(options);
  for (const { address, group } of snapshotTargets(view, options.group)) {
    const startedMs = performance.now();
    const { id, snapshotIndex } = await takeSnapshot(address, options, group);
    const durationMs = Math.round(performance.now() - startedMs);
    const serverLabel = group === undefined ? id : `${id} in ${group}`;
    const message = `a snapshot up to index ${snapshotIndex} is in place`;
    console.log(`${serverLabel}: ${message}, after ${durationMs} ms`);
  }
  const error = firstError(view.seedProcesses);
  if (error !== undefined) throw error;
}

/**
 * Yields the servers that should take a snapshot. In each group, these are the servers that
 * `--connect` names. If it names none of a group's servers, all that respond are used. Throws a
 * {@link CliError} if no server of a group responds.
 */
function* snapshotTargets(
  view: ClusterView,
  onlyGroup: string | undefined,
): Generator<{ readonly address: Address; readonly group: string | undefined }> {
  if (view.groups.length === 0) {
    for (const { address, report } of view.seedProcesses)
      if (report) yield { address, group: onlyGroup };
    return;
  }
  const allGroups = view.groups.filter(({ isRemoved }) => !isRemoved).map(({ name }) => name);
  for (const group of onlyGroup === undefined ? allGroups : [onlyGroup]) {
    const { servers } = respondingGroup(view, group);
    const processes = servers.flatMap(({ process, report }) => (report ? process! : []));
    const namedProcesses = processes.filter(({ isFromConnectOption }) => isFromConnectOption);
    for (const { address } of namedProcesses.length > 0 ? namedProcesses : processes)
      yield { address, group };
  }
}

async function takeSnapshot(
  address: Address,
  access: RedisAccess,
  group: string | undefined,
): Promise<KvReport> {
  const fetchGroupReport = () => fetchReport(address, access, defaultReplyTimeoutMs, group);
  const { id, lastApplied } = await fetchGroupReport();
  assertNoError(address, await sendAdminCommand(address, ['SNAPSHOT', group], access));
  const finalReport = await poll(snapshotTimeoutMs, 'request', async () => {
    const report = await fetchGroupReport();
    if (report.snapshotError !== null) {
      throw new CliError(`${id} could not take a snapshot: ${report.snapshotError}`);
    }
    const isDone = report.snapshotIndex >= lastApplied && report.isSnapshotPending !== true;
    return isDone ? report : undefined;
  });
  if (finalReport !== undefined) return finalReport;
  const serverLabel = `${id} at ${addressText(address)}`;
  throw new CliError(
    `the snapshot of ${serverLabel} takes more than ` +
      `${snapshotTimeoutMs / 1000} s; it continues in the background`,
  );
}
