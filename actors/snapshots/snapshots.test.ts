/** Tests of when a server takes snapshots, and of how it restores them. */
import { describe, expect, it, vi } from 'vitest';
import { encodeConfiguration, noConfiguration } from '../../machines/state/configuration.js';
import { type Entry, proposal } from '../../machines/state/entry.js';
import { Log, type LogBase, logStart } from '../../machines/state/log.js';
import { entriesAfter, members, threeServers } from '../../testSupport/charts/script.js';
import { startSnapshots } from '../../testSupport/snapshots/snapshotsHarness.js';
import { tickLimits } from '../basics/tickLimits.js';
import { SnapshotDecoder } from './snapshotDecoder.js';

const command = (length: number) => new Uint8Array(length).fill(7);
const commands = (count: number, length = 1) =>
  Array.from({ length: count }, () => command(length));
const baseAt = (index: number): LogBase => ({ index, term: 1, stampMs: index });

describe('a snapshot is taken', () => {
  it('in large parts while small entries use up their budget', () => {
    const { clock, apply, store, stateMachine } = startSnapshots();
    Object.assign(stateMachine, {
      stateReports: { logBudget: () => ({ entries: 10, bytes: Infinity }) },
      snapshot: () => [command(1_000_000)],
    });
    const [calm, hurried] = [10, 20].map((count) => {
      store.chunkCount = 0;
      apply(...commands(count));
      clock.settle();
      return store.chunkCount;
    });
    expect(hurried).toBeLessThan(calm! / 4);
  });

  it('every snapshotAfterEntries entries', () => {
    const { clock, apply, taken, posted } = startSnapshots({ snapshotAfterEntries: 10 });
    apply(...commands(9));
    clock.settle();
    expect(taken()).toEqual([]);
    apply(command(1));
    clock.settle();
    expect(taken()).toEqual([10]);
    expect(posted).toMatchObject([{ type: 'snapshotTaken', snapshot: { base: baseAt(10) } }]);
    apply(...commands(9));
    clock.settle();
    expect(taken()).toEqual([10]);
    apply(command(1));
    clock.settle();
    expect(taken()).toEqual([10, 20]);
  });

  it('after snapshotAfterBytes, counting 128 bytes of overhead per entry', () => {
    const { clock, apply, taken } = startSnapshots({ snapshotAfterBytes: 10_000 });
    apply(...commands(9, 1_000 - 128));
    clock.settle();
    expect(taken()).toEqual([]);
    apply(command(1_000 - 128));
    clock.settle();
    expect(taken()).toEqual([10]);
  });

  it.each([
    { entries: 10, bytes: Infinity },
    { entries: Infinity, bytes: 10_000 },
  ])('once the log fills the budget %o', (budget) => {
    const { clock, stateMachine, apply, taken } = startSnapshots();
    Object.assign(stateMachine, { stateReports: { logBudget: () => budget } });
    apply(...commands(12, 1_000 - 128));
    clock.settle();
    expect(taken()).toEqual([10]);
  });

  it('only after the log has grown by the size of the previous snapshot', () => {
    const { clock, state, apply, taken } = startSnapshots({ snapshotAfterBytes: 1_000 });
    state.push(...Array<number>(5_000).fill(7)); // makes the state larger than the log
    apply(command(1_000));
    clock.settle();
    expect(taken()).toEqual([1]);
    apply(...commands(4, 1_000));
    clock.settle();
    expect(taken()).toEqual([1]);
    apply(command(1_000));
    clock.settle();
    expect(taken()).toEqual([1, 6]);
  });

  it('only after the snapshot in progress has finished', () => {
    const { clock, store, apply, taken, snapshots } = startSnapshots({ snapshotAfterEntries: 10 });
    apply(...commands(10));
    clock.turn();
    expect(snapshots.isBusy).toBe(true);
    apply(...commands(25));
    expect(store.openSnapshots).toBe(1);
    clock.settle();
    expect(taken()).toEqual([10]);
    apply(command(1));
    clock.settle();
    expect(taken()).toEqual([10, 36]);
  });

  it('of the state at its start, while more entries are applied', () => {
    const { clock, store, state, apply, snapshots } = startSnapshots();
    apply(Uint8Array.of(1), Uint8Array.of(2));
    snapshots.take();
    apply(Uint8Array.of(3));
    clock.settle();
    const snapshotState: number[] = [];
    const reader = new SnapshotDecoder({
      head: () => {},
      state: (chunk) => snapshotState.push(...chunk),
    });
    reader.push(store.readSnapshot(baseAt(2), () => clock.settle())!);
    expect([snapshotState, state]).toEqual([
      [1, 2],
      [1, 2, 3],
    ]);
  });

  it('counting the entries applied while the previous one was written', () => {
    const { clock, apply, taken } = startSnapshots({ snapshotAfterEntries: 10 });
    apply(...commands(10));
    clock.turn();
    apply(...commands(9));
    clock.settle();
    expect(taken()).toEqual([10]);
    apply(command(1));
    clock.settle();
    expect(taken()).toEqual([10, 20]);
  });

  it('again one second after a write failure, without stopping the server', () => {
    const harness = startSnapshots({ snapshotAfterEntries: 10 });
    const {
      clock,
      store,
      apply,
      taken,
      told: events,
      posted,
      snapshots,
      happened: calls,
    } = harness;
    store.failing.add('write');
    apply(...commands(10));
    clock.settle();
    expect(events).toEqual([
      { type: 'snapshotFailed', during: 'taking', error: new Error('write failed') },
    ]);
    expect([posted, calls, snapshots.isBusy]).toEqual([[], [], false]);
    store.failing.clear();
    clock.advance(999);
    apply(command(1));
    clock.settle();
    expect(taken()).toEqual([]);
    clock.advance(1);
    apply(command(1));
    clock.settle();
    expect(taken()).toEqual([12]);
  });

  it('at most once per second while attempts keep failing', () => {
    const { clock, store, apply, told: events } = startSnapshots({ snapshotAfterEntries: 10 });
    store.failing.add('createSnapshot');
    for (let second = 1; second <= 3; second++) {
      for (let entry = 0; entry < 20; entry++) {
        apply(command(1));
        clock.settle();
      }
      expect(events.filter(({ type }) => type === 'snapshotFailed')).toHaveLength(second);
      clock.advance(1_000);
    }
  });

  it('at once on request, even just after a failure', () => {
    const { clock, store, apply, snapshots, taken } = startSnapshots({ snapshotAfterEntries: 10 });
    store.failing.add('commit');
    apply(...commands(10));
    clock.settle();
    store.failing.clear();
    snapshots.take();
    clock.settle();
    expect(taken()).toEqual([10]);
  });
});

describe('a starting server', () => {
  it('restores the state and the configuration from its snapshot', () => {
    const { clock, state, applier, snapshots, put } = startSnapshots();
    put(baseAt(7), [4, 5]);
    const results: unknown[][] = [];
    snapshots.restoreAtStartup(baseAt(7), (...result) => results.push(result));
    clock.settle();
    const configuration = { ...noConfiguration, index: 1 };
    expect(results).toEqual([[undefined, { base: baseAt(7), configuration }]]);
    expect([state, applier.lastApplied, applier.logTimeMs]).toEqual([[4, 5], 7, 7]);
  });

  it('fails on a damaged snapshot, naming the entry, the offset and a remedy', () => {
    const { clock, store, state, snapshots } = startSnapshots();
    store.putSnapshot(baseAt(7), [Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8)], () => clock.settle());
    const errors: unknown[] = [];
    snapshots.restoreAtStartup(baseAt(7), (error) => errors.push(error));
    clock.settle();
    expect(errors).toMatchObject([{ code: 'RAFT_STORE_DAMAGED' }]);
    const [{ message }] = errors as [Error];
    for (const fragment of ['entry 7', 'byte 0', 'backup']) expect(message).toContain(fragment);
    expect(message).not.toContain('\n');
    expect(state).toEqual([]);
  });

  it('gets its callback even if it is stopped during the restore', () => {
    const { clock, store, state, snapshots, put } = startSnapshots();
    put(baseAt(7), [4, 5]);
    const results: (Error | undefined)[] = [];
    snapshots.restoreAtStartup(baseAt(7), (error) => results.push(error));
    snapshots.stop();
    clock.settle();
    expect(results).toEqual([expect.any(Error)]);
    expect([state, store.openSnapshots]).toEqual([[], 0]);
  });
});

// A new member may already vote, and so may another group in the process of a starting server.
it.each(['restore', 'restoreAtStartup'] as const)('%s works in short ticks', (method) => {
  const { clock, stateMachine, snapshots, applier, put } = startSnapshots();
  const stateBytes = 3 * tickLimits.restoredBytesPerTurnMax;
  let [restoredBytes, tickBytesMax] = [0, 0];
  const push = (chunk: Uint8Array) => void (restoredBytes += chunk.length);
  Object.assign(stateMachine, { beginRestore: () => ({ push, finish: () => {} }) });
  put(baseAt(7), Array<number>(stateBytes).fill(7));
  snapshots[method](baseAt(7), () => {});
  for (let tick = 0; tick < 100; tick++) {
    const before = restoredBytes;
    clock.turn();
    tickBytesMax = Math.max(tickBytesMax, restoredBytes - before);
  }
  expect([restoredBytes, applier.lastApplied]).toEqual([stateBytes, 7]);
  expect(tickBytesMax).toBeLessThan(stateBytes / 2);
});

describe('a follower that has received a snapshot', () => {
  it('takes no entries beyond the budget until it has restored it', () => {
    const { clock, stateMachine, snapshots, put } = startSnapshots();
    Object.assign(stateMachine, {
      stateReports: { logBudget: () => ({ entries: 100, bytes: 20 }) },
    });
    const admit = (count: number): boolean => {
      const entries = commands(count, 10).map((bytes) => ({ bytes }));
      return snapshots.admit({ type: 'AppendEntriesRequest', entries } as never);
    };
    put(baseAt(7), [4, 5]);
    snapshots.restore(baseAt(7));
    expect([1, 1, 1, 0].map(admit)).toEqual([true, true, false, true]);
    clock.settle();
    expect(admit(5)).toBe(true);
  });

  it('reports the covered index first, then restores the state', () => {
    const { clock, state, snapshots, put, happened: calls, told: events, apply } = startSnapshots();
    apply(Uint8Array.of(1));
    put(baseAt(7), [4, 5]);
    snapshots.restore(baseAt(7));
    expect([snapshots.isRestoring, snapshots.isBusy, state]).toEqual([true, true, [1]]);
    expect([calls, events]).toEqual([['covered 7'], []]);
    clock.settle();
    expect([snapshots.isRestoring, state]).toEqual([false, [4, 5]]);
    expect(calls).toEqual(['covered 7', 'restored 7']);
    expect(events).toEqual([
      { type: 'snapshotInstalled', index: 7, bytes: expect.any(Number) as number },
    ]);
    expect((events[0] as { bytes: number }).bytes).toBeGreaterThan(2);
  });

  it('restores a newer snapshot that arrives during the restore', () => {
    for (let turns = 0; turns < 3; turns++) {
      const { clock, state, snapshots, put, happened: calls, told: events } = startSnapshots();
      put(baseAt(7), [4, 5]);
      put(baseAt(9), [4, 5, 6]);
      snapshots.restore(baseAt(7));
      for (let turn = 0; turn < turns; turn++) clock.turn();
      snapshots.restore(baseAt(9));
      clock.settle();
      expect(state).toEqual([4, 5, 6]);
      expect(calls).toContain('covered 9');
      expect(calls.at(-1)).toBe('restored 9');
      expect(events.at(-1)).toMatchObject({ type: 'snapshotInstalled', index: 9 });
    }
  });

  it('restores the newer snapshot even if the older one can no longer be opened', () => {
    const { clock, state, snapshots, store, put, happened: calls, told: events } = startSnapshots();
    put(baseAt(7), [4, 5]);
    put(baseAt(9), [4, 5, 6]);
    store.failing.add('openSnapshot');
    snapshots.restore(baseAt(7));
    clock.defer(() => store.failing.clear());
    snapshots.restore(baseAt(9));
    clock.settle();
    expect([state, snapshots.isRestoring]).toEqual([[4, 5, 6], false]);
    expect(calls).toEqual(['covered 7', 'covered 9', 'restored 9']);
    expect(events).toMatchObject([{ type: 'snapshotInstalled', index: 9 }]);
  });

  it('takes no snapshot during the restore', () => {
    const { clock, snapshots, put, apply, store, taken } = startSnapshots({
      snapshotAfterEntries: 2,
    });
    apply(command(1));
    put(baseAt(7), [4, 5]);
    snapshots.restore(baseAt(7));
    snapshots.takeIfDue();
    apply(command(1));
    clock.settle();
    expect([taken(), store.openSnapshots]).toEqual([[], 0]);
  });

  it.each([false, true])('waits for a file descriptor (stopped meanwhile: %s)', (isStopped) => {
    const { clock, store, snapshots, put, happened: calls, told: events } = startSnapshots();
    const error = Object.assign(new Error('too many files'), { code: 'EMFILE' });
    put(baseAt(7), [4, 5]);
    vi.spyOn(store, 'openSnapshot').mockImplementationOnce((_, done) => done(error, undefined!));
    snapshots.restore(baseAt(7));
    expect(events).toEqual([{ type: 'snapshotFailed', during: 'receiving', error }]);
    if (isStopped) snapshots.stop();
    else clock.advance(1_000);
    expect([calls.slice(1), clock.timers]).toEqual([isStopped ? [] : ['restored 7'], 0]);
  });

  it('fails if the stored snapshot is damaged', () => {
    const { clock, store, snapshots, happened: calls } = startSnapshots();
    store.putSnapshot(baseAt(7), [Uint8Array.of(1, 2, 3)], () => clock.settle());
    snapshots.restore(baseAt(7));
    clock.settle();
    expect(calls).toEqual(['covered 7', expect.stringMatching(/^failed: .*entry 7/u)]);
  });

  it('can be stopped at any tick, without open files or a restored state', () => {
    for (let turns = 0; turns < 4; turns++) {
      const { clock, store, snapshots, put, happened: calls } = startSnapshots();
      put(baseAt(7), [4, 5]);
      snapshots.restore(baseAt(7));
      for (let turn = 0; turn < turns; turn++) clock.turn();
      const before = calls.length;
      snapshots.stop();
      clock.settle();
      const cancelled = 'failed: restoring was cancelled'; // a stopped server ignores this
      const after = calls.slice(before).filter((call) => call !== cancelled);
      expect([after, store.openSnapshots]).toEqual([[], 0]);
    }
  });
});

describe('the configuration in a snapshot', () => {
  it('is the one in effect at its last entry', () => {
    const { clock, applier, snapshots, posted } = startSnapshots();
    const bytes = encodeConfiguration({ members: members(threeServers), outgoing: [] });
    const entry: Entry = { ...proposal('configuration', bytes), index: 1, term: 1, stampMs: 1 };
    applier.apply(Log.empty(logStart).append([entry]), 1);
    snapshots.take();
    clock.settle();
    expect(posted).toMatchObject([{ snapshot: { configuration: { index: 1 } } }]);
  });
});

describe('a leader whose newest snapshot is at entry 2', () => {
  function startLeader() {
    const stage = startSnapshots({ snapshotAfterEntries: 2 });
    stage.apply(...commands(2));
    stage.clock.settle();
    const send = (index: number, to = 'S2') =>
      stage.snapshots.send({ to, message: { base: baseAt(index), offset: 0 } } as never);
    const damage = () =>
      vi
        .spyOn(stage.store, 'openSnapshot')
        .mockImplementation((_, done) => done(new Error('EIO'), undefined as never));
    return { ...stage, send, damage };
  }

  it('restarts the transfer of an older one that is gone, and replaces nothing', () => {
    const { send, clock, posted, taken } = startLeader();
    send(1);
    clock.advance(5_000);
    expect([posted.at(-1), taken()]).toMatchObject([{ type: 'snapshotFailed', to: 'S2' }, [2]]);
  });

  it('reports an unreadable one as damage', () => {
    const { send, damage, told } = startLeader();
    damage();
    send(2);
    expect(told.at(-1)).toMatchObject({ during: 'sending', error: { code: 'RAFT_STORE_DAMAGED' } });
  });

  it('reports and replaces it once each time that it becomes unreadable', () => {
    const { send, damage, clock, told, store } = startLeader();
    for (const to of ['S2', 'S4']) send(2, to);
    clock.settle();
    damage();
    for (const followers of [['S2'], ['S2', 'S3']]) {
      told.length = 0;
      for (const to of followers) send(2, to);
      clock.advance(5_000);
      expect([told.map(({ type }) => type), clock.timers, store.openSnapshots]).toEqual([
        ['snapshotFailed', 'snapshotTaken'],
        0,
        0,
      ]);
    }
  });

  it.each(['a replacement', 'a retry'])(
    'fails if its state machine throws in %s, and stops without a timer',
    (cause) => {
      for (const ms of [200, undefined]) {
        const { send, damage, clock, stateMachine, snapshots, happened } = startLeader();
        damage();
        if (cause === 'a replacement') send(2);
        else Object.assign(stateMachine, { stateReports: { snapshotNeed: () => 'due' } });
        snapshots.takeIfDue();
        stateMachine.snapshot = () => {
          throw new Error('broken');
        };
        if (ms) clock.advance(ms);
        snapshots.stop();
        expect([happened, clock.timers]).toEqual([ms ? ['failed: broken'] : [], 0]);
      }
    },
  );

  it.each(['endUnusedTransfers', 'onLeadershipLost', 'stop'] as const)(
    'closes the file of a transfer in `%s`',
    (method) => {
      const { send, clock, store, snapshots } = startLeader();
      send(2);
      clock.settle();
      snapshots.endUnusedTransfers({
        context: { leadership: { progress: { S2: { installing: {} } } } },
      } as never);
      expect(store.openSnapshots).toBe(1);
      snapshots[method]({ context: { leadership: { progress: {} } } } as never);
      expect(store.openSnapshots).toBe(0);
    },
  );
});

it('takes a snapshot after much work, unless the state machine calls that unsafe', () => {
  const { clock, apply, stateMachine, taken } = startSnapshots();
  for (const [steps, need] of [[5e7 - 1], [1, 'unsafe'], [0], [1]]) {
    const workSteps = vi.fn(() => steps).mockReturnValueOnce(0);
    Object.assign(stateMachine, { workSteps, stateReports: { snapshotNeed: () => need } });
    apply(command(1));
    clock.settle();
  }
  expect(taken()).toEqual([3]);
});

describe('the next snapshot', () => {
  it('is not due because an earlier one was requested', () => {
    const { clock, apply, snapshots, taken } = startSnapshots();
    snapshots.request();
    for (const bytes of commands(2)) {
      apply(bytes);
      clock.settle();
    }
    expect([taken(), snapshots.isBusy]).toEqual([[1], false]);
  });

  it('waits for as many bytes as the one of the startup has', () => {
    const { clock, put, snapshots, applier } = startSnapshots({ snapshotAfterBytes: 1 });
    put(baseAt(7), [...command(1_000)]);
    snapshots.restoreAtStartup(baseAt(7), () => {});
    clock.settle();
    applier.apply(Log.empty(baseAt(7)).append(entriesAfter(7, [1])), 8);
    snapshots.takeIfDue();
    expect([snapshots.newestIndex, snapshots.isBusy]).toEqual([7, false]);
  });

  it('needs an entry, however much work preceded a restore', () => {
    const { clock, put, snapshots, applier } = startSnapshots();
    applier.workSteps = 1e9;
    put(baseAt(7), []);
    snapshots.restore(baseAt(7));
    clock.settle();
    snapshots.takeIfDue();
    expect(snapshots.isBusy).toBe(false);
  });

  it('counts all entries since a restore that has overtaken a local snapshot', () => {
    const { clock, put, apply, snapshots, applier, taken } = startSnapshots({
      snapshotAfterEntries: 2,
    });
    put(baseAt(7), []);
    apply(...commands(2));
    snapshots.restore(baseAt(7));
    while (snapshots.isRestoring) clock.turn();
    applier.apply(Log.empty(baseAt(7)).append(entriesAfter(7, [1, 1])), 9);
    clock.settle();
    snapshots.takeIfDue();
    clock.settle();
    expect(taken()).toEqual([2, 9]);
  });
});
