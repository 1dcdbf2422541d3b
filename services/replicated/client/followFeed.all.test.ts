import { describe, expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { assign, setup } from 'xstate';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { sharded } from '../../platform/sharding/shards/sharded.js';
import { ShardedClient } from '../../platform/sharding/shards/shardedClient.js';
import { toStored } from '../model/state/commandCodec.js';
import { replicate } from '../replicate.js';
import { atLevel } from '../testSupport/atLevel.fixture.js';
import { InstantGroup } from '../testSupport/instantGroup.fixture.js';
import type { FeedOptions } from './feedTypes.js';
import type { ActorConnection } from './followChanges.js';

const m = setup({}).createMachine({
  context: { text: '' },
  initial: 'open',
  states: {
    open: { on: { set: { actions: assign({ text: ({ event }) => event.text }) }, end: 'ended' } },
    ended: { type: 'final' },
  },
});
const edition = (options: object = {}) =>
  replicate(
    { m, other: m },
    {
      feeds: { m: true, other: true },
      create: { m: true, other: true },
      finalKeptMs: 0,
      ...options,
    },
  );
const machines = edition();
const tiny = edition({ feeds: { m: { keptBytes: 1_024 } } });
const expired = { code: 'RAFT_CURSOR_EXPIRED' };
const allShards = { first: 0, last: 255 };
const keys = Array.from({ length: 12 }, (_, n) => `k${n}`);

type Source = { readonly connection: ActorConnection };

/** Reads until the reader has caught up, or has `pagesMax` pages. */
async function read(
  { connection }: Source,
  options: Partial<FeedOptions<'m' | 'other'>> = {},
  pagesMax = Infinity,
) {
  const pages = [];
  for await (const page of machines.changes(connection, { machine: 'm', ...options }))
    if (pages.push(page) >= pagesMax || page.isCurrent) break;
  const changes = pages.flatMap((it) => it.changes);
  const lines = changes.map(({ type, key }) => `${type} ${key}`);
  return { pages, changes, lines, cursor: pages.at(-1)!.cursor };
}

function groupWith(code: typeof machines, names: readonly string[], text = '', size = 1) {
  const group = new InstantGroup(code, size);
  group.appliesCommandsAtOnce();
  for (const key of names) group.send(key, 'set', { text });
  return group;
}

function apply(group: InstantGroup, kind: string, key: string, fields: object = {}): void {
  group.append(toStored({ kind, machine: 'm', key, ...fields }));
  group.clock.advance(0);
}

function restart(group: InstantGroup, code = machines): void {
  group.restart(code);
  group.clock.advance(1_000);
}

function move(from: InstantGroup, to: InstantGroup): void {
  to.instances.take(from.instances.give(allShards, undefined, Infinity).piece, 1);
  from.instances.drop(allShards);
}

const snapshotText = ({ instances }: Pick<InstantGroup, 'instances'>) =>
  [...instances.snapshot()].map((chunk) => new TextDecoder().decode(chunk)).join('');

describe('a feed', () => {
  it('tells a reader that was away of final states, removals and new instances', async () => {
    const group = groupWith(machines, ['a', 'b', 'c']);
    const { cursor, lines } = await read(group);
    expect(lines).toEqual(['changed a', 'changed b', 'changed c']);
    group.send('a', 'end');
    for (const key of 'ba') apply(group, 'forget', key);
    for (const text of ['skipped', 'again']) group.send('a', 'set', { text });
    apply(group, 'repair', 'c', { operation: 'pause' });
    restart(group);
    expect((await read(group, { cursor })).changes).toMatchObject([
      { type: 'expired', key: 'a', snapshot: { status: 'done', value: 'ended' } },
      { type: 'forgotten', key: 'b' },
      { type: 'changed', key: 'a', snapshot: { context: { text: 'again' } } },
      { type: 'changed', key: 'c', condition: 'paused' },
    ]);
  });

  it('reports an erasure by the hash of the key, and keeps neither key nor state', async () => {
    const group = groupWith(machines, ['secret-key'], 'secret-text');
    const { cursor, changes } = await read(group);
    group.send('secret-key', 'end');
    expect(snapshotText(group)).toContain('secret-text');
    apply(group, 'erase', 'secret-key');
    expect(snapshotText(group)).not.toContain('secret');
    expect((await read(group, { cursor })).changes).toEqual([
      { type: 'erased', keyHash: changes[0]!.keyHash, version: group.store.revision },
    ]);
  });

  it('delivers the results of a migration', async () => {
    const group = groupWith(machines, ['a']);
    const { cursor } = await read(group);
    const migrate = (old: object) => ({ ...old, context: { text: 'new' } });
    restart(group, edition({ version: 2, migrate }));
    expect((await read(group, { cursor })).changes).toMatchObject([
      { machinesVersion: 2, snapshot: { context: { text: 'new' } } },
    ]);
  });

  it('bounds its pages in count and in size', async () => {
    const sizes = async (text: string) =>
      (await read(groupWith(machines, keys, text), { limit: 5 })).pages.map(
        (it) => it.changes.length,
      );
    expect(await sizes('')).toEqual([5, 5, 2]);
    expect(await sizes('x'.repeat(300_000))).toEqual([4, 4, 4]);
  });

  it('has the same state on a follower without the option', () => {
    const group = groupWith(machines, ['a'], '', 2);
    group.restart(edition({ feeds: {} }), 's2');
    group.send('a', 'end');
    expect(snapshotText(group)).toContain('tombstone');
    expect(snapshotText(group.members.get('s2')!)).toBe(snapshotText(group));
  });

  it('has the types of its machine', async () => {
    const [change] = (await read(groupWith(machines, ['a']))).changes;
    expectTypeOf(change!.snapshot?.value).toEqualTypeOf<'open' | 'ended' | undefined>();
    // @ts-expect-error: there is no such machine
    await expect(machines.changes({} as never, { machine: 'n' }).next()).rejects.toThrow(
      'no machine n',
    );
  });

  it.each([['m'], { n: true }, { m: 1 }, { m: { keptBytes: 0 } }])(
    'refuses the option %j',
    (feeds) => {
      expect(() => replicate({ m }, { feeds } as never)).toThrow(RangeError);
    },
  );
});

describe('a cursor', () => {
  it('stays valid through any number of elections while its machine is idle', async () => {
    const group = groupWith(machines, ['a']);
    const { cursor } = await read(group);
    for (let n = 0; n < 70; n++) {
      group.elect();
      group.append({ machine: 'other', key: 'a', event: { type: 'end' } });
      group.clock.advance(86_400_000);
    }
    expect(await read(group, { cursor })).toMatchObject({ cursor, changes: [] });
    expect(cursor.length).toBeLessThan(40);
  });

  it('resumes a first scan, until removals from after its start are lost', async () => {
    const group = groupWith(tiny, ['a', 'b']);
    for (const key of keys) group.send(key, 'end');
    const { cursor, lines } = await read(group, { limit: 1 }, 1);
    expect([...lines, ...(await read(group, { cursor, limit: 1 })).lines]).toEqual([
      ...keys.map((key) => `expired ${key}`),
      'changed a',
      'changed b',
    ]);
    for (const key of keys) group.send(`later ${key}`, 'end');
    group.clock.advance(62_000);
    restart(group, tiny);
    expect(group.store.feeds!.bytes).toBeLessThanOrEqual(1_024);
    await expect(read(group, { cursor })).rejects.toMatchObject(expired);
  });

  it('expires after a restore from before it, even once its version is passed', async () => {
    const group = groupWith(machines, ['a', 'b', 'c']);
    const early = await read(group);
    const backup = [...group.instances.snapshot()];
    group.send('a', 'set', { text: 'lost' });
    // The first page has only `b`, but has passed the version that `a` has in the backup.
    const late = [await read(group), await read(group, { limit: 1 }, 1)];
    group.instances.restore(backup);
    restart(group);
    for (const key of keys) {
      for (const { cursor } of late)
        await expect(read(group, { cursor })).rejects.toMatchObject(expired);
      group.send(key, 'set');
    }
    expect((await read(group, { cursor: early.cursor })).changes).toHaveLength(keys.length);
  });

  it('expires if the feed was off in between', async () => {
    const group = groupWith(machines, ['a']);
    const { cursor } = await read(group);
    restart(group, edition({ feeds: {} }));
    expect(group.store.feeds).toBeUndefined();
    await expect(read(group, { cursor })).rejects.toThrow('m has no feed of changes');
    apply(group, 'forget', 'a');
    restart(group);
    await expect(read(group, { cursor })).rejects.toMatchObject(expired);
  });

  it('expires if its shards return from a group whose feed was off, or are lost', async () => {
    const [home, away] = [groupWith(machines, ['a']), groupWith(machines, [])];
    const { cursor } = await read(home);
    move(home, away);
    await expect(read(home, { cursor })).rejects.toMatchObject(expired);
    expect((await read(away, { cursor })).lines).toEqual(['changed a']);
    restart(away, edition({ feeds: {} }));
    apply(away, 'forget', 'a');
    restart(away);
    move(away, home);
    await expect(read(home, { cursor })).rejects.toMatchObject(expired);
  });

  it('is refused for another machine, and if it is damaged', async () => {
    const group = groupWith(machines, ['a']);
    const { cursor } = await read(group);
    await expect(read(group, { cursor, machine: 'other' })).rejects.toMatchObject(expired);
    for (const damaged of ['', 'm/a', cursor.slice(0, -1), cursor + cursor, 7, null])
      await expect(read(group, { cursor: damaged as never })).rejects.toThrow(RangeError);
  });
});

describe('a reader', () => {
  it('waits in a watch, which ends with its signal', async () => {
    const group = groupWith(machines, []);
    const controller = new AbortController();
    const pages = machines.changes(group.connection, { machine: 'm', signal: controller.signal });
    await pages.next();
    const next = pages.next();
    await expect.poll(() => group.watchCount).toBe(1);
    group.send('a', 'set');
    expect((await next).value.changes).toMatchObject([{ key: 'a' }]);
    const last = pages.next();
    await expect.poll(() => group.watchCount).toBe(1);
    controller.abort('enough');
    await expect(last).rejects.toBe('enough');
    await expect.poll(() => group.watchCount).toBe(0);
  });

  it('outlasts a leader and an idle month, and ends with its connection', async () => {
    const cluster = createTestCluster({ seed: 1, stateMachine: machines });
    const pages = machines.changes(cluster, { machine: 'm' });
    await cluster.settled(pages.next());
    const next = pages.next();
    await cluster.advance(30 * 86_400_000);
    cluster.crash(cluster.leader()!);
    await cluster.settled(machines.actor(cluster, 'm', 'a').start());
    expect((await cluster.settled(next)).value.changes).toMatchObject([{ key: 'a' }]);
    const last = pages.next().catch((error: unknown) => error);
    await cluster.advance(100);
    await cluster.stop();
    expect(await last).toMatchObject({ code: 'RAFT_STOPPED' });
  });

  it('reads a group at feature level 9, which drops removals at once', async () => {
    const connection = createTestCluster({ seed: 1, stateMachine: atLevel(9, tiny) });
    onTestFinished(() => connection.stop());
    const finish = async (key: string) => {
      await connection.settled(tiny.actor(connection, 'm', key).start());
      await connection.settled(tiny.actor(connection, 'm', key).execute({ type: 'end' }));
      await connection.advance(10);
    };
    await connection.settled(tiny.actor(connection, 'm', 'a').start());
    await finish('b');
    const { cursor, lines } = await connection.settled(read({ connection }, { limit: 1 }));
    expect(lines).toEqual(['changed a', 'expired b']);
    for (const key of keys) await finish(key);
    await expect(connection.settled(read({ connection }, { cursor }))).rejects.toMatchObject(
      expired,
    );
  });

  it('follows shards to a new group, and reads it while the other is down', async () => {
    const groups: Record<string, ReturnType<typeof createTestCluster<any, any, any, any>>> = {};
    const neighbours = {
      execute: (group: string, command: unknown) => groups[group]!.execute(command),
    };
    for (const [seed, group] of ['west', 'east'].entries()) {
      const stateMachine = sharded(machines, { group, isFirst: seed === 0, neighbours });
      groups[group] = createTestCluster({ servers: 1, seed, stateMachine });
      onTestFinished(() => groups[group]!.stop());
    }
    const settled = async <T>(promise: Promise<T>): Promise<T> => {
      const ends: unknown[] = [];
      void Promise.allSettled([promise]).then((it) => ends.push(it));
      while (ends.length === 0) for (const group of Object.values(groups)) await group.advance(10);
      return promise;
    };
    const west = groups.west!;
    const connection = new ShardedClient({ groups, machine: machines, clock: west.clock });
    const { cursor } = await settled(read({ connection: west }));
    for (const key of keys)
      await settled(machines.actor(connection, 'm', key).execute({ type: 'end' }));
    await settled(connection.move({ first: 128, last: 255, to: 'east' }));
    west.crash('s1');
    const part = await settled(read({ connection }, { cursor }, 1));
    expect(part.pages[0]!.isCurrent).toBe(false);
    expect(part.changes.map(({ key }) => key)).toEqual(
      keys.filter((key) => machines.shardOf('m', key) >= 128),
    );
    west.restart('s1');
    const rest = await settled(read({ connection }, { cursor: part.cursor }));
    expect([...part.lines, ...rest.lines].sort()).toEqual(
      keys.map((key) => `expired ${key}`).sort(),
    );
  });
});
