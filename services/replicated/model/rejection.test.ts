import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { overloadRefusal } from '../../../machines/state/outcome.js';
import {
  burn,
  SimulatedInterrupter,
} from '../../../testSupport/actorProbes/simulatedInterrupter.js';
import { slow } from '../../../testSupport/sampling.js';
import { interrupterOption, replicate } from '../replicate.js';
import { sendToInstance } from '../step/messages/sendToInstance.js';
import { atLevel } from '../testSupport/atLevel.fixture.js';
import { Deployment } from '../testSupport/deployment.fixture.js';
import { decodeRejection, encodeRejection } from './rejectionCodec.js';

async function start(level = 7) {
  const hook = { run: (): unknown => undefined };
  const add = assign(({ context }: any) => ({ extra: hook.run(), count: context.count + 1 }));
  const m = createMachine({
    context: { count: 0 },
    initial: 'open',
    on: {
      add: { actions: add },
      tell: { actions: sendToInstance('m', 'k', { type: 'add' }) },
      wait: '.waiting',
      end: '.ended',
    },
    states: { open: {}, waiting: { after: { 10: { actions: add } } }, ended: { type: 'final' } },
  } as never);
  const machines = replicate({ m }, {
    [interrupterOption]: () => new SimulatedInterrupter(),
  } as never);
  const deployment = new Deployment(atLevel(level, machines));
  await deployment.wait(1_000);
  const execute = (fields: object): Promise<any> => {
    const command = { machine: 'm', key: 'k', why: true, ...fields };
    const reply = deployment.connection.execute(command as never);
    return deployment.settle(reply.catch(({ message }) => ({ error: message })));
  };
  const send = async (type: string, fields = {}) => {
    const reply = await execute({ duty: 'send', events: [{ type }], ...fields });
    const outcome = reply.outcomes?.[0] ?? reply;
    return 'error' in outcome ? decodeRejection(outcome) : undefined;
  };
  const read = (): Promise<any> =>
    deployment.settle(machines.actor(deployment.connection, 'm', 'k').read());
  await send('look');
  return { hook, deployment, execute, send, read };
}

const throwing = (thrown: unknown) => () => {
  throw thrown;
};

it.each([6, 7])('at level %i, each rejection has its origin and reason', slow, async (level) => {
  const { hook, deployment, execute, send } = await start(level);
  const errors = [await send('add', { machine: 'other' })];
  for (const run of [throwing(new Error('no')), () => 'x'.repeat(2 ** 20), () => burn(Infinity)]) {
    hook.run = run;
    errors.push(await send('add'));
  }
  errors.push(await send('add'));
  await execute({ duty: 'forget' });
  await send('look');
  await execute({ duty: 'repair', operation: 'pause' });
  errors.push(await send('add'));
  await execute({ duty: 'repair', operation: 'resume' });
  await send('end');
  errors.push(await send('add'));
  expect(errors.map((error) => `${error!.origin} ${error!.reason} ${error!.outcome}`)).toEqual([
    'library unknownMachine done',
    'machine threw done',
    'library tooLarge done',
    'library timedOut done',
    'library failed notDone',
    'library paused notDone',
    'library ended done',
  ]);
  expect(deployment.violations).toEqual([]);
});

it("an id remembers a machine's error with its name and data, whatever its text says", async () => {
  const { hook, deployment, send, read } = await start();
  const data = {
    name: 'Closed',
    code: 7,
    reason: 'paused',
    until: new Date(5),
    ids: new Set([1n]),
  };
  const dropped = { socket: new WeakMap(), body: 'x'.repeat(5_000) };
  const thrown = Object.assign(new Error('closed; try again later'), dropped, data);
  hook.run = throwing(thrown);
  const first = await send('add', { id: 'a' });
  hook.run = () => 1;
  for (const error of [first, await send('add', { id: 'a' })]) {
    expect(error).toMatchObject({ origin: 'machine', reason: 'threw', outcome: 'done' });
    expect({ ...(error!.cause as object) }).toEqual(data);
  }
  hook.run = throwing(thrown);
  await send('wait');
  await deployment.wait(500);
  expect(await read()).toMatchObject({ context: { count: 0 }, error: data });
});

it.each([
  ['add', 'k', 0],
  ['tell', 'sender', 0],
  ['wait', 'k', 1],
])(
  'after a timeout in %s, retry applies only what no sender saw rejected',
  async (type, key, count) => {
    const { hook, deployment, execute, send, read } = await start();
    hook.run = () => burn(Infinity);
    await send(type, { key });
    await deployment.wait(1_000);
    expect((await read()).status).toBe('error');
    hook.run = () => 1;
    await execute({ duty: 'retry' });
    expect(await read()).toMatchObject({ status: 'active', context: { count } });
  },
);

it('a caller gets the code of an error, and that of a refusal for overload', () => {
  const own = encodeRejection(Object.assign(new Error('no'), { code: 'OWN' }));
  expect(decodeRejection(own).cause).toHaveProperty('code', 'OWN');
  const refusal = decodeRejection({ error: overloadRefusal.reason, reason: 'overloaded' });
  expect(refusal.code).toBe('RAFT_OVERLOADED');
});
