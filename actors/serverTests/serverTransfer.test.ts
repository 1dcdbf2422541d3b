/** Tests the promises of `transferLeadership` and `takeSnapshot`. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { WatchedStore } from '../../testSupport/harnesses/watchedStore.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { fromReducer } from '../applying/fromReducer.js';
import { bootstrapServer, createServer, type Server } from '../server.js';
import { memoryStore } from '../store/memoryStore.js';
import { memoryNetwork } from '../transport/memoryTransport.js';

const counter = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: total + add }),
});

type Counter = Server<number, number, void, number>;

/** Starts a cluster on a manual clock, and waits for a leader. */
async function startCluster(ids: readonly string[]) {
  const clock = new ManualClock();
  const defer = (run: () => void) => clock.defer(run);
  const network = memoryNetwork({ defer });
  const servers = Object.fromEntries(ids.map((id) => [id, id]));
  const stores = new Map<string, WatchedStore>();
  const started: Counter[] = [];
  /** The servers that report a minute of unapplied entries. */
  const replaying = new Set<string>();
  /** The `isTransferred` of each call of a `lead` hook. */
  const leads: unknown[] = [];
  const stateMachine: typeof counter = (...args) => ({
    ...counter(...args),
    lead({ isTransferred }) {
      leads.push(isTransferred);
      return () => {};
    },
  });
  /** Advances the clock until the promise settles, for at most 10 s. */
  const wait = async <T>(promise: Promise<T>): Promise<T> => {
    const settled: true[] = [];
    const settle = () => void settled.push(true);
    promise.then(settle, settle);
    for (let turn = 0; settled.length === 0 && turn < 1_000; turn++) {
      clock.advance(10);
      await Promise.resolve();
    }
    return settled.length > 0 ? promise : Promise.reject(new Error('not settled within 10 s'));
  };
  for (const id of ids) {
    const store = new WatchedStore(memoryStore({ defer }));
    stores.set(id, store);
    const bootstrapOptions = { id, cluster: 'proof', servers, store };
    await wait(bootstrapServer(bootstrapOptions));
    const transport = network.transport(id);
    const send = transport.send.bind(transport);
    transport.send = (to, group, message) => {
      const lags = replaying.has(id) && message.type === 'AppendEntriesResponse' && message.success;
      send(to, group, lags ? { ...message, conflictTerm: 60_000 } : message);
    };
    const server = createServer({ ...bootstrapOptions, stateMachine, transport, clock });
    await wait(server.start());
    // A failed server sets the process's exit code unless it is stopped.
    onTestFinished(() => void server.stop());
    started.push(server);
  }
  const leader = async (): Promise<Counter> => {
    for (let tries = 0; tries < 100; tries++) {
      clock.advance(50);
      const current = started.find((server) => server.status().role === 'leader');
      if (current !== undefined) return current;
    }
    throw new Error('no leader after 5 s');
  };
  const first = await leader();
  await wait(first.execute(1));
  const others = started.filter((server) => server !== first);
  return { clock, network, stores, wait, first, others, replaying, leads };
}

const threeIds = ['a', 'b', 'c'];

describe('transferLeadership', () => {
  it('is reported to the `lead` hook of its target, unlike an election', async () => {
    const { wait, first, others, leads } = await startCluster(threeIds);
    await wait(first.transferLeadership(others[0]!.id));
    await wait(others[0]!.execute(1));
    expect(leads).toEqual([false, true]);
  });

  it.each([
    [[0], 1],
    [[1], 0],
    [[0, 1], 0],
  ])('while the followers %j replay their logs, chooses follower %i', async (indexes, chosen) => {
    const { clock, wait, first, others, replaying } = await startCluster(threeIds);
    for (const index of indexes) replaying.add(others[index]!.id);
    clock.advance(200);
    await wait(first.transferLeadership());
    clock.advance(50);
    expect(others[chosen]!.status().role).toBe('leader');
  });

  it('makes the requested server leader', async () => {
    const { clock, wait, first, others } = await startCluster(threeIds);
    const [next] = others;
    await wait(first.transferLeadership(next!.id));
    expect(first.status().role).toBe('follower');
    clock.advance(50);
    expect(next!.status().role).toBe('leader');
    expect(await wait(first.execute(1))).toBe(2);
  });

  it('picks a follower if no target is given', async () => {
    const { clock, wait, first, others } = await startCluster(threeIds);
    await wait(first.transferLeadership());
    clock.advance(50);
    expect(others.filter((server) => server.status().role === 'leader')).toHaveLength(1);
  });

  it('rejects on a follower, and for an invalid target', async () => {
    const { wait, first, others } = await startCluster(threeIds);
    const rejection = { code: 'RAFT_NOT_LEADER', outcome: 'notDone' };
    await expect(wait(others[0]!.transferLeadership())).rejects.toMatchObject(rejection);
    await expect(wait(first.transferLeadership('z'))).rejects.toMatchObject(rejection);
    await expect(wait(first.transferLeadership(first.id))).rejects.toMatchObject(rejection);
    expect(first.status()).toMatchObject({ role: 'leader', transferTo: undefined });
  });

  it('rejects during another transfer, which continues', async () => {
    const { clock, wait, first, others } = await startCluster(threeIds);
    const [next, other] = others;
    const transfer = first.transferLeadership(next!.id);
    for (const to of [other!.id, next!.id, undefined]) {
      const second = first.transferLeadership(to);
      const rejection = { code: 'RAFT_NOT_LEADER', outcome: 'notDone' };
      await expect(second).rejects.toMatchObject(rejection);
      await expect(second).rejects.toThrow(`handing over to ${next!.id}`);
    }
    await wait(transfer);
    clock.advance(50);
    expect(next!.status().role).toBe('leader');
  });

  it('rejects if no target is given and no follower responds', async () => {
    const { clock, network, wait, first, others } = await startCluster(threeIds);
    for (const { id } of others) {
      network.cut(first.id, id);
      network.cut(id, first.id);
    }
    clock.advance(200);
    expect(first.status().role).toBe('leader');
    const rejection = { code: 'RAFT_NOT_LEADER', outcome: 'notDone' };
    await expect(wait(first.transferLeadership())).rejects.toMatchObject(rejection);
  });

  it('rejects on timeout, and the server remains leader', async () => {
    const { network, wait, first, others } = await startCluster(threeIds);
    const { id } = others[0]!;
    for (const server of [first, others[1]!]) {
      network.cut(server.id, id);
      network.cut(id, server.id);
    }
    const rejection = { code: 'RAFT_NOT_LEADER', outcome: 'notDone' };
    await expect(wait(first.transferLeadership(id))).rejects.toMatchObject(rejection);
    expect(first.status().role).toBe('leader');
    expect(await wait(first.execute(1))).toBe(2);
  });

  it('rejects if the server stops meanwhile', async () => {
    const { network, wait, first, others } = await startCluster(threeIds);
    network.cut(first.id, others[0]!.id);
    const transfer = first.transferLeadership(others[0]!.id);
    transfer.catch(() => {});
    await wait(first.stop());
    await expect(wait(transfer)).rejects.toMatchObject({ code: 'RAFT_STOPPED' });
    await expect(wait(first.transferLeadership())).rejects.toMatchObject({ code: 'RAFT_STOPPED' });
  });

  it('rejects if the server fails meanwhile', async () => {
    const { network, stores, wait, first, others } = await startCluster(threeIds);
    network.cut(first.id, others[0]!.id);
    const transfer = first.transferLeadership(others[0]!.id);
    transfer.catch(() => {});
    stores.get(first.id)!.fail('the disk failed');
    await expect(wait(transfer)).rejects.toThrow('the disk failed');
  });
});

describe('takeSnapshot', () => {
  it('resolves once the snapshot is stored', async () => {
    const { wait, first, stores } = await startCluster(['a']);
    await wait(first.takeSnapshot());
    const { snapshotIndex, lastApplied } = first.status();
    expect(snapshotIndex).toBe(lastApplied);
    expect(stores.get('a')!.openSnapshots).toBe(0);
  });

  it('rejects with the disk’s error', async () => {
    const { wait, first, stores } = await startCluster(['a']);
    stores.get('a')!.failing.add('commit');
    await expect(wait(first.takeSnapshot())).rejects.toThrow('commit failed');
    stores.get('a')!.failing.clear();
    await wait(first.takeSnapshot());
  });

  it('rejects while another snapshot is in progress', async () => {
    const { wait, first } = await startCluster(['a']);
    const snapshot = first.takeSnapshot();
    const rejection = { code: 'RAFT_OVERLOADED', outcome: 'notDone' };
    await expect(first.takeSnapshot()).rejects.toMatchObject(rejection);
    await wait(snapshot);
  });

  it('rejects if the server stops or fails, or has already stopped', async () => {
    const { wait, first } = await startCluster(['a']);
    const snapshot = first.takeSnapshot();
    snapshot.catch(() => {});
    await wait(first.stop());
    await expect(wait(snapshot)).rejects.toMatchObject({ code: 'RAFT_STOPPED' });
    await expect(wait(first.takeSnapshot())).rejects.toMatchObject({ code: 'RAFT_STOPPED' });

    const second = await startCluster(['a']);
    const failing = second.first.takeSnapshot();
    failing.catch(() => {});
    second.stores.get('a')!.fail('the disk failed');
    await expect(second.wait(failing)).rejects.toThrow('the disk failed');
  });
});
