import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { storedKindOf } from '../../../../services/replicated/model/state/commandCodec.js';
import { interrupterOption, replicate } from '../../../../services/replicated/replicate.js';
import { sendToInstance } from '../../../../services/replicated/step/messages/sendToInstance.js';
import { groupNames, HostCluster } from './hostCluster.js';
import { joinCode } from './world.js';

const [near, far] = groupNames;
const add = { actions: assign({ count: ({ context }) => context.count + 1 }) };
const post = { actions: sendToInstance('tally', ({ event }: any) => event.to, { type: 'add' }) };
const machines = replicate({
  tally: createMachine({ context: { count: 0 }, on: { add, post } } as never),
});

it('a slow group that returns to a backlog of messages serves calls meanwhile', async () => {
  const outcomes: string[] = [];
  let [messageCount, deliveryCount] = [0, 0];
  const cluster = new HostCluster({
    layout: { groups: groupNames, sites: [[near], [far]], servers: 3, settings: {} },
    seed: 1,
    isUnaudited: true,
    codeOf: ({ interrupter }) => joinCode([machines], { [interrupterOption]: () => interrupter }),
    onApply: (command) => void (deliveryCount += Number(storedKindOf(command) === 'deliver')),
  });
  const { violations } = await cluster.run(async () => {
    const connection = cluster.connect();
    const keys = Array.from({ length: 600 }, (_, n) => `k${n}`);
    const keysOf = (group: string) =>
      keys.filter((key) => cluster.ownerOf(machines.shardOf('tally', key)) === group);
    const [sender, bystander] = groupNames.map((group) =>
      machines.actor(connection, 'tally', keysOf(group)[0]!),
    );
    await bystander!.execute({ type: 'add' });
    messageCount = keysOf(far).length;
    const heal = cluster.cutOff(far);
    await Promise.all(keysOf(far).map((to) => sender!.execute({ type: 'post', to })));
    await cluster.sleep(12_000);
    // Each step takes as long as under a tight limit on processor time.
    cluster.slowSteps(90);
    heal();
    while (cluster.storeOf(near).outbox.length > 0) {
      await cluster.sleep(1_000);
      const call = bystander!.execute({ type: 'add' }, { timeoutMs: 5_000 });
      outcomes.push(await call.then(() => 'done', String));
    }
  });
  expect(violations).toEqual([]);
  // Each delivery has the time for one message, and three servers apply it.
  expect(deliveryCount / 3).toBeLessThan(2 * messageCount);
  expect(outcomes.filter((it) => it === 'done').length).toBeGreaterThan(0.75 * outcomes.length);
});
