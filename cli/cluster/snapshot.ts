/** `raftchart snapshot`: makes servers take a snapshot, and waits for each to finish. */
import type { Address } from '../../actors/transport/address.js';
import type { KvReport } from '../../services/kv/server/kvReport.js';
import { CliError } from '../cliError.js';
import { addressText } from '../optionValues.js';
import { poll } from '../polling.js';
import { assertNoError, sendRedisCommands } from './redisClient.js';
import { fetchReport, type ServersOptions } from './serverReports.js';

/**
 * How long the command waits for one snapshot. A snapshot that takes longer continues on the
 * server.
 */
const snapshotTimeoutMs = 600_000;
const pollIntervalMs = 20;

/**
 * Makes the servers take their snapshots one at a time, so that a majority is never slowed down at
 * once. Rejects with a {@link CliError} on failure.
 */
export async function takeSnapshots({ connect, password }: ServersOptions): Promise<void> {
  for (const address of connect) {
    const { groups } = await fetchReport(address, password);
    for (const group of groups === undefined ? [undefined] : Object.keys(groups)) {
      const startedMs = performance.now();
      const { id, snapshotIndex } = await takeSnapshot(address, password, group);
      const durationMs = Math.round(performance.now() - startedMs);
      const serverLabel = group === undefined ? id : `${id} in ${group}`;
      const message = `a snapshot up to index ${snapshotIndex} is in place`;
      console.log(`${serverLabel}: ${message}, after ${durationMs} ms`);
    }
  }
}

async function takeSnapshot(
  address: Address,
  password: string | undefined,
  group: string | undefined,
): Promise<KvReport> {
  const fetchGroupReport = async (): Promise<KvReport> => {
    const report = await fetchReport(address, password);
    return group === undefined ? report : report.groups![group]!;
  };
  const { id, lastApplied } = await fetchGroupReport();
  const command = ['RAFTCHART', 'SNAPSHOT', ...(group === undefined ? [] : [group])];
  const [reply] = await sendRedisCommands(address, [command], password);
  assertNoError(address, reply!);
  const finalReport = await poll(snapshotTimeoutMs, pollIntervalMs, async () => {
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
