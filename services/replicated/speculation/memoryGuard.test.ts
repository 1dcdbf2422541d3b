import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { limits } from '../sandbox/limits.js';
import type { InstanceStore } from '../state/instanceStore.js';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';
import { MemoryGuard } from './memoryGuard.js';

const memory = { usedBytes: 150_000, leastFreeBytes: -50_000, groupCountMax: 1 };
const machine = createMachine({
  context: { note: 'note' },
  on: { write: { actions: assign({ note: ({ event }) => 'x'.repeat(event.length) }) } },
});

it.each([
  ['shrunk', true, 0],
  ['grown a little', true, 10],
  ['grown beyond the allowance', false, 7_000],
])('finishers that have %s make room for another: %s', (_, makesRoom, length) => {
  const log = new InstancesLog(machine).adoptNewestRules();
  const guard = new MemoryGuard(() => memory);
  const store = log.instances.usage as InstanceStore;
  const keys = Array.from({ length: limits.finishersMax }, (_, n) => `${n}`);
  for (const key of keys) log.send({ type: 'start' }, 0, key);
  for (const key of keys) expect(guard.admitFinisher(`m/${key}`, store)).toBe(true);
  expect(guard.admitFinisher('m/next', store)).toBe(false);
  const event = { type: 'write', length };
  for (const key of keys) log.send(event, 0, key);
  expect(guard.admitFinisher('m/next', store)).toBe(makesRoom);
});
