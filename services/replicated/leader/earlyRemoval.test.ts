import { expect, it, vi } from 'vitest';
import { emptyStore, put, scriptedLeader } from '../testSupport/stores.fixture.js';
import { EarlyRemoval } from './earlyRemoval.js';

const finalText = JSON.stringify({ status: 'done', value: 'end', context: {} });

/** Every second instance has finished, and those with high numbers expire first. */
function lead(level?: number) {
  const [store, leader, onRemoval] = [emptyStore(level), scriptedLeader(), vi.fn()];
  for (let number = 1; number <= 20; number++) {
    const timer = { number, dueMs: 100 - number };
    const running = { timers: [{ ...timer, event: { type: 'ring' } }] };
    put(store, `m/${number}`, number % 2 === 0 ? { text: finalText, timers: [timer] } : running);
  }
  const memory = { usedBytes: 8 * store.finishedBytes, isShort: false };
  const task = new EarlyRemoval({
    ...leader,
    getStore: () => store,
    getMemory: () => memory,
    isBeyondReserve: () => memory.isShort,
    onRemoval,
  });
  return { ...leader, store, task, memory, onRemoval };
}

it('removes a few of the next finished instances at a time, only while memory is short', () => {
  const { clock, pending, end, memory, onRemoval, task } = lead();
  clock.advance(5_000);
  expect(pending).toEqual([]);
  memory.isShort = true;
  for (let round = 0; round < 2; round++) {
    clock.advance(1_000);
    expect(end(false)).toEqual({ kind: 'removeFinished', addresses: ['m/20', 'm/18', 'm/16'] });
  }
  task.stop();
  expect([onRemoval.mock.calls, clock.timers]).toEqual([[[3]], 0]);
});

it('makes room while the ids are full', () => {
  const { clock, pending, store } = lead();
  store.receipts.expire({ kind: 'expireIds', keptMs: 0, count: 0, isFull: true }, 0, store.serves);
  clock.advance(1_000);
  expect(pending).toHaveLength(1);
});

it('does nothing below feature level 10', () => {
  expect(lead(9).clock.timers).toBe(0);
});

it('the queue of timers finds the next removals among many', () => {
  const next = lead().store.timerQueue.nextRemovals(2);
  expect(next.map(({ address }) => address)).toEqual(['m/20', 'm/18']);
});
