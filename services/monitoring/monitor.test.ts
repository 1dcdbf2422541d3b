import { describe, expect, it } from 'vitest';
import { fromReducer } from '../../actors/applying/fromReducer.js';
import { bootstrapServer, createServer } from '../../actors/server.js';
import type { DiskSpace } from '../../actors/store/disk.js';
import { memoryStore } from '../../actors/store/memoryStore.js';
import { memoryNetwork } from '../../actors/transport/memoryTransport.js';
import type { Settings } from '../../machines/settings.js';
import { ManualClock } from '../../properties/support/manualClock.js';
import { diskTimeoutMs, Monitor } from './monitor.js';
import { applyDelayMsMax } from './serverMonitor.js';

const stateMachine = fromReducer({
  initial: 0,
  apply: (sum, add: number) => ({ state: sum + add, result: sum + add }),
});

/** Creates monitored servers in virtual time. Server 0 times out first, and so leads. */
async function setUp(count: number, settings: Partial<Settings> = {}) {
  const clock = new ManualClock();
  const defer = (run: () => void) => clock.defer(run);
  const network = memoryNetwork({ defer, clock });
  const ids = Array.from({ length: count }, (_, i) => `s${i}`);
  const common = { cluster: 'c', servers: Object.fromEntries(ids.map((id) => [id, id])) };
  const stores = ids.map(() => memoryStore({ defer }));
  const bootstraps = ids.map((id, i) => bootstrapServer({ ...common, id, store: stores[i]! }));
  clock.settle();
  await Promise.all(bootstraps);
  const transports = ids.map((id) => network.transport(id));
  const servers = ids.map((id, i) => {
    const random = { integer: (below: number) => Math.floor((below * i) / count) };
    const parts = { store: stores[i]!, transport: transports[i]!, random };
    return createServer({ ...common, ...parts, id, stateMachine, clock, settings });
  });
  const monitor = new Monitor(servers, clock);
  const setLinks = (change: 'cut' | 'heal', side: readonly string[]) => {
    for (const a of side)
      for (const b of ids.filter((id) => !side.includes(id))) {
        network[change](a, b);
        network[change](b, a);
      }
  };
  const start = () => {
    for (const server of servers) void server.start();
    clock.advance(1_000);
  };
  const write = (times: number) => {
    for (let i = 0; i < times; i++) servers[0]!.propose(1);
    clock.advance(100);
  };
  const observed = () => monitor.observe().servers;
  const reasons = () => observed().map(({ notReady }) => notReady ?? 'ready');
  /** Advances time tick by tick, and returns the reasons that server 2 had, without repeats. */
  const reasonsOver = (ms: number) => {
    const seen = new Set<string>();
    for (let elapsed = 0; elapsed < ms; elapsed += 10) {
      clock.stall(10);
      clock.wake();
      for (; clock.deferred > 0; clock.turn()) seen.add(reasons()[2]!.replace(/, .*/u, ''));
    }
    return [...seen];
  };
  return {
    clock,
    stores,
    transports,
    servers,
    monitor,
    setLinks,
    start,
    write,
    observed,
    reasons,
    reasonsOver,
  };
}

describe('a server', () => {
  it('is live from its creation to its stop, and ready in between', async () => {
    const { clock, servers, start, observed } = await setUp(1);
    expect(observed()).toMatchObject([{ notLive: undefined, notReady: 'is starting' }]);
    start();
    expect(observed()).toMatchObject([{ notLive: undefined, notReady: undefined }]);
    void servers[0]!.stop();
    clock.settle();
    expect(observed()).toMatchObject([{ notLive: 'has stopped', notReady: 'has stopped' }]);
  });

  it('is live but not ready in a minority, even if that has the old leader', async () => {
    const { clock, start, setLinks, observed, reasons } = await setUp(5);
    start();
    setLinks('cut', ['s0', 's1']);
    clock.advance(2_000);
    expect(reasons().map((reason) => reason === 'ready')).toEqual([false, false, true, true, true]);
    expect(observed().filter(({ notLive }) => notLive !== undefined)).toEqual([]);
    setLinks('heal', ['s0', 's1']);
    clock.advance(2_000);
    expect(new Set(reasons())).toEqual(new Set(['ready']));
    expect(observed()[2]!.counts).toMatchObject({ termChanges: 2, leaderChanges: 2, elections: 1 });
  });

  it('is not ready while it installs a snapshot', async () => {
    const settings = { snapshotAfterEntries: 10, trailingEntriesMax: 0 };
    const { clock, start, setLinks, write, observed, reasons, reasonsOver } = await setUp(
      3,
      settings,
    );
    start();
    setLinks('cut', ['s2']);
    clock.advance(5_000);
    write(30);
    setLinks('heal', ['s2']);
    expect(reasonsOver(1_000)).toContain('is installing a snapshot');
    expect(reasons()[2]).toBe('ready');
    expect(observed()[2]!.counts.snapshotsInstalled).toBe(1);
  });

  it('stays ready under load, but not once it has been behind for a while', async () => {
    const { clock, servers, transports, start, write, observed, reasons, reasonsOver } =
      await setUp(3);
    start();
    servers[0]!.propose(1);
    expect(reasonsOver(100)).toEqual(['ready']);
    const send = transports[0]!.send.bind(transports[0]);
    transports[0]!.send = (to, group, message) => {
      const losesEntries = to === 's2' && message.type === 'AppendEntriesRequest';
      send(to, group, losesEntries ? { ...message, entries: [] } : message);
    };
    write(7);
    expect(reasons()[2]).toBe('ready');
    clock.advance(applyDelayMsMax + 100);
    expect(reasons()).toEqual(['ready', 'ready', 'is catching up, 7 entries behind']);
    expect(observed()[2]!.knownCommitIndex).toBe(observed()[0]!.status.commitIndex);
  });

  it('is live but not ready while it drains', async () => {
    const { monitor, start, observed } = await setUp(1);
    start();
    monitor.drain();
    expect(observed()).toMatchObject([{ notLive: undefined, notReady: 'is draining' }]);
  });
});

describe('a monitor', () => {
  const total = ({ counts }: { readonly counts: readonly number[] }) =>
    counts.reduce((a, b) => a + b);

  it('times commands and syncs, and counts the commands that fail', async () => {
    const { clock, servers, monitor, start, setLinks, write, observed } = await setUp(3);
    start();
    write(4);
    expect(total(observed()[1]!.syncs)).toBeGreaterThan(0);
    setLinks('cut', ['s0']);
    write(1);
    void servers[1]!.query(undefined as never);
    clock.advance(6_000);
    const [leader, follower] = monitor.observe().commands;
    expect([total(leader!.write), total(leader!.read), total(follower!.read)]).toEqual([5, 0, 1]);
    expect(leader!.failures).toEqual({ notDone: 0, unknown: 1 });
    expect(leader!.write.sumMs).toBeGreaterThanOrEqual(5_000);
  });

  it('does not wait for a disk that hangs, and does not pile up requests to it', async () => {
    const { clock, stores, monitor, observed } = await setUp(1);
    const requests: ((space: DiskSpace) => void)[] = [];
    Object.assign(stores[0]!, { space: (done: (space: DiskSpace) => void) => requests.push(done) });
    let doneCount = 0;
    for (let i = 0; i < 3; i++) monitor.measureDisks(() => doneCount++);
    clock.advance(diskTimeoutMs);
    expect([doneCount, requests.length]).toEqual([3, 1]);
    requests[0]!({ freeBytes: 1, totalBytes: 2 });
    expect([doneCount, observed()[0]!.diskSpace?.freeBytes]).toEqual([3, 1]);
  });
});
