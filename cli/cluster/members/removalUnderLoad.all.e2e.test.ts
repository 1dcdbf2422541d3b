/** Removes a process of two groups while it coordinates transactions. */
import { ReplyError } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { ioredisClient, singleConnection } from '../../../bench/harness/ioredisClient.js';
import { eventually } from '../../../testSupport/eventually.js';
import {
  outputOf,
  Processes,
  redisClient,
  testWorkspace,
} from '../../testSupport/processes.fixture.js';

it('a removed process reports only true outcomes of its transactions', async () => {
  const workspace = testWorkspace();
  const processes = await Processes.reserve(workspace, 3);
  const { port, connect, servers } = processes;
  const flags = ['--bootstrap', '--groups=2', '--election-timeout-ms=500', servers];
  for (const n of [0, 1, 2])
    workspace.run('serve', ...processes.identity(n), `--redis=127.0.0.1:${port + n}`, ...flags);
  const reader = redisClient(port);
  await eventually(async () => {
    const { groups } = JSON.parse(String(await reader.call('RAFTCHART', 'SHARDS')));
    expect(groups).toMatchObject([{ slots: 8_192 }, { slots: 8_192 }]);
  });
  const keys = Array.from({ length: 8 }, (_, n) => `{a}${n}`);
  const writers = keys.map(async (key) => {
    const client = ioredisClient(port + 2, singleConnection);
    onTestFinished(() => client.disconnect());
    await eventually(() => client.connect());
    let count = 0;
    let isUnanswered = false;
    // The tags `a` and `b` are in different halves of the slots.
    while (client.status === 'ready' && !isUnanswered)
      await client.mset(key, count + 1, `{b}${key}`, count + 1).then(
        () => count++,
        (error: Error) =>
          (isUnanswered = error.message.startsWith('UNKNOWN ') || !(error instanceof ReplyError)),
      );
    // The members disconnect a removed server, so it cannot learn the outcome of a write in flight.
    return { key, possible: isUnanswered ? [count, count + 1] : [count] };
  });
  await eventually(async () => expect(await reader.mget(keys)).not.toContain(null));
  await outputOf(workspace.run('member', 'remove', 's3', connect));
  for (const { key, possible } of await Promise.all(writers)) {
    const [first, second] = await eventually(() => reader.mget(key, `{b}${key}`));
    expect(possible).toContain(Number(first));
    expect(second).toBe(first);
  }
});
