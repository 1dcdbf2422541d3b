/** The store under overload: 48 Redis connections to three servers send a costly script. */
import { ioredisClient } from '../harness/ioredisClient.js';
import { withCluster } from '../harness/processCluster.js';
import { makeBenchFolder } from '../harness/processes.js';
import { RaftchartCluster } from '../harness/raftchartCluster.js';
import { range, untilSuccess } from '../instances/systems/system.js';
import type { Print } from '../table.js';
import { measureOverload, type Target } from './openLoop.js';

const script = `local x = 0 for i = 1, 10000 do x = (x + i) % 7 end
  return redis.call('INCR', KEYS[1])`;
const keys = range(999).map((n) => `k${n}`);

export async function run(print: Print, seconds = 30): Promise<boolean> {
  const cluster = await RaftchartCluster.create(makeBenchFolder());
  await cluster.enableHttp();
  return withCluster(cluster, async () => {
    const clients = range(48).map((n) => ioredisClient(cluster.clientPorts[n % 3]!));
    const operator = ioredisClient(await cluster.leaderPort());
    const target: Target = {
      cluster,
      call: (n) =>
        clients[n % clients.length]!.eval(script, 1, keys[n % keys.length]!).then(
          () => 'done',
          ({ message }: Error) => (message.startsWith('CLUSTERDOWN') ? 'notDone' : 'unknown'),
        ),
      countApplied: async () =>
        (await operator.mget(keys)).reduce((sum, count) => sum + Number(count), 0),
      operate: () => Promise.all([operator.info(), operator.dbsize()]),
    };
    try {
      await untilSuccess([], () => operator.eval(script, 1, 'probe'));
      return await measureOverload(target, print, seconds);
    } finally {
      for (const client of [...clients, operator]) client.disconnect();
    }
  });
}
