import { createServer as createTcpServer } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { fromReducer } from '../../actors/applying/fromReducer.js';
import type { AppliedEntry } from '../../actors/applying/stateMachine.js';
import { shortSleep } from '../../testSupport/eventually.js';
import { slow } from '../../testSupport/sampling.js';
import {
  createTestCluster,
  type TestCluster,
  type TestClusterOptions,
} from './createTestCluster.js';

const counter = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: total + add }),
});

const clusters: TestCluster<any, any, any, any>[] = [];
afterEach(async () => {
  for (const cluster of clusters.splice(0)) await cluster.stop();
});

function startCluster<C, R, Q, A>(
  options: TestClusterOptions<C, R, Q, A>,
): TestCluster<C, R, Q, A> {
  const cluster = createTestCluster(options);
  clusters.push(cluster);
  return cluster;
}

function counterCluster(options: { servers?: number; seed?: number } = {}) {
  return startCluster({ stateMachine: counter, ...options });
}

describe('a test cluster', () => {
  it('applies commands and serves queries while virtual time advances', slow, async () => {
    const cluster = counterCluster();
    expect(await cluster.settled(cluster.execute(41))).toBe(41);
    expect(await cluster.settled(cluster.execute(1))).toBe(42);
    expect(await cluster.settled(cluster.query())).toBe(42);
    expect(await cluster.query(undefined, { consistency: 'local' })).toBe(42);
  });

  it('advances time only when the test asks for it', slow, async () => {
    const cluster = counterCluster();
    const before = cluster.clock.monotonicMs();
    let isAnswered = false;
    void cluster.execute(1).then(() => (isAnswered = true));
    await shortSleep();
    expect([isAnswered, cluster.clock.monotonicMs()]).toEqual([false, before]);
    await cluster.advance(1_000);
    expect([isAnswered, cluster.clock.monotonicMs()]).toEqual([true, before + 1_000]);
  });

  it('returns the value of a condition once it is truthy', async () => {
    const cluster = counterCluster();
    expect(await cluster.eventually(() => cluster.leader())).toMatch(/^s[123]$/u);
  });

  it('reports the unmet condition and the state of the servers on timeout', async () => {
    const cluster = counterCluster();
    await cluster.eventually(() => cluster.leader());
    cluster.crash('s1');
    const waiting = cluster.eventually(() => false, 300);
    await expect(waiting).rejects.toThrow(
      /condition not met within 300 ms of virtual time: \(\) => false\nAt \d+ ms: s1 is down, s2/u,
    );
    const never = cluster.settled(new Promise(() => {}), 100);
    await expect(never).rejects.toThrow('within 100 ms of virtual time the promise did not settle');
  });

  it('reports the last error of a condition as the cause', async () => {
    const cluster = counterCluster();
    const cause = new Error('not yet');
    const waiting = cluster.eventually(() => {
      throw cause;
    }, 20);
    await expect(waiting).rejects.toMatchObject({ cause });
  });

  it('rejects an async condition, and concurrent attempts to advance time', async () => {
    const cluster = counterCluster();
    const always = cluster.eventually(async () => false);
    await expect(always).rejects.toThrow('use settled()');
    const first = cluster.advance(50);
    await expect(cluster.advance(50)).rejects.toThrow('time is already advancing');
    await first;
  });

  it('rejects a negative or non-finite duration', async () => {
    const cluster = counterCluster();
    for (const ms of [-1, Number.NaN, Number.POSITIVE_INFINITY]) {
      await expect(cluster.advance(ms)).rejects.toThrow(`cannot advance time by ${ms} ms`);
    }
  });

  it('emits the events of its servers, including restarted ones', async () => {
    const cluster = counterCluster();
    const types: string[] = [];
    cluster.events$.subscribe(({ type }) => types.push(type));
    const leader = await cluster.eventually(() => cluster.leader());
    expect(types).toContain('electionWon');
    cluster.crash(leader);
    await cluster.eventually(() => cluster.leader());
    cluster.restart(leader);
    types.length = 0;
    await cluster.advance(500);
    expect(types).toContain('changed');
  });

  it('rejects invalid sizes and unknown servers', () => {
    expect(() => counterCluster({ servers: 8 })).toThrow(
      'servers: 8 is not an integer from 1 to 7',
    );
    expect(() => counterCluster().crash('s4')).toThrow('there is no server s4, only s1, s2, s3');
    expect(() => counterCluster().partition(['s1'], ['s1'])).toThrow('s1 is in two groups');
  });

  it('works with fake timers', async () => {
    const cluster = counterCluster();
    vi.useFakeTimers();
    try {
      expect(await cluster.settled(cluster.execute(1))).toBe(1);
    } finally {
      vi.useRealTimers();
    }
  });

  it('works on a platform without async hooks', async () => {
    const platform = vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined as never);
    const cluster = counterCluster();
    platform.mockRestore();
    const timer = setTimeout(() => {}, 60_000);
    expect(await cluster.settled(cluster.execute(1))).toBe(1);
    clearTimeout(timer);
  });

  it('stops immediately, and may be stopped twice', async () => {
    const cluster = counterCluster();
    const unanswered = cluster.execute(1);
    await cluster.stop();
    await cluster.stop();
    await expect(unanswered).rejects.toMatchObject({ code: 'RAFT_STOPPED' });
    await expect(cluster.advance(1)).rejects.toThrow('the test cluster was stopped');
    const change = cluster.changeMembers({ remove: ['s1'] });
    await expect(change).rejects.toMatchObject({ code: 'RAFT_STOPPED', outcome: 'notDone' });
  });
});

describe('faults in a test cluster', () => {
  it(
    'a crash: another server takes over, and the old leader recovers from its disk',
    slow,
    async () => {
      const cluster = counterCluster();
      await cluster.settled(cluster.execute(1));
      const first = cluster.leader()!;
      cluster.crash(first);
      expect(await cluster.settled(cluster.execute(2))).toBe(3);
      expect(cluster.leader()).not.toBe(first);
      cluster.restart(first);
      for (const id of ['s1', 's2', 's3']) if (id !== first) cluster.crash(id);
      const other = ['s1', 's2', 's3'].find((id) => id !== first)!;
      cluster.restart(other);
      expect(await cluster.settled(cluster.execute(4))).toBe(7);
      cluster.check();
    },
  );

  it(
    'a partition: the majority continues, and the minority catches up after healing',
    slow,
    async () => {
      const cluster = counterCluster({ servers: 5 });
      const first = await cluster.eventually(() => cluster.leader());
      const others = ['s1', 's2', 's3', 's4', 's5'].filter((id) => id !== first);
      cluster.partition([first, others[0]!], others.slice(1));
      expect(await cluster.settled(cluster.execute(5))).toBe(5);
      expect(others.slice(1)).toContain(cluster.leader());
      cluster.heal();
      cluster.crash(cluster.leader()!);
      expect(await cluster.settled(cluster.execute(1))).toBe(6);
    },
  );

  it('a partition without a majority: nothing is committed until it heals', async () => {
    const cluster = counterCluster();
    await cluster.eventually(() => cluster.leader());
    cluster.partition();
    const pending = cluster.execute(1);
    let isAnswered = false;
    void pending.then(() => (isAnswered = true));
    await cluster.advance(1_000);
    expect(isAnswered).toBe(false);
    cluster.heal();
    expect(await cluster.settled(pending)).toBe(1);
  });

  it('a pause: the resumed leader finds that another server leads', slow, async () => {
    const cluster = counterCluster();
    const first = await cluster.eventually(() => cluster.leader());
    cluster.pause(first);
    const second = await cluster.eventually(() => cluster.leader() !== first && cluster.leader());
    expect(await cluster.settled(cluster.execute(1))).toBe(1);
    cluster.resume(first);
    await cluster.advance(100);
    expect(cluster.leader()).toBe(second);
  });
});

describe('two runs of a test', () => {
  /** A user program that awaits its own promises between commands. */
  async function runProgram(seed: number): Promise<string> {
    const cluster = counterCluster({ seed });
    const results: number[] = [];
    const yieldMicrotasks = async (turns: number) => {
      for (let turn = 0; turn < turns; turn++) await Promise.resolve();
    };
    const worker = async (number: number) => {
      for (let round = 0; round < 5; round++) {
        await yieldMicrotasks(number * 3 + round);
        results.push(await cluster.execute(number));
        await Promise.all([yieldMicrotasks(2), cluster.query()]);
      }
    };
    const working = Promise.all([worker(1), worker(2), worker(3)]);
    cluster.crash(await cluster.eventually(() => cluster.leader()));
    await cluster.settled(working);
    return `${cluster.digest} ${results.join()} ${cluster.clock.monotonicMs()}`;
  }

  it('are identical, even if the test awaits its own promises', slow, async () => {
    const first = await runProgram(1);
    expect(await runProgram(1)).toBe(first);
    expect(await runProgram(2)).not.toBe(first);
  });
});

describe('a real timer or socket', () => {
  it('fails the test if it is pending, with its type and source location', async () => {
    const cluster = counterCluster();
    const timer = setTimeout(() => {}, 60_000);
    await expect(cluster.advance(10)).rejects.toThrow(
      /pending: setTimeout at \S*createTestCluster\.test\.ts:\d+:\d+/u,
    );
    clearTimeout(timer);
    await cluster.advance(10);
    const interval = setInterval(() => {}, 60_000);
    await expect(cluster.advance(10)).rejects.toThrow('setInterval at ');
    clearInterval(interval);
  });

  it('fails the test if it is opened while time advances', async () => {
    const cluster = counterCluster();
    let timer: NodeJS.Timeout | undefined;
    cluster.clock.schedule(5, () => (timer = setTimeout(() => {}, 60_000)));
    await expect(cluster.advance(10)).rejects.toThrow('setTimeout at ');
    clearTimeout(timer);
  });

  it('is reported by type if it is a socket', async () => {
    const cluster = counterCluster();
    const server = createTcpServer().listen(0);
    await expect(cluster.advance(10)).rejects.toThrow(/a TCP server at \S*createTestCluster/u);
    await new Promise((resolve) => server.close(resolve));
    await cluster.advance(10);
  });

  it('is ignored if a timer from an earlier test opens it', async () => {
    let fired = 0;
    const rearm = () => {
      fired++;
      timer = setTimeout(rearm, 1);
    };
    let timer = setTimeout(rearm, 1);
    const cluster = counterCluster();
    while (fired < 3) await cluster.advance(10);
    clearTimeout(timer);
  });

  it('is ignored if it has finished or is due immediately', async () => {
    const cluster = counterCluster();
    await shortSleep();
    let turns = 0;
    setImmediate(() => setImmediate(() => turns++));
    await cluster.advance(10);
    expect(turns).toBe(1);
  });
});

describe('a violated invariant', () => {
  it('fails check() and every call that advances time', async () => {
    let instanceCount = 0;
    /** A nondeterministic state machine: each server returns a different result. */
    const stateMachine = () => {
      const number = ++instanceCount;
      return {
        apply: (_add: number, { index }: AppliedEntry) => index * number,
        snapshot: () => [new Uint8Array([number])],
        restore: () => {},
      };
    };
    const cluster = startCluster<number, number, never, never>({ stateMachine });
    const answered = cluster.settled(cluster.execute(1));
    await answered.then(() => cluster.advance(1_000)).catch(() => {});
    expect(() => cluster.check()).toThrow(/^State Machine Safety|same/u);
    await expect(cluster.advance(1)).rejects.toThrow();
  });
});

describe.each([0, 1, 2])('a test cluster with the seed %i adds a spare server', (seed) => {
  async function start() {
    const cluster = startCluster({ stateMachine: counter, newcomers: 1, seed });
    await cluster.settled(cluster.execute(1));
    const add = () => cluster.changeMembers({ add: ['s4'] });
    return { cluster, leader: cluster.leader()!, add };
  }

  it('that must boot first', slow, async () => {
    const { cluster, add } = await start();
    await expect(cluster.settled(add())).resolves.toBeUndefined();
  });

  it('even if the caller stops waiting at once', slow, async () => {
    const [{ cluster, add }, controller] = [await start(), new AbortController()];
    const aborted = cluster.changeMembers({ add: ['s4'] }, { signal: controller.signal });
    controller.abort();
    await expect(aborted).rejects.toMatchObject({ code: 'RAFT_ABORTED' });
    await cluster.advance(1_000);
    await expect(cluster.settled(add())).rejects.toThrow('s4 is a member already');
  });

  it.each(['crash', 'pause', 'removal'] as const)(
    'through a %s of its leader',
    slow,
    async (fault) => {
      const { cluster, leader, add } = await start();
      cluster.restart('s4');
      await cluster.advance(500);
      if (fault === 'removal') await cluster.settled(cluster.changeMembers({ remove: [leader] }));
      const added = add();
      if (fault !== 'removal') cluster[fault](leader);
      await expect(cluster.settled(added)).resolves.toBeUndefined();
    },
  );
});
