import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import type { Instances } from '../instances.js';
import { replicate } from '../replicate.js';
import { attachSearch } from '../searchHooks.js';

it('keeps fencing tokens rising if a group passes shards on as soon as they arrive', () => {
  const create = replicate({ idle: createMachine({}) });
  const [first, second, third] = [1, 2, 3].map(() => create() as unknown as Instances);
  const chunkOf = (group: Instances) => group.give({ first: 0, last: 0 }, undefined, 1_000).piece;
  first!.tick(0, 100);
  second!.take(chunkOf(first!), 20);
  third!.take(chunkOf(second!), 5);
  const nextToken = 6 + third![attachSearch]().store.tokenOffset;
  expect(nextToken).toBe(101);
});
