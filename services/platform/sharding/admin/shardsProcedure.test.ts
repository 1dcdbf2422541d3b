import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { planErrors } from '../shards/planErrors.js';
import { AdminClient, type AdminReply } from './adminClient.js';
import type { PlanRequest } from './planRequests.js';
import { type ProcedureOutcome, ShardsProcedure } from './shardsProcedure.js';
import { hasTakenEffect, isStillPlanned } from './shardsProgress.js';
import type { ShardGroupReport, ShardsReport } from './shardsReport.js';

const lastSlot = 16_383;
const move: PlanRequest = { type: 'move', first: 0, last: 99, group: 'main/2' };

/** A cluster in which main/2 owns the first `owned` slots, and is assigned the first `planned`. */
function cluster(
  owned: number,
  planned: number,
  second: Partial<ShardGroupReport> = {},
): ShardsReport {
  const below = (count: number) => (count === 0 ? [] : [{ first: 0, last: count - 1 }]);
  const common = {
    servers: [],
    leaderId: 's1',
    error: null,
    isLeaving: false,
    keys: 0,
    waiting: [],
  };
  const main: ShardGroupReport = {
    ...common,
    name: 'main',
    fronts: ['a:1'],
    founding: 'north',
    slots: lastSlot + 1 - owned,
    ranges: [{ first: owned, last: lastSlot }],
    slotsPlanned: lastSlot + 1 - planned,
    rangesPlanned: [{ first: planned, last: lastSlot }],
    leaving: planned > owned ? [{ to: 'main/2', slots: planned - owned, now: 1 }] : [],
  };
  const other: ShardGroupReport = {
    ...common,
    name: 'main/2',
    fronts: ['b:1'],
    slots: owned,
    ranges: below(owned),
    slotsPlanned: planned,
    rangesPlanned: below(planned),
    leaving: [],
    ...second,
  };
  return { plan: planned === 0 ? 1 : 2, groups: [main, other], left: [] };
}

const silentGroup = { error: 'main/2 does not answer', slots: null, ranges: [] };
const json = (value: object): AdminReply => ({ type: 'json', text: JSON.stringify(value) });
const silent: AdminReply = { type: 'silent', text: 'no server' };

interface Processes {
  /** Returns the report of the process at `address`, or undefined if that process is down. */
  report(address: string, nowMs: number, planCount: number): ShardsReport | undefined;
  plan?(planCount: number): AdminReply;
}

/** Runs a procedure against scripted processes, starting at `a:1`. */
// oxlint-disable-next-line typescript/unbound-method -- these are plain functions
function run(request: PlanRequest, { report, plan = () => json({ number: 2 }) }: Processes) {
  const clock = new ManualClock();
  const startMs = clock.monotonicMs();
  const outcomes: ProcedureOutcome[] = [];
  let planCount = 0;
  const client = new AdminClient(['a:1'], (address, [, name], _timeoutMs, done) => {
    const current = report(address, clock.monotonicMs() - startMs, planCount);
    const reply = name === 'PLAN' ? plan(planCount++) : current && json(current);
    clock.schedule(1, () => done(reply ?? silent));
  });
  // oxlint-disable-next-line no-new
  new ShardsProcedure(request, { client, clock, slotCount: 16_384 }, (outcome) =>
    outcomes.push(outcome),
  );
  for (let step = 0; step < 3_000 && clock.timers > 0; step++) clock.advance(100);
  expect(outcomes).toHaveLength(1);
  expect(clock.timers).toBe(0);
  return { ...outcomes[0]!, planCount };
}

describe('a change is done', () => {
  it('when the slots have arrived, however long that takes', () => {
    const report: Processes['report'] = (_, nowMs, planCount) =>
      planCount === 0 ? cluster(0, 0) : cluster(Math.min(100, Math.floor(nowMs / 1_500)), 100);
    expect(run(move, { report })).toMatchObject({ type: 'done', wasDone: false, planCount: 1 });
  });

  it('at once if it is repeated, even while an unrelated group is down', () => {
    const finished = cluster(100, 100);
    const third = { ...finished.groups[1]!, ...silentGroup, name: 'main/3', rangesPlanned: [] };
    const report = () => ({ ...finished, groups: [...finished.groups, third] });
    expect(run(move, { report })).toMatchObject({ type: 'done', wasDone: true, planCount: 0 });
  });

  it('at another process, if the named one dies before it replies', () => {
    const report: Processes['report'] = (address, _, planCount) => {
      if (planCount === 0) return cluster(0, 0);
      return address === 'b:1' ? cluster(100, 100) : undefined;
    };
    expect(run(move, { report, plan: () => silent })).toMatchObject({ type: 'done', planCount: 1 });
  });

  it("after a retry, if the planner's leader dies", () => {
    const report: Processes['report'] = (_, __, planCount) =>
      planCount < 2 ? cluster(0, 0) : cluster(100, 100);
    const error = { type: 'error', text: 'ERR cannot reach main, which holds the plan' } as const;
    const plan = (planCount: number) => (planCount === 0 ? error : json({ number: 2 }));
    expect(run(move, { report, plan })).toMatchObject({ type: 'done', planCount: 2 });
  });
});

it('gives up a group that died while it was leaving', () => {
  const leaving = cluster(0, 0, { ...silentGroup, isLeaving: true });
  const lost = { plan: 2, groups: [leaving.groups[0]!], left: ['main/2'] };
  const report: Processes['report'] = (_, __, planCount) => (planCount === 0 ? leaving : lost);
  const request = { type: 'lose', groups: ['main/2'] } as const;
  expect(run(request, { report })).toMatchObject({ type: 'done', planCount: 1 });
});

const paused = cluster(10, 100);
const pausedMoves = [{ to: 'main/2', slots: 90, now: 0, paused: 'main/2 is full' }];
const foreign = cluster(100, 100);

it.each<[string, (address: string) => ShardsReport | undefined, string, RegExp]>([
  ['all processes die', () => undefined, 'undecided', /^the change is accepted, but its progress/u],
  [
    "another cluster has a dead process's address",
    (address) =>
      address === 'b:1'
        ? { ...foreign, groups: foreign.groups.map((it) => ({ ...it, founding: 'south' })) }
        : undefined,
    'undecided',
    /its progress is unknown/u,
  ],
  [
    'the destination dies',
    () => cluster(10, 100, silentGroup),
    'undecided',
    /main\/2 does not answer; .*"raftchart shards remove main\/2 --accept-loss"$/u,
  ],
  [
    'the destination is full',
    () => ({
      ...paused,
      groups: paused.groups.with(0, { ...paused.groups[0]!, leaving: pausedMoves }),
    }),
    'undecided',
    /cannot continue: main\/2 is full; raise --maxmemory/u,
  ],
  ['nothing moves', () => cluster(10, 100), 'undecided', /^no slot has moved for 60 s/u],
  [
    'it is cancelled',
    () => ({ ...cluster(10, 10), plan: 3, cancelled: 3 }),
    'failed',
    /cancelled/u,
  ],
  ['it is replaced', () => ({ ...cluster(10, 10), plan: 3 }), 'failed', /^a later change/u],
])('an accepted change ends if %s', (_, reportAfter, type, message) => {
  const report: Processes['report'] = (address, __, planCount) =>
    planCount === 0 ? cluster(0, 0) : reportAfter(address);
  expect(run(move, { report })).toMatchObject({ type, message: expect.stringMatching(message) });
});

it.each<[AdminReply, string, RegExp]>([
  [{ type: 'error', text: 'ERR main/2 is no group here' }, 'failed', /^main\/2 is no group here$/u],
  [silent, 'undecided', /^it is unknown whether the change was accepted: no server/u],
])('a change that is not accepted ends: %j', (reply, type, message) => {
  const outcome = run(move, { report: () => cluster(0, 0), plan: () => reply });
  expect(outcome).toMatchObject({ type, message: expect.stringMatching(message) });
});

it.each([
  [0, 'interrupted; the change was not submitted'],
  [1, 'interrupted; the change may have been submitted'],
])('an interruption after %i replies says "%s"', (replyCount, message) => {
  const client = { fetchReport: vi.fn(), request: vi.fn() };
  const [clock, done] = [new ManualClock(), vi.fn()];
  const procedure = new ShardsProcedure(move, { client, clock, slotCount: 16_384 }, done);
  const reply = () => client.fetchReport.mock.calls[0]![0](cluster(0, 0));
  if (replyCount > 0) reply();
  procedure.interrupt();
  if (replyCount === 0) reply();
  expect(done.mock.calls).toEqual([[{ type: 'undecided', message }]]);
  expect(client.request).toHaveBeenCalledTimes(replyCount);
});

it('a join of a member under another spelling of its address was already done', () => {
  const outcome = run(
    { type: 'join', groups: { 'main/2': ['alias:1'] } },
    {
      report: () => cluster(100, 100, { servers: ['b:1'] }),
      plan: () => ({ type: 'error', text: 'ERR main/2 has joined already' }),
    },
  );
  expect(outcome).toMatchObject({ type: 'done', wasDone: true, planCount: 1 });
});

it.each([
  ['all processes are', undefined, 9_000, 'done'],
  ['all processes are', undefined, 12_000, 'undecided'],
  ['the destination is', cluster(10, 100, silentGroup), 9_000, 'done'],
  ['the destination is', cluster(10, 100, silentGroup), 12_000, 'undecided'],
])('a change waits ten seconds while %s down (%#)', (_, meanwhile, downMs, type) => {
  const report: Processes['report'] = (__, nowMs, planCount) => {
    if (planCount === 0) return cluster(0, 0);
    return nowMs < downMs ? meanwhile : cluster(100, 100);
  };
  expect(run(move, { report }).type).toBe(type);
});

it.each<[AdminReply, boolean]>([
  [silent, true],
  [{ type: 'error', text: `ERR ${planErrors.needsUpgrade('main')}` }, true],
  [{ type: 'error', text: `ERR ${planErrors.groupUnreachable('main/2')}` }, false],
])('after the reply %j, a change is submitted again: %s', (reply, isRepeated) => {
  expect(run(move, { report: () => cluster(0, 0), plan: () => reply }).planCount > 1).toBe(
    isRepeated,
  );
});

it('a change fails if no process has ever responded', () => {
  expect(run(move, { report: () => undefined })).toMatchObject({ type: 'failed', planCount: 0 });
});

it('a rejected change is done if another operator has made it meanwhile', () => {
  const report: Processes['report'] = (_, __, count) => cluster(100 * count, 100 * count);
  expect(run(move, { report, plan: () => ({ type: 'error', text: 'ERR assigned' }) }).type).toBe(
    'done',
  );
});

it('an accepted change that is interrupted twice ends once', () => {
  const client = { fetchReport: vi.fn((respond) => respond(cluster(10, 100))), request: vi.fn() };
  const [clock, done] = [new ManualClock(), vi.fn()];
  const procedure = new ShardsProcedure(move, { client, clock, slotCount: 16_384 }, done);
  procedure.interrupt();
  procedure.interrupt();
  expect([done.mock.calls, clock.timers]).toMatchObject([[[{ type: 'undecided' }]], 0]);
});

it('a join or a rebalance takes effect once the source has ended its moves', () => {
  const join = { type: 'join', groups: { 'main/2': [] } } as const;
  const reports = [
    cluster(10, 100),
    cluster(10, 100, { ranges: [{ first: 0, last: 99 }] }),
    cluster(100, 100),
  ];
  for (const request of [join, { type: 'rebalance' } as const])
    expect(reports.map((it) => hasTakenEffect(it, request, 16_384))).toEqual([false, false, true]);
  expect(isStillPlanned(cluster(0, 0, { isLeaving: true }), join)).toBe(false);
});

describe('a procedure', () => {
  const stalled = cluster(10, 100);
  const down = (owned: number) => cluster(owned, 100, silentGroup);

  function start(first: ShardsReport) {
    const client = { fetchReport: vi.fn(), request: vi.fn() };
    const [clock, done, onProgress] = [new ManualClock(), vi.fn(), vi.fn()];
    const procedure = new ShardsProcedure(
      move,
      { client, clock, slotCount: 16_384, onProgress },
      done,
    );
    /** Responds to the pending poll, and returns the outcome if there is one. */
    const reportAfter = (ms: number, report: ShardsReport | string) => {
      clock.advance(ms);
      client.fetchReport.mock.calls.pop()![0](report);
      return done.mock.lastCall?.[0];
    };
    const reply = (it: AdminReply) => client.request.mock.lastCall![1](it);
    reportAfter(0, first);
    return { procedure, clock, done, onProgress, reportAfter, reply };
  }

  it.each([
    ['without a report', 10_000, stalled, 'down'],
    ['with a silent group', 10_000, down(10), down(10)],
    ['without progress', 60_000, stalled, stalled],
  ])('gives up %s after exactly %i ms', (_, ms, first, later) => {
    const types = [ms - 1, ms].map((waitMs) => start(first).reportAfter(waitMs, later)?.type);
    expect(types).toEqual([undefined, 'undecided']);
  });

  it('keeps waiting with a silent group if slots have arrived, or can move without it', () => {
    const third = { ...down(0).groups[1]!, name: 'main/3' };
    const unrelated = { ...stalled, groups: [...stalled.groups, third] };
    expect(start(down(10)).reportAfter(10_000, down(11))).toBeUndefined();
    expect(start(unrelated).reportAfter(10_000, unrelated)).toBeUndefined();
  });

  it('waits for a change that the latest cancellation has kept, and shows its progress', () => {
    const { reportAfter, onProgress } = start({ ...stalled, cancelled: stalled.plan });
    expect(reportAfter(200, cluster(100, 100))).toMatchObject({ type: 'done', wasDone: false });
    expect(onProgress).toHaveBeenCalledOnce();
  });

  it('submits no more after ten seconds', () => {
    const { clock, reply, reportAfter } = start(cluster(0, 0));
    clock.advance(10_000);
    reply(silent);
    expect(reportAfter(200, cluster(0, 0))?.type).toBe('undecided');
  });

  it('fails without a further report if a group is unreachable', () => {
    const { reply, done } = start(cluster(0, 0));
    reply({ type: 'error', text: planErrors.groupUnreachable('main/2') });
    expect(done.mock.calls).toMatchObject([[{ type: 'failed' }]]);
  });

  it('ignores a reply after an interruption', () => {
    const { procedure, clock, reply } = start(cluster(0, 0));
    procedure.interrupt();
    reply(silent);
    expect(clock.timers).toBe(0);
  });
});

it('a join has not taken effect while the new group is silent', () => {
  const join = { type: 'join', groups: { 'main/2': [] } } as const;
  expect(hasTakenEffect(cluster(100, 100, silentGroup), join, 16_384)).toBe(false);
});
