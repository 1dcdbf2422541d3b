import { expect, it } from 'vitest';
import { redisAddressOf } from './redisAddress.js';

it.each([
  [undefined, '10.0.0.1:7101', '127.0.0.1:7001'],
  ['10.1.0.1', '10.0.0.1:7101', '10.1.0.1:7001'],
  ['fd00::1', '10.0.0.1:7101', '[fd00::1]:7001'],
  ['0.0.0.0', 'db1.example:7101', 'db1.example:7001'],
  ['0', '10.0.0.1:7101', '10.0.0.1:7001'],
  ['::', '10.0.0.1:7101', '10.0.0.1:7001'],
  ['0:0:0:0:0:0:0:0', '[fd00::1]:7101', '[fd00::1]:7001'],
  ['0.0.0.0', '[fd00::1]:7101', '127.0.0.1:7001'],
  ['0.0.0.0', '0.0.0.0:7101', '127.0.0.1:7001'],
])('announces a front end on %s beside Raft on %s as %s', (redisHost, raft, announced) => {
  const options = { id: 's1', servers: { s1: raft }, redisHost, redisPort: 7001 };
  expect(redisAddressOf(options)).toBe(announced);
  expect(redisAddressOf({ ...options, announce: 'nat.example:1' })).toBe('nat.example:1');
});
