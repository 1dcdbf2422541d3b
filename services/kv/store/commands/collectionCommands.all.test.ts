/** What holds for every type of collection, packed into its record and as a tree. */
import { describe, expect, it } from 'vitest';
import { finishSteps } from '../../../../actors/applying/slicing.js';
import { sampleOf } from '../../../../testSupport/sampling.js';
import { commandFromFields } from '../../../platform/redis/protocol/commandEncoding.js';
import { latin1, latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { TransactionEncoder } from '../../../platform/redis/protocol/transactionEncoder.js';
import { plainReply, TestStore } from '../../testSupport/testStore.fixture.js';
import { fill, type TypeName, typeNames, wrongType } from '../../testSupport/transcript.fixture.js';
import { operation } from '../kvCommand.js';

/** For each type: read everything, change it, and a write that changes nothing. */
const commandsOf: Record<TypeName, readonly [string, string, string]> = {
  hash: ['HGETALL @', 'HSET @ m1 changed', 'HDEL @ absent'],
  list: ['LRANGE @ 0 -1', 'LSET @ 1 changed', 'LREM @ 0 absent'],
  set: ['SMEMBERS @', 'SREM @ m1', 'SADD @ m1'],
  zset: ['ZRANGE @ 0 -1 WITHSCORES', 'ZADD @ 0.5 m1', 'ZADD @ 1 m1'],
  stream: ['XRANGE @ - +', 'XDEL @ 2', 'XTRIM @ MAXLEN 9999'],
};

const encoded = (store: TestStore, command: string) => store.encode(command) as Uint8Array;

function exec(store: TestStore, commands: readonly string[]): Uint8Array {
  const encoder = new TransactionEncoder();
  for (const command of commands) encoder.add(encoded(store, command));
  return encoder.encode([]).command;
}

const snapshotText = (slices: Iterable<Uint8Array>) => Buffer.concat([...slices]).toString('hex');

const collections = typeNames.flatMap((type) => [3, 600].map((size) => [type, size] as const));

describe.each(sampleOf(collections, 3))('a %s of %i elements', (type, size) => {
  const [read, change, noChange] = commandsOf[type].map(
    (command) =>
      (store: TestStore, key = 'k') =>
        store.run(command.replace('@', key)),
  );
  const create = () => fill(new TestStore(), type, 'k', size);

  it('has its type, and no string command reads it', () => {
    const store = create();
    store.run('SET s v');
    const replies = ['TYPE k', `SCAN 0 TYPE ${type}`, 'GET k', 'APPEND k x', 'MGET k'].map(
      (command) => store.run(command),
    );
    expect(replies).toEqual([type, ['0', ['k']], wrongType, wrongType, [null]]);
    expect([read!(store, 's'), change!(store, 's')]).toEqual([wrongType, wrongType]);
  });

  it('is renamed with its expiry, which a change keeps, and then expires', () => {
    const store = create();
    const elements = read!(store);
    store.run('PEXPIRE k 50');
    store.run('RENAME k new');
    expect(read!(store, 'new')).toEqual(elements);
    change!(store, 'new');
    expect(store.run('PTTL new')).toBe(50);
    store.nowMs += 50;
    expect([read!(store, 'new'), store.machine.heldBytes()]).toEqual([[], 0]);
  });

  it.each(['k', 'copy'])('is independent of its copy when %s changes', (changed) => {
    const store = create();
    const elements = read!(store);
    store.run('COPY k copy');
    change!(store, changed);
    expect(read!(store, changed === 'k' ? 'copy' : 'k')).toEqual(elements);
    expect(read!(store, changed)).not.toEqual(elements);
  });

  it('gets a new version for WATCH only when it changes', () => {
    const store = create();
    const version = () =>
      latin1(store.submit(commandFromFields(operation.versions, 0, [latin1Bytes('k')])));
    const watched = version();
    noChange!(store);
    expect(version()).toBe(watched);
    change!(store);
    expect(version()).not.toBe(watched);
  });

  it('stays unchanged in an earlier snapshot', () => {
    const store = create();
    const snapshot = store.machine.snapshot();
    const before = snapshotText(snapshot);
    change!(store);
    expect(snapshotText(snapshot) === before).toBe(true);
  });
});

describe('memory', () => {
  const create = () => fill(new TestStore(), 'hash', 'k', 5_000);

  it('counts a tree, and of an open snapshot only what has been replaced', () => {
    const store = create();
    const bytes = store.machine.heldBytes();
    expect(bytes).toBeGreaterThan(5_000 * 14);
    const reader = store.machine.snapshot()[Symbol.iterator]();
    reader.next();
    store.run('HSET k m1 v');
    store.run('EXPIRE k 100');
    expect(store.machine.heldBytes() - bytes).toBeGreaterThan(1_000);
    expect(store.machine.heldBytes() - bytes).toBeLessThan(8_000);
    store.run('DEL k');
    expect(store.machine.heldBytes()).toBeGreaterThan(0.95 * bytes);
    reader.return!();
    expect(store.machine.heldBytes()).toBe(0);
  });

  it("does not count a record's buffer again when a packed list becomes a tree", () => {
    const store = new TestStore();
    for (let n = 0; n < 40; n++) store.run(['SET', `{t}${n}`, 'x'.repeat(1_000)]);
    store.run(['RPUSH', '{t}list', 'x'.repeat(1_500)]);
    const bytes = store.machine.heldBytes();
    store.run(['RPUSH', '{t}list', 'x'.repeat(1_500)]);
    expect(store.machine.heldBytes() - bytes).toBeLessThan(8_000);
  });
});

describe('long work', () => {
  const base = new TestStore();
  for (const type of typeNames) fill(base, type, type, 1_200);
  const snapshot = [...base.machine.snapshot()];
  const create = () => {
    const store = new TestStore(1_000);
    store.machine.restore(snapshot);
    return store;
  };

  it.each(
    sampleOf(
      [
        'HGETALL hash',
        'HSCAN hash 0 COUNT 5000',
        'HRANDFIELD hash -1200',
        'LRANGE list 0 -1',
        'LPOS list absent COUNT 0',
        'SINTER set set',
        'ZRANGEBYSCORE zset -inf inf',
        'ZUNION 2 zset set',
        'XRANGE stream - +',
        'XREAD STREAMS stream 0',
        'SORT_RO list ALPHA',
      ],
      2,
    ),
  )('reads in steps, from a view: %s', (command) => {
    const store = create();
    const query = encoded(store, command);
    const slicing = store.machine.shardSlicing!;
    expect(slicing.isLongRead(query)).toBe(true);
    const expected = latin1(store.submit(query));
    const steps = slicing.read(query);
    for (let count = 0; count < 3; count++) expect(steps.next().done).toBe(false);
    for (const type of typeNames) store.run(commandsOf[type][1].replace('@', type));
    expect(latin1(finishSteps(steps)) === expected).toBe(true);
  });

  it.each(
    sampleOf(
      [
        'LPOP list 1100',
        'LMPOP 1 list LEFT COUNT 1100',
        'SPOP set 600',
        'SDIFFSTORE out set none',
        'ZPOPMIN zset 600',
        'ZREMRANGEBYSCORE zset 1 inf',
        'ZRANGESTORE out zset 0 -1',
        'ZINTERSTORE out 2 zset set',
        'SORT set ALPHA STORE out',
        'RENAME set renamed;SUNIONSTORE out renamed',
      ],
      2,
    ),
  )('writes in steps, which stay invisible and can be undone: %s', (commands) => {
    const [sliced, plain] = [create(), create()];
    const command = exec(sliced, commands.split(';'));
    const isSame = () =>
      snapshotText(sliced.machine.snapshot()) === snapshotText(plain.machine.snapshot());
    for (const applied of [encoded(sliced, 'SET other v'), command]) {
      const steps = sliced.machine.shardSlicing!.prepare([command], sliced.index + 1, sliced.nowMs);
      expect([...steps!].length).toBeGreaterThan(2);
      expect(isSame()).toBe(true);
      expect(latin1(sliced.submit(applied)) === latin1(plain.submit(applied))).toBe(true);
      expect(isSame()).toBe(true);
    }
  });

  it.each(['LRANGE list 0 9', 'ZRANGEBYSCORE zset -inf inf LIMIT 0 1', 'XREAD STREAMS stream $'])(
    'is not assumed for a short range of a large collection: %s',
    (command) => {
      const store = create();
      expect(store.machine.shardSlicing!.isLongRead(encoded(store, command))).toBe(false);
    },
  );
});

describe('limits', () => {
  const sixMebibytes = 'x'.repeat(6 * 2 ** 20);

  it('refuse a pop whose reply is too long, and leave its elements', () => {
    const store = new TestStore();
    const push = store.encode(['RPUSH', 'l', sixMebibytes]) as Uint8Array;
    for (let count = 0; count < 3; count++) store.submit(push);
    expect(store.run('LPOP l 3')).toMatch(/^-ERR the reply is longer/u);
    const replies = store.submit(exec(store, ['LPOP l', 'LPOP l', 'LPOP l']));
    expect(latin1(replies, replies.length - 100)).toMatch(/-ERR the replies of a transaction/u);
    expect(plainReply(store.reply('LLEN l'))).toBe(1);
  });

  it('refuse a SORT whose pattern multiplies a long value', () => {
    const store = new TestStore();
    store.run(['SET', 'long', sixMebibytes]);
    store.run(`RPUSH l${' long'.repeat(1_000)}`);
    expect(store.run('SORT l ALPHA GET * STORE out')).toMatch(/^-ERR SORT would sort or store/u);
    expect(store.run('EXISTS out')).toBe(0);
  });

  it('refuse an element that no chunk of a move could carry', () => {
    const reply = new TestStore().run(['HSET', 'h', sixMebibytes, sixMebibytes]);
    expect(reply).toMatch(/^-ERR string exceeds/u);
  });
});
