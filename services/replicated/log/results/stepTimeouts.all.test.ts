import { describe, expect, it } from 'vitest';
import { assign, createMachine, raise } from 'xstate';
import { equalState } from '../../../../properties/laws/raft/replicasAgree.js';
import {
  burn,
  SimulatedInterrupter,
  type SimulatedInterrupterOptions,
} from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { interrupterOption, replicate } from '../../replicate.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { SimulatedClients } from '../../testSupport/simulatedClients.fixture.js';

const endless = 1e12;
let onWork = () => {};

const worker = createMachine({
  context: { done: [] as unknown[] },
  on: {
    work: {
      actions: assign(({ context, event }) => {
        // The step consumes a part of its event, which a repeated attempt must find intact.
        const item = (event['items'] as unknown[] | undefined)?.pop() ?? null;
        onWork();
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
  level = 10,
) {
  const interrupters: SimulatedInterrupter[] = [];
  let leader: string | undefined;
  const createInterrupter = (id: string) => {
    const options = new Proxy({}, { get: (_, name) => Reflect.get(speedOf(id === leader), name) });
    return interrupters[interrupters.push(new SimulatedInterrupter(options)) - 1];
  };
  const options = { traps: false, [interrupterOption]: createInterrupter };
  const cluster = new SimulatedClients(
    { worker },
    { laws: [equalState], stateMachine: atLevel(level, replicate({ worker }, options)) },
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
    expectEqualReplicas,
  };
}

describe.each([5, 10])('at feature level %i, an endless step', (level) => {
  const start = () => startCluster(undefined, level);

  it('fails its instance, and others are served, also after a restart of all servers', async () => {
    const { settle, send, read, restartAll, interrupters, expectEqualReplicas } = await start();
    const message = 'worker/bob timed out after 500 ms on the event work';
    expect(await settle(send('bob', { ms: endless }))).toContain(message);
    expect(await settle(send('ann', { items: [1] }))).toEqual([1]);
    await restartAll();
    expect(await settle(send('ann', { items: [2] }))).toEqual([1, 2]);
    expect((await read('bob')).error?.message).toContain(message);
    expect(await settle(send('bob', { ms: endless }))).toContain('worker/bob has failed');
    // The restarted servers have found the timeout in the log before they came to the step.
    expect(interrupters.slice(3).map((item) => item.interruptionCount)).toEqual([0, 0, 0]);
    await expectEqualReplicas();
  });

  it.each([
    ['a timer', 'later', 'bob'],
    ['a message', 'tell', 'told'],
  ])('that %s causes fails only the instance that runs it', async (_, type, failedKey) => {
    const { cluster, settle, send, read, expectEqualReplicas } = await start();
    expect(await settle(send('bob', { type, ms: endless }))).toEqual([]);
    await cluster.runUntil(cluster.nowMs + 1_000);
    for (const key of ['bob', 'told']) {
      expect((await read(key)).status).toBe(key === failedKey ? 'error' : 'active');
    }
    await expectEqualReplicas();
  });

  it('leaves the other events of its entry unharmed', async () => {
    const { settle, send, interrupters, expectEqualReplicas } = await start();
    await settle(send('first', {}));
    const results = Array.from({ length: 60 }, (_, n) =>
      send(`k${n}`, { items: [n], ms: n === 30 ? endless : 0 }).catch(() => 'failed'),
    );
    expect(await settle(Promise.all(results))).toEqual(
      results.map((_, n) => (n === 30 ? 'failed' : [n])),
    );
    expect(interrupters.map((item) => item.interruptionCount).sort((a, b) => a - b)).toEqual([
      0, 0, 1,
    ]);
    await expectEqualReplicas();
  });
});

it('a repeated endless step causes no election, although the leader is silent', async () => {
  const { cluster, settle, send } = await startCluster();
  const { simulation } = cluster;
  const terms = () => simulation.view().map(({ snapshot }) => snapshot?.context.currentTerm);
  await settle(send('ann', { ms: endless }));
  // Once every server has had an interruption, none hands its leadership over.
  for (const key of ['cy', 'di']) {
    await settle(send(key, { ms: endless }));
    await cluster.runUntil(cluster.nowMs + 1_500);
  }
  const termsBefore = terms();
  // A simulated step takes no virtual time, so a paused leader stands for a busy one.
  onWork = () => {
    onWork = () => {};
    cluster.clock.schedule(1_200, simulation.begin({ kind: 'pause', server: 'leader' }));
  };
  expect(await settle(send('bob', { ms: endless }))).toContain('timed out');
  await cluster.runUntil(cluster.nowMs + 1_500);
  expect(terms()).toEqual(termsBefore);
});

describe.each([5, 10])('at feature level %i, only the speed of the leader counts:', (level) => {
  it('a step that only the leader cannot finish fails everywhere', async () => {
    const { settle, send, read, expectEqualReplicas } = await startCluster(
      (isLeader) => ({ slowness: isLeader ? 3 : 1 }),
      level,
    );
    expect(await settle(send('bob', { ms: 230 }))).toContain('timed out');
    expect(await read('bob')).toMatchObject({ status: 'error', context: { done: [] } });
    await expectEqualReplicas();
  });

  it('a step that only the leader finishes in time is applied everywhere', async () => {
    const { settle, send, restartAll, read, expectEqualReplicas } = await startCluster(
      (isLeader) => ({ slowness: isLeader ? 1 : 10 }),
      level,
    );
    expect(await settle(send('bob', { ms: 300, items: [1, 2, 3] }))).toEqual([3]);
    await expectEqualReplicas();
    await restartAll();
    expect((await read('bob')).context).toEqual({ done: [3] });
  });

  it('no step is interrupted on servers that often lose their processor', async () => {
    const { settle, send, interrupters, expectEqualReplicas } = await startCluster(
      () => ({ stallEvery: 7 }),
      level,
    );
    for (let n = 0; n < 5; n++) await settle(send('ann', { items: [0, n], ms: 490 }));
    expect(await settle(send('ann', {}))).toEqual([0, 1, 2, 3, 4, null]);
    expect(interrupters.map((item) => item.interruptionCount)).toEqual([0, 0, 0]);
    await expectEqualReplicas();
  });
});

it('a result whose seal is lost counts for nothing, and the next leader decides', async () => {
  const { cluster, settle, send, read, expectEqualReplicas } = await startCluster((isLeader) => ({
    slowness: isLeader ? 1 : 100,
  }));
  await settle(send('ann', {}));
  onWork = () => {
    onWork = () => {};
    cluster.clock.schedule(2_000, cluster.simulation.begin({ kind: 'isolate', server: 'leader' }));
  };
  expect(await settle(send('bob', { ms: 60 }))).toContain('timed out');
  await cluster.runUntil(cluster.nowMs + 2_000);
  expect(await read('bob')).toMatchObject({ status: 'error', context: { done: [] } });
  await expectEqualReplicas();
});
