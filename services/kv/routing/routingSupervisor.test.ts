import { expect, it } from 'vitest';
import { ManualClock } from '../../../testSupport/manualClock.js';
import type { GroupAccess } from '../../platform/host/connections/hostedGroup.js';
import type { OnOutcome } from '../../platform/redis/commandPort.js';
import { ok } from '../../platform/redis/protocol/reply.js';
import { RoutingSupervisor, type SupervisedEnvironment } from './routingSupervisor.js';

type Start = (routing: SupervisedEnvironment, done: OnOutcome) => void;

const fail = () => {
  throw new Error('a bug');
};

function setUp() {
  const clock = new ManualClock();
  const answer = (_: Uint8Array, done: OnOutcome) =>
    clock.schedule(10, () => done({ type: 'done', index: 1, value: ok }));
  const group: GroupAccess = { execute: answer, query: answer };
  const supervisor = new RoutingSupervisor({ clock, access: () => group }, (routing) => ({
    start: (start: Start, done: OnOutcome) => start(routing, done),
  }));
  const events: string[] = [];
  supervisor.onError = (error) => events.push(`logged: ${String(error)}`);
  const run = (name: string, start: Start) =>
    supervisor.run('start', start, (outcome) =>
      events.push(`${name}: ${outcome.type === 'done' ? 'done' : String(outcome.error)}`),
    );
  const runHealthy = (name: string) =>
    run(name, ({ access }, done) => access('').execute(ok, done));
  return { clock, events, run, runHealthy };
}

it.each<[string, (routing: SupervisedEnvironment) => void]>([
  ['a timer', ({ clock }) => clock.schedule(5, fail)],
  ['a deferred call', ({ clock }) => clock.defer(fail)],
  ['the callback of a command', ({ access }) => access('').execute(ok, fail)],
  [
    'a guarded callback',
    ({ unguardedAccess, guard }) => unguardedAccess('').query(ok, guard(fail)),
  ],
  ['the callback of a query', ({ access }) => access('').query(ok, fail)],
])('ends only the request that an exception in %s interrupts', (_, start) => {
  const { clock, events, run, runHealthy } = setUp();
  run('culprit', start);
  runHealthy('earlier');
  clock.advance(20);
  runHealthy('later');
  clock.advance(2_000);
  expect(events).toEqual(['earlier: done', 'culprit: Error: a bug', 'later: done']);
});

it('ends a request at once that throws as it starts, and does not delay the next', () => {
  const { clock, events, run, runHealthy } = setUp();
  run('culprit', fail);
  runHealthy('later');
  clock.advance(20);
  expect(events).toEqual(['culprit: Error: a bug', 'later: done']);
});

it('logs an exception that interrupts no request, and silences the replaced routing', () => {
  const { clock, events, run } = setUp();
  run('request', ({ clock: timers, access }, done) => {
    access('').execute(ok, done);
    timers.schedule(20, fail);
    timers.schedule(5_000, () => events.push('a stale retry'));
  });
  clock.advance(10_000);
  expect(events).toEqual(['request: done', 'logged: Error: a bug']);
});
