import { expect, it } from 'vitest';
import { ShortLivedMap } from './shortLivedMap.js';

it('behaves like a Map across its periodic copies', () => {
  const [churnMap, map] = [new ShortLivedMap<number, string>(), new Map<number, string>()];
  for (let key = 0; key < 5_000; key++) {
    for (const target of [churnMap, map]) {
      target.set(key, `${key}`);
      if (key % 7 > 0) target.delete(key - 3);
    }
  }
  expect([...churnMap.all]).toEqual([...map]);
  expect([churnMap.size, churnMap.has(3), churnMap.get(4_999)]).toEqual([
    map.size,
    map.has(3),
    '4999',
  ]);
});

it('replaces its storage once in 1,024 insertions', () => {
  const [map, copies] = [new ShortLivedMap<string, number>(), [] as number[]];
  for (let count = 1; count <= 2_048; count++) {
    const { all } = map;
    map.set('key', count);
    if (map.all !== all) copies.push(count);
  }
  expect(copies).toEqual([1_024, 2_048]);
});
