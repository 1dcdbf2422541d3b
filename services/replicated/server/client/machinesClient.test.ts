import { expect, expectTypeOf, it, vi } from 'vitest';
import { type OutputFrom, setup } from 'xstate';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import type { Client } from '../../clientTypes.js';
import type { Replicated } from '../../replicate.js';
import { machinesClient } from './machinesClient.js';

it('types the result of toPromise as the output of the machine', () => {
  const job = setup({ types: { output: {} as number } }).createMachine({ output: 1 });
  const logicOf = (client: Client<Replicated<{ job: typeof job }>>) => client.actor('job', '7');
  expectTypeOf<OutputFrom<ReturnType<typeof logicOf>>>().toEqualTypeOf<number>();
});

/** Connects to servers of version 3, which reject everything but the query for their machines. */
async function connect(version?: number, isDirect = false) {
  const machines = [{ name: 'cart', storedName: 'basket' }];
  const execute = vi.fn().mockRejectedValue(new Error('sent'));
  const query = async (request: object) =>
    'inspect' in request ? { inspected: { release: 3, machines } } : execute(request);
  const connection = { execute, query, watch: query, isDirect };
  const groups = {
    clock: new ManualClock(),
    connect: async () => connection,
    names: () => ['main'],
    connectionTo: () => connection,
  };
  const requestOf = async (call: Promise<unknown>) => {
    await expect(call).rejects.toThrow('sent');
    return execute.mock.lastCall![0];
  };
  return { client: await machinesClient(groups as never, {}, version), machines, requestOf };
}

it.each([
  ['cart', undefined, { machine: 'basket', release: 3, isUnversioned: true }],
  ['cart', 2, { machine: 'basket', release: 2, releaseMin: 2 }],
  ['unheardOf', 1, { machine: 'unheardOf' }],
])('sends an event for %s with the version %s as %j', async (name, version, command) => {
  const { client, requestOf } = await connect(version);
  expect(await requestOf(client.actor(name, 'k').execute({ type: 'go' }))).toMatchObject(command);
});

it('finds the stored name of a machine that a deploy has just added', async () => {
  const { client, machines, requestOf } = await connect();
  machines.push({ name: 'order', storedName: 'purchase' });
  const request = await requestOf(client.count({ machine: 'order' }));
  expect(JSON.stringify(request)).toContain('"machine":"purchase"');
});

it.each([null, 'cart'])('refuses %j as the options of a list', async (options) => {
  await expect((await connect()).client.list(options as never)).rejects.toThrow('takes an object');
});

it.each([true, false])('is direct only if its connection is (%s)', async (isDirect) => {
  expect((await connect(1, isDirect)).client.isDirect).toBe(isDirect);
});
