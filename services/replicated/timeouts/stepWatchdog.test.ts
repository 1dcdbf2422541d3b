import { describe, expect, it } from 'vitest';
import { assign, createMachine, raise } from 'xstate';
import { equalState } from '../../../properties/laws/raft/replicasAgree.js';
import {
  burn,
  SimulatedInterrupter,
  type SimulatedInterrupterOptions,
} from '../../../properties/testSupport/simulatedInterrupter.js';
import { sendToInstance } from '../messages/sendToInstance.js';
import { interrupterOption } from '../replicate.js';
import { SimulatedClients } from '../testSupport/simulatedClients.fixture.js';

const endless = 1e12;

const worker = createMachine({
  context: { done: [] as unknown[] },
  on: {
    work: {
      actions: assign(({ context, event }) => {
        // The step consumes a part of its event, which a repeated attempt must find intact.
        const item = (event['items'] as unknown[] | undefined)?.pop() ?? null;
        burn(event['ms'] ?? 0);
        return { done: [...context.done, item] };
      }),
    },
    later: { actions: raise(({ event }) => ({ ...event, type: 'work' }), { delay: 10 }) },
    tell: {
      actions: sendToInstance('worker', 'told', ({ event }) => ({ ...event, type: 'work' })),
    },
  },
});

/** Starts three simulated servers. `speedOf` may depend on whether a server leads. */
async function startCluster(
  speedOf: (isLeader: boolean) => SimulatedInterrupterOptions = () => ({}),
) {
  const interrupters: SimulatedInterrupter[] = [];
  let leader: string | undefined;
  const createInterrupter = (id: string) => {
    const options = new Proxy({}, { get: (_, name) => Reflect.get(speedOf(id === leader), name) });
    return interrupters[interrupters.push(new SimulatedInterrupter(options)) - 1];
  };
  const cluster = new SimulatedClients(
    { worker },
    { laws: [equalState], options: { traps: false, [interrupterOption]: createInterrupter } },
  );
  const { simulation } = cluster;
  const program = cluster.program();
  /** Runs the simulation until `promise` settles. Returns its value or its error's message. */
  const settle = async <T>(promise: Promise<T>): Promise<T | string> => {
    const outcomes: (T | string)[] = [];
    void promise.catch((error: Error) => error.message).then((value) => outcomes.push(value));
    while (outcomes.length === 0 && !simulation.isBroken)
      await cluster.runUntil(cluster.nowMs + 100);
    return outcomes[0]!;
  };
  const send = (key: string, event: object) =>
    program
      .logic<typeof worker>('worker', key)
      .execute({ type: 'work', ...event })
      .then(({ snapshot }) => snapshot.context.done);
  const read = (key: string) =>
    settle(program.logic<typeof worker>('worker', key).read()) as Promise<{
      status: string;
      error?: Error;
      context: unknown;
    }>;
  await cluster.runUntil(1_000);
  const leaders = () =>
    simulation.view().filter(({ snapshot }) => snapshot?.context.leadership !== undefined);
  leader = leaders()[0]!.id;
  const restartAll = async () => {
    simulation.inject({ at: cluster.nowMs + 1, dur: 100, fault: { kind: 'crashAll', everyMs: 0 } });
    await cluster.runUntil(cluster.nowMs + 2_000);
  };
  /** Waits until all servers have met a slow step, and then delays the leader's verdict. */
  const silenceLeader = async () => {
    while (interrupters.some((item) => item.interruptionCount === 0))
      await cluster.runUntil(cluster.nowMs + 1);
    // A simulated step takes no virtual time, so a pause stands for the leader's silence.
    simulation.inject({
      at: cluster.nowMs + 1,
      dur: 1_200,
      fault: { kind: 'pause', server: 'leader' },
    });
  };
  /** Checks that no law is broken, and that all servers have applied the same entries. */
  const expectEqualReplicas = async () => {
    await cluster.runUntil(cluster.nowMs + 2_000);
    expect(simulation.result().violations).toEqual([]);
    expect(new Set(simulation.view().map(({ lastApplied }) => lastApplied)).size).toBe(1);
  };
  return {
    cluster,
    interrupters,
    settle,
    send,
    read,
    restartAll,
    silenceLeader,
    expectEqualReplicas,
  };
}

describe('an endless step', () => {
  it('fails its instance, and others are served, also after a restart of all servers', async () => {
    const { settle, send, read, restartAll, interrupters, expectEqualReplicas } =
      await startCluster();
    const message = 'worker/bob timed out after 500 ms on the event work';
    expect(await settle(send('bob', { ms: endless }))).toContain(message);
    expect(await settle(send('ann', { items: [1] }))).toEqual([1]);
    await restartAll();
    expect(await settle(send('ann', { items: [2] }))).toEqual([1, 2]);
    expect((await read('bob')).error?.message).toContain(message);
    expect(await settle(send('bob', { ms: endless }))).toContain('worker/bob has failed');
    // The restarted servers have found the verdict before they came to the step.
    expect(interrupters.slice(3).map((item) => item.interruptionCount)).toEqual([0, 0, 0]);
    await expectEqualReplicas();
  });

  it('is decided by a later leader if all servers crash before the verdict', async () => {
    const { cluster, settle, send, read, restartAll, interrupters, expectEqualReplicas } =
      await startCluster();
    await settle(send('ann', {}));
    void send('bob', { ms: endless }).catch(() => {});
    while (interrupters.every((item) => item.interruptionCount === 0))
      await cluster.runUntil(cluster.nowMs + 5);
    await restartAll();
    expect((await read('bob')).status).toBe('error');
    expect(interrupters.slice(3).some((item) => item.interruptionCount > 0)).toBe(true);
    await expectEqualReplicas();
  });

  it('causes no election, although the leader is silent while it runs the step', async () => {
    const { cluster, settle, send, silenceLeader } = await startCluster();
    const { simulation } = cluster;
    const terms = () => simulation.view().map(({ snapshot }) => snapshot?.context.currentTerm);
    await settle(send('ann', {}));
    const termsBefore = terms();
    const result = send('bob', { ms: endless }).catch((error: Error) => error.message);
    await silenceLeader();
    expect(await settle(result)).toContain('timed out');
    expect(terms()).toEqual(termsBefore);
  });

  it.each([
    ['a timer', 'later', 'bob'],
    ['a message', 'tell', 'told'],
  ])('that %s causes fails only the instance that runs it', async (_, type, failedKey) => {
    const { cluster, settle, send, read, expectEqualReplicas } = await startCluster();
    expect(await settle(send('bob', { type, ms: endless }))).toEqual([]);
    await cluster.runUntil(cluster.nowMs + 1_000);
    for (const key of ['bob', 'told']) {
      expect((await read(key)).status).toBe(key === failedKey ? 'error' : 'active');
    }
    await expectEqualReplicas();
  });

  it('leaves the other events of its entry unharmed, and they share one timeout', async () => {
    const { settle, send, interrupters, expectEqualReplicas } = await startCluster();
    await settle(send('first', {}));
    const results = Array.from({ length: 60 }, (_, n) =>
      send(`k${n}`, { items: [n], ms: n === 30 ? endless : 0 }).catch(() => 'failed'),
    );
    expect(await settle(Promise.all(results))).toEqual(
      results.map((_, n) => (n === 30 ? 'failed' : [n])),
    );
    for (const { runCount } of interrupters) expect(runCount).toBeLessThan(10);
    await expectEqualReplicas();
  });
});

describe('a step near the limit', () => {
  it('fails everywhere if the followers finish it and the leader does not', async () => {
    const { settle, send, read, silenceLeader, expectEqualReplicas } = await startCluster(
      (isLeader) => ({
        slowness: isLeader ? 3 : 1,
      }),
    );
    const result = send('bob', { ms: 230 }).catch((error: Error) => error.message);
    await silenceLeader();
    expect(await settle(result)).toContain('timed out');
    expect(await read('bob')).toMatchObject({ status: 'error', context: { done: [] } });
    await expectEqualReplicas();
  });

  it('is applied everywhere if the leader finishes it and the followers do not', async () => {
    const { settle, send, restartAll, read, expectEqualReplicas } = await startCluster(
      (isLeader) => ({ slowness: isLeader ? 1 : 10 }),
    );
    expect(await settle(send('bob', { ms: 300, items: [1, 2, 3] }))).toEqual([3]);
    await expectEqualReplicas();
    await restartAll();
    expect((await read('bob')).context).toEqual({ done: [3] });
  });
});

it('a follower that is far slower than its leader runs a sealed step to its end', async () => {
  const { settle, send, expectEqualReplicas } = await startCluster((isLeader) => ({
    slowness: isLeader ? 1 : 100,
  }));
  expect(await settle(send('bob', { ms: 20, items: [1] }))).toEqual([1]);
  await expectEqualReplicas();
});

it('a replay of sealed entries arms no timeout, and repeats no slow step', async () => {
  const { settle, send, read, restartAll, interrupters } = await startCluster();
  for (const ms of [0, 200, 0]) await settle(send('bob', { ms, items: [ms] }));
  await restartAll();
  const restarted = interrupters.slice(3);
  expect(restarted.map((item) => item.usedMs())).toEqual([200, 200, 200]);
  // Only the new leader has an entry without a seal: the one that it appends.
  expect(restarted.filter((item) => item.timeoutCount === 0)).toHaveLength(2);
  expect((await read('bob')).context).toEqual({ done: [0, 200, 0] });
});

describe('a step that is fast on one server and times out on another', () => {
  it('is applied by no follower, however long the verdict takes', async () => {
    const { cluster, settle, send, read, interrupters, expectEqualReplicas } = await startCluster(
      (isLeader) => ({ slowness: isLeader ? 100 : 1 }),
    );
    const result = send('bob', { ms: 10 }).catch((error: Error) => error.message);
    expect(await settle(result)).toContain('timed out');
    expect(interrupters.filter((item) => item.interruptionCount === 0)).toHaveLength(2);
    await cluster.runUntil(cluster.nowMs + 500);
    expect(await read('bob')).toMatchObject({ status: 'error', context: { done: [] } });
    await expectEqualReplicas();
  });

  it.each(['isolate', 'crash'] as const)(
    'is not applied by a leader that finishes it, and then suffers the fault %s',
    async (kind) => {
      const { cluster, settle, send, read, expectEqualReplicas } = await startCluster(
        (isLeader) => ({
          slowness: isLeader ? 1 : 100,
        }),
      );
      const { simulation } = cluster;
      await settle(send('ann', {}));
      const server = simulation.servers.findIndex(({ actor }) => actor!.isLeader);
      const leader = simulation.servers[server]!.actor!;
      const index = leader.lastIndex + 1;
      // The step is slow, so its seal follows the commit. The fault keeps it from the followers.
      const result = send('bob', { ms: 60 }).catch((error: Error) => error.message);
      let heal: (() => void) | undefined;
      leader.steps$.subscribe(({ after }) => {
        if (after.context.commitIndex >= index) heal ??= simulation.begin({ kind: 'mute', server });
      });
      while (leader.lastIndex <= index) await cluster.runUntil(cluster.nowMs + 1);
      simulation.inject({ at: cluster.nowMs + 1, dur: 2_000, fault: { kind, server } });
      expect(await settle(result)).toContain('timed out');
      heal!();
      await cluster.runUntil(cluster.nowMs + 2_000);
      expect(await read('bob')).toMatchObject({ status: 'error', context: { done: [] } });
      await expectEqualReplicas();
    },
  );
});

it('steps are neither failed nor repeated on servers that often lose their processor', async () => {
  const { settle, send, interrupters, expectEqualReplicas } = await startCluster(() => ({
    stallEvery: 7,
  }));
  for (let n = 0; n < 10; n++) await settle(send('ann', { items: [0, n], ms: 1 }));
  expect(await settle(send('ann', {}))).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, null]);
  // A follower is not interrupted in a sealed entry.
  expect(interrupters.some((item) => item.interruptionCount > 2)).toBe(true);
  await expectEqualReplicas();
});
