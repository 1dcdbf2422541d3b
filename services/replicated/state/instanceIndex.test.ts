import { expect, it } from 'vitest';
import type { Instance } from './instance.js';
import { InstanceIndex } from './instanceIndex.js';

function instanceIn(address: string, value: number): Instance {
  const text = JSON.stringify({ status: 'active', value: `${value}`, context: {} });
  return { address, text, release: 1, timers: [], activities: [] } as never;
}

it('the counts survive the removal of states that no instance is in', () => {
  const index = new InstanceIndex();
  for (const address of ['m/still', 'm/busy']) index.change(undefined, instanceIn(address, 0));
  for (let n = 0; n < 1_100; n++)
    index.change(instanceIn('m/busy', n), instanceIn('m/busy', n + 1));
  const counts = index.buckets().map(({ label, count }) => [JSON.parse(`${label}}`).value, count]);
  expect(counts).toEqual([
    ['0', 1],
    ['1100', 1],
  ]);
});
