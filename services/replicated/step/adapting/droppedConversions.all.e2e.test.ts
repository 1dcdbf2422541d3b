/** Two groups in separate servers, so that one takes deploys while the other holds an output. */
import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { redisClient } from '../../../../cli/testSupport/processes.fixture.js';
import { eventually } from '../../../../testSupport/eventually.js';
import { shardOf } from '../../log/sharding/shardsOfRequest.js';
import { type Replicated, replicate } from '../../replicate.js';
import { serveMachines } from '../../server/nodeServeMachines.js';
import {
  localServer,
  patient,
  stoppedLater,
} from '../../server/testSupport/localServer.fixture.js';
import { instance } from '../messages/instanceLogic.js';

const keyIn = (half: number, machine: string) =>
  'abcdefgh'.split('').find((key) => shardOf(machine, key) >> 7 === half)!;
const [parentKey, childKey] = [keyIn(0, 'parent'), keyIn(1, 'child')];
const actions = assign({ cents: ({ event }: any) => event.output });
const charts = {
  parent: createMachine({
    invoke: { id: 'job', src: instance('child', childKey), onDone: { actions } },
  } as never),
  child: createMachine({
    initial: 'open',
    states: { open: { on: { finish: 'closed' } }, closed: { type: 'final' } },
    output: 5,
  }),
};
const inCents = { parent: { actors: { job: { output: (euros: number) => 100 * euros } } } };
const edition = (version: number, migratePayloads?: object): Replicated<any> =>
  replicate(charts, { version, ...(migratePayloads && { migratePayloads }) });

it('an output in an outbox outlives a deploy that drops its conversion', async () => {
  const original = edition(1);
  const first = await localServer(original);
  const second = await localServer(original, { cluster: 'shop/2' });
  const redis = redisClient(first.adminPort);
  const join = { type: 'join', groups: { 'shop/2': [second.address] } };
  await eventually(() => redis.call('RAFTCHART', 'PLAN', JSON.stringify(join)));
  await eventually(async () => {
    const { groups } = JSON.parse((await redis.call('RAFTCHART', 'SHARDS')) as string);
    expect(groups).toMatchObject([{ slots: 128 }, { slots: 128 }]);
  });
  let { server } = first;
  const deploy = async (machines: Replicated<any>) => {
    await server.stop();
    server = stoppedLater(await serveMachines(machines, first.options));
    return machines.actor(server, 'parent', parentKey);
  };
  const toChild = (type: string) =>
    original
      .actor(second.server, 'child', childKey)
      .execute({ type }, { ...patient, rejectUnhandled: false });
  await original.actor(server, 'parent', parentKey).start(patient);
  await eventually(() => toChild('look'));
  await server.stop();
  await toChild('finish');
  await second.server.stop();

  await (await deploy(edition(2, inCents))).execute(
    { type: 'look' },
    { ...patient, rejectUnhandled: false },
  );
  const parent = await deploy(edition(3));
  await parent.execute({ type: 'look' }, { ...patient, rejectUnhandled: false });
  stoppedLater(await serveMachines(edition(3), second.options));
  const error = { message: expect.stringContaining('keep actors.job.output') };
  await eventually(async () => expect(await parent.read()).toMatchObject({ error }));

  const { snapshot } = await (await deploy(edition(3, inCents))).retry(patient);
  expect([snapshot.status, snapshot.context]).toEqual(['active', { cents: 500 }]);
});
