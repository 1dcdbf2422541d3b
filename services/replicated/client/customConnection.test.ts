import { expect, it, onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { actorAdmin } from '../admin/createActorAdmin.js';
import { replicate } from '../replicate.js';
import type { ActorConnection } from './followChanges.js';

const bare = (fields: object): object => Object.assign(Object.create(null), fields);
const refuse = (): never => {
  throw new RangeError('no');
};
const machines = replicate({
  m: createMachine({
    on: {
      set: { actions: assign({ value: ({ event }) => event['value'] }) },
      bad: { actions: assign(refuse) },
    },
  }),
});

async function start(keepsOptions = true) {
  const cluster = createTestCluster({ servers: 1, seed: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  await cluster.advance(1_000);
  const applied: unknown[] = [];
  const connection: ActorConnection = {
    clock: cluster.clock,
    async execute(command, options) {
      const forwarded = keepsOptions ? options : structuredClone(options);
      const result = await cluster.execute(command, forwarded);
      applied.push(command);
      return result;
    },
    query: (query, options) => cluster.query(query, options),
    watch: (query, options) => cluster.watch(query, options),
  };
  return { cluster, applied, logic: machines.actor(connection, 'm', 'k') };
}

it.each([
  [true, 'RangeError'],
  [false, 'Error'],
])('a custom connection sees a rejection as an error (keeps options: %s)', async (keeps, name) => {
  const { cluster, applied, logic } = await start(keeps);
  const expected = { code: 'RAFT_APPLY_THREW', message: 'no', reason: 'threw', cause: { name } };
  await expect(cluster.settled(logic.execute({ type: 'bad' }))).rejects.toMatchObject(expected);
  expect(applied).toEqual([]);
});

it('it and an operator see an object without a prototype as plain JSON', async () => {
  const { cluster, applied, logic } = await start();
  await cluster.settled(logic.execute({ type: 'set', value: bare({ list: [bare({ n: 1 })] }) }));
  const [admin, name] = [actorAdmin(cluster), { machine: 'm', key: 'k' }];
  const json = { value: { list: [{ n: 1 }] } };
  expect(applied).toMatchObject([{ event: json }]);
  expect((await cluster.settled(admin.describe(name)))!.context).toEqual(json);
  expect((await cluster.settled(admin.history(name)))!.entries.at(-1)!.event).toMatchObject(json);
});

it('such objects and buffers keep their classes in a batch', async () => {
  const { cluster } = await start();
  const value = bare({ bytes: Buffer.from('a'), $object: bare({}), tag: { $object: { n: 1 } } });
  const set = (key: string) => machines.actor(cluster, 'm', key).execute({ type: 'set', value });
  await cluster.settled(set('first'));
  const results = await cluster.settled(Promise.all(['a', 'b', 'c'].map(set)));
  expect(results[1]!.index).toBe(results[2]!.index);
  for (const { snapshot } of results) expect(snapshot.context['value']).toStrictEqual(value);
});
