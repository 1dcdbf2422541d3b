/** Writes keys to a store, through a sink that fails at any command. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { TestStore } from '../../../services/kv/testSupport/testStore.fixture.js';
import { keySlot } from '../../../services/platform/redis/protocol/keySlot.js';
import { KeySkipped, type Pages } from './readCollection.js';
import { stagingKeyOf } from './stagingKey.js';
import { type KeySink, stagingLifetimeMs, WriteUncertain, writeKey } from './writeKey.js';

const key = Buffer.from('jobs');

/** Returns a store with an old value, and a sink that dies after `commandsMax` commands. */
function setUp(commandsMax = Infinity) {
  const store = new TestStore();
  store.run('RPUSH jobs old');
  let commandCount = 0;
  const sink: KeySink = {
    isServer: true,
    write(commands) {
      const rejections = new Map<number, string>();
      for (const [position, command] of commands.entries()) {
        if (commandCount++ >= commandsMax) return Promise.reject(new Error('killed'));
        const reply = store.run(command.map((word) => Buffer.from(word).toString('latin1')));
        if (String(reply).startsWith('-')) rejections.set(position, String(reply));
      }
      return Promise.resolve(rejections);
    },
  };
  return {
    store,
    sink,
    state: () => [store.run('LRANGE jobs 0 -1'), store.run('PEXPIRETIME jobs')],
  };
}

const pushes = (elements: readonly string[], onPage = () => {}) =>
  async function* (target: Uint8Array): Pages {
    for (const element of elements) {
      yield [element === 'invalid' ? ['ZADD', target, 'x', 'x'] : ['RPUSH', target, element]];
      await Promise.resolve(onPage());
    }
  };

describe('a key that is imported', () => {
  it.each([
    [['a'], undefined],
    [['a'], '9000000'],
    [['a', 'b', 'c'], undefined],
    [['a', 'b', 'c'], '9000000'],
  ])('is old or complete wherever the import dies: %j, expiry %s', async (elements, expiresAt) => {
    for (let commandsMax = 0, isDone = false; !isDone; commandsMax++) {
      const { sink, state } = setUp(commandsMax);
      isDone = await writeKey(sink, { key, expiresAt }, pushes(elements)).catch(() => false);
      expect(state()).toEqual(isDone ? [elements, Number(expiresAt ?? -1)] : [['old'], -1]);
    }
  });

  it('leaves a staging key that expires', async () => {
    const { store, sink } = setUp(3);
    const writing = writeKey(sink, { key, expiresAt: undefined }, pushes(['a', 'b', 'c']));
    await expect(writing).rejects.toThrow('killed');
    expect(store.run('KEYS jobs:*')).toHaveLength(1);
    store.nowMs += stagingLifetimeMs;
    expect(store.run('KEYS *')).toEqual(['jobs']);
  });

  it.each([[['invalid']], [['a', 'invalid']], [['a', 'invalid', 'c']]])(
    'keeps its old value if a part of %j is rejected',
    async (elements) => {
      const { store, sink, state } = setUp();
      const writing = writeKey(sink, { key, expiresAt: '9000000' }, pushes(elements));
      await expect(writing).rejects.toThrow(KeySkipped);
      expect([state(), store.run('DBSIZE')]).toEqual([[['old'], -1], 1]);
    },
  );

  it('is removed if it has expired meanwhile', async () => {
    const { store, sink } = setUp();
    await writeKey(sink, { key, expiresAt: '5' }, pushes(['a']));
    expect(store.run('DBSIZE')).toBe(0);
  });

  it('is not completed after a stall in which its staging key may have expired', async () => {
    const { store, sink, state } = setUp();
    const clock = vi.spyOn(Date, 'now').mockImplementation(() => store.nowMs);
    onTestFinished(() => clock.mockRestore());
    const read = pushes(['a', 'b', 'c'], () => void (store.nowMs += stagingLifetimeMs));
    await expect(writeKey(sink, { key, expiresAt: undefined }, read)).rejects.toThrow(
      WriteUncertain,
    );
    expect(state()).toEqual([['old'], -1]);
  });
});

it.each(['', 'a', 'a{', 'a{}b', '}{', '{tag}a', 'a{}{b}', '\xff\0', `${'k'.repeat(2_000)}{tag}`])(
  'a staging key is in the slot of its key: %#',
  (name) => {
    const bytes = Buffer.from(name, 'latin1');
    expect(keySlot(stagingKeyOf(bytes))).toBe(keySlot(bytes));
  },
);
