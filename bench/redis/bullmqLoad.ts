/** A BullMQ load: jobs are added in bulk, and one worker then completes and removes them. */

const concurrency = 50;
const jobsPerBulk = 500;

/** Returns the jobs per second, measured from adding the first job to completing the last. */
export async function runJobs(port: number, count: number): Promise<number> {
  // Import BullMQ lazily: it is a development dependency that the other benchmarks do not need.
  const { Queue, Worker } = await import('bullmq');
  const connection = { host: '127.0.0.1', port };
  const queue = new Queue('bench', { connection, defaultJobOptions: { removeOnComplete: true } });
  const worker = new Worker('bench', async () => {}, { connection, concurrency, autorun: false });
  try {
    await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
    const startMs = performance.now();
    for (let addedCount = 0; addedCount < count; addedCount += jobsPerBulk) {
      const length = Math.min(jobsPerBulk, count - addedCount);
      await queue.addBulk(
        Array.from({ length }, (_, i) => ({ name: 'job', data: addedCount + i })),
      );
    }
    await new Promise<void>((resolve, reject) => {
      let completedCount = 0;
      worker.on('completed', () => ++completedCount === count && resolve());
      worker.on('error', reject);
      worker.run().catch(reject);
    });
    return count / ((performance.now() - startMs) / 1000);
  } finally {
    await Promise.all([worker.close(true), queue.close()]);
  }
}
