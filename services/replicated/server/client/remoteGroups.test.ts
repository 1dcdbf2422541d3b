import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { ScriptedClock } from '../../testSupport/scriptedClock.fixture.js';
import { machinesClient } from './machinesClient.js';
import { RemoteGroups } from './remoteGroups.js';

it('follows each newer plan in the background, and ignores an older one', async () => {
  const [time, calls] = [new ScriptedClock(), [] as string[]];
  let plan: object = { number: 1, groups: { a: ['a:1'] }, ranges: [] };
  const openPort = (group: string) => {
    calls.push(`open ${group}`);
    return {
      request: () => {},
      close: (done?: () => void) => {
        calls.push(`close ${group}`);
        done?.();
      },
    };
  };
  const connection = new RemoteGroups({ group: 'a', seeds: [], clock: time.clock, openPort });
  onTestFinished(() => connection.stop());
  Object.assign(connection.connectionTo('a'), { query: async () => ({ plan, owned: [] }) });
  await connection.connect({});
  const groups = { a: ['a:1'], b: ['b:1'] };
  for (const [change, expected] of [
    [{ number: 3, groups }, ['open b']],
    [{ number: 2, groups: { a: groups.a } }, []],
    [{ number: 4, groups, emptied: { b: 1 } }, ['open b', 'close b']],
    [{ number: 5, groups: { a: groups.a } }, ['close b']],
    // A new planner never got plan 5. Its plans count, and those of the old planner do not.
    [{ number: 5, groups, takeovers: [4] }, ['open b']],
    [{ number: 6, groups: { a: groups.a }, takeovers: [] }, []],
  ] as const) {
    calls.length = 0;
    plan = { ...plan, ...change };
    await time.advance(5_000);
    expect(calls).toEqual(expected);
  }
});

it('knows the groups with addresses at once, and asks again only for an unknown one', async () => {
  const openPort = vi.fn((_group: string) => ({ request() {}, close() {} }));
  const groups = new RemoteGroups({ group: 'a', seeds: [], clock: new ManualClock(), openPort });
  const plan = { number: 1, groups: { a: ['a:1'], b: ['b:1'], c: [] }, emptied: { a: 1 } };
  const query = vi.fn().mockRejectedValueOnce(new Error('down')).mockResolvedValue({ plan });
  Object.assign(groups.connectionTo('a'), { query });
  await expect(groups.connect({})).rejects.toThrow('down');
  await groups.connect({});
  expect(openPort.mock.calls.map(([name]) => name)).toEqual(['a', 'b']);
  expect(groups.discover('b')).toBeUndefined();
  query.mockResolvedValue({
    plan: { ...plan, number: 2, groups: { a: ['a:1'], c: ['c:1'] } },
    owned: [],
  });
  await groups.discover('c');
  expect(groups.names()).toEqual(['a', 'c']);
});

it('has stopped only when its ports have closed', async () => {
  const close = vi.fn();
  const openPort = () => ({ request() {}, close });
  const groups = new RemoteGroups({ group: 'a', seeds: [], clock: new ManualClock(), openPort });
  const stopped = groups.stop();
  expect(await Promise.race([stopped, setImmediate('closing')])).toBe('closing');
  close.mock.lastCall![0]();
  await stopped;
});

it('uses a server without shards directly, and closes it once', async () => {
  const [clock, close] = [new ManualClock(), vi.fn((done?: () => void) => done?.())];
  const groups = new RemoteGroups({
    group: 'a',
    seeds: [],
    clock,
    openPort: () => ({ request() {}, close }),
  });
  const only = Object.assign(groups.connectionTo('a'), {
    query: vi.fn().mockRejectedValue({ code: 'RAFT_APPLY_THREW' }),
  });
  expect(await groups.connect({})).toBe(only);
  await Promise.all([groups.stop(), groups.stop()]);
  expect([close.mock.calls.length, groups.isReplaced()]).toEqual([1, false]);
});

it.each([0, 1_000])(
  'leaves no timer if it stops after %i ms, between or in refreshes',
  async (ms) => {
    const clock = new ManualClock();
    const groups = new RemoteGroups({
      group: 'a',
      seeds: [],
      clock,
      openPort: () => ({ request() {}, close: (done) => done?.() }),
    });
    Object.assign(groups.connectionTo('a'), {
      query: async () => ({ plan: { number: 0, groups: {} } }),
    });
    await groups.connect({});
    clock.advance(ms);
    await groups.stop();
    await groups.discover('b');
    expect([clock.timers, groups.names()]).toEqual([0, ['a']]);
  },
);

it('a client reads the names of the machines every 5 s, until it stops', async () => {
  const clock = new ManualClock();
  const query = vi
    .fn()
    .mockRejectedValue(new Error('down'))
    .mockResolvedValueOnce({ inspected: { machines: [] } });
  const groups = {
    clock,
    connect: async () => ({ query, execute: query, watch: query }),
    stop: async () => {},
  };
  const client = await machinesClient(groups as never, {});
  await setImmediate(clock.advance(10_000));
  await client.stop();
  expect([query.mock.calls.length, clock.timers]).toEqual([3, 0]);
});
