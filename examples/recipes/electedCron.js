/**
 * Runs a cron job on an elected leader: `node examples/recipes/electedCron.js`. Three workers
 * campaign, and only the leader runs the job. When the leader stops, another worker takes over
 * without repeating a tick.
 */
import { createCluster, replicate } from 'raftchart';
import { cron, election, every, lead, runCron } from 'raftchart/recipes';

const machines = replicate({ election, cron });
const cluster = await createCluster({ servers: 3, stateMachine: machines });
const reportElection = machines.actor(cluster, 'election', 'reports');
const job = machines.actor(cluster, 'cron', 'reports');

/** Formats a time like 12:00:00.200. */
const timeOf = (ms) => new Date(ms).toISOString().slice(11, -1);

let leaderName;
let reportCount = 0;
/** Waits until the workers together have written `count` more reports. */
async function waitForReports(count) {
  const target = reportCount + count;
  while (reportCount < target) await new Promise((resolve) => setTimeout(resolve, 10));
}

/** Starts a worker that campaigns and, while it leads, runs the job at each tick. */
function startWorker(name) {
  const controller = new AbortController();
  const work = async ({ token, signal }) => {
    leaderName = name;
    console.log(`${name} leads, with token ${token}`);
    const report = (run) => {
      console.log(`${name} writes the report of ${timeOf(run.tickMs)}, with token ${run.token}`);
      reportCount++;
    };
    await runCron(job, report, { schedule: every(200), runner: name, leaseMs: 3_000, signal });
  };
  const ended = lead(reportElection, work, {
    holder: name,
    leaseMs: 10_000,
    signal: controller.signal,
  });
  // When the signal aborts, `lead` rejects with the abort reason.
  return {
    name,
    end: controller,
    ended: ended.catch(({ message }) => console.log(`${name} ends: ${message}`)),
  };
}

const workers = ['ann', 'bob', 'cora'].map(startWorker);
try {
  await waitForReports(3);
  console.log('the Raft leader stops: the workers do not notice');
  await cluster.leader()?.stop();

  await waitForReports(3);
  console.log(`worker ${leaderName} is shut down`);
  workers.find((worker) => worker.name === leaderName).end.abort(new Error('it was shut down'));
  await waitForReports(3);
} finally {
  for (const { end: controller } of workers) controller.abort(new Error('the example is over'));
  await Promise.all(workers.map(({ ended }) => ended));
  await cluster.stop();
}
