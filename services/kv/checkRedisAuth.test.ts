import { expect, it } from 'vitest';
import { openDoor } from './checkRedisAuth.js';

it('requires a password beyond loopback, unless that is explicitly disabled', () => {
  const redisHost = '0.0.0.0';
  expect(openDoor({ redisHost })).toMatch(/need no password; set a password/u);
  expect(openDoor({ redisHost, password: '' })).toBeDefined();
  expect(openDoor({ redisHost, password: 'secret' })).toBeUndefined();
  expect(openDoor({ redisHost, noPasswordBeyondLoopback: true })).toBeUndefined();
});

it.each([undefined, '127.0.0.1', '::1', 'localhost'])('requires no password on %s', (redisHost) => {
  expect(openDoor({ redisHost })).toBeUndefined();
});
