import { expect, it } from 'vitest';
import { firstGroup, groupName, groupNumber, groupNumberMax } from './groupName.js';

it('names the first group after the cluster and numbers the others', () => {
  const names = [1, 2, groupNumberMax].map((number) => groupName('main', number));
  expect(names).toEqual(['main', 'main/2', 'main/100']);
  expect(names.map(groupNumber)).toEqual([1, 2, groupNumberMax]);
  expect(names.map(firstGroup)).toEqual(['main', 'main', 'main']);
});

it('treats any other name as the name of a cluster', () => {
  for (const name of ['a/b', 'main/1', 'main/02', 'main/101', '/2']) {
    expect([groupNumber(name), firstGroup(name)], name).toEqual([1, name]);
  }
});
