import { expect, it } from 'vitest';
import { pack, unpack } from './pack.js';
import { withErrors } from './packExtensions.js';

it('an error is stored without a cause that leads back to it', () => {
  const error = new Error('no');
  error.cause = error;
  expect(pack(error, 'error', withErrors)).toEqual({ $error: { name: 'Error', message: 'no' } });
});

it('an invalid date stays invalid, and an unknown tag is refused', () => {
  expect(unpack(pack(new Date(Number.NaN), ''), '')).toEqual(new Date(Number.NaN));
  expect(() => unpack({ $actor: 1 }, '', withErrors)).toThrow('$actor is not a type tag');
});
