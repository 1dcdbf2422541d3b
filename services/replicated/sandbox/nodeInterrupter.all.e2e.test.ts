import { AsyncLocalStorage } from 'node:async_hooks';
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { MigrationTimeout, withinTimeLimit } from '../step/timeLimit.js';
import { systemInterrupter } from './nodeInterrupter.js';

const within = <T>(limitMs: number, step: () => T) =>
  withinTimeLimit(systemInterrupter(), limitMs, step);
const block = (ms?: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

function loop(): never {
  for (;;);
}

it.each([
  ['a loop', loop],
  ['a regular expression', () => /(a+)+$/u.test(`${'a'.repeat(60)}b`)],
  ['a wait', () => block()],
])('interrupts %s without end, and runs the next step', (_, step: () => unknown) => {
  expect(() => within(20, step)).toThrow(MigrationTimeout);
  expect(within(500, () => 'next')).toBe('next');
});

it('survives a loop in another async context, and leaves that context', async () => {
  const storage = new AsyncLocalStorage();
  const bound = storage.run('inner', () => AsyncLocalStorage.bind(loop));
  expect(() => within(20, bound)).toThrow(MigrationTimeout);
  await new Promise(setImmediate);
  expect(storage.getStore()).toBeUndefined();
  storage.disable();
});

it('interrupts no step while the process is suspended for 50 times the limit', () => {
  const script = `kill -STOP ${process.pid}; sleep 5; kill -CONT ${process.pid}`;
  expect(within(100, () => [spawnSync('sh', ['-c', script]).status, block(100)])).toEqual([
    0,
    'timed-out',
  ]);
});
