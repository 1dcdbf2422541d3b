import { expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { overrideLimits } from '../../../testSupport/actorProbes/limitOverrides.js';
import { Replica } from '../log/replica.js';
import { adoptNewestSemantics, newestSemantics } from '../model/semanticsVersions.js';
import { createMessage } from '../model/state/outbox.js';
import { CodeVersions } from '../step/machineVersions.js';
import { versionCodeOf } from '../testSupport/drafts.fixture.js';
import {
  chartsWith,
  emptyStore,
  heartbeatOf,
  putActivity,
  scriptedLeader,
} from '../testSupport/stores.fixture.js';
import { Diagnostics } from './diagnostics.js';
import { LeaderTasks } from './leaderTasks.js';

function lead(logLevel = newestSemantics) {
  const replica = new Replica({
    codeVersions: new CodeVersions([versionCodeOf(createMachine({}))]),
  });
  const store = Object.assign(emptyStore(logLevel), { charts: chartsWith() });
  replica.install(store);
  const [leader, route, onWarning, level] = [
    scriptedLeader(),
    vi.fn(),
    vi.fn(),
    vi.fn(() => logLevel),
  ];
  const memoryGuard = { lead: vi.fn(), reconcile: vi.fn(), reset: vi.fn() };
  const tasks = new LeaderTasks({ ...leader.leaderContext, level }, {
    replica,
    memoryGuard,
    route,
    diagnostics: Object.assign(new Diagnostics(), { onWarning }),
    workerFeed: { workers: new Map() },
    deployment: { lacksCode: false, lead: () => () => {} },
    getDigestCommand: () => undefined,
    idKeptMs: 1_000,
    isDraining: () => false,
    getMemory: () => undefined,
  } as never);
  return { ...leader, tasks, replica, store, route, onWarning, level, memoryGuard };
}

it.each([
  [false, ['flush', 'expireIds']],
  [true, []],
])('with a new message and id, a leader that has stopped (%s) proposes %j', (stops, kinds) => {
  const { tasks, store, clock, pending } = lead();
  store.receipts.add({ address: 'm/k', id: 'a', at: 0, index: 1, outcomes: [] });
  store.outbox.add(createMessage('m/a', 'm/b', 0), 0);
  tasks.reconcile();
  if (stops) tasks.stop();
  clock.advance(5_000);
  expect(pending.map(({ kind }) => kind)).toEqual(kinds);
});

it('an idle leader schedules nothing, and one with messages looks at them once in a tick', () => {
  const { tasks, store, clock, replica, onWarning } = lead();
  expect([clock.timers, clock.deferred]).toEqual([0, 0]);
  store.outbox.add(createMessage('m/a', 'm/b', 0), 0);
  replica.context.logTimeMs = 10_000;
  for (let n = 0; n < 2; n++) tasks.reconcile();
  expect(clock.deferred).toBe(1);
  expect(onWarning.mock.calls).toEqual([[{ type: 'messagesWaiting', count: 1, ms: 10_000 }]]);
});

it('a leader proposes newer semantics soon after the level rises, and then rarely', () => {
  const { leaderContext, store, clock, pending, level } = lead(newestSemantics - 1);
  const stop = adoptNewestSemantics({ ...leaderContext, level }, () => store);
  clock.advance(10);
  level.mockReturnValue(newestSemantics);
  expect([0, 20, 249, 1].map((ms) => (clock.advance(ms), pending.length))).toEqual([0, 1, 1, 2]);
  stop();
  expect(clock.timers).toBe(0);
});

it('the memory guard reaches other groups, follows the entries, and ends with the term', () => {
  const { tasks, memoryGuard, route } = lead();
  memoryGuard.lead.mock.lastCall![1]('a wait');
  tasks.reconcile();
  tasks.stop();
  expect(route.mock.lastCall![0]).toBe('a wait');
  for (const spy of Object.values(memoryGuard)) expect(spy).toHaveBeenCalledTimes(1);
});

it('a leader warns once of each outdated worker, and remembers a limited number', () => {
  onTestFinished(overrideLimits({ workersMax: 2 }));
  const { tasks, onWarning } = lead();
  for (const id of 'ababca') tasks.onHeartbeat(heartbeatOf(id, { keys: [] }));
  tasks.onHeartbeat(heartbeatOf('current'));
  expect(onWarning.mock.calls.map(([{ worker }]) => worker).join('')).toBe('abca');
});

it('a leader warns of an activity that waits, at growing intervals and without any entry', () => {
  const { tasks, store, clock, onWarning } = lead();
  putActivity(store, 1, { notBeforeMs: 5_000 });
  tasks.reconcile();
  clock.advance(125_000);
  const warning = { type: 'activityWaiting', machine: 'm', key: '1', activity: 'work' };
  expect(onWarning.mock.calls).toEqual([30_000, 60_000, 120_000].map((ms) => [{ ...warning, ms }]));
  tasks.stop();
  expect(clock.timers).toBe(0);
});

it('a step without actions defers no work', () => {
  const { tasks, clock } = lead();
  tasks.runSideEffects({ address: 'm/k', activityEvents: [], effects: [] } as never);
  expect(clock.deferred).toBe(0);
});
