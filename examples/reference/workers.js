/**
 * A work queue that survives the loss of a worker: `node examples/reference/workers.js`. A worker
 * holds a job for as long as it renews its lease. If the lease expires, the job goes to another
 * worker with a higher token. A counter numbers the jobs, and a map records the results.
 */
import { createCluster, replicate, systemClock } from 'raftchart';
import { counter, counterOf, map, mapOf, queue, queueOf } from 'raftchart/recipes';

const machines = replicate({ queue, counter, map });
const cluster = await createCluster({ servers: 3, stateMachine: machines });
// Simulates a stalled process: its timers never fire, so it never renews its lease.
const stalledClock = { ...systemClock(), schedule: () => () => {} };
try {
  const jobs = queueOf(machines.actor(cluster, 'queue', 'jobs'));
  const numbers = counterOf(machines.actor(cluster, 'counter', 'jobs'));
  const results = mapOf(machines.actor(cluster, 'map', 'results'));
  for (const text of ['fold', 'print', 'bind']) {
    await jobs.push(`${text} no. ${await numbers.add()}`);
  }

  const stalledJob = await jobs.take({ leaseMs: 300, clock: stalledClock });
  console.log(`ann takes "${stalledJob.value}" under token ${stalledJob.token}, and stalls`);

  // Ann's job is redelivered when her lease expires.
  for (let done = 0; done < 3; done++) {
    const job = await jobs.take();
    await results.update(job.value, (times = 0) => times + 1);
    await job.acknowledge();
    console.log(`bob did "${job.value}" under token ${job.token}`);
  }
  await stalledJob.acknowledge().catch(({ message }) => console.log(`ann is rejected: ${message}`));
  console.log([...(await results.entries())].map(([name, { value }]) => `${name}: ${value}`));
} finally {
  await cluster.stop();
}
