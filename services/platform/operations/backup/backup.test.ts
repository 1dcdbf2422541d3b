import { describe, expect, it, onTestFinished } from 'vitest';
import { assign, createActor, createMachine } from 'xstate';
import { fromReducer } from '../../../../actors/applying/fromReducer.js';
import type { MakeStateMachine } from '../../../../actors/applying/stateMachine.js';
import { ownFeatureLevel } from '../../../../actors/capabilities.js';
import { createClient } from '../../../../actors/client/createClient.js';
import type { RequestPort } from '../../../../actors/client/sessionClient.js';
import { encodeBackupRequest } from '../../../../actors/routing/backupRequests.js';
import {
  bootstrapServer,
  createServer,
  internalsOf,
  type Server,
} from '../../../../actors/server.js';
import type { LogStore } from '../../../../actors/store/logStore.js';
import { memoryStore } from '../../../../actors/store/memoryStore.js';
import { systemClock } from '../../../../actors/time/clock.js';
import { memoryNetwork } from '../../../../actors/transport/memoryTransport.js';
import { eventually } from '../../../../testSupport/eventually.js';
import { slow } from '../../../../testSupport/sampling.js';
import { shardOfAddress } from '../../../replicated/model/state/shardMapping.js';
import { acquire } from '../../../replicated/recipes/acquire.js';
import { cron } from '../../../replicated/recipes/cron.js';
import { queue } from '../../../replicated/recipes/queue.js';
import { queueOf } from '../../../replicated/recipes/queueClient.js';
import { lock } from '../../../replicated/recipes/semaphore.js';
import { replicate } from '../../../replicated/replicate.js';
import { activity } from '../../../replicated/step/activity.js';
import { fromShardReducer } from '../../sharding/shards/fromShardReducer.js';
import { shardsAt } from '../../sharding/shards/moveShards.js';
import { jsonShardCodec } from '../../sharding/shards/shardCodec.js';
import { sharded } from '../../sharding/shards/sharded.js';
import { ShardedClient } from '../../sharding/shards/shardedClient.js';
import { type BackupSource, backup, restoreServer, verifyBackup } from './backup.js';

type AnyServer = Server<any, any, any, any>;
type Machine = MakeStateMachine<any, any, any, any>;

const clock = systemClock();
const defer = (run: () => void) => clock.defer(run);
const settings = {
  electionTimeoutMinMs: 40,
  electionTimeoutMaxMs: 80,
  heartbeatMs: 10,
  retryMaxMs: 30,
  retryMinMs: 10,
};
const identity = { id: 's1', cluster: 'test', servers: { s1: 's1' } };
const timeoutMs = 100_000;

async function start(
  stateMachine: Machine,
  store: LogStore,
  holdLevel?: number,
): Promise<AnyServer> {
  // Programs bootstrap at every start, which must not fail in a restored store.
  await bootstrapServer({ ...identity, store });
  const transport = memoryNetwork({ defer }).transport('s1');
  const server = createServer({
    ...identity,
    stateMachine,
    store,
    transport,
    settings,
    timeoutMs,
    ...(holdLevel && { holdLevel }),
  });
  onTestFinished(() => server.stop());
  await server.start();
  return server;
}

async function bytesOf(source: BackupSource, timeoutMs = 100_000): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of backup(source, { timeoutMs })) chunks.push(chunk);
  return new Uint8Array(Buffer.concat(chunks));
}

async function restored(bytes: Uint8Array, group?: string): Promise<LogStore> {
  const store = memoryStore({ defer });
  await restoreServer({ ...identity, backup: () => [bytes], store, group });
  return store;
}

/** Starts the groups `east` and `west`, empty or from a backup. */
async function startGroups(machine: any, bytes?: Uint8Array) {
  const groups: Record<string, AnyServer> = {};
  const neighbours = {
    execute: async (group: string, command: unknown) => groups[group]!.execute(command),
  };
  for (const group of ['east', 'west']) {
    const stateMachine = () => sharded(machine(), { group, isFirst: group === 'east', neighbours });
    const store = bytes ? await restored(bytes, group) : memoryStore({ defer });
    groups[group] = await start(stateMachine, store);
  }
  const client = new ShardedClient<any, any, any, any>({ groups, machine: machine(), timeoutMs });
  return { groups, client };
}

const texts = fromReducer<string, string, number>({
  initial: '',
  apply: (text, more) => ({ state: text + more, result: text.length + more.length }),
});

const accounts = fromShardReducer<number, { shard: number; by: number }, number>({
  shardCount: 4,
  shardOf: ({ shard }) => shard,
  initial: 0,
  apply: (sum, { by }) => ({ state: sum + by, result: sum + by }),
});

describe('the backup of one group', () => {
  it('has the state of its start, while writes go on', slow, async () => {
    const server = await start(texts, memoryStore({ defer }));
    const { port } = internalsOf(server);
    const client = createClient({ port: { request: port.request.bind(port), close: defer } });
    onTestFinished(() => client.stop());
    await server.execute('x'.repeat(700_000));
    const chunks: Uint8Array[] = [];
    for await (const chunk of backup(client)) {
      chunks.push(chunk);
      await server.execute('later');
    }
    expect(chunks.length).toBeGreaterThan(1);
    const copy = await start(texts, await restored(Buffer.concat(chunks)));
    expect(await copy.execute('y')).toBe(700_001);
  });

  it.each([
    [ownFeatureLevel - 1, ownFeatureLevel - 1],
    [undefined, ownFeatureLevel],
  ])('with the held level %s needs level %i', async (holdLevel, level) => {
    const server = await start(texts, memoryStore({ defer }), holdLevel);
    const { port } = internalsOf(server);
    const client = createClient({ port: { request: port.request.bind(port), close: defer } });
    onTestFinished(() => client.stop());
    await server.execute('hello');
    for (const source of [server, client]) {
      const bytes = await bytesOf(source);
      expect(await verifyBackup(() => [bytes])).toMatchObject({ level });
    }
  });

  it('is refused before the store is opened if any byte is changed or missing', async () => {
    const server = await start(texts, memoryStore({ defer }));
    await server.execute('hello');
    const bytes = await bytesOf(server);
    const store = { open: () => expect.unreachable() } as unknown as LogStore;
    const damaged = [...bytes].flatMap((byte, offset) => [
      bytes.subarray(0, offset),
      bytes.with(offset, byte ^ 1),
    ]);
    for (const copy of [...damaged, Buffer.concat([bytes, Uint8Array.of(0)])]) {
      const restoring = restoreServer({ ...identity, store, backup: () => [copy] });
      await expect(restoring).rejects.toMatchObject({ name: 'BackupError' });
    }
    const header = await verifyBackup(() => [...bytes].map((byte) => Uint8Array.of(byte)));
    expect(header.groups).toHaveLength(1);
  });

  it('can be restored again after a failure, but not over a server', async () => {
    const bytes = await bytesOf(await start(texts, memoryStore({ defer })));
    const store = memoryStore({ defer });
    const passes = [bytes, bytes.subarray(0, -1)];
    await expect(
      restoreServer({ ...identity, store, backup: () => [passes.shift()!] }),
    ).rejects.toThrow('truncated');
    const restore = () => restoreServer({ ...identity, store, backup: () => [bytes] });
    await restore();
    await expect(restore()).rejects.toThrow('the store holds server s1 of cluster test');
  });

  it('releases its view when the reader stops', async () => {
    let openCount = 0;
    function* snapshot(): Generator<Uint8Array> {
      openCount++;
      try {
        for (;;) yield new Uint8Array(65_536);
      } finally {
        openCount--;
      }
    }
    const server = await start(() => ({ ...texts('s1'), snapshot }), memoryStore({ defer }));
    const chunks = backup(server);
    await chunks.next();
    expect(openCount).toBe(1);
    await chunks.return();
    await eventually(() => expect(openCount).toBe(0));
  });
});

describe('a client that survives a restore', () => {
  it.each(['a new', 'the same'])(
    'gets no result of another after %s backup',
    slow,
    async (kind) => {
      let server = await start(texts, memoryStore({ defer }));
      const connect = () => {
        const request: RequestPort['request'] = (...args) =>
          internalsOf(server).port.request(...args);
        const client = createClient({ port: { request, close: defer } });
        onTestFinished(() => client.stop());
        return client;
      };
      const connectAll = () => Array.from({ length: 4 }, connect);
      await server.execute('-');
      let [bytes, length] = [await bytesOf(server), 1];
      let survivors = connectAll();
      await Promise.all(survivors.map((client) => client.execute('lost')));
      for (let round = 0; round < 3; round++) {
        server = await start(texts, await restored(bytes));
        const newcomers = connectAll();
        for (let count = 0; count < 2; count++)
          await Promise.all(newcomers.map((client) => client.execute('n')));
        const lengths: unknown[] = [];
        for (const client of [...survivors, ...newcomers]) lengths.push(await client.execute('x'));
        expect(lengths).toEqual(lengths.map((_, n) => length + 9 + n));
        if (kind === 'a new') [bytes, length] = [await bytesOf(server), length + 16];
        survivors = newcomers;
      }
    },
  );
});

describe('restored instances', () => {
  const work = activity(async ({ id, token }) => ({ id, token }));
  const onDone = { target: 'idle', actions: assign(({ event }: any) => event.output) };
  const states = {
    idle: { on: { run: 'running', end: 'ended' } },
    running: { invoke: { src: work, onDone } },
    ended: { type: 'final' },
  };
  const job = createMachine({ context: {}, initial: 'idle', states } as any);
  const machines = replicate({ job, lock, queue, cron });

  async function runJob(server: AnyServer): Promise<{ id: string; token: number }> {
    const logic = machines.actor(server, 'job', 'a');
    await logic.execute({ type: 'run' });
    await eventually(async () => expect((await logic.read()).value).toBe('idle'));
    return (await logic.read()).context as never;
  }

  /** Takes a fencing token from an activity, and one from each recipe. */
  async function tokensOf(server: AnyServer): Promise<readonly number[]> {
    const grant = await acquire(machines.actor(server, 'lock', 'a'));
    await grant.release();
    const items = queueOf(machines.actor(server, 'queue', 'a'));
    await items.push('item');
    const item = await items.take();
    await item.acknowledge();
    const schedule = machines.actor(server, 'cron', 'a');
    const claim = { claim: 'c', runner: 'r', leaseMs: timeoutMs, mayRepeat: false };
    await schedule.start();
    const tickMs = (await schedule.read()).context.lastMs + 1;
    await eventually(() => expect(clock.wallMs()).toBeGreaterThan(tickMs));
    const { snapshot } = await schedule.execute({ type: 'claim', tickMs, atMs: tickMs, ...claim });
    const { lastToken } = snapshot.context;
    await schedule.execute({ type: 'done', claim: 'c', token: lastToken });
    return [(await runJob(server)).token, grant.token, item.token, lastToken];
  }

  async function startJob(holdLevel?: number): Promise<AnyServer> {
    const server = await start(machines, memoryStore({ defer }), holdLevel);
    await machines.actor(server, 'job', 'a').start();
    return server;
  }

  it('repeat the id of an activity that came after the backup', slow, async () => {
    const original = await startJob();
    const bytes = await bytesOf(original);
    const [first, second] = [await runJob(original), await runJob(original)];
    expect((await runJob(await start(machines, await restored(bytes)))).id).toBe(first.id);
    expect(second.id).not.toBe(first.id);
  });

  it('get higher fencing tokens than the original has issued', slow, async () => {
    const original = await startJob();
    const bytes = await bytesOf(original);
    await tokensOf(original);
    const lost = await tokensOf(original);
    const next = await tokensOf(await start(machines, await restored(bytes)));
    expect(next.map((token, n) => token > lost[n]!)).toEqual([true, true, true, true]);
  });

  /** Returns a connection, and a function that moves it and its open watches to another server. */
  function movableConnection(first: AnyServer) {
    let server = first;
    const resends = new Set<() => void>();
    const connection = {
      execute: (command: never, options?: object) => server.execute(command, options),
      query: (query: never, options?: object) => server.query(query, options),
      watch: (query: never, options?: object) =>
        new Promise((resolve, reject) => {
          const send = (): void =>
            void server
              .watch(query, options)
              .then(resolve, reject)
              .finally(() => resends.delete(send));
          resends.add(send);
          send();
        }),
    };
    const moveTo = (next: AnyServer): void => {
      server = next;
      for (const send of resends) send();
    };
    return { connection, moveTo, resends };
  }

  it.each(['at once', 'late'])('serve the watchers that arrive %s', slow, async (when) => {
    const original = await startJob();
    const bytes = await bytesOf(original);
    for (let count = 0; count < 3; count++) await runJob(original);
    const { connection, moveTo, resends } = movableConnection(original);
    await machines.actor(original, 'job', 'lost').start();
    const watcher = createActor(machines.actor(connection, 'job', 'a')).start();
    onTestFinished(() => void watcher.stop());
    const result = machines.actor(connection, 'job', 'a').result();
    const lost = machines
      .actor(connection, 'job', 'lost')
      .result()
      .catch(({ reason }) => reason);
    await eventually(() => expect(watcher.getSnapshot().context).toHaveProperty('id'));
    await eventually(() => expect(resends.size).toBe(3));

    const store = await restored(bytes);
    let copy = await start(machines, store);
    if (when === 'late') {
      // The copy has more changes than the original by then, and has restarted from a snapshot.
      for (let key = 0; key < 30; key++) await machines.actor(copy, 'job', `${key}`).start();
      await copy.takeSnapshot();
      await copy.stop();
      copy = await start(machines, store);
    }
    moveTo(copy);
    await eventually(() => expect(watcher.getSnapshot().context).toEqual({}));
    expect(await lost).toBe('missing');
    await machines.actor(copy, 'job', 'a').execute({ type: 'end' });
    expect((await result).value).toBe('ended');
    await eventually(() => expect(watcher.getSnapshot().value).toBe('ended'));
  });

  it('count their fencing tokens from 1 at feature level 9', slow, async () => {
    const [ofActivity, ...ofRecipes] = await tokensOf(await startJob(9));
    expect([ofActivity! < 1_000, ofRecipes]).toEqual([true, [1, 1, 1]]);
  });
});

describe('the backup of several groups', () => {
  it('keeps the sum under transfers and moves', slow, async () => {
    const { groups, client } = await startGroups(accounts);
    await client.move({ first: 2, last: 3, to: 'west' });
    let isRunning = true;
    const repeat = async (step: (round: number) => Promise<unknown>) => {
      for (let round = 0; isRunning; round++) await step(round);
    };
    const transfer = (from: number, to: number) =>
      client.transaction([
        { shard: from, by: -1 },
        { shard: to, by: 1 },
      ]);
    await transfer(0, 3);
    const load = Promise.all([
      repeat(() => transfer(0, 3)),
      repeat(() => transfer(2, 1)),
      repeat((round) => client.move({ first: 1, last: 1, to: round % 2 ? 'east' : 'west' })),
    ]);
    const backups: Uint8Array[] = [];
    for (let count = 0; count < 4; count++) backups.push(await bytesOf({ groups }));
    isRunning = false;
    await load;
    const check = async (bytes: Uint8Array) => {
      const copy = await startGroups(accounts, bytes);
      const [a, b, c, d] = await copy.client.read([0, 1, 2, 3]);
      expect([a + d, b + c, d > 0]).toEqual([0, 0, true]);
    };
    await Promise.all(backups.map(check));
  });

  it('holds sharded instances, which go on in the restored cluster', slow, async () => {
    const states = { off: { on: { flip: 'on' } }, on: { on: { flip: 'worn' } }, worn: {} };
    const machines = replicate({ lamp: createMachine({ initial: 'off', states }) });
    const flipAll = (client: ShardedClient<any, any, any, any>) =>
      Promise.all(
        'abcdefgh'.split('').map(async (key) => {
          const { snapshot } = await machines.actor(client, 'lamp', key).execute({ type: 'flip' });
          return snapshot.value;
        }),
      );
    const { groups, client } = await startGroups(machines);
    await client.move({ first: 0, last: 127, to: 'west' });
    await flipAll(client);
    const copy = await startGroups(machines, await bytesOf({ groups }));
    expect(new Set(await flipAll(copy.client))).toEqual(new Set(['worn']));
  });

  it('holds the record of finished work, also of an instance that has moved', slow, async () => {
    const note = (text: string) => ({
      actions: assign(({ context }) => ({ log: [...context['log'], text] })),
    });
    const deploy = async (after: object, source?: BackupSource) => {
      const chart = { context: { log: [] }, after, on: { look: {} } };
      const machines = replicate({ m: createMachine(chart as never) });
      const { groups, client } = await startGroups(machines, source && (await bytesOf(source)));
      const actor = machines.actor(client, 'm', 'k');
      const log = async () => (await actor.execute({ type: 'look' })).snapshot.context['log'];
      return { groups, client, log };
    };
    const first = await deploy({ 1: note('fee') });
    await eventually(async () => expect(await first.log()).toEqual(['fee']));
    // Once the chart lacks the timer, only the record shows that it has fired.
    const second = await deploy({}, first);
    await second.log();
    const shard = shardOfAddress('m/k');
    await second.client.move({ first: shard, last: shard, to: 'west' });
    const third = await deploy({ 1: note('fee'), 2: note('mail') }, second);
    await eventually(async () => expect(await third.log()).toContain('mail'));
    expect(await third.log()).toEqual(['fee', 'mail']);
  });

  it('starts over if a pause ends before every group is captured', async () => {
    const { groups, client } = await startGroups(accounts);
    await client.move({ first: 3, last: 3, to: 'west' });
    const west = internalsOf(groups.west!);
    const writeToBoth = async () => {
      await new Promise<void>(defer);
      // The first write waits until the pause of the other group has expired.
      for (const shard of [0, 3]) await client.execute({ shard, by: 1 });
    };
    let writing: Promise<void> | undefined;
    const request: RequestPort['request'] = (message, done) => {
      if (!Buffer.from(message.bytes).includes('"pause"')) return west.port.request(message, done);
      void (writing ??= writeToBoth()).then(() => west.port.request(message, done));
    };
    const slowWest = createClient({ port: { request, close: defer } });
    const bytes = await bytesOf({ groups: { ...groups, west: slowWest } });
    const copy = await startGroups(accounts, bytes);
    expect(await copy.client.read([0, 3])).toEqual([1, 1]);
  });

  it('is refused if a group is left out', async () => {
    const { groups, client } = await startGroups(accounts);
    await client.move({ first: 3, last: 3, to: 'west' });
    await expect(bytesOf(groups.east!, 0)).rejects.toThrow('shard 3 is in a group that was not');
    await expect(bytesOf(groups.west!, 0)).rejects.toThrow('shard 0 is in a group that was not');
  });

  it('holds writes in order, and only until the pause of a vanished client expires', async () => {
    const server = await start(texts, memoryStore({ defer }));
    await server.execute('');
    const { port, actor } = internalsOf(server);
    const results = await new Promise<Promise<number[]>[]>((resolve) =>
      port.request(encodeBackupRequest({ id: 'gone', type: 'pause', ms: 30 }), () =>
        resolve([Promise.all(['a', 'bb', 'ccc'].map((text) => server.execute(text)))]),
      ),
    );
    const wasPaused: boolean[] = [];
    actor.applied$.subscribe(() => wasPaused.push(actor.pause.isHolding));
    expect(await results[0]).toEqual([1, 3, 6]);
    expect(wasPaused).toEqual([false, false, false]);
  });
});

it('a restored plan has the given addresses, and never those of the original', async () => {
  const neighbours = { execute: () => Promise.reject(new Error('unused')) };
  const stateMachine = () => sharded(accounts(), { group: 'east', isFirst: true, neighbours });
  const { groups } = await startGroups(accounts);
  await groups['east']!.execute(
    jsonShardCodec.order({
      order: 'plan',
      event: { type: 'join', groups: { east: ['old:1'], west: ['old:2'] } },
    }),
  );
  await eventually(async () =>
    expect((await shardsAt(groups['east']!)).owned).toEqual([{ first: 0, last: 1 }]),
  );
  const bytes = await bytesOf({ groups });
  for (const addresses of [{ east: ['new:1'] }, undefined]) {
    const store = memoryStore({ defer });
    await restoreServer({ ...identity, backup: () => [bytes], store, addresses, group: 'east' });
    expect((await shardsAt(await start(stateMachine, store))).plan.groups).toEqual({
      east: [],
      west: [],
      ...addresses,
    });
  }
});
