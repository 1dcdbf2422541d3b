/** Pub/sub and writes between real processes that host different groups. */
import { expect, it, onTestFinished } from 'vitest';
import { keySlot } from '../../../services/platform/redis/protocol/keySlot.js';
import { latin1Bytes } from '../../../services/platform/redis/protocol/latin1.js';
import { eventually, shortSleep } from '../../../testSupport/eventually.js';
import { runInProcess } from '../../testSupport/inProcess.fixture.js';
import { testWorkspace } from '../../testSupport/processes.fixture.js';
import { ServeCluster } from '../../testSupport/serveCluster.fixture.js';

const numbersUpTo = (count: number) => Array.from({ length: count }, (_, index) => index + 1);

it('messages arrive once, while a slot moves and both leaders die', async () => {
  const workspace = testWorkspace();
  const sites = [await ServeCluster.create(workspace, 3), await ServeCluster.create(workspace, 3)];
  const [first, second] = sites as [ServeCluster, ServeCluster];
  onTestFinished(() => sites.forEach((site) => site.closeClients()));
  // A write waits 5 s for a leader, which must suffice even after a split vote.
  const timeoutArg = '--election-timeout-ms=700';
  for (const server of first.servers) first.serve(server, timeoutArg);
  for (const server of second.servers)
    second.serve(server, timeoutArg, '--cluster=main/2', `--data=second-${server.id}`);
  const leaders = await Promise.all(sites.map((site) => site.leader()));
  const shards = async (...args: readonly string[]) => {
    const { exitCode, stderr } = await runInProcess('shards', ...args, '--connect', first.connect);
    expect(exitCode, stderr).toBe(0);
  };
  await shards('add', `main/2=${second.servers.map((s) => `127.0.0.1:${s.raftPort}`).join()}`);

  // Every process that survives gets a subscriber and a publisher.
  const survivors = sites.flatMap((site) =>
    site.servers.filter((server) => !leaders.includes(server)).map((s) => () => site.client(s)),
  );
  const inboxes = await Promise.all(
    survivors.map(async (connect) => {
      const inbox: Record<string, number[]> = {};
      const subscriber = connect().on('pmessage', (_, channel, text) => {
        (inbox[channel] ??= []).push(Number(text));
      });
      await subscriber.psubscribe('*');
      return inbox;
    }),
  );
  const clients = survivors.map((connect) => connect());
  for (const client of clients)
    await eventually(async () => expect(await client.pubsub('NUMPAT')).toBe(1));

  // A plain PUBLISH runs in the first group. In a transaction, it runs where the slot of `t` is.
  const counts = clients.map(() => 0);
  let isPublishing = true;
  let receiverCount: unknown = inboxes.length;
  const publishing = Promise.all(
    clients.map(async (client, id) => {
      while (isPublishing) {
        const number = ++counts[id]!;
        const replies = await Promise.all([
          client.publish(`plain${id}`, String(2 * number - 1)),
          client.publish(`plain${id}`, String(2 * number)),
          client.multi().incr(`{t}${id}`).publish(`keyed${id}`, String(number)).exec(),
        ]);
        const transactionReply = [number, receiverCount].map((value) => [null, value]);
        expect(replies).toEqual([receiverCount, receiverCount, transactionReply]);
      }
    }),
  );
  const awaitProgress = () => {
    const goals = counts.map((count) => count + 5);
    const isReached = () => counts.every((count, id) => count > goals[id]!);
    return Promise.race([publishing, eventually(() => expect(isReached()).toBe(true))]);
  };
  const slot = keySlot(latin1Bytes('t'));
  for (const group of ['main', 'main/2']) {
    await awaitProgress();
    await shards('move', `${slot}-${slot}`, group);
  }
  await awaitProgress();
  // PUBLISH does not count the subscribers of a process that has reached no leader for 4 s.
  receiverCount = expect.toBeOneOf([0, ...numbersUpTo(inboxes.length)]);
  for (const { run } of leaders) run!.signalGroup('SIGSTOP');
  await shortSleep();
  await Promise.all(leaders.map(({ run }) => run!.kill('SIGKILL')));
  await awaitProgress();
  isPublishing = false;
  await publishing;
  await eventually(async () => expect(await clients[0]!.publish('last', '')).toBe(inboxes.length));

  for (const inbox of inboxes) {
    for (const [id, count] of counts.entries()) {
      await eventually(() => expect(inbox[`plain${id}`]!.at(-1)).toBe(2 * count));
      await eventually(() => expect(inbox[`keyed${id}`]).toContain(count));
      expect(inbox[`plain${id}`]).toEqual(numbersUpTo(2 * count));
      // The messages of different groups have no common order.
      expect(inbox[`keyed${id}`]!.toSorted((a, b) => a - b)).toEqual(numbersUpTo(count));
    }
  }
});
