import { expect, it } from 'vitest';
import { checkRedisAuth } from './checkRedisAuth.js';

it('requires a password beyond loopback, unless that is explicitly disabled', () => {
  const redisHost = '0.0.0.0';
  expect(checkRedisAuth({ redisHost })).toMatch(/need no password; set a password/u);
  expect(checkRedisAuth({ redisHost, password: '' })).toBeDefined();
  expect(checkRedisAuth({ redisHost, password: 'secret' })).toBeUndefined();
  expect(checkRedisAuth({ redisHost, noPasswordBeyondLoopback: true })).toBeUndefined();
});

it.each([undefined, '127.0.0.1', '::1', 'localhost'])('requires no password on %s', (redisHost) => {
  expect(checkRedisAuth({ redisHost })).toBeUndefined();
});
