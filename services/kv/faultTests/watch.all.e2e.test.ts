/** WATCH of a missing key on three processes, while leadership moves to a restored server. */
import { readdirSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../testSupport/eventually.js';
import { FaultyCluster, retryingClient, type TestServerId } from './faultyCluster.fixture.js';

it('decides EXEC correctly on a leader that restarted from a snapshot after WATCH', async () => {
  const cluster = await FaultyCluster.bootstrap();
  onTestFinished(() => cluster.end());
  const connect = (id: TestServerId) => {
    const client = retryingClient(cluster.redisPort(id));
    onTestFinished(() => client.disconnect());
    return client;
  };
  const [front, successor] = cluster.others((await cluster.leader()).id);
  const [changed, unchanged, writer] = [connect(front!), connect(front!), connect(successor!)];
  await changed.watch('a');
  await unchanged.watch('b');
  await writer.multi().set('a', '1').del('a').exec();
  await cluster.caughtUp();
  await writer.call('RAFTCHART', 'SNAPSHOT');
  await eventually(() => expect(readdirSync(cluster.folder(successor!)).join()).toContain('.snap'));
  await cluster.kill(successor!);
  await eventually(async () => {
    const { id } = await cluster.recover();
    if (id !== successor) await connect(id).call('RAFTCHART', 'TRANSFER', successor!);
    expect(id).toBe(successor);
  });
  expect(await changed.multi().incr('n').exec()).toBeNull();
  expect(await unchanged.multi().incr('n').exec()).toEqual([[null, 1]]);
});
