import { expect, it } from 'vitest';
import { PassingMap } from './passingMap.js';

it('behaves like a Map across its periodic copies', () => {
  const [passing, map] = [new PassingMap<number, string>(), new Map<number, string>()];
  for (let key = 0; key < 5_000; key++) {
    for (const one of [passing, map]) {
      one.set(key, `${key}`);
      if (key % 7 > 0) one.delete(key - 3);
    }
  }
  expect([...passing.all]).toEqual([...map]);
  expect([passing.size, passing.has(3), passing.get(4_999)]).toEqual([
    map.size,
    map.has(3),
    '4999',
  ]);
});
