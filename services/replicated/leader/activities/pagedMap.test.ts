import { expect, it } from 'vitest';
import { PagedMap } from './pagedMap.js';

it('holds one value for each key, on whichever page', () => {
  const map = new PagedMap<number, string>(Number);
  for (const key of [1, 2, 100_000, 2 ** 40]) map.set(key, 'old');
  map.set(2, 'new');
  for (const key of [100_000, 100_000, 3]) map.delete(key);
  expect([map.size, map.get(2), map.get(100_000)]).toEqual([3, 'new', undefined]);
  expect([...map.values()]).toEqual(['old', 'new', 'old']);
  expect([...map.keys()]).toEqual([1, 2, 2 ** 40]);
  map.clear();
  expect([map.size, map.get(1)]).toEqual([0, undefined]);
});
