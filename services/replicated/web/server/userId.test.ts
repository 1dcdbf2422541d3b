import { expect, it } from 'vitest';
import { userIdOf } from './userId.js';

it.each([true, { name: 'ann' }])('the user %j has no id', (user) => {
  expect(userIdOf(user)).toBeUndefined();
});
