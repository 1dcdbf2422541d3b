import { expect, it } from 'vitest';
import { openDoor } from './checkRedisAuth.js';

it('is closed to other machines without a password, unless somebody has asked for it', () => {
  const redisHost = '0.0.0.0';
  expect(openDoor({ redisHost })).toMatch(/need no password; set a password/u);
  expect(openDoor({ redisHost, password: '' })).toBeDefined();
  expect(openDoor({ redisHost, password: 'secret' })).toBeUndefined();
  expect(openDoor({ redisHost, noPasswordBeyondLoopback: true })).toBeUndefined();
});

it.each([undefined, '127.0.0.1', '::1', 'localhost'])('is open on %s', (redisHost) => {
  expect(openDoor({ redisHost })).toBeUndefined();
});
