/** Tests web actors on instances that are sharded over two groups, and move between them. */
import { expect, it, onTestFinished } from 'vitest';
import { type Cluster, createCluster } from '../../../actors/cluster.js';
import { systemClock } from '../../../actors/time/clock.js';
import { eventually } from '../../../testSupport/eventually.js';
import { sharded } from '../../platform/sharding/shards/sharded.js';
import { ShardedClient } from '../../platform/sharding/shards/shardedClient.js';
import { machines, openRules, write } from '../testSupport/journal.fixture.js';
import { observe, VirtualWeb } from '../testSupport/virtualWeb.fixture.js';

it('web actors follow their instances from group to group', async () => {
  const groups: Record<string, Cluster<any, any, any, any>> = {};
  const neighbours = {
    execute: (group: string, command: unknown) => groups[group]!.execute(command),
  };
  for (const group of ['east', 'west']) {
    const stateMachine = () =>
      sharded(machines(), { group, isFirst: group === 'east', neighbours });
    groups[group] = await createCluster({ servers: 3, stateMachine });
    onTestFinished(() => groups[group]!.stop());
  }
  const connect = () =>
    new ShardedClient<any, any, any, any>({ groups, machine: machines, timeoutMs: 100_000 });
  const operator = connect();
  const web = new VirtualWeb([connect(), connect()], { ...openRules, clock: systemClock() });
  const client = web.client();
  onTestFinished(() => client.close());
  const keys = Array.from({ length: 8 }, (_, index) => `k${index}`);
  expect(new Set(keys.map((key) => machines.shardOf('journal', key) < 128)).size).toBe(2);
  const all = keys.map((key) => observe(client.actor('journal', key)));
  const sent: string[] = [];
  const sendToAll = () => {
    sent.push(`${sent.length}`);
    for (const { actor } of all) actor.send(write(sent.at(-1)!));
  };
  const untilSeen = () =>
    eventually(() => {
      for (const { actor } of all) expect(actor.getSnapshot().context.lines).toEqual(sent);
    });
  const moveHalf = (to: string) => operator.move({ first: 0, last: 127, to });

  for (const to of ['west', 'east', 'west']) {
    sendToAll();
    await untilSeen();
    await moveHalf(to);
  }
  sendToAll();
  await untilSeen();
  const written = sent.map((line) => ({ type: 'written', line }));
  for (const { emitted } of all) expect(emitted).toEqual(written);

  // Every third response is lost, so events are resent to a group that did not apply them.
  web.fateOf = () => (web.requests.length % 3 === 0 ? 'reset' : 'delivered');
  for (const to of ['east', 'west', 'east']) {
    sendToAll();
    await moveHalf(to);
    sendToAll();
  }
  await untilSeen();
  for (const { emitted, errors } of all) {
    // Emitted events stay behind in a move, so an actor that lags may have gaps, which are marked.
    let next: number | undefined = 0;
    for (const { type, line } of emitted) {
      if (type !== '@compacted') expect(line).toBe(`${next ?? line}`);
      next = type === '@compacted' ? undefined : Number(line) + 1;
    }
    expect([next ?? sent.length, errors]).toEqual([sent.length, []]);
  }
  expect(web.errors).toEqual([]);
});
