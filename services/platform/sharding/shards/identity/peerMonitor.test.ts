import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { planErrors } from '../planErrors.js';
import { PeerMonitor, recoveryObstacle } from './peerMonitor.js';

const plan = { number: 1, groups: { a: [], b: [] }, ranges: [], planner: 'a' };
const healthy = { owned: [], open: [], plan, identity: {} };
const recovering = (id: string) => ({ ...healthy, recovery: { id } });

it.each([
  ['first', [{ order: 'settle', id: 'first' }]],
  ['second', []],
])('a round of the first recovery that finds the %s one sends %j', (id, commands) => {
  const [clock, control] = [new ManualClock(), vi.fn()];
  const status = (name: string, done: (status: object) => void) =>
    done(name === 'b' ? recovering(id) : healthy);
  const options = {
    group: 'b',
    clock,
    status: () => recovering('first'),
    peers: { status, control },
  };
  const monitor = new PeerMonitor(options as never);
  clock.advance(1);
  monitor.stop();
  expect(control.mock.calls.map(([, command]) => command)).toEqual(commands);
});

it.each([
  ['blocks a recovery if it is the planner', 'a', [], true],
  ['blocks a recovery if it moves shards to the recovered group', 'c', [{ to: 'b' }], true],
  ['does not block a recovery otherwise', 'c', [{ to: 'a' }], false],
])('a group without an identity %s', (_, name, open, isBlocked) => {
  const statuses = new Map(Object.entries({ a: healthy, b: recovering('x'), [name]: { open } }));
  expect(recoveryObstacle(plan, statuses as never)).toBe(
    isBlocked ? planErrors.needsUpgrade(name) : undefined,
  );
});

/** Runs the leader of `b`. The other groups report `theirs`, and no command gets a result. */
function startMonitor(ours: object, theirs: object | undefined) {
  const [clock, log, polled, sent] = [new ManualClock(), vi.fn(), [] as string[], [] as string[]];
  const status = () => ({ ...healthy, ...ours });
  const peers = {
    status(name: string, done: (status: unknown) => void) {
      polled.push(name);
      clock.schedule(1, () => done(name === 'b' ? status() : theirs && { ...healthy, ...theirs }));
    },
    control(name: string, { order }: { order: string }, done: () => void) {
      sent.push(`${order} ${name}`);
      clock.schedule(1, done);
    },
  };
  const monitor = new PeerMonitor({
    group: 'b',
    clock,
    status,
    peers,
    log,
    noun: 'slots',
    randomId: () => 'id',
  } as never);
  return { monitor, clock, log, polled, sent };
}

describe('a new leader whose shard another group serves', () => {
  const shard = { first: 0, last: 0 };
  const planWith = (group: string, number = 2) => ({
    plan: { ...plan, number, ranges: [{ ...shard, group }] },
  });
  const start = (ours: object, theirs: object) =>
    startMonitor({ owned: [shard], ...ours }, { owned: [shard], ...planWith('a'), ...theirs });

  it('adopts the newer plan, and asks for a recovery until that is recorded', () => {
    const { clock, sent, log } = start({}, {});
    clock.advance(1_010);
    expect(sent).toEqual(['follow b', 'recover b', 'follow b', 'recover b']);
    expect(log).toHaveBeenCalledWith(expect.stringContaining('restored from an old copy'));
  });

  it.each([
    ['it has missed no plan', {}, planWith('a', 1)],
    ['the plan gives it the shard', {}, planWith('b')],
    ['it is moving the shard', { open: [{ ...shard, to: 'a' }] }, {}],
    ['it has no identity', { identity: undefined }, {}],
    ['the other group is recovering', {}, { recovery: {} }],
  ])('starts no recovery if %s', (_, ours, theirs) => {
    const { clock, sent } = start(ours, theirs);
    clock.advance(1_010);
    expect(sent).not.toContain('recover b');
  });

  it.each([0, 1])('sends nothing more if it is deposed after %i ms', (ms) => {
    const { monitor, clock, sent } = start({}, {});
    clock.advance(ms);
    monitor.stop();
    clock.advance(5_000);
    expect([sent.length, clock.timers]).toEqual([ms, 0]);
  });
});

it('polls the planner every second and another group once, and sends them a newer plan', () => {
  const { clock, polled, sent } = startMonitor(
    { plan: { ...plan, number: 2, groups: { a: [], b: [], c: [] } } },
    {},
  );
  clock.advance(2_010);
  expect([polled.join(''), sent.slice(0, 2)]).toEqual(['acaa', ['follow a', 'follow c']]);
});

describe('a recovered group', () => {
  it('that knows no other waits 2.5 s to be found', () => {
    const { clock, sent } = startMonitor(
      { recovery: { id: 'x' }, plan: { number: 0, groups: {} } },
      {},
    );
    clock.advance(2_499);
    expect(sent).toEqual([]);
    clock.advance(10);
    expect(sent).toEqual(['settle b']);
  });

  it.each([
    ['is ready', {}, {}, true],
    ['has a newer plan', {}, { plan: { ...plan, number: 2 } }, false],
    ['has a provisional plan', {}, { recovery: {} }, false],
    ['is reconciling', { seeking: 1 }, {}, false],
    ['was recovered while reconciling', { seeking: 1 }, { recovery: { isSettled: true } }, true],
  ])('asks for a reconciliation or waits, if the planner %s', (_, fields, theirs, asks) => {
    const { clock, sent } = startMonitor(
      { recovery: { isSettled: true }, plan: { ...plan, ...fields } },
      theirs,
    );
    clock.advance(150);
    expect(sent.filter((command) => command === 'amend a')).toHaveLength(asks ? 2 : 0);
  });

  it('logs once that it waits for a silent group, and survives an end without a report', () => {
    const ours: { recovery?: object } = { recovery: {} };
    const { clock, sent, log } = startMonitor(ours, undefined);
    clock.advance(550);
    delete ours.recovery;
    clock.advance(500);
    expect([sent, log.mock.calls]).toEqual([[], [[expect.stringContaining('a does not answer')]]]);
  });
});

it('a recovered planner records that it has compared its plan with a peer', () => {
  const own = { ...plan, planner: 'b' };
  const { clock, sent } = startMonitor({ plan: own, recovery: { id: 'x' } }, { plan: own });
  clock.advance(1);
  expect(sent).toContain('compared b');
});

it('neither polls nor rounds of a recovery pile up while their responses are pending', () => {
  const [clock, peers] = [new ManualClock(), { status: vi.fn() }];
  // oxlint-disable-next-line no-new
  new PeerMonitor({ group: 'b', clock, status: () => recovering('x'), peers } as never);
  clock.advance(0);
  peers.status.mockClear();
  clock.advance(2_000);
  expect(peers.status).not.toHaveBeenCalled();
});

it('each recovery logs its obstacle, its end, and the slots that have lost their data', () => {
  const emptied = [
    { first: 0, last: 3, group: 'a' },
    { first: 4, last: 4, group: 'b' },
  ];
  const ours = { plan: { ...plan, anew: { reconciled: { groups: {}, emptied, discarded: [] } } } };
  const { clock, log } = startMonitor(ours, undefined);
  for (const recovery of [{}, undefined, {}]) {
    Object.assign(ours, { recovery });
    clock.advance(450);
  }
  const lines = [
    /a does not/u,
    /serves again/u,
    /s 0-3 lost .* a$/u,
    /s 4 lost .* b$/u,
    /a does not/u,
  ];
  expect(log.mock.calls.flat()).toEqual(lines.map((line) => expect.stringMatching(line)));
});
