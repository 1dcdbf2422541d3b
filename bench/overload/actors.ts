/** Actors under overload: four clients of three servers, with a worker and an operator. */
import { fileURLToPath } from 'node:url';
import type { RaftError } from '../../actors/raftError.js';
import { actorAdmin } from '../../services/replicated/admin/createActorAdmin.js';
import { connect } from '../../services/replicated/server/client/nodeConnect.js';
import { startWorker } from '../../services/replicated/server/client/nodeWorker.js';
import { withCluster } from '../harness/processCluster.js';
import { makeBenchFolder } from '../harness/processes.js';
import { RaftchartCluster } from '../harness/raftchartCluster.js';
import { range, untilSuccess } from '../instances/systems/system.js';
import type { Print } from '../table.js';
import { attempts, machines } from './machines.js';
import { measureOverload, type Target } from './openLoop.js';

export async function run(print: Print, seconds = 30): Promise<boolean> {
  const cluster = await RaftchartCluster.create(makeBenchFolder());
  cluster.extraArgs = [`--machines=${fileURLToPath(new URL('machines.js', import.meta.url))}`];
  await cluster.enableHttp();
  return withCluster(cluster, async () => {
    const open = (n: number) => connect(cluster.addresses[n % 3]!);
    const [clients, operator] = [await Promise.all(range(4).map(open)), await open(1)];
    const worker = startWorker(machines, clients[0]!, { drainMs: 0 });
    const target: Target = {
      cluster,
      call: (n) =>
        clients[n % 4]!.actor('counter', `c${n % 999}`)
          .execute({ type: 'add' }, { timeoutMs: 5_000 })
          .then(
            () => 'done',
            ({ outcome }: RaftError) => (outcome === 'notDone' ? outcome : 'unknown'),
          ),
      async countApplied() {
        const { instances } = await operator.list({ machine: 'counter', limit: 1_000 });
        return instances.reduce((sum, { snapshot }) => sum + snapshot.context.count, 0);
      },
      async operate() {
        await actorAdmin(operator).pause({ machine: 'counter', key: 'idle' });
        await actorAdmin(operator).resume({ machine: 'counter', key: 'idle' });
      },
      countLostWork: () => Math.abs(attempts.count - 1),
    };
    try {
      await untilSuccess([], () => operator.actor('counter', 'idle').start());
      await worker.ready;
      await operator.actor('job', 'endless').start();
      return await measureOverload(target, print, seconds);
    } finally {
      await worker.stop();
      await Promise.all([...clients, operator].map((client) => client.stop()));
    }
  });
}
