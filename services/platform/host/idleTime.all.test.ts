/**
 * Idle time is harmless. Each user of a cluster does something, sits idle or only reads for longer
 * than anything lasts that it depends on, and goes on. The processes and TCP run in virtual time.
 */
import { describe, expect, it } from 'vitest';
import { assign, createActor, createMachine, waitFor } from 'xstate';
import { sessionLimits } from '../../../actors/applying/sessions.js';
import {
  GroupProcess,
  type RedisConnection,
} from '../../../properties/evidence/searches/nodeHosts/nodeGroupProcess.js';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { VirtualNode } from '../../../testSupport/virtualNode/nodeVirtualNode.js';
import type { Client } from '../../replicated/clientTypes.js';
import { acquire, tryAcquire } from '../../replicated/recipes/acquire.js';
import { queue } from '../../replicated/recipes/queue.js';
import { queueOf } from '../../replicated/recipes/queueClient.js';
import { lock } from '../../replicated/recipes/semaphore.js';
import { replicate } from '../../replicated/replicate.js';
import { openClient } from '../../replicated/server/client/nodeOpenClient.js';
import { startWorker } from '../../replicated/server/client/nodeWorker.js';
import { activity } from '../../replicated/step/activity.js';
import { sendToInstance } from '../../replicated/step/messages/sendToInstance.js';
import { journal, openRules, write } from '../../replicated/testSupport/journal.fixture.js';
import { observe, VirtualWeb } from '../../replicated/testSupport/virtualWeb.fixture.js';

const readIntervalMs = 5 * 60_000;
const idleMs = sessionLimits.sessionExpiryMs + readIntervalMs;

/** A user. `idle` resolves after the idle time, in which it calls `read` now and then. */
type User<C> = (
  connection: C,
  idle: (read?: () => Promise<unknown>) => Promise<void>,
  node: VirtualNode,
) => Promise<void>;

/** With two groups, these keys have different owners, both as Redis keys and as instances. */
const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
const each = <T>(run: (key: string) => Promise<T>): Promise<T[]> => Promise.all(keys.map(run));
const all = <T>(value: T): T[] => keys.map(() => value);

const add = { type: 'add' } as const;
const counter = createMachine({
  context: { n: 0 },
  on: {
    add: { actions: assign({ n: ({ context }) => context.n + 1 }) },
    relay: { actions: keys.map((key) => sendToInstance('counter', `to ${key}`, add)) as never },
  },
});
const job = createMachine({
  initial: 'busy',
  states: {
    busy: { invoke: { src: activity(async () => {}, { workerOnly: true }), onDone: 'done' } },
    done: {},
  },
});
const machines = replicate({ counter, job, journal, lock, queue });

async function reach(logic: any, holds: (snapshot: any) => boolean): Promise<void> {
  const actor = createActor(logic).start();
  await waitFor(actor, holds).finally(() => actor.stop());
}

const counting =
  (name: string, reads: boolean): User<Client> =>
  async (client, idle) => {
    const logicOf = (key: string) => machines.actor(client, 'counter', `${name} ${key}`);
    const count = () => each(async (key) => (await logicOf(key).execute(add)).snapshot.context.n);
    await count();
    await idle(reads ? () => each((key) => logicOf(key).read()) : undefined);
    expect(await Promise.all([count(), count()])).toEqual([all(2), all(3)]);
  };

const actorUsers: Record<string, User<Client>> = {
  'an idle client': counting('idle', false),
  'a client that reads': counting('reading', true),
  async 'messages between instances'(client, idle) {
    const relay = async (n: number): Promise<void> => {
      await each((key) => machines.actor(client, 'counter', key).execute({ type: 'relay' }));
      await each((key) =>
        reach(machines.actor(client, 'counter', `to ${key}`), (it) => it.context.n === n),
      );
    };
    await relay(keys.length);
    await idle();
    await relay(2 * keys.length);
  },
  async 'a watcher'(client, idle) {
    const logic = machines.actor(client, 'journal', 'watched');
    const { actor, emitted, errors } = observe(logic, {});
    await idle();
    await logic.execute(write('one'));
    actor.send(write('two'));
    await waitFor(actor, ({ context }) => context.lines.length === 2);
    expect([emitted.flatMap(({ line }) => line ?? []), errors]).toEqual([['one', 'two'], []]);
    actor.stop();
  },
  async 'a worker'(client, idle) {
    const lines: string[] = [];
    const worker = startWorker(machines, client, { log: (line) => void lines.push(line) });
    await idle();
    await each(async (key) => {
      const logic = machines.actor(client, 'job', key);
      await logic.start();
      await reach(logic, ({ value }) => value === 'done');
    });
    await worker.stop();
    expect(lines).toEqual([]);
  },
  async 'a page'(client, idle, { clock }) {
    const page = new VirtualWeb([client], { ...openRules, clock }).client();
    const { actor, errors } = observe(page.actor('journal', 'page'), {});
    actor.send(write('one'));
    await idle();
    actor.send(write('two'));
    await waitFor(actor, ({ context }) => context.lines?.length === 2);
    expect(errors).toEqual([]);
    actor.stop();
    page.close();
  },
  async 'the holder of a lock'(client, idle) {
    const logic = machines.actor(client, 'lock', 'printer');
    const grant = await acquire(logic);
    await idle();
    expect([grant.signal.aborted, await tryAcquire(logic)]).toEqual([false, undefined]);
    await grant.release();
  },
  async 'the consumer of an empty queue'(client, idle) {
    const items = queueOf<number>(machines.actor(client, 'queue', 'items'));
    const [item] = await Promise.all([items.take(), idle().then(() => items.push(7))]);
    expect(item.value).toBe(7);
    await item.acknowledge();
  },
};

/** Runs a command for each key, one after the other, with the key in place of `%`. */
async function callEach(redis: RedisConnection, ...words: readonly string[]): Promise<unknown[]> {
  const replies: unknown[] = [];
  for (const key of keys)
    replies.push(await redis.call(...words.map((it) => it.replace('%', key))));
  return replies;
}

const redisUsers: Record<string, User<() => RedisConnection>> = {
  async 'a connection that reads'(connect, idle) {
    const redis = connect();
    await callEach(redis, 'INCR', '{%}n');
    await idle(() => callEach(redis, 'GET', '{%}n'));
    const pipeline = () => each((key) => redis.call('INCR', `{${key}}n`));
    expect(await Promise.all([pipeline(), pipeline()])).toEqual([all(2), all(3)]);
  },
  async 'a transaction with WATCH'(connect, idle) {
    const redis = connect();
    await redis.call('MSET', '{a}t', '1', '{b}t', '1');
    await redis.call('WATCH', '{a}t', '{b}t', '{a}missing');
    await idle();
    await redis.call('MULTI');
    await redis.call('INCR', '{a}t');
    await redis.call('INCR', '{b}t');
    expect(await redis.call('EXEC')).toEqual([2, 2]);
  },
  async 'a subscriber'(connect, idle) {
    const redis = connect();
    await callEach(redis, 'SUBSCRIBE', '%');
    await idle();
    for (const key of keys) {
      expect(await connect().call('PUBLISH', key, 'news')).toBe(1);
      expect(await redis.next()).toEqual(['message', key, 'news']);
    }
  },
  async 'a blocked pop'(connect, idle) {
    const pops = each((key) => connect().call('BLPOP', `{${key}}list`, '0'));
    await idle();
    await callEach(connect(), 'RPUSH', '{%}list', 'x');
    expect(await pops).toEqual(keys.map((key) => [`{${key}}list`, 'x']));
  },
  async 'a loaded script'(connect, idle) {
    const redis = connect();
    const sha = await redis.call('SCRIPT', 'LOAD', "return redis.call('INCR', KEYS[1])");
    await idle();
    expect(await callEach(redis, 'EVALSHA', sha as string, '1', '{%}s')).toEqual(all(1));
  },
};

/** Runs the users side by side, with a process for each group. Returns what went wrong. */
async function play<C>(
  groupCount: number,
  users: Record<string, User<C>>,
  use: (process: GroupProcess, run: (connection: C) => Promise<void>) => Promise<void>,
  hosted?: typeof machines,
): Promise<string[]> {
  const node = new VirtualNode(1, idleMs + 120_000);
  const problems = new Map(Object.keys(users).map((name) => [name, 'it hangs']));
  const idle: Parameters<User<C>>[1] = async (read) => {
    for (let ms = 0; ms < idleMs; ms += readIntervalMs) await node.sleep(readIntervalMs).then(read);
  };
  const violation = await node.run(async () => {
    const names = ['main', 'main/2'].slice(0, groupCount);
    const processes = names.map((name, n) => new GroupProcess(node, name, n, 's1'));
    for (const process of processes) await process.initialize().then(() => process.start(hosted));
    const [first, ...others] = processes as [GroupProcess, ...GroupProcess[]];
    for (const { group, address } of others)
      await first.plan({ type: 'join', groups: { [group]: [address] } });
    await node.sleep(10_000);
    const runs = Object.entries(users).map(([name, user]) =>
      use(first, (connection) => user(connection, idle, node)).then(
        () => problems.delete(name),
        (error: unknown) => problems.set(name, String(error)),
      ),
    );
    await Promise.all(runs);
    for (const process of processes) await process.stop();
    // The timeouts of the last requests end meanwhile.
    await node.sleep(40_000);
  });
  return [...problems, ...(violation === undefined ? [] : [[violation]])].map((it) =>
    it.join(': '),
  );
}

describe.each([1, 2])('after an idle hour with %i groups', (groupCount) => {
  it('the users of replicated actors go on', async () => {
    const use = async ({ address }: GroupProcess, run: (it: Client) => Promise<void>) => {
      const client = await openClient(address, {});
      try {
        await run(client);
      } finally {
        await client.stop();
      }
    };
    expect(await play(groupCount, actorUsers, use, machines)).toEqual([]);
  });

  it('the Redis connections go on', async () => {
    const problems = await play(groupCount, redisUsers, (it, run) => run(() => it.connect()));
    expect(problems).toEqual([]);
  });
});

it('a test lets three days pass, reads, and sends an event', async () => {
  const cluster = createTestCluster({ servers: 1, stateMachine: machines });
  const logic = machines.actor(cluster, 'counter', 'a');
  await cluster.settled(logic.start());
  await cluster.advance(3 * 86_400_000);
  await cluster.settled(logic.read());
  expect((await cluster.settled(logic.execute(add))).snapshot.context.n).toBe(1);
  await cluster.stop();
});
