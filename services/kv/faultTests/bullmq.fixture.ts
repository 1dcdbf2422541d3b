/** A BullMQ application that uses every kind of job, and checks that none is lost. */
import { FlowProducer, Queue, QueueEvents, Worker } from 'bullmq';
import { expect } from 'vitest';
import { eventually } from '../../../testSupport/eventually.js';

const name = 'jobs';

/** Adds and processes jobs before, during and after `disturb`, through each of the ports. */
export async function runBullmq(
  ports: readonly number[],
  prefix: string,
  disturb: () => Promise<void>,
): Promise<void> {
  const optionsAt = (index: number) => ({
    prefix,
    connection: { host: '127.0.0.1', port: ports[index % ports.length]! },
  });
  const queue = new Queue(name, optionsAt(0));
  const flows = new FlowProducer(optionsAt(1));
  const events = new QueueEvents(name, { ...optionsAt(2), lastEventId: '0' });
  const [added, reported] = [new Set<string>(), new Set<string>()];
  const processed: string[] = [];
  let repetitions = 0;
  events.on('completed', ({ jobId }) => reported.add(jobId));
  // A job whose worker has lost the connection while fetching it stalls until its lock expires.
  const recovery = { lockDuration: 3_000, stalledInterval: 1_000, maxStalledCount: 100 };
  const workers = ports.map(
    (_, index) =>
      new Worker(
        name,
        async (job) => {
          if (job.name === 'repeated') return repetitions++;
          processed.push(job.id!);
          if (job.name !== 'parent') return 1;
          return Object.keys(await job.getChildrenValues()).length;
        },
        { ...optionsAt(index), ...recovery, concurrency: 4, autorun: false },
      ),
  );
  const parts = [queue, flows, events, ...workers];
  for (const part of parts) (part as Queue).on('error', () => {});

  /** The ids make a repeated addition harmless. A failed job is tried again. */
  const job = (jobId: string, opts = {}) => {
    added.add(jobId);
    return { name: 'job', queueName: name, data: {}, opts: { jobId, attempts: 10, ...opts } };
  };
  let round = 0;
  const addRound = async () => {
    const jobs = [
      job(`plain${++round}`),
      job(`delayed${round}`, { delay: 200 }),
      job(`urgent${round}`, { priority: 1 + (round % 5) }),
    ];
    const children = [job(`left${round}`), job(`right${round}`)];
    const flow = { ...job(`parent${round}`), name: 'parent', children };
    await eventually(() => queue.addBulk(jobs));
    await eventually(() => flows.add(flow));
  };
  const expectAllCompleted = async () => {
    await eventually(() => expect([...added].filter((id) => !reported.has(id))).toEqual([]));
    expect(new Set(processed)).toEqual(added);
  };

  try {
    await queue.addBulk([3, 1, 2].map((priority) => job(`priority${priority}`, { priority })));
    const prioritized = await queue.getJobs('prioritized', 0, -1, true);
    expect(prioritized.map(({ id }) => id)).toEqual(['priority1', 'priority2', 'priority3']);
    for (const worker of workers) void worker.run();
    await queue.upsertJobScheduler('scheduler', { every: 200 }, { name: 'repeated' });
    await addRound();
    await expectAllCompleted();

    let isDisturbed = true;
    const producing = (async () => {
      while (isDisturbed) await addRound();
    })();
    try {
      await eventually(() => expect(round).toBeGreaterThan(3));
      await disturb();
    } finally {
      isDisturbed = false;
      await producing;
    }

    const repetitionsBefore = repetitions;
    await addRound();
    await expectAllCompleted();
    await eventually(() => expect(repetitions).toBeGreaterThan(repetitionsBefore + 1));
    for (let index = 1; index <= round; index++)
      expect((await queue.getJob(`parent${index}`))!.returnvalue).toBe(2);
    expect(await queue.getFailedCount()).toBe(0);
  } finally {
    await Promise.all(parts.map((part) => part.close(true)));
  }
}
