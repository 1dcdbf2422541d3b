import { expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { createServer } from '../../../../actors/server.js';
import { memoryNetwork } from '../../../../actors/transport/memoryTransport.js';
import { replicate } from '../../replicate.js';
import { chartSetOf } from '../../step/adapting/skeleton.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { memoryDevStores } from '../testSupport/memoryDevStore.fixture.js';
import { devIdentity, unfitText } from './devStore.js';

const chartOf = (states: Record<string, object>) => createMachine({ initial: 'open', states });
const full = chartOf({ open: { on: { pay: 'paid', wait: {} } }, paid: {} });
const cut = chartOf({ open: {} });

/** Returns a log in which `a` is open, and `c` and `b` are paid. */
async function withInstances(version = 1) {
  const stores = await memoryDevStores(30);
  const machines = replicate({ m: full }, { version });
  const { server, start, stop } = stores.create(machines);
  await start();
  for (const [key, type] of Object.entries({ c: 'pay', a: 'wait', b: 'pay' }))
    await stores.settle(machines.actor(server, 'm', key).execute({ type }));
  await stores.settle(server.takeSnapshot());
  await stop();
  return stores;
}

it('stops at instances that do not fit, and removes only those if it may', async () => {
  const { create, settle } = await withInstances();
  const machines = replicate({ m: cut });
  const unfit = ['b', 'c'].map((key) => ({ machine: 'm', key, state: 'paid' }));
  const refusing = create(machines);
  await expect(refusing.start()).rejects.toMatchObject({ code: 'RAFT_VERSION', unfit });
  expect(refusing.server.status().role).toBe('stopped');
  const { server, start } = create(machines);
  expect(await start(true)).toMatchObject(unfit);
  expect((await settle(machines.list(server))).instances).toMatchObject([{ key: 'a' }]);
});

it('has started only once it leads, even if a snapshot holds everything', async () => {
  const { server, start } = (await withInstances()).create(replicate({ m: full }));
  await start();
  expect(server.status().role).toBe('leader');
});

it('runs the newest machines, even if their version is lower', async () => {
  const { create, settle } = await withInstances(2);
  const machines = replicate({ m: chartOf({ open: {}, paid: { on: { refund: 'open' } } }) });
  const { server, start } = create(machines);
  expect(await start()).toEqual([]);
  const { snapshot } = await settle(machines.actor(server, 'm', 'b').execute({ type: 'refund' }));
  expect(snapshot.value).toBe('open');
});

it('adapts the instances of a log without charts, by comparing with the assumed ones', async () => {
  const { create, settle, store, clock } = await memoryDevStores();
  const stateMachine = atLevel(5, replicate({ m: full }));
  const transport = memoryNetwork(clock).transport(devIdentity.id);
  const old = createServer({ ...devIdentity, stateMachine, transport, store, clock });
  await settle(old.start());
  await settle(stateMachine.actor(old, 'm', 'a').start());
  await settle(old.takeSnapshot());
  await settle(old.stop());
  const machines = replicate({ m: chartOf({ open: { after: { 1: 'paid' } }, paid: {} }) });
  const { server, start } = create(machines, chartSetOf(versionCodeOf(full)));
  await start();
  await settle(new Promise<void>((resolve) => clock.schedule(1_000, resolve)));
  expect((await settle(machines.actor(server, 'm', 'a').read())).value).toBe('paid');
});

it('rejects with the error of a server that fails before it leads', async () => {
  const { create, store } = await memoryDevStores();
  const print = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => print.mockRestore());
  store.append = () => {
    throw new Error('the disk is broken');
  };
  await expect(create(replicate({ m: cut })).start()).rejects.toThrow('the disk is broken');
});

it.each([
  [10, []],
  [12, ['  and 2 more']],
])('lists ten of %i instances that do not fit', (length, rest) => {
  const unfit = Array.from({ length }, () => ({ machine: 'm', key: 'k', state: 's', reason: '' }));
  expect(unfitText(unfit, 'do not fit').split('\n').slice(11)).toEqual(rest);
});
