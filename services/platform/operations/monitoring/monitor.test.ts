import { describe, expect, it } from 'vitest';
import type { DiskSpace } from '../../../../actors/store/disk.js';
import { slow } from '../../../../testSupport/sampling.js';
import { setUp } from '../testSupport/monitoredServers.fixture.js';
import { applyDelayMsMax } from './catchUpTracker.js';
import { diskTimeoutMs } from './monitor.js';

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

  it('is live but not ready in a minority, even if that has the old leader', slow, async () => {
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

  it('is not ready while it installs a snapshot', slow, async () => {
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
    const { clock, servers, dropEntriesTo, start, write, observed, reasons, reasonsOver } =
      await setUp(3);
    start();
    servers[0]!.propose(1);
    expect(reasonsOver(100)).toEqual(['ready']);
    dropEntriesTo('s2');
    write(7);
    expect(reasons()[2]).toBe('ready');
    clock.advance(applyDelayMsMax + 100);
    expect(reasons()).toEqual(['ready', 'ready', 'is catching up, 7 entries behind']);
    expect(observed()[2]!.knownCommitIndex).toBe(observed()[0]!.status.commitIndex);
  });

  it('is not ready after a restart from a snapshot until it has the later entries', async () => {
    const { clock, servers, dropEntriesTo, start, restart, write, reasons, reasonsOver } =
      await setUp(3);
    start();
    write(2);
    void servers[2]!.takeSnapshot();
    clock.advance(100);
    dropEntriesTo('s2');
    write(7);
    restart(2);
    expect(reasonsOver(500)).not.toContain('ready');
    expect(reasons()[2]).toBe('is catching up, 7 entries behind');
    dropEntriesTo();
    clock.advance(2_000);
    expect(reasons()[2]).toBe('ready');
  });

  it('is not ready after a long partition until it has caught up', async () => {
    const { clock, dropEntriesTo, start, setLinks, write, reasonsOver } = await setUp(3);
    start();
    setLinks('cut', ['s2']);
    write(7);
    clock.advance(applyDelayMsMax);
    dropEntriesTo('s2');
    setLinks('heal', ['s2']);
    expect(reasonsOver(500)).toEqual(['knows no leader', 'is catching up']);
  });

  it('is not ready as a leader that cannot commit, and tells writers why', slow, async () => {
    const { clock, servers, setDiskFull, start, write, reasons } = await setUp(3);
    start();
    setDiskFull(true, 1, 2);
    write(1);
    clock.advance(6_000);
    expect(reasons()).toEqual(['cannot commit its entries', 'has a full disk', 'has a full disk']);
    const outcomes = servers.map((server) => server.execute(1).catch(String));
    clock.advance(6_000);
    expect(await outcomes[0]).toMatch(/disks of a majority are full/u);
    expect(await outcomes[1]).toMatch(/disk.* full/u);
    setDiskFull(false, 1, 2);
    clock.advance(2_000);
    expect(reasons()).toEqual(['ready', 'ready', 'ready']);
  });

  it.each([
    ['a leader', 1_000],
    ['no leader', 10],
  ])('is not ready with a full disk and %s, and tells writers why', async (_, leadingMs) => {
    const { clock, servers, setDiskFull, start, reasons } = await setUp(3);
    start(leadingMs);
    setDiskFull(true, 0, 1, 2);
    const outcomes = servers.map((server) => server.execute(1).catch(String));
    clock.advance(6_000);
    for (const outcome of outcomes) expect(await outcome).toMatch(/disk.* is full/u);
    expect(new Set(reasons())).toEqual(new Set(['has a full disk']));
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

  it('times commands and syncs, and counts the commands that fail', slow, async () => {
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
