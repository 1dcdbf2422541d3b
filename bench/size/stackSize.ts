/**
 * Benchmarks three server processes with a million keys of 100 bytes (or the size argument).
 * Measures a snapshot under write load, and how an empty server catches up from compacted logs:
 * undisturbed, suspended during the installation, and killed during it.
 */
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { makeBenchFolder } from '../benchProcess.js';
import { formatNumber } from '../table.js';
import { openSetLoad } from './setLoad.js';
import { createMonitoredServers, findLeader, type MonitoredServer } from './sizedCluster.js';
import { type InstallFault, JoinTrial } from './stackTrial.js';

const defaultKeys = 1_000_000;
const fillOutstanding = 512;
const faults: readonly InstallFault[] = ['none', 'stopped', 'killed'];

/** Prints the tables, and returns whether there was no long pause and no election. */
export async function run(print: (line: string) => void, keys = defaultKeys): Promise<boolean> {
  print(`Three servers, ${formatNumber(keys)} keys of 16 bytes, values of 100`);
  const servers = await createMonitoredServers(join(makeBenchFolder(), 'filled'), 3);
  await fill(servers, keys, print);
  const missedTargets: string[] = [];
  for (const fault of faults) {
    const trial = await JoinTrial.begin(servers, fault, keys);
    try {
      missedTargets.push(...(await trial.join(print)));
      if (fault === 'none') missedTargets.push(...(await trial.snapshot(print)));
    } finally {
      await trial.end();
    }
  }
  print(`  load average ${loadavg()[0]!.toFixed(1)} in the last minute`);
  for (const missed of missedTargets) print(`  MISSED: ${missed}`);
  return missedTargets.length === 0;
}

/** Writes all keys to two of the servers, and compacts their logs. The third is not started. */
async function fill(
  servers: readonly MonitoredServer[],
  keys: number,
  print: (line: string) => void,
): Promise<void> {
  for (const server of servers) await server.bootstrap();
  const running = servers.slice(0, 2);
  for (const server of running) server.start();
  const leader = await findLeader(running);
  let key = 0;
  const load = await openSetLoad(leader.redisPort, fillOutstanding, () => key++);
  const { operations, seconds } = await load.run({ operations: keys });
  load.close();
  print(
    `  filled, ${fillOutstanding} outstanding: ` +
      `${formatNumber(operations / seconds)} SETs per second`,
  );
  for (const server of running) await server.compact(keys);
  for (const server of running) await server.kill();
}
