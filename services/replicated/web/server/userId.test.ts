import { expect, it } from 'vitest';
import { scopeOf, userIdOf } from './userId.js';

it('only `true` is a user without an id', () => {
  expect(userIdOf(true)).toBeUndefined();
  for (const user of [{ sub: 'ann' }, { id: null }, ['ann']])
    expect(() => userIdOf(user)).toThrow('a user without an id');
});

it('users with different ids have different scopes of a bounded length', () => {
  const long = 'x'.repeat(200);
  const ids = [
    0,
    1n,
    Buffer.of(0x80),
    Buffer.of(0x81),
    ['a', 'b'],
    ['a,b'],
    { n: 1 },
    { n: 2 },
    new Date(1),
    new Date(2),
    new URL('a:b'),
    `a${long}`,
    `b${long}`,
  ];
  const scopes = ids.map((id) => scopeOf(userIdOf({ id })));
  expect(new Set(['', ...scopes]).size).toBe(ids.length + 1);
  expect(scopes.filter(({ length }) => length > 122)).toEqual([]);
  expect(() => userIdOf({ id: () => {} })).toThrow('unusable id');
});

it('an id of up to 122 characters is its own scope, as in the keys that are stored', () => {
  for (const id of ['ann', 'x'.repeat(122)]) expect(scopeOf(id)).toBe(id);
});
