/** Tests that a native client invents no state, with the machines' code and without it. */
import { describe, expect, expectTypeOf, it } from 'vitest';
import { assign, createActor, createMachine, setup, waitFor } from 'xstate';
import { eventually } from '../../../../testSupport/eventually.js';
import type { Client } from '../../clientTypes.js';
import type { Replicated } from '../../replicate.js';
import { replicate } from '../../replicate.js';
import { localServer, patient, stoppedLater } from '../testSupport/localServer.fixture.js';
import { connect } from './nodeConnect.js';

const order = setup({
  types: { input: {} as { cents: number }, context: {} as { cents: number } },
}).createMachine({
  context: ({ input }) => ({ cents: input.cents }),
  initial: 'unpaid',
  states: { unpaid: { tags: 'open', on: { pay: 'paid' } }, paid: { type: 'final' } },
});
const counter = createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context['count'] + 1 }) } },
});
const machines = replicate({ order, counter }, { finalKeptMs: 0 });
const input = { cents: 5 };

type TypedClient = Client<Replicated<{ order: typeof order; counter: typeof counter }, never>>;

describe.each([true, false])('a client (has the code: %s)', (hasCode) => {
  async function open() {
    const { address } = await localServer(machines);
    const client: TypedClient = stoppedLater(await connect<typeof machines>(address, patient));
    const actorOf = ((name: 'order', key: string) =>
      hasCode ? machines.actor(client, name, key) : client.actor(name, key)) as Client['actor'];
    return { logic: actorOf('order', 'k'), counting: actorOf('counter', 'k') };
  }

  it('has no state of a workflow before its start, or after its removal', async () => {
    const { logic, counting } = await open();
    const watcher = createActor(logic).start();
    const rejected = new Promise((resolve) => watcher.on('@rejected', resolve));
    watcher.send({ type: 'pay' });
    expect(await rejected).toMatchObject({ error: { reason: 'missing' } });
    const empty = watcher.getSnapshot();
    expect([empty.matches('unpaid'), empty.value, empty.context]).toEqual([false, {}, {}]);
    await expect(logic.read(patient)).rejects.toMatchObject({ reason: 'missing' });
    expect((await counting.read(patient)).context).toEqual(hasCode ? { count: 0 } : {});

    const start = () => logic.start({ ...patient, input, id: 'start' });
    const pay = () => logic.execute({ type: 'pay' }, { ...patient, id: 'pay' });
    await start();
    expect((await waitFor(watcher, (it) => it.matches('unpaid'))).context).toEqual(input);
    await expect(logic.execute({ type: 'ship' }, patient)).rejects.toMatchObject({
      reason: 'unhandled',
    });
    await pay();
    await eventually(async () => expect(await logic.find(patient)).toBeUndefined());
    await expect(logic.read(patient)).rejects.toMatchObject({ reason: 'ended' });
    await expect(logic.start({ ...patient, input })).rejects.toMatchObject({ reason: 'ended' });
    expect([await start(), await pay()]).toMatchObject([
      { created: true, snapshot: undefined },
      { handled: true, snapshot: undefined },
    ]);
    watcher.stop();
  });
});

it('only a call with an id may lack its snapshot, for each kind of logic and their union', () => {
  async function calls(client: TypedClient, untyped: Client, id: string | undefined) {
    const [strict, chartless] = [machines.actor(client, 'order', 'k'), client.actor('order', 'k')];
    const plain = machines.actor(client, 'counter', 'k');
    const loose =
      id === undefined
        ? untyped.actor('order', 'k')
        : (machines as Replicated<any>).actor(client, 'order', 'k');
    // @ts-expect-error -- an id does not replace the input
    await strict.start({ id });
    return {
      withoutId: [
        await strict.start({ input }),
        await chartless.start({ input, ...patient }),
        await plain.start(),
        await strict.execute({ type: 'pay' }),
        await chartless.execute({ type: 'pay' }, patient),
      ],
      loose: await loose.start({ input, ...patient }),
      strictStart: await strict.start({ input, id: 'x' }),
      chartlessStart: await chartless.start({ input, id }),
      strictEvent: await strict.execute({ type: 'pay' }, { id }),
      chartlessEvent: await chartless.execute({ type: 'pay' }, { id: 'x' }),
    };
  }
  type Results = Awaited<ReturnType<typeof calls>>;
  expectTypeOf<Results['withoutId'][number]['snapshot']>().not.toBeNullable();
  expectTypeOf<Results['loose']['created']>().toEqualTypeOf<boolean>();
  expectTypeOf<Results['strictStart']['snapshot']>().toBeNullable();
  expectTypeOf<Results['chartlessStart']['snapshot']>().toBeNullable();
  expectTypeOf<Results['strictEvent']['snapshot']>().toBeNullable();
  expectTypeOf<Results['chartlessEvent']['snapshot']>().toBeNullable();
});
