/** Rolls back scripts of random commands, and compares the store with one that never ran them. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { callsOf, largeSize } from '../redis/differentialTests/commands.fixture.js';
import { TestStore } from '../testSupport/testStore.fixture.js';
import { storeCommands } from './commands/commandTable.js';

const write = fc.oneof(
  ...storeCommands
    .filter(({ flags }) => flags.includes('write') && !flags.includes('noscript'))
    .map((command) => callsOf(command)),
);
const writes = fc.array(write, { maxLength: 60, size: 'max' });

/** Runs the commands in its arguments, each preceded by its length. Then it exceeds a limit. */
const abortedScript = `local i = 1
  while ARGV[i] do redis.pcall(unpack(ARGV, i + 1, i + ARGV[i])) i = i + ARGV[i] + 1 end
  table.insert({}, -2^31, 1)`;

/** For each type, key 0 is a tree, key 1 is packed, and key 2 is missing. */
const fillScript = `for key, size in pairs({[0] = ${largeSize}, [1] = 5}) do
  for i = 1, size do
    redis.call('RPUSH', 'l' .. key, 'm' .. i)
    redis.call('SADD', 's' .. key, 'm' .. i)
    redis.call('HSET', 'h' .. key, 'm' .. i, i)
    redis.call('ZADD', 'z' .. key, i % 7, 'm' .. i)
    redis.call('XADD', 'x' .. key, math.floor(i / 30) .. '-*', 'm', i)
  end
  redis.call('SET', 't' .. key, string.rep('1', 9 * size), 'PX', 5000)
end`;

const snapshotOf = (store: TestStore) => Buffer.concat([...store.machine.snapshot()]);

it('leaves no trace of an aborted script, even in a snapshot that is being written', async () => {
  await fc.assert(
    fc.property(writes, writes, fc.boolean(), (aborted, later, isSnapshotOpen) => {
      const [store, twin] = [new TestStore(), new TestStore()];
      for (const item of [store, twin]) expect(item.run(['EVAL', fillScript, '0'])).toBeNull();
      const openSnapshots = isSnapshotOpen ? [store, twin].map((s) => s.machine.snapshot()) : [];
      const args = aborted.flatMap((words) => [String(words.length), ...words]);
      expect(store.run(['EVAL', abortedScript, '0', ...args])).toContain('limit of steps');
      twin.run(['EVAL', abortedScript, '0']);
      for (const words of later) expect(store.run(words)).toEqual(twin.run(words));
      for (const item of [store, twin]) item.machine.tick(item.nowMs + 10_000);
      expect(store.machine.counts()).toEqual(twin.machine.counts());
      expect(snapshotOf(store).equals(snapshotOf(twin))).toBe(true);
      const [open, twinOpen] = openSnapshots.map((chunks) => Buffer.concat([...chunks]));
      expect(open?.equals(twinOpen!) ?? true).toBe(true);
    }),
    { numRuns: 20 },
  );
});
