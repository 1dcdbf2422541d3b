import { describe, expect, it } from 'vitest';
import type { Operation } from '../../../../sim/run.js';
import { benign } from '../../../../sim/schedule.js';
import type { Incident, IncidentKind } from '../../../../sim/timeline.js';
import { play } from '../../../search/play.js';
import { findUnexplained } from './causeLaws.js';
import { Causes, type RunSetup } from './causes.js';

const voters = [['s1', 's2', 's3']];
const setup = { servers: 3, groups: ['a', 'b'] };

function incident(kind: IncidentKind, fromMs: number, untilMs: number, fields = {}): Incident {
  return { kind, group: 'a', fromMs, untilMs, ...fields } as Incident;
}

const fault = (kind: string, server: number, fromMs: number, untilMs: number, group = 'a') =>
  incident('fault', fromMs, untilMs, { fault: { kind }, server, group });
const leader = (server: number, term: number, fromMs: number, untilMs = Infinity, group = 'a') =>
  incident('leadership', fromMs, untilMs, { server, term, voters, group });

const steady = [leader(0, 2, 0)];
const failover = [
  leader(0, 2, 0, 5_000),
  incident('down', 5_000, 5_100, { server: 0 }),
  leader(1, 3, 5_300),
];

type Row = readonly [name: string, isCause: boolean, incidents: readonly Incident[]];

function checkRows(
  law: string,
  disruption: readonly Incident[],
  history: readonly object[],
  rows: readonly Row[],
  limits: Partial<RunSetup> = {},
): void {
  it.each(rows)('is explained by %s: %s', (_name, isCause, incidents) => {
    const all = [leader(0, 2, 0, Infinity, 'b'), ...disruption, ...incidents];
    const found = findUnexplained({ ...setup, ...limits }, all, history as Operation[]);
    expect(found.map((violation) => violation.law)).toEqual(isCause ? [] : [law]);
  });
}

describe('an election', () => {
  const candidacy = incident('candidacy', 5_000, 5_003, { server: 1, term: 3 });
  checkRows(
    'Elections Have Causes',
    [...steady, candidacy],
    [],
    [
      ['a paused leader', true, [fault('pause', 0, 4_700, 5_100)]],
      ['two deaf followers', true, [1, 2].map((n) => fault('deafen', n, 4_700, 5_100))],
      ['a paused follower', false, [fault('pause', 1, 4_700, 5_000)]],
      ['a brief pause', false, [fault('pause', 0, 4_950, 4_975)]],
      ['a pause long ago', false, [fault('pause', 0, 3_000, 3_400)]],
      ['a pause in another group', false, [fault('pause', 0, 4_700, 5_100, 'b')]],
      ['a wrong wall clock', false, [fault('clockJump', 0, 4_700, 5_100)]],
      ['a long write', true, [incident('busyDisk', 4_700, 5_100, { server: 0 })]],
      ['a short write', false, [incident('busyDisk', 4_950, 4_975, { server: 0 })]],
    ],
    { slowDisksMs: [1], segmentRecordsMax: 1 },
  );
});

describe('a proposal that ends as unknown while the group has no leader', () => {
  const without = (id: string) => [voters[0]!.filter((voter) => voter !== id)];
  const ledWithout = (id: string, fromMs: number, untilMs: number) =>
    incident('leadership', fromMs, untilMs, { server: 0, term: 2, voters: without(id) });
  checkRows(
    'Failures Have Causes',
    [incident('proposal', 5_150, 5_150, { server: 2, operation: 0 })],
    [{ called: 5_150, returned: 5_200, outcome: 'unknown' }],
    [
      ['the removal of its server', true, [ledWithout('s3', 0, 5_000)]],
      ['the removal of another server', false, [ledWithout('s2', 0, 5_000)]],
      ['having joined late', false, [ledWithout('s3', 0, 1_000), leader(0, 2, 1_000, 5_000)]],
    ],
    { groups: undefined },
  );
});

const write = {
  input: 'INCR n',
  commands: [['INCR', 'n']],
  watches: [],
  connection: 1,
  called: 4_990,
  returned: 5_400,
};
const connection = (untilMs: number) =>
  incident('connection', 0, untilMs, { process: 2, connection: 1 });
const portFault = (process: number, outcome: string) =>
  incident('portFault', 5_399, 5_399, { process, outcome });

const snapshot = (group: string) => incident('snapshot', 5_390, 5_390, { server: 2, group });

describe('a Redis write that is told that its outcome is unknown', () => {
  checkRows(
    'Disconnects Have Causes',
    [...failover, connection(Infinity)],
    [{ ...write, outcome: 'unknown', wasToldUnknown: true }],
    [
      ['a change of leader alone', false, []],
      ['a snapshot of its group', true, [snapshot('a')]],
      ['a snapshot of another group', false, [snapshot('b')]],
      ['a failed call in its process', true, [portFault(2, 'unknown')]],
      ['a failed call in another process', false, [portFault(1, 'unknown')]],
    ],
  );
});

describe('a Redis write that loses its connection', () => {
  checkRows(
    'Disconnects Have Causes',
    [...failover, connection(5_400)],
    [{ ...write, outcome: 'unknown' }],
    [
      ['a change of leader alone', false, []],
      ['its own abort', true, [incident('abort', 5_400, 5_400, { connection: 1 })]],
      ['a snapshot of its group', false, [snapshot('a')]],
      ['a failed call in its process', false, [portFault(2, 'unknown')]],
      ['an eviction', true, [incident('eviction', 5_400, 5_400, { process: 2 })]],
      ['an earlier eviction', false, [incident('eviction', 5_000, 5_000, { process: 2 })]],
      ['an eviction elsewhere', false, [incident('eviction', 5_400, 5_400, { process: 1 })]],
    ],
    { clientBytes: 6_000 },
  );
});

describe('a refused Redis write', () => {
  const refused = { ...write, outcome: 'notDone', output: { error: 'CLUSTERDOWN' } };
  checkRows(
    'Failures Have Causes',
    [...steady, connection(Infinity)],
    [refused],
    [
      ['a failed call', true, [portFault(2, 'notDone')]],
      ['missing addresses', true, [incident('noAddresses', 4_900, 5_000)]],
      ['addresses that were restored', false, [incident('noAddresses', 1_000, 2_000)]],
      ['an earlier fault', false, [fault('isolate', 2, 1_000, 2_000)]],
    ],
  );
});

describe('a slow Redis write', () => {
  const status = (atMs: number, fields = {}) =>
    incident('shards', atMs, atMs, { owned: [], moving: [], ...fields });
  const repair = (atMs: number) => [status(atMs, { isRecovering: true }), status(atMs + 1_200)];
  checkRows(
    'Delays Have Causes',
    [...steady, connection(Infinity)],
    [{ ...write, returned: 6_300 }],
    [
      ['a repair', true, repair(5_000)],
      ['an earlier repair', false, repair(2_000)],
      ['a move', false, [status(5_000, { moving: [{ first: 0, last: 16_383, to: 'b' }] })]],
    ],
  );
});

it.each([
  ['BRPOP q 2', 2_010, []],
  ['BRPOP q 2', 1_900, ['Failures Have Causes']],
  ['BRPOP q 2', 4_000, ['Delays Have Causes']],
  ['BRPOP q 0', 4_000, ['Failures Have Causes']],
  ['XREAD BLOCK 50 STREAMS s $', 51, []],
  ['XREAD BLOCK 50 STREAMS s $', 5, ['Failures Have Causes']],
])('%s with nil after %i ms violates %j', (input, ms, laws) => {
  const history: object[] = [
    { ...write, commands: [input.split(' ')], returned: write.called + ms, output: null },
  ];
  const found = findUnexplained(
    { servers: 3, groups: ['a'] },
    [...steady, connection(Infinity)],
    history as Operation[],
  );
  expect(found.map(({ law }) => law)).toEqual(laws);
});

it.each([
  [500, false, []],
  [3_000, true, []],
  [6_000, false, []],
  [6_000, true, [fault('isolate', 2, 1_500, 5_000)]],
])(
  'a server that was full from 1 to 2 s explains a refusal at %i ms: %s',
  (ms, isCause, faults) => {
    const causes = new Causes({ servers: 3, groups: ['a'] }, [...steady, ...faults]);
    const full = { fromMs: 1_000, untilMs: 2_000 };
    expect(causes.mayBeRemembered([full], { fromMs: ms, untilMs: ms })).toBe(isCause);
  },
);

const call = (untilMs: number, cause: string) =>
  incident('call', 5_000, untilMs, { timeoutMs: 1_500, outcome: 'unknown', cause });

describe('an expired session', () => {
  checkRows(
    'Failures Have Causes',
    [call(5_010, 'sessionExpired')],
    [],
    [
      ['a jump of a clock', true, [...steady, fault('clockJump', 0, 4_000, 4_500)]],
      ['a change of leader', false, failover],
    ],
  );
});

describe('a timeout in a session', () => {
  checkRows(
    'Delays Have Causes',
    [call(6_500, 'timeout')],
    [],
    [
      ['a stalled disk', true, [...steady, fault('stallDisk', 0, 4_900, 6_400)]],
      ['one in another group', false, [...steady, fault('stallDisk', 0, 4_900, 6_400, 'b')]],
      ['a short failover', false, failover],
      ['a backlog', true, [...steady, incident('backlog', 4_900, 6_400)]],
      ['an earlier backlog', false, [...steady, incident('backlog', 3_000, 4_000)]],
    ],
    { clients: { requestsInFlightMax: 1 } },
  );
});

describe('a repeated activity', () => {
  const attempts = (first: object, term: number) => [
    incident('attempt', 4_990, 4_990, { number: 1, term: 2, durationMs: 50, ...first }),
    incident('attempt', 5_400, 5_400, { number: 2, term }),
  ];
  const crash = (worker: string) => incident('workerFault', 5_000, Infinity, { worker });
  checkRows(
    'Repeats Have Causes',
    [],
    [],
    [
      ['nothing', false, attempts({}, 2)],
      ['its failure', true, attempts({ durationMs: Infinity }, 2)],
      ['a new leader', true, attempts({}, 3)],
      ['a new leader, on a worker', false, attempts({ worker: 'w1' }, 3)],
      ['a crash of its worker', true, [...attempts({ worker: 'w1' }, 2), crash('w1')]],
      ['a crash of another worker', false, [...attempts({ worker: 'w1' }, 2), crash('w2')]],
    ],
  );
});

it('a run records the server and the time at which a triggered fault strikes', () => {
  const window = {
    at: 0,
    when: 'answerer',
    dur: 900,
    fault: { kind: 'isolate', server: 'leader' },
  } as const;
  const schedule = {
    ...benign(3, 2_000),
    windows: [window],
    load: [{ at: 1_000, client: 0, command: 1 }],
  };
  const { incidents = [], history } = play({ schedule, seed: 1 });
  expect(findUnexplained(schedule, incidents, history)).toEqual([]);
  const withoutFault = incidents.filter(({ kind }) => kind !== 'fault');
  expect(findUnexplained(schedule, withoutFault, history)).toMatchObject([
    { law: 'Elections Have Causes' },
  ]);
});
