import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { kvAdminCodec } from '../../../kv/service/kvAdminCodec.js';
import type { PortOutcome } from '../../redis/commandPort.js';
import { errorReply, integer } from '../../redis/protocol/reply.js';
import { slotCodec } from '../../redis/protocol/slotCodec.js';
import type { ShardVerdict } from '../shards/controlCommands.js';
import type { ShardsEvent } from '../shards/planning/nextConfiguration.js';
import { type ShardConfiguration, unplanned } from '../shards/shardConfiguration.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import { AdminClient, type AdminReply } from './adminClient.js';
import { decodePlanRequest, type PlanRequest } from './planRequests.js';
import { ShardsAdmin } from './shardsAdmin.js';
import { type GroupClient, groupPeers } from './storeAccess.js';

const plan: ShardConfiguration = {
  number: 3,
  groups: { main: ['a:1'], 'main/2': ['b:1'], 'main/3': ['c:1'] },
  ranges: [
    { first: 0, last: 99, group: 'main' },
    { first: 100, last: 16_383, group: 'main/2' },
  ],
  planner: 'main',
};
const emptyStatus: ShardStatus = { owned: [], open: [], plan, fronts: {} };
const done = (value: Uint8Array): PortOutcome => ({ type: 'done', index: 1, value });

/** Groups that respond with a status or not at all, and a record of the planner's requests. */
function setUp(statuses: Readonly<Record<string, ShardStatus>>, ...results: ShardVerdict[]) {
  const clock = new ManualClock();
  const planned: [group: string, event: ShardsEvent][] = [];
  const clientFor = (name: string): GroupClient & { close(): void } => ({
    execute(command, respond) {
      const control = slotCodec.readOrder(command) as { readonly event: ShardsEvent };
      planned.push([name, control.event]);
      const result = results.shift();
      respond(
        done(result === undefined ? errorReply('ERR s2 is too old') : slotCodec.answer(result)),
      );
    },
    query(query, respond) {
      const status = statuses[name];
      if (status === undefined) return;
      respond(done(slotCodec.isStatusQuery(query) ? slotCodec.answer(status) : integer(5)));
    },
    members: (respond) => respond(undefined),
    close: () => {},
  });
  const options = {
    plan: () => plan,
    firstGroup: 'main',
    ownGroup: 'main',
    connectionTo: clientFor,
    openAt: clientFor,
    codec: kvAdminCodec,
    clock,
  };
  const admin = new ShardsAdmin(options);
  /** Runs a change past all timeouts. Resolves with the plan's number or the error message. */
  const change = (request: PlanRequest) => {
    let result: string | number | undefined;
    admin.change(request, (error, changed) => {
      expect(result).toBeUndefined();
      result = error ?? changed!.number;
    });
    clock.advance(10_000);
    return result;
  };
  return { planned, change, clock, admin, options };
}

const move = { type: 'move', first: 0, last: 9, group: 'main/2' } as const;

describe('a change of the plan', () => {
  const allUp = { main: emptyStatus, 'main/2': emptyStatus, 'main/3': emptyStatus };

  it('is applied by the group that holds the plan', () => {
    const redirect = { verdict: 'notPlanned', reason: 'ask there', planner: 'main/3' } as const;
    const configuration = { ...plan, number: 4 };
    const { change, planned } = setUp(allUp, redirect, { verdict: 'planned', configuration });
    expect(change(move)).toBe(4);
    expect(planned).toEqual([
      ['main', move],
      ['main/3', move],
    ]);
  });

  it('fails if two groups each name the other as the planner', () => {
    const to = (planner: string) => ({ verdict: 'notPlanned', reason: 'not me', planner }) as const;
    expect(setUp(allUp, to('main/3'), to('main')).change(move)).toBe('not me');
  });

  it('is applied by another group if the planner is lost', () => {
    const configuration = { ...plan, number: 4 };
    const { change, planned } = setUp(
      { 'main/2': emptyStatus },
      { verdict: 'planned', configuration },
    );
    const lose = { type: 'lose', groups: ['main'] } as const;
    expect(change(lose)).toBe(4);
    expect(planned).toEqual([['main/2', lose]]);
  });

  it("fails with the planner's reason, or with the error of an older server", () => {
    const rejection = { verdict: 'notPlanned', reason: 'main/9 is no group here' } as const;
    const { change } = setUp(allUp, rejection);
    expect(change({ ...move, group: 'main/9' })).toBe('main/9 is no group here');
    expect(change(move)).toBe('s2 is too old');
  });

  it.each<[string, Partial<typeof allUp>, PlanRequest, RegExp]>([
    [
      'to a group without a majority',
      { main: emptyStatus },
      move,
      /^main\/2 does not answer: a majo/u,
    ],
    [
      'that passes the plan on to a silent group',
      { main: emptyStatus },
      { type: 'leave', groups: ['main'] },
      /^main\/2 does not answer: .*, since it would take over the plan$/u,
    ],
    [
      'of a migrating slot',
      {
        ...allUp,
        main: { ...emptyStatus, open: [{ move: 1, at: 0, to: 'main/3', first: 5, last: 7 }] },
      },
      move,
      /^slots 5 to 7 are migrating to main\/3; wait until that move has ended$/u,
    ],
    [
      'that takes slots from a silent group',
      { main: emptyStatus },
      { type: 'leave', groups: ['main/2'] },
      /^main\/2 does not answer.* if it is lost for good, add --accept-loss/u,
    ],
    [
      'that declares a reachable group lost',
      allUp,
      { type: 'lose', groups: ['main/2'] },
      /^main\/2 responds, so remove it without --accept-loss$/u,
    ],
    [
      'that declares a reachable group lost instead of the silent planner',
      { 'main/2': emptyStatus },
      { type: 'lose', groups: ['main/2'] },
      /^main\/2 responds/u,
    ],
    [
      'by a group that does not run',
      { main: emptyStatus },
      { type: 'join', groups: { 'main/4': ['d:1'] } },
      /^main\/4 at d:1 does not answer: start its servers first, under that name$/u,
    ],
    [
      'by a group that has slots',
      { ...allUp, 'main/4': { ...emptyStatus, owned: [{ first: 0, last: 9 }] } } as object,
      { type: 'join', groups: { 'main/4': ['d:1'] } },
      /^main\/4 at d:1 has slots already/u,
    ],
  ])('fails validation: %s', (_, statuses, event, reason) => {
    const { change, planned } = setUp(statuses as typeof allUp);
    expect(change(event)).toMatch(reason);
    expect(planned).toEqual([]);
  });

  it('leaves no timer behind', () => {
    const { admin, clock } = setUp(allUp);
    const onReport = vi.fn();
    admin.report(({ groups }) => onReport(groups.map(({ keys }) => keys)));
    expect(onReport.mock.calls).toEqual([[[5, 5, 5]]]);
    expect(clock.timers).toBe(0);
  });
});

it('accepts the events that operators may send', () => {
  for (const event of [
    { type: 'join', groups: { 'main/2': ['10.0.0.4:7101', '10.0.0.5:7101'] } },
    { type: 'join', groups: { main: ['10.0.0.4:7101'] } },
    { type: 'leave', groups: ['main/2'] },
    { type: 'move', first: 0, last: 99, group: 'main/2' },
    { type: 'lose', groups: ['main/2'] },
  ]) {
    expect(decodePlanRequest(JSON.stringify(event), 'main')).toEqual(event);
  }
});

it.each([
  ['join', /is JSON, such as/u],
  ['null', /is JSON, such as/u],
  ['{}', /^type: give join/u],
  ['{"type":"emptied","groups":["main"]}', /^type: give join/u],
  [
    '{"type":"join","groups":{"north/2":["h:1"]}}',
    /^north\/2 is not a group name of this cluster/u,
  ],
  ['{"type":"join","groups":{"main/2":["nowhere"]}}', /^main\/2: name its servers/u],
  ['{"type":"join","groups":{"main/2":[]}}', /^main\/2: name its servers/u],
  ['{"type":"join"}', /^join: groups/u],
  ['{"type":"move","first":"0","last":1,"group":"main"}', /^move: first/u],
])('reports a one-line error for %s', (text, reason) => {
  expect(decodePlanRequest(text, 'main')).toMatch(reason);
});

it.each([
  ['main/2', emptyStatus, 'the cluster has another main/2'],
  ['main/3', undefined, 'the cluster has another main/3'],
  ['main/4', { ...emptyStatus, plan: { ...plan, number: 9 } }, 'belongs to another cluster'],
])('a foreign group cannot join as %s', (name, status, error) => {
  const { change, planned } = setUp({ main: emptyStatus, ...(status && { [name]: status }) });
  expect(change({ type: 'join', groups: { [name]: ['d:1'] } })).toContain(error);
  expect(planned).toEqual([]);
});

describe('a join', () => {
  const join = { type: 'join', groups: { 'main/4': ['d:1'] } } as const;
  const newStatus = { ...emptyStatus, plan: unplanned };
  const withMembers =
    (open: ReturnType<typeof setUp>['options']['openAt'], founding: string): typeof open =>
    (name) => ({
      ...open(name),
      members: (respond) =>
        respond({ founding, members: [{ role: 'voter', address: 'a:1' }] } as never),
    });

  it.each([
    ['main', 'main does not answer'],
    ['main/5', 'main/5 does not answer'],
    ['main/4', 'main/4, which has not joined yet'],
  ])('is refused by a process of %s that finds no plan', (ownGroup, error) => {
    const { change, planned, options } = setUp({ 'main/4': newStatus });
    Object.assign(options, { ownGroup, plan: () => unplanned });
    expect(change(join)).toContain(error);
    expect(planned).toEqual([]);
  });

  it('is refused while the group is still giving its slots away', () => {
    const leaving = { ...emptyStatus, owned: [{ first: 0, last: 9 }] };
    const { change, planned, options } = setUp({ main: emptyStatus, 'main/4': leaving });
    options.plan = () => ({ ...plan, leaving: join.groups });
    expect(change(join)).toContain('main/4 is being removed');
    expect(planned).toEqual([]);
  });

  it("that creates the plan includes the first group's addresses", () => {
    const { change, planned, options } = setUp({ main: newStatus, 'main/4': newStatus });
    options.plan = () => unplanned;
    options.connectionTo = withMembers(options.connectionTo, 'north');
    change(join);
    expect(planned).toEqual([['main', { ...join, groups: { main: ['a:1'], ...join.groups } }]]);
  });

  it("first records the first group's addresses, and continues if that fails", () => {
    const { change, planned, options } = setUp({ main: emptyStatus, 'main/4': newStatus });
    options.plan = () => ({ ...plan, groups: { ...plan.groups, main: [] } });
    options.connectionTo = withMembers(options.connectionTo, 'north');
    change(join);
    expect(planned.map(([, event]) => event)).toEqual([
      { type: 'locate', groups: { main: ['a:1'] } },
      join,
    ]);
  });

  it.each([
    ['north', 'main/2 has joined already'],
    ['south', 'the cluster has another main/2, at b:1'],
  ])('of a member at an address with the founding %s ends with "%s"', (founding, error) => {
    const verdict = { verdict: 'notPlanned', reason: 'main/2 has joined already' } as const;
    const { change, options } = setUp({ main: emptyStatus, 'main/2': emptyStatus }, verdict);
    options.connectionTo = withMembers(options.connectionTo, 'north');
    options.openAt = withMembers(options.openAt, founding);
    expect(change({ type: 'join', groups: { 'main/2': ['d:1'] } })).toBe(error);
  });
});

it('sets no rate limit while a group cannot report the sizes of its slots', () => {
  const { change, planned, options } = setUp({ main: emptyStatus });
  options.codec = { ...kvAdminCodec, readSizes: () => undefined };
  expect(change({ type: 'limit', bytesPerSecond: 1e6 })).toContain('without rate limits');
  expect(planned).toEqual([]);
});

describe('an administrative command', () => {
  const owning = (n: number) => ({ ...emptyStatus, owned: plan.ranges.slice(n, n + 1) });
  const statuses = { main: owning(0), 'main/2': owning(1), 'main/3': emptyStatus };

  /** Runs a command past all timeouts. Returns its error or its result, of which there is one. */
  function run(
    { admin, clock }: ReturnType<typeof setUp>,
    name: 'plan' | 'preview' | 'groups',
    request?: object,
  ) {
    const onEnd = vi.fn();
    if (name === 'groups') admin.commands.groups(onEnd);
    else admin.commands[name](JSON.stringify(request), onEnd);
    clock.advance(20_000);
    expect(onEnd).toHaveBeenCalledOnce();
    return onEnd.mock.lastCall![0] ?? onEnd.mock.lastCall![1];
  }

  function override({ options }: ReturnType<typeof setUp>, methods: Partial<GroupClient>) {
    const { openAt } = options;
    options.connectionTo = options.openAt = (name) => ({ ...openAt(name), ...methods });
  }

  it.each([
    [[{ keys: 2, bytes: 30 }], { keys: 2, bytes: 30 }],
    [undefined, { keys: null, bytes: null }],
  ])('previews a move with the sizes %j, and changes nothing', (sizes, measured) => {
    const stage = setUp(statuses);
    stage.options.codec = { ...kvAdminCodec, readSizes: () => sizes };
    expect(run(stage, 'preview', move).moves).toEqual([
      {
        from: 'main',
        to: 'main/2',
        slots: 10,
        ranges: [{ first: 0, last: 9 }],
        isLost: false,
        ...measured,
      },
    ]);
    expect(run(stage, 'preview', { ...move, group: 'main' }).moves).toEqual([]);
    expect(stage.planned).toEqual([]);
  });

  it('previews the slots of a lost group as lost', () => {
    const { moves } = run(setUp({ main: owning(0), 'main/3': emptyStatus }), 'preview', {
      type: 'lose',
      groups: ['main/2'],
    });
    expect(moves[0]).toMatchObject({ from: 'main/2', keys: null, isLost: true });
  });

  it.each(['plan', 'preview'] as const)(
    '`%s` refuses a malformed change, and any while the planner is down',
    (name) => {
      const stage = setUp({ 'main/2': owning(1), 'main/3': emptyStatus });
      expect(run(stage, name, { type: 'move' })).toContain('first');
      expect(run(stage, name, { type: 'limit', bytesPerSecond: 1_000_000 })).toContain(
        'since it holds the plan',
      );
      expect(stage.planned).toEqual([]);
    },
  );

  it.each(['unknown', 'notDone'] as const)(
    'says whether the plan may have changed (%s)',
    (type) => {
      const stage = setUp(statuses);
      override(stage, { execute: (_, respond) => respond({ type, reason: 'no leader' }) });
      expect(run(stage, 'plan', move).includes('may or may not')).toBe(type === 'unknown');
      expect(run(setUp(statuses, { verdict: 'recorded' }), 'plan', move)).toBe(
        'main returned no plan',
      );
    },
  );

  it.each([
    ['status', 'notDone', 'start its servers'],
    ['count', 'notDone', 'start its servers'],
    ['status', 'error', 'another service'],
    ['count', 'error', 'another service'],
  ])('lets no group join whose %s ends with %s', (failing, ending, problem) => {
    const stage = setUp({ ...statuses, 'main/4': { ...emptyStatus, plan: unplanned } });
    const [client, close] = [stage.options.openAt('main/4'), vi.fn()];
    const failure =
      ending === 'error' ? done(errorReply('ERR')) : ({ type: 'notDone', reason: '' } as const);
    stage.options.openAt = () => ({
      ...client,
      close,
      query: (query, respond) =>
        slotCodec.isStatusQuery(query) === (failing === 'status')
          ? respond(failure)
          : client.query(query, respond),
    });
    expect(run(stage, 'plan', { type: 'join', groups: { 'main/4': ['d:1'] } })).toContain(problem);
    expect([stage.planned, close.mock.calls]).toEqual([[], [[]]]);
  });

  it('lists the servers of groups with a leader, without one, and without any response', () => {
    const newer = { ...plan, number: 4, emptied: { main: 1, 'main/9': 1 } };
    const stage = setUp({ main: { ...emptyStatus, plan: newer, fronts: { s1: 'a:2' } } });
    const [{ openAt }, close] = [stage.options, vi.fn()];
    stage.options.connectionTo = stage.options.openAt = (name) => ({
      ...openAt(name),
      close,
      members(respond) {
        const members = [{ id: 's1', address: plan.groups[name]![0] }];
        if (name !== 'main/3') respond({ members, fronts: { s1: 'b:2' }, founding: 's1' } as never);
      },
    });
    expect(run(stage, 'groups')).toEqual({
      groups: [
        { name: 'main', founding: 's1', servers: [{ id: 's1', address: 'a:1', front: 'a:2' }] },
        { name: 'main/2', founding: 's1', servers: [{ id: 's1', address: 'b:1', front: 'b:2' }] },
        { name: 'main/3', founding: null, servers: [{ id: null, address: 'c:1', front: null }] },
      ],
      left: ['main/9'],
    });
    expect(close).toHaveBeenCalledTimes(2);
    stage.options.plan = () => unplanned;
    expect(run(stage, 'groups')).toEqual({ groups: [], left: [] });
  });
});

describe('the client of the administrative commands', () => {
  const report = (fields: object = {}): AdminReply => ({
    type: 'json',
    text: JSON.stringify({
      plan: 0,
      groups: [{ name: 'main', founding: 's1', slots: 1, ...fields }],
    }),
  });

  it.each<[AdminReply, string]>([
    [{ type: 'error', text: 'ERR unknown command' }, 'upgrade it first'],
    [{ type: 'error', text: 'ERR no password' }, 'no password'],
    [{ type: 'silent', text: 'timed out' }, 'timed out'],
    [{ type: 'json', text: 'OK' }, 'not a raftchart server'],
  ])('explains the reply %j', (reply, problem) => {
    const onEnd = vi.fn();
    new AdminClient(['a:1'], (_address, _command, _ms, respond) => respond(reply)).fetchReport(
      onEnd,
    );
    expect(onEnd.mock.calls).toEqual([[expect.stringContaining(problem)]]);
  });

  it('prefers the report of a group that has not joined to an error', () => {
    const onEnd = vi.fn();
    new AdminClient(['a:1', 'b:1'], (address, _command, _ms, respond) =>
      respond(address === 'a:1' ? { type: 'silent', text: 'down' } : report({ slots: 0 })),
    ).fetchReport(onEnd);
    expect(onEnd.mock.calls).toMatchObject([[{ plan: 0 }]]);
  });

  it('moves on to a learned address that is usable, of this cluster, and has joined', () => {
    const replies: Record<string, AdminReply> = {
      '127.0.0.1:1': report(),
      nonsense: report(),
      'foreign:1': report({ founding: 't1' }),
      'new:1': report({ slots: 0 }),
      'b:1': report(),
      'c:1': report(),
    };
    replies['a:1'] = report({ fronts: Object.keys(replies) });
    const [asked, onEnd] = [[] as string[], vi.fn()];
    const client = new AdminClient(['a:1'], (address, _command, _ms, respond) => {
      asked.push(address);
      respond(replies[address]!);
    });
    client.fetchReport(onEnd);
    replies['a:1'] = { type: 'silent', text: 'down' };
    client.fetchReport(onEnd);
    client.request([], onEnd);
    expect([asked.at(-1), onEnd.mock.calls.length]).toEqual(['b:1', 3]);
  });
});

it('a report ignores the late response of a group that has left', () => {
  const { admin, options } = setUp({
    'main/2': { ...emptyStatus, plan: { ...plan, number: 4, groups: { 'main/2': [] } } },
    main: { ...emptyStatus, plan: { ...plan, number: 5, groups: { 'main/4': [] } } },
  });
  const [{ openAt }, pending, onReport] = [options, [] as (() => void)[], vi.fn()];
  const open = vi.fn((name: string) => ({
    ...openAt(name),
    members: (respond: (report: undefined) => void) => pending.push(() => respond(undefined)),
  }));
  options.connectionTo = options.openAt = open;
  admin.report(onReport);
  for (const respond of pending.toReversed()) respond();
  expect([open.mock.calls.length, onReport.mock.calls.length]).toEqual([3, 1]);
});

it('a report does not ask a slow group again when another one responds', () => {
  const { admin, options } = setUp({ 'main/3': emptyStatus });
  const connectionTo = vi.spyOn(options, 'connectionTo');
  admin.report(() => {});
  expect(connectionTo.mock.calls.flat()).toEqual(Object.keys(plan.groups));
});

it("the end of a transaction returns the peer's result", () => {
  const [execute, onEnd, result] = [vi.fn(), vi.fn(), { verdict: 'ended', answers: [] } as const];
  const end = { order: 'end', from: 'a', transaction: 1, floor: 0, isDone: false } as const;
  groupPeers(slotCodec, () => ({ execute, query() {} })).endTransaction('b', end, onEnd);
  execute.mock.lastCall![1](done(slotCodec.transactions!.answer(result)));
  expect(onEnd.mock.calls).toEqual([[result]]);
});

it("a member that joins again at its own address gets the planner's error", () => {
  const verdict = { verdict: 'notPlanned', reason: 'main/2 has joined already' } as const;
  const { change } = setUp({ main: emptyStatus }, verdict);
  expect(change({ type: 'join', groups: { 'main/2': ['b:1'] } })).toBe(verdict.reason);
});
