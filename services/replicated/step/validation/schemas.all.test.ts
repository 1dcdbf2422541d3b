import { describe, expect, it } from 'vitest';
import { assign, createMachine, raise, setup } from 'xstate';
import { z } from 'zod';
import { type Replicated, replicate } from '../../replicate.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { InstantGroup } from '../../testSupport/instantGroup.fixture.js';
import { createEndpoint } from '../../web/webHandler.js';
import { ask } from '../messages/ask.js';
import { instance } from '../messages/instanceLogic.js';
import { sendToInstance } from '../messages/sendToInstance.js';

const input = z.object({ cents: z.int(), currency: z.string().default('EUR') });
// A second pass through this schema would show in its output.
const pay = z.object({ card: z.string().transform((card) => `#${card}`) });

function machinesOf(schemas: unknown = { input, events: { pay } }, isBroken = false) {
  const record = assign(({ context, event }: any) => {
    if (isBroken) throw new Error('broken');
    return { seen: [...context.seen, event] };
  });
  const m: any = setup({ schemas })
    .createMachine({
      context: ({ input: given }: any) => ({ given: { ...given }, seen: [] }),
      on: {
        pay: { actions: record },
        later: { actions: raise({ type: 'pay', card: 7 } as never, { delay: 100 }) },
      },
    } as never)
    .provide({});
  const sender = createMachine({
    on: { tell: { actions: sendToInstance('m', 'k', ({ event }: any) => event.sent) } },
  } as never);
  const onError = { actions: assign({ error: ({ event }: any) => event.error }) };
  const parent = createMachine({
    context: { error: null },
    invoke: { src: instance('m'), input: { cents: 'many' }, onError },
  } as never);
  const asker = createMachine({
    context: { error: null },
    invoke: { src: ask('m', 'k', { type: 'pay', card: 7 }), onError },
  } as never);
  return replicate({ m, sender, parent, asker }) as Replicated<any>;
}

async function start(machines = machinesOf()) {
  const group = new InstantGroup(machines, 2);
  group.appliesCommandsAtOnce();
  const actorOf = (name: string, key = 'k') => machines.actor(group.connection, name, key) as any;
  await actorOf('m').start({ input: { cents: 5 } });
  group.clock.advance(1_000);
  const deploy = (next: Replicated<any>) => {
    for (const id of ['s2', 's1']) group.restart(next, id);
    group.clock.advance(1_000);
  };
  return {
    group,
    actorOf,
    deploy,
    tell: (card: unknown) =>
      actorOf('sender').execute({ type: 'tell', sent: { type: 'pay', card } }),
    repair: (operation: string, fields = {}): Promise<any> => {
      const command = { duty: 'repair', operation, machine: 'm', key: 'k', ...fields };
      return group.connection.execute(command as never);
    },
    cards: () => group.stateOf('k').context.seen.map(({ card }: any) => card),
    deadLetters: () => group.store.outbox.deadLetters.of('m/k').map(({ error }) => error),
  };
}

const invalid = (field: string) => ({
  reason: 'invalid',
  outcome: 'notDone',
  issues: [{ path: [field], message: expect.stringContaining('expected') }],
});

describe('a schema', () => {
  it('rejects an event with its issues, and leaves its id usable', async () => {
    const { actorOf, group } = await start();
    for (const options of [{ id: 'a' }, undefined]) {
      const call = actorOf('m').execute({ type: 'pay', card: 1 }, options);
      await expect(call).rejects.toMatchObject(invalid('card'));
    }
    await actorOf('m').execute({ type: 'pay', card: 'x', isAdmin: true }, { id: 'a' });
    expect(group.stateOf('k').context.seen).toEqual([{ type: 'pay', card: '#x' }]);
  });

  it('checks the input of a start, which gets the defaults', async () => {
    const { actorOf, group } = await start();
    const order = actorOf('m', 'new');
    for (const options of [{ id: 'a', input: { cents: 0.5 } }, { id: 'a' }])
      await expect(order.start(options)).rejects.toMatchObject(invalid('cents'));
    await order.start({ id: 'a', input: { cents: 1 } });
    expect(group.stateOf('new').context.given).toEqual({ cents: 1, currency: 'EUR' });
  });

  it('that rejects an input causes no warning, unlike a machine that throws', async () => {
    const { actorOf, group } = await start(machinesOf(undefined, true));
    const warnings: unknown[] = [];
    group.instances.whenWarned((warning) => warnings.push(warning));
    await expect(actorOf('m', 'new').start({ input: {} })).rejects.toThrow('cents');
    await expect(actorOf('m').execute({ type: 'pay', card: 'x' })).rejects.toThrow('broken');
    expect(warnings).toMatchObject([{ type: 'eventRejected', error: 'broken' }]);
  });

  it('checks the input of a child instance', async () => {
    const parent = (await start()).actorOf('parent');
    await parent.start();
    expect((await parent.read()).context.error).toMatchObject({
      code: 'INSTANCE_FAILED',
      cause: { issues: invalid('cents').issues },
    });
  });

  it("checks an operator's event, but none that the instance raises", async () => {
    const { actorOf, group, repair, cards } = await start();
    expect(await repair('send', { event: { type: 'pay' } })).toMatchObject({
      outcome: 'rejected',
      reason: expect.stringContaining('the event pay is invalid (card: '),
    });
    await actorOf('m').execute({ type: 'later' });
    group.clock.advance(200);
    expect(cards()).toEqual([7]);
  });

  it('limits the size of its issues', async () => {
    const { actorOf } = await start(
      machinesOf({ events: { pay: z.object({ card: z.array(z.int()) }) } }),
    );
    const event = { type: 'pay', card: Array(1_000).fill('') };
    const error = await actorOf('m')
      .execute(event)
      .catch((thrown: unknown) => thrown);
    expect(error.message).toContain('and 997 more');
    expect(error.issues[1].path).toEqual(['card', 1]);
    expect(JSON.stringify(error.issues).length).toBeLessThan(5_000);
  });

  it('makes the step throw if it is asynchronous', async () => {
    const { actorOf } = await start(machinesOf({ events: { pay: pay.refine(async () => true) } }));
    const call = actorOf('m').execute({ type: 'pay', card: 'x' });
    await expect(call).rejects.toThrow('the schema of the event pay is async');
  });

  it('runs once for an event, on the leader', async () => {
    let count = 0;
    const { actorOf } = await start(machinesOf({ events: { pay: pay.refine(() => ++count) } }));
    await actorOf('m').execute({ type: 'pay', card: 'x' });
    expect(count).toBe(1);
  });

  it('has no effect at feature level 9', async () => {
    const { actorOf, cards } = await start(atLevel(9, machinesOf()));
    await actorOf('m').execute({ type: 'pay', card: 1 });
    expect(cards()).toEqual([1]);
  });

  it.each([
    [{ events: { paid: pay } }, 'schemas.events.paid names no event'],
    [{ events: { pay: { type: 'object' } } }, 'schemas.events.pay is not a Standard Schema'],
    [{ events: pay }, 'schemas.events is one schema'],
    [{ event: { pay } }, 'schemas.event is unknown'],
    [{ input: undefined }, 'schemas.input is not a Standard Schema'],
  ])('that would check nothing is refused (%#)', (schemas, text) => {
    expect(() => machinesOf(schemas)).toThrow(text);
  });
});

describe('a message', () => {
  const stricter = () => machinesOf({ events: { pay: z.object({ card: z.never() }) } });

  it('that is invalid becomes a dead letter, until a schema accepts it', async () => {
    const { tell, repair, deploy, cards, deadLetters } = await start();
    for (const card of [1, 'x']) await tell(card);
    await repair('redeliver');
    expect(cards()).toEqual(['#x']);
    expect(deadLetters()).toEqual([expect.stringContaining('is invalid (card: ')]);
    deploy(machinesOf({ events: { pay: z.object({ card: z.coerce.string() }) } }));
    await repair('redeliver');
    expect([cards(), deadLetters()]).toEqual([['#x', '1'], []]);
  });

  it('that is an invalid ask reaches onError with that reason', async () => {
    const { group, actorOf } = await start();
    await actorOf('asker').start();
    group.clock.advance(1_000);
    expect((await actorOf('asker').read()).context.error).toMatchObject({ reason: 'invalid' });
  });

  it('in an inbox has been checked on its arrival, and is not checked again', async () => {
    const { tell, repair, deploy, cards, deadLetters } = await start();
    await repair('pause');
    for (const card of [1, 'x']) await tell(card);
    deploy(stricter());
    await repair('resume');
    expect([cards(), deadLetters().length]).toEqual([['#x'], 1]);
  });

  it.each([
    [{ events: { pay } }, '#x'],
    [{}, 'x'],
  ])('that was accepted is not checked again as a dead letter (%#)', async (schemas, card) => {
    const { tell, repair, deploy, cards } = await start(machinesOf(schemas, true));
    await tell('x');
    await repair('redeliver');
    deploy(stricter());
    await repair('redeliver');
    expect(cards()).toEqual([card]);
  });
});

it('a web handler answers 400 with the issues, also to a user who may not read', async () => {
  const machines = machinesOf();
  const { group } = await start(machines);
  const authorize = ({ action }: any) => action !== 'read';
  const endpoint = createEndpoint(machines, group.connection, { authorize, clock: group.clock });
  const post = async (fields: object) => {
    const request = { op: 'send', machine: 'm', key: 'k', id: 'a', events: [], ...fields };
    let response: unknown;
    await endpoint.serve({
      method: 'POST',
      request: { header: (name) => ({ 'content-type': 'application/json' })[name], raw: undefined },
      readBody: async () => JSON.stringify(request),
      respond: async (status, _, bytes) => {
        response = { status, ...JSON.parse(new TextDecoder().decode(bytes)) };
      },
      onDisconnect: () => {},
      disconnect: () => {},
    });
    return response;
  };
  const [bad, good] = [1, 'x'].map((card) => ({ type: 'pay', card }));
  expect(await post({ events: [bad] })).toMatchObject({ status: 400, error: invalid('card') });
  const refusedStart = { status: 400, error: invalid('cents') };
  expect(await post({ key: 'new', start: { input: {} } })).toMatchObject(refusedStart);
  const outcomes = [{ error: invalid('card') }, { handled: true }];
  expect(await post({ events: [bad, good] })).toMatchObject({ status: 200, outcomes });
});
