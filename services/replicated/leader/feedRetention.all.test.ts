import { describe, expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import { overrideLimits } from '../../../testSupport/actorProbes/limitOverrides.js';
import { toStored } from '../model/state/commandCodec.js';
import { trimCountMax } from '../model/state/feeds.js';
import { replicate } from '../replicate.js';
import { InstantGroup } from '../testSupport/instantGroup.fixture.js';

const m = createMachine({
  initial: 'open',
  states: { open: { on: { end: 'ended' } }, ended: { type: 'final' } },
});
const keptBytes = 1_024;
const machines = replicate({ m }, { feeds: { m: { keptBytes } }, finalKeptMs: 0 });
const expired = { code: 'RAFT_CURSOR_EXPIRED' };
const allShards = { first: 0, last: 255 };

class Group extends InstantGroup {
  readonly endedKeys: string[] = [];
  #keyCount = 0;

  constructor(size = 1) {
    super(machines, size);
    this.appliesCommandsAtOnce();
  }

  get isTrimmed(): boolean {
    return this.store.feeds!.byMachine.get('m')!.tombstoneBytes <= keptBytes;
  }

  start(): string {
    const key = `k${this.#keyCount++}`;
    this.append(toStored({ kind: 'send', machine: 'm', key, events: [], start: {} }));
    this.clock.advance(0);
    return key;
  }

  /** Starts and ends instances. Twenty of them exceed `keptBytes` several times over. */
  finish(count = 20): void {
    for (let n = 0; n < count; n++) {
      this.endedKeys.push(this.start());
      this.send(this.endedKeys.at(-1)!, 'end');
    }
  }

  /** Lets time pass, and the clients act after each second. */
  async wait(seconds: number): Promise<void> {
    for (let n = 0; n < seconds; n++) {
      for (let turn = 0; turn < 50; turn++) await Promise.resolve();
      this.clock.advance(1_000);
    }
  }

  /** Sets how far the memory is above its limit, as a share of the limit. */
  exceedMemory(share: number): void {
    const limit = 1e9;
    const [usedBytes, leastFreeBytes] = [limit * (1 + share), -limit * share];
    this.instances.memory = { usedBytes, leastFreeBytes, groupCountMax: 1 };
  }
}

class Reader {
  readonly expiredKeys: string[] = [];
  cursor: string | undefined;
  readonly #pages;

  constructor({ connection }: Pick<Group, 'connection'>, cursor?: string, limit = 1) {
    this.#pages = machines.changes(connection, { machine: 'm', cursor, limit });
  }

  /** Takes one page, and returns whether the reader is current. */
  async next(): Promise<boolean> {
    const { changes, cursor, isCurrent } = (await this.#pages.next()).value!;
    for (const { type, key, snapshot } of changes)
      if (type === 'expired' && snapshot.status === 'done') this.expiredKeys.push(key);
    this.cursor = cursor;
    return isCurrent;
  }

  async catchUp(): Promise<void> {
    while (!(await this.next()));
  }

  async stop(): Promise<void> {
    await this.#pages.return!();
  }
}

/** Returns a group and a current reader. */
async function connected(size = 1) {
  const group = new Group(size);
  group.start();
  await group.wait(1);
  const reader = new Reader(group);
  await reader.catchUp();
  return { group, reader };
}

describe('a connected reader', () => {
  it('gets every final state of a burst that takes it minutes to read', async () => {
    const { group, reader } = await connected(2);
    group.finish();
    while (!(await reader.next())) await group.wait(30);
    expect(reader.expiredKeys).toEqual(group.endedKeys);
    await group.wait(62);
    expect(group.isTrimmed).toBe(true);
    const [leader, follower] = [...group.members.values()].map((it) => [
      ...it.instances.snapshot(),
    ]);
    expect(follower).toEqual(leader);
  });

  it('frees the removals that it has processed within seconds', async () => {
    const { group, reader } = await connected();
    for (let second = 0; second < 70; second++) {
      group.finish(1);
      await reader.catchUp();
      await group.wait(1);
    }
    group.finish();
    await group.wait(3);
    expect(group.isTrimmed).toBe(false);
    await reader.catchUp();
    const waiting = reader.next();
    await group.wait(3);
    expect(group.isTrimmed).toBe(true);
    group.finish(1);
    await waiting;
  });

  it.each([
    ['an idle day', (group: Group) => group.clock.advance(86_400_000)],
    ['a change of leader', (group: Group) => group.elect('s2')],
    ['a restart', (group: Group) => group.restart(machines)],
  ])('is still protected after %s', async (_, disturb) => {
    const { group, reader } = await connected(2);
    group.finish();
    await reader.catchUp();
    disturb(group);
    await group.wait(200);
    expect(group.isTrimmed).toBe(true);
    group.finish();
    await group.wait(50);
    await reader.catchUp();
    expect(reader.expiredKeys).toEqual(group.endedKeys);
  });

  it('frees the removals that it has processed after an idle period', async () => {
    const { group, reader } = await connected();
    group.start();
    await reader.catchUp();
    const waiting = reader.next();
    await group.wait(200);
    group.finish();
    await waiting;
    await reader.catchUp();
    const waitingAgain = reader.next();
    await group.wait(3);
    expect([group.isTrimmed, reader.expiredKeys]).toEqual([true, group.endedKeys]);
    group.start();
    await waitingAgain;
  });

  it('keeps its removals while memory is short and its first page takes long', async () => {
    const { group, reader } = await connected(2);
    const waiting = reader.next();
    await group.wait(200);
    group.elect('s2');
    group.exceedMemory(-0.2);
    await group.wait(200);
    group.finish();
    await waiting;
    await group.wait(50);
    await reader.catchUp();
    expect(reader.expiredKeys).toEqual(group.endedKeys);
  });

  it.each([-0.5, -0.2, 0.1])(
    'keeps its removals if it is behind at a change of leader (memory: %d)',
    async (share) => {
      const { group, reader } = await connected(2);
      group.finish();
      while (!(await reader.next())) {
        if (reader.expiredKeys.length === 5) {
          group.elect('s2');
          group.exceedMemory(share);
        }
        await group.wait(share < 0 || reader.expiredKeys.length === 5 ? 30 : 1);
      }
      expect(reader.expiredKeys).toEqual(group.endedKeys);
    },
  );

  it('keeps its removals in the group to which they move', async () => {
    const [{ group: home, reader }, away] = [await connected(), new Group()];
    // The destination counts higher than the source, and has given up its own readers.
    away.finish(40);
    await away.wait(62);
    away.instances.drop(allShards);
    home.finish();
    await reader.next();
    const { cursor } = reader;
    await away.connection.execute(toStored({ kind: 'feedProgress', of: 'm', cursor }) as never);
    away.instances.take(home.instances.give(allShards, undefined, Infinity).piece, 1);
    away.start();
    await away.wait(50);
    const moved = new Reader(away, cursor);
    await moved.catchUp();
    expect([...reader.expiredKeys, ...moved.expiredKeys]).toEqual(home.endedKeys);
  });

  it('can restart from the cursor before the page at which it crashed', async () => {
    const { group, reader } = await connected();
    group.finish(40);
    for (let n = 0; n < 4; n++) await reader.next().then(() => group.wait(30));
    const saved = reader.cursor;
    await reader.next();
    await group.wait(5);
    await reader.stop();
    await group.wait(40);
    const restarted = new Reader(group, saved);
    await restarted.catchUp();
    expect(restarted.expiredKeys).toEqual(group.endedKeys.slice(4));
  });

  it('ends a first scan under steady removals, and holds few of them meanwhile', async () => {
    const group = new Group();
    for (let n = 0; n < 300; n++) group.start();
    group.finish();
    await group.wait(62);
    const [reader, earlierCount] = [new Reader(group, undefined, 5), group.endedKeys.length];
    let bytesMax = 0;
    while (!(await reader.next())) {
      group.finish(3);
      await group.wait(1);
      bytesMax = Math.max(bytesMax, group.store.feeds!.byMachine.get('m')!.tombstoneBytes);
    }
    const later = group.endedKeys.slice(earlierCount);
    expect(reader.expiredKeys.slice(-later.length)).toEqual(later);
    expect(later.length).toBeGreaterThan(400);
    expect(bytesMax).toBeLessThan(5 * keptBytes);
  });

  it('writes nothing to the log while it is idle', async () => {
    const { group, reader } = await connected();
    const waiting = reader.next();
    await group.wait(70);
    const { appliedIndex } = group.members.get('s1')!;
    await group.wait(200);
    expect(group.members.get('s1')!.appliedIndex).toBe(appliedIndex);
    group.start();
    await waiting;
  });
});

describe('a leader gives up a reader', () => {
  it('that takes no page for a minute', async () => {
    const { group, reader } = await connected();
    group.finish();
    await group.wait(59);
    expect(group.isTrimmed).toBe(false);
    await group.wait(3);
    expect(group.isTrimmed).toBe(true);
    await expect(reader.catchUp()).rejects.toMatchObject(expired);
  });

  it.each([
    ['an hour behind', -0.5, 3_600],
    ['a minute behind while the memory is full', 0.1, 60],
    ['behind while the reserve is used up', 0.3, 0],
  ])('that is %s', async (_, share, seconds) => {
    const { group, reader } = await connected();
    group.finish(100);
    group.exceedMemory(share);
    for (let left = seconds; left > 0; left -= 50) {
      await reader.next();
      await group.wait(Math.min(left, 50));
      expect(group.isTrimmed).toBe(false);
    }
    await group.wait(2);
    expect(group.isTrimmed).toBe(true);
    await expect(reader.catchUp()).rejects.toMatchObject(expired);
  });

  it.each([
    ['that it has only assumed', async () => new Group()],
    ['that has just left', () => connected().then((it) => it.reader.stop().then(() => it.group))],
  ])('%s before memory is full', async (_, createGroup) => {
    const group = await createGroup();
    group.finish();
    await group.wait(10);
    expect(group.isTrimmed).toBe(false);
    group.exceedMemory(-0.2);
    await group.wait(2);
    expect(group.isTrimmed).toBe(true);
  });

  it('that has left, although such readers keep coming', async () => {
    const group = new Group();
    group.finish();
    for (let n = 0; n < 3; n++) {
      const reader = new Reader(group, undefined, 100);
      await reader.catchUp().then(() => reader.stop());
      await group.wait(30);
    }
    expect(group.isTrimmed).toBe(true);
  });
});

it('drops a large backlog in several entries', async () => {
  onTestFinished(overrideLimits({ feedLeaseMs: 0 }));
  const group = new Group();
  group.finish(1);
  const feed = group.store.feeds!.byMachine.get('m')!;
  const first = feed.head + 1;
  for (feed.head = first; feed.head < first + 2 * trimCountMax; feed.head++)
    feed.add(feed.shards[0]!, { type: 'forgotten', key: 'k', version: feed.head, atMs: 0 });
  group.append(undefined);
  group.clock.advance(0);
  const { appliedIndex } = group.members.get('s1')!;
  await group.wait(1);
  expect(group.isTrimmed).toBe(true);
  expect(group.members.get('s1')!.appliedIndex).toBeGreaterThanOrEqual(appliedIndex + 2);
});

it.each([
  { kind: 'feedProgress', of: 'm', cursor: 'damaged' },
  { kind: 'feedProgress', of: 'm' },
  { kind: 'trimFeed', of: 'm', until: [1] },
])('rejects the command %j', async (command) => {
  await expect(new Group().connection.execute(toStored(command) as never)).rejects.toThrow(
    /cursor must come|invalid system command/u,
  );
});
