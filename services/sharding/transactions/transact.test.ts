import { expect, it } from 'vitest';
import { ManualClock } from '../../../properties/testSupport/manualClock.js';
import { LivenessProbe } from './livenessProbe.js';
import { transact } from './transact.js';

it('asks no group to commit a transaction that begins after its deadline', () => {
  const clock = new ManualClock();
  const log: string[] = [];
  const probe = new LivenessProbe<number, number>((_group, { order }, respond) => {
    log.push(order);
    if (order !== 'begin') clock.schedule(1, () => respond({ verdict: 'decided', isDone: true }));
    else clock.schedule(9_000, () => respond({ verdict: 'begun', transaction: 1, floor: 1 }));
  }, clock);
  const parts = () => ['a', 'b'].map((group) => ({ group, commands: [1] }));
  transact({ parts, probe, clock, onRedirect() {}, timeoutMs: 5_000 }, ({ type }) =>
    log.push(type),
  );
  clock.advance(10_000);
  expect(log).toEqual(['run', 'begin', 'unknown']);
});

it('reports an unknown outcome, and does not retry, if the groups have forgotten it', () => {
  const clock = new ManualClock();
  const responses: Record<string, object> = {
    run: { verdict: 'decided', isDone: true },
    begin: { verdict: 'begun', transaction: 1, floor: 1 },
    close: { verdict: 'closed' },
  };
  const probe = new LivenessProbe<number, number>((_group, { order }, respond) => {
    clock.schedule(1, () => respond((responses[order] ?? { verdict: 'over' }) as never));
  }, clock);
  const parts = () => ['a', 'b'].map((group) => ({ group, commands: [1] }));
  const outcomes: unknown[] = [];
  transact({ parts, probe, clock, onRedirect() {}, timeoutMs: 5_000 }, (it) => outcomes.push(it));
  clock.advance(10_000);
  expect(outcomes).toEqual([{ type: 'unknown', reason: 'the outcome is no longer recorded' }]);
});
