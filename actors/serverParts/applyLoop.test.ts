/** Tests what the apply loop reports about long entries, and what it does after a stop. */
import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { ApplyLoop } from './applyLoop.js';

function start(isInLongEntry = false) {
  const [clock, posted] = [new ManualClock(), [] as unknown[]];
  const applier = { lastApplied: 0, isInLongEntry, apply: vi.fn(), stop() {} };
  const [setPaused, onBatch, onError] = [vi.fn(), vi.fn(), vi.fn()];
  const loop = new ApplyLoop({
    applier,
    clock,
    requestClock: { setPaused },
    heartbeatMs: 50,
    context: () => ({}),
    isLeader: () => true,
    isRestoring: () => false,
    post: (event: unknown) => posted.push(event),
    holdEvents: (work: () => void) => work(),
    onBatch,
    onError,
  } as never);
  /** Applies a batch that does `work`. */
  const run = (work = (): unknown => undefined) => {
    applier.apply.mockImplementation(() => void work());
    loop.run();
  };
  return { loop, run, applier, clock, posted, setPaused, onBatch, onError };
}

it('reports a slice of a long entry only if it exceeds the heartbeat interval', () => {
  const { run, clock, posted } = start(true);
  for (const ms of [50, 51]) run(() => clock.stall(ms));
  expect(posted).toMatchObject([{ type: 'entryBlocked', ms: 51 }]);
});

it('posts the blocks that a batch reports as one event', () => {
  const { run, loop, posted } = start();
  run(() => [0, 0].forEach((ms) => loop.reportBlock(ms)));
  run();
  expect(posted).toMatchObject([{ type: 'entryBlocked' }]);
});

it('pauses the timeouts of requests during a long entry', () => {
  const { run, applier, setPaused } = start();
  for (const isLong of [true, false]) run(() => (applier.isInLongEntry = isLong));
  expect(setPaused.mock.calls).toEqual([[true], [false]]);
});

it('does nothing after a batch that has stopped the server', () => {
  const { run, loop, onBatch } = start();
  run(() => loop.stop());
  expect(onBatch).not.toHaveBeenCalled();
});

it('refuses to apply entries from within an entry', () => {
  const { run } = start();
  expect(() => run(run)).toThrow('One Step at a Time');
});

it('reports an error of a batch that it has resumed', () => {
  const { loop, applier, onError } = start();
  applier.apply.mockImplementation(() => JSON.parse('{'));
  loop.resume();
  expect(onError.mock.calls).toEqual([[expect.any(SyntaxError)]]);
});
