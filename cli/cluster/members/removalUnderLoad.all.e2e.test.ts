/** Removes a process of two groups while it coordinates transactions. */
import { expect, it, onTestFinished } from 'vitest';
import { ioredisClient, singleConnection } from '../../../bench/harness/ioredisClient.js';
import { eventually } from '../../../properties/testSupport/eventually.js';
import {
  outputOf,
  Processes,
  redisClient,
  testWorkspace,
} from '../../testSupport/processes.fixture.js';

it('a removed process completes its transactions through the other members', async () => {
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
    // The tags `a` and `b` are in different halves of the slots.
    while (client.status === 'ready')
      await client.mset(key, count + 1, `{b}${key}`, count + 1).then(
        () => count++,
        () => {},
      );
    return String(count);
  });
  await eventually(async () => expect(await reader.mget(keys)).not.toContain(null));
  await outputOf(workspace.run('member', 'remove', 's3', connect));
  const acknowledged = await Promise.all(writers);
  expect(await eventually(() => reader.mget(keys))).toEqual(acknowledged);
});
