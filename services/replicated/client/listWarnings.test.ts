import { expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { replicate } from '../replicate.js';

const crate = createMachine({
  context: { labels: [], due: null, owner: undefined },
  on: { set: { actions: assign(({ event }) => event.fields) } },
});

function open(fields: readonly ('labels' | 'due')[]) {
  const warnings: string[] = [];
  const spy = vi.spyOn(console, 'warn').mockImplementation((text) => void warnings.push(text));
  const machines = replicate({ crate }, { indexes: { crate: fields } });
  const cluster = createTestCluster({ servers: 1, seed: 1, stateMachine: machines });
  onTestFinished(() => spy.mockRestore());
  onTestFinished(() => cluster.stop());
  return { warnings, machines, cluster };
}

it('warns of values that no filter matches, and still finds the others', async () => {
  const { warnings, machines, cluster } = open(['labels', 'due']);
  expect(warnings.splice(0).join()).toContain('context.labels of crate holds an array');
  const set = (key: string, fields: object) =>
    cluster.settled(machines.actor(cluster, 'crate', key).execute({ type: 'set', fields }));
  const count = async (path: string) =>
    (await cluster.settled(machines.count(cluster, { machine: 'crate', context: { [path]: 1 } })))
      .total;
  await set('a', { due: new Set() });
  await set('a', { due: 1 });
  expect([await count('due'), await count('owner'), warnings]).toEqual([1, 0, []]);
  await set('b', { due: new Date(1), owner: { id: 1 } });
  expect([await count('due'), await count('owner')]).toEqual([1, 0]);
  expect(warnings.join()).toMatch(/due of crate holds a Date.*owner of crate holds an object/u);
});

it('a process prints at most 100 different warnings', async () => {
  // A copy of the module has its own count.
  const { pathname } = new URL('../../../actors/basics/warnings.ts', import.meta.url);
  const { warnOnce } = await import(/* @vite-ignore */ `${pathname}?copy`);
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  for (let n = 0; n < 110; n++) warnOnce(`option ${n}`);
  expect(warn).toHaveBeenCalledTimes(100);
});
