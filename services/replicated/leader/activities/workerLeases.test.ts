import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { scriptedLeader } from '../../testSupport/stores.fixture.js';
import { WorkerLeases } from './workerLeases.js';

it('a backlog in the log delays the loss of a dead worker, and loses no healthy one', () => {
  const [clock, backlogMs, timeouts] = [new ManualClock(), 40_000, [] as string[]];
  const append = (onApplied: () => void): void => void clock.schedule(backlogMs, onApplied);
  const leases = new WorkerLeases(
    { term: 1, clock, propose: (_, done) => append(() => done!(true)) },
    (id) => timeouts.push(id),
  );
  const renew = (id: string): void =>
    leases.renew(id, { heartbeat: undefined, leaseMs: 15_000, isSilent: false });
  const onHeartbeat = (): void => {
    renew('healthy');
    clock.schedule(1_000, () => append(onHeartbeat));
  };
  renew('dead');
  onHeartbeat();
  clock.advance(5 * backlogMs);
  expect([timeouts, [...leases.byWorker.keys()]]).toEqual([['dead', 'dead'], ['healthy']]);
});

it('a lost barrier is repeated, and a stop ends all timeouts', () => {
  const [{ leaderContext, clock, end, pending }, onTimeout] = [scriptedLeader(), vi.fn()];
  const leases = new WorkerLeases(leaderContext, onTimeout);
  leases.renew('w', { heartbeat: undefined, leaseMs: 500, isSilent: false });
  const areSilent = [false, true].map((isApplied) => {
    clock.advance(300);
    end(isApplied);
    return leases.byWorker.get('w')!.isSilent;
  });
  leases.stop();
  expect([areSilent, onTimeout.mock.calls, pending, clock.timers]).toEqual([
    [false, true],
    [['w']],
    [],
    0,
  ]);
});
