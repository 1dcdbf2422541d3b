/** `raftchart snapshot`: makes servers take a snapshot, and waits for each to finish. */
import type { Address } from '../../actors/transport/address.js';
import type { KvReport } from '../../services/kv/kvReport.js';
import { addressText } from '../optionValues.js';
import { poll } from '../polling.js';
import { Refusal } from '../refusal.js';
import { askRedis, assertNoError } from './askRedis.js';
import { reportOf, type ServersOptions } from './serverAnswer.js';

/** Timeout for waiting. A snapshot that takes longer continues on the server. */
const snapshotMsMax = 600_000;
const pollMs = 20;

/**
 * Snapshots one server at a time, so that a majority stays fast. Rejects with a {@link Refusal}.
 */
export async function snapshot({ connect, password }: ServersOptions): Promise<void> {
  for (const address of connect) {
    const { groups } = await reportOf(address, password);
    for (const group of groups === undefined ? [undefined] : Object.keys(groups)) {
      const startedMs = performance.now();
      const { id, snapshotIndex } = await taken(address, password, group);
      const tookMs = Math.round(performance.now() - startedMs);
      const whose = group === undefined ? id : `${id} in ${group}`;
      const what = `a snapshot up to index ${snapshotIndex} is in place`;
      console.log(`${whose}: ${what}, after ${tookMs} ms`);
    }
  }
}

async function taken(
  address: Address,
  password: string | undefined,
  group: string | undefined,
): Promise<KvReport> {
  const reportNow = async (): Promise<KvReport> => {
    const report = await reportOf(address, password);
    return group === undefined ? report : report.groups![group]!;
  };
  const { id, lastApplied } = await reportNow();
  const order = ['RAFTCHART', 'SNAPSHOT', ...(group === undefined ? [] : [group])];
  const [reply] = await askRedis(address, [order], password);
  assertNoError(address, reply!);
  const after = await poll(snapshotMsMax, pollMs, async () => {
    const report = await reportNow();
    if (report.snapshotError !== null) {
      throw new Refusal(`${id} could not take a snapshot: ${report.snapshotError}`);
    }
    return report.snapshotIndex >= lastApplied ? report : undefined;
  });
  if (after !== undefined) return after;
  const where = `${id} at ${addressText(address)}`;
  throw new Refusal(
    `the snapshot of ${where} takes more than ${snapshotMsMax / 1000} s; it continues in ` +
      'the background',
  );
}
