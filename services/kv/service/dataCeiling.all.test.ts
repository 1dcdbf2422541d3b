import { describe, expect, it } from 'vitest';
import { capabilities } from '../../../actors/capabilities.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { encodeAdoption } from '../store/groupState/groupSettings.js';
import { LimitedStore } from '../testSupport/limitedStore.fixture.js';
import { plainReply } from '../testSupport/testStore.fixture.js';
import { DataCeiling } from './dataCeiling.js';
import { EntryLimiter } from './entryLimiter.js';

const mebibyte = 1024 * 1024;
const maxBytes = 16 * mebibyte;
/** The overshoot that docs/3-reference/limits.md states, apart from one request. */
const overshootBytesMax = 6 * mebibyte;

type Command = readonly string[] | Uint8Array;

/** The leaders of the groups that share one process's memory. */
function leaders(groupCount: number) {
  const stores = Array.from({ length: groupCount }, () => new LimitedStore());
  for (const store of stores) store.submit(encodeAdoption());
  const usedBytes = () => stores.reduce((sum, { machine }) => sum + machine.heldBytes(), 0);
  const groups = stores.map((store) => {
    let unappliedBytes = 0;
    const dataCeiling = new DataCeiling({
      freeBytes: () => maxBytes - usedBytes(),
      groupCount: () => groupCount,
      contentBytes: () => store.machine.contentBytes(),
      unappliedBytes: () => unappliedBytes,
    });
    const limiter = new EntryLimiter({ store: store.machine, dataCeiling });
    /** Appends a command, and returns the function that applies it. */
    const append = (command: Command) => {
      const request = (
        command instanceof Uint8Array ? command : store.encode(command)
      ) as Uint8Array;
      const limited = limiter.withLimits(request);
      const bytes = limited ?? request;
      const featureLevel = limited ? capabilities.boundedEntries : capabilities.level4Commands;
      const entry = { index: ++store.index, term: 1, at: 0, featureLevel, random: () => 0 };
      unappliedBytes += bytes.length;
      const apply = () => {
        unappliedBytes -= bytes.length;
        return store.group.apply(bytes, entry);
      };
      return Object.assign(apply, { hasLimits: limited !== undefined });
    };
    return { store, append, run: (command: Command) => plainReply(append(command)()) };
  });
  return { groups, usedBytes };
}

const range = <T>(length: number, make: (i: number) => T) =>
  Array.from({ length }, (_, i) => make(i));
const text = (length: number) => 'x'.repeat(length);
const loop = (body: string) => ['EVAL', `for i = 1, 1e9 do ${body} end`, '0'];

/** Each flood would take at least twice the limit. `template` has 1 MB. */
const floods: Record<string, (store: LimitedStore) => readonly Command[]> = {
  'SETs of 1 kB': () => range(32_000, (i) => ['SET', `k${i}`, text(1_000)]),
  'SETs of 100 kB': () => range(400, (i) => ['SET', `k${i}`, text(100_000)]),
  COPYs: () => range(60, (i) => ['COPY', 'template', `k${i}`]),
  SETRANGEs: () => range(60, (i) => ['SETRANGE', `k${i}`, '2000000', 'x']),
  APPENDs: () => range(4_000, (i) => ['APPEND', `k${i % 50}`, text(10_000)]),
  'COPYs, then SETs': () => [
    ...range(30, (i) => ['COPY', 'template', `k${i}`]),
    ...range(2_000, (i) => ['SET', `s${i}`, text(10_000)]),
  ],
  transactions: (store) =>
    range(20, (i) => store.transaction(range(3, (j) => ['COPY', 'template', `k${i}.${j}`]))),
  batches: (store) => range(20, (i) => store.batch(range(3, (j) => `COPY template k${i}.${j}`))),
  'parts of transactions across groups': (store) =>
    range(400, (i) => {
      const commands = [store.encode(['SET', `k${i}`, text(100_000)]) as Uint8Array];
      return slotCodec.transactions!.order({ order: 'run', commands });
    }),
  'scripts that fill a sorted set': () =>
    range(20, (i) => [
      'EVAL',
      `for i = 1, 2000 do redis.call('ZADD', 'z', i, '${i}${text(400)}' .. i) end`,
      '0',
    ]),
  'scripts that make the most wasteful lists': () =>
    range(400, (i) => [
      'EVAL',
      `for i = 1, 40 do redis.call('RPUSH', '${i}.' .. i % 20, string.rep('x', 1050)) end`,
      '0',
    ]),
  'a script that deletes first': () => [
    loop("redis.call('DEL', 'a') redis.call('SET', i, string.rep('x', 50000))"),
  ],
};

describe('the data stays near maxmemory', () => {
  function flood(groupCount: number, commandsFor: (store: LimitedStore) => readonly Command[]) {
    const { groups, usedBytes } = leaders(groupCount);
    for (const { run } of groups) run(['SET', 'template', text(1_000_000)]);
    // All entries are appended before the first is applied.
    const entries = groups.flatMap(({ store, append }) => commandsFor(store).map(append));
    const replies = entries.map((apply) => Buffer.from(apply()).toString('latin1'));
    expect(replies.some((reply) => reply.includes('OOM '))).toBe(true);
    expect(usedBytes()).toBeLessThan(maxBytes + overshootBytesMax);
    return usedBytes();
  }

  it.each(Object.entries(floods))('with %s in flight', (_name, commandsFor) => {
    flood(1, commandsFor);
  });

  it('with several groups that write at the same time', () => {
    expect(flood(4, floods.COPYs!)).toBeGreaterThan(maxBytes / 4);
  });
});

describe('a server', () => {
  it('accepts writes until it is full, and then only those that Redis allows', () => {
    const { groups, usedBytes } = leaders(1);
    const { run } = groups[0]!;
    let count = 0;
    while (run(['SET', `k${count}`, text(3_000_000)]) === 'OK') count++;
    expect(usedBytes()).toBeGreaterThan(maxBytes);
    while (run(['SET', `k${count}`, text(10_000)]) === 'OK') count++;
    expect(usedBytes()).toBeLessThan(maxBytes + overshootBytesMax);
    expect(run(['EXPIRE', 'k0', '100'])).toBe(1);
    expect(run(['RENAME', 'k1', text(20_000)])).toBe('OK');
    expect(run(['DEL', 'k0', 'k2'])).toBe(2);
    expect(run(['SET', 'again', text(10_000)])).toBe('OK');
  });

  it('lets one command use the free memory of all groups, and small ones follow it', () => {
    const { append, run } = leaders(3).groups[0]!;
    run(['SET', 'a', text(5_000_000)]);
    const small = ['EVAL', "return redis.call('INCR', 'n')", '0'];
    const entries = [['COPY', 'a', 'b'], small, ['COPY', 'a', 'c']].map(append);
    expect(entries.map((apply) => plainReply(apply()))).toEqual([
      1,
      1,
      expect.stringContaining('OOM'),
    ]);
  });

  it('logs plain writes without limits while they clearly fit', () => {
    const { append } = leaders(1).groups[0]!;
    const hasLimits = () => append(['SET', 'a', text(100_000)]).hasLimits;
    expect(range(30, hasLimits).indexOf(true)).toBe(20);
  });
});
