import { expect, it } from 'vitest';
import { headOf } from './stateText.js';

const headIn = (value: string) => headOf(JSON.stringify({ status: 'active', value, context: 0 }));

it('equal states share their head, until 1,024 other states have displaced it', () => {
  // The cache is global, so it may fill up during one round.
  const [, second, third] = [1, 2, 3].map(() => ['a', 'b'].map(headIn)[0]);
  expect(third).toBe(second);
  for (let n = 0; n < 1_024; n++) headIn(`other ${n}`);
  expect(headIn('a')).not.toBe(second);
  expect(headIn('a')).toEqual({ status: 'active', value: 'a' });
});
