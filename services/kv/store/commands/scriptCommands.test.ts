import { describe, expect, it } from 'vitest';
import { sha1Hex } from '../../../../actors/basics/sha1.js';
import { slow } from '../../../../testSupport/sampling.js';
import { commandFromFields } from '../../../platform/redis/protocol/commandEncoding.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { TransactionEncoder } from '../../../platform/redis/protocol/transactionEncoder.js';
import { plainReply, TestStore } from '../../testSupport/testStore.fixture.js';
import { operation } from '../kvCommand.js';
import { encodeUpdate } from './pubSubCommands.js';

const shaOf = (source: string) => sha1Hex(latin1Bytes(source));
const evaluate = (store: TestStore, source: string, ...rest: string[]) =>
  store.run(['EVAL', source, ...(rest.length === 0 ? ['0'] : rest)]);
const exists = (store: TestStore, source: string) => store.run(`SCRIPT EXISTS ${shaOf(source)}`);
const snapshotOf = (store: TestStore) => Buffer.concat([...store.machine.snapshot()]);
const recurse = 'local function f() f() end f()';
/** Uses up the steps of a script in a few milliseconds. */
const exhaust = 'table.insert({}, -2^31, 1)';

describe('EVAL', () => {
  it('runs commands at the log time, and converts their replies', () => {
    const store = new TestStore();
    const source = `
      redis.call('SET', KEYS[1], ARGV[1], 'PX', 500)
      redis.call('ZADD', 'z', 7400000000000001, 'm')
      local flat = redis.call('ZRANGE', 'z', 0, -1, 'WITHSCORES')
      redis.setresp(3)
      local nested = redis.call('ZRANGE', 'z', 0, -1, 'WITHSCORES')
      return {redis.call('PTTL', KEYS[1]), redis.call('TIME')[1], flat, nested[1][2].double}`;
    expect(evaluate(store, source, '1', 'k', 'v')).toEqual([
      500,
      '1000',
      ['m', '7400000000000001'],
      7400000000000001,
    ]);
  });

  it.each([
    [['x', 'y'], 'not an integer'],
    [['return 1', '2', 'a'], 'greater than number of args'],
    [['return 1', '-1'], "can't be negative"],
    [['x x', '0'], "Error compiling script (new function): user_script:1: '=' expected"],
    [[' '.repeat(2 ** 20 + 1), '0'], 'at most 1048576 bytes'],
    [['#!js\n', '0'], 'Unexpected engine in script shebang: #!js'],
    [['#!lua a=b\n', '0'], 'Unknown lua shebang option: a=b'],
    [['#!lua flags=x\n', '0'], 'Unexpected flag in script shebang: x'],
  ])('refuses bad arguments, and stores nothing: %#', (args, message) => {
    const store = new TestStore();
    expect(store.run(['EVAL', ...args])).toContain(message);
    expect(exists(store, args[0]!)).toEqual([0]);
  });

  it('keeps the writes of a script that raises an error', () => {
    const store = new TestStore();
    expect(evaluate(store, "redis.call('SET', 'k', 'v')\nredis.call('INCR', 'k')")).toMatch(
      /^-ERR value is not an integer or out of range script: \w{40}, on @user_script:2\.$/u,
    );
    expect(store.run('GET k')).toBe('v');
  });

  it.each([
    [recurse, 'limit of depth'],
    [exhaust, 'limit of steps'],
    ["string.rep('x', 2^30)", 'limit of memory'],
    ["return string.rep('x', 2^24)", 'too long; nothing was done'],
  ])('rolls back a script that exceeds a limit: %s', slow, (ending, message) => {
    const writes = `redis.call('SET', 'k', 'new') redis.call('PEXPIRE', 'gone', 5)
      redis.call('DEL', 'gone') redis.call('HSET', 'h', 'f1', 'new') redis.call('LPOP', 'l')`;
    const source = `if ARGV[1] then ${writes} ${ending} end`;
    const [store, twin] = [new TestStore(), new TestStore()];
    for (const item of [store, twin]) {
      item.run('MSET k old gone old');
      const fill = "redis.call('HSET', 'h', 'f' .. i, i) redis.call('RPUSH', 'l', i)";
      evaluate(item, `for i = 1, 600 do ${fill} end`);
    }
    expect(evaluate(store, source, '0', 'write')).toContain(message);
    evaluate(twin, source);
    for (const item of [store, twin]) item.run('HSET h f2 later');
    expect(snapshotOf(store).equals(snapshotOf(twin))).toBe(true);
  });

  it('restores the expired subscribers that a rolled-back PUBLISH has removed', () => {
    const store = new TestStore();
    const expiredIds: string[] = [];
    store.machine.whenEmitted((event) => {
      if (event.type === 'registrationExpired') expiredIds.push(event.id);
    });
    store.submit(
      encodeUpdate({ id: 'p', sequence: 1, isFirst: true, receivedIndex: 0, changes: [] }),
    );
    store.nowMs += 60_000;
    expect(evaluate(store, `redis.call('PUBLISH', 'c', 'm') ${recurse}`)).toContain('limit');
    expect(expiredIds).toEqual([]);
    store.run('PUBLISH c m');
    expect(expiredIds).toEqual(['p']);
  });

  it('stores a large value in the memory that a rolled-back script has used', () => {
    const store = new TestStore();
    const large = 'x'.repeat(5_000);
    store.run('SET k old');
    evaluate(store, `redis.call('SET', 'k', 'rolled back') ${recurse}`);
    store.run(['SET', 'k', large]);
    expect(store.run('GET k')).toBe(large);
  });

  it('refuses writes in EVAL_RO and under the flag no-writes', () => {
    const store = new TestStore();
    const write = "return redis.call('SET', 'k', 'v')";
    expect(store.run(['EVAL_RO', write, '0'])).toContain('Write commands are not allowed');
    expect(store.run(['EVALSHA_RO', shaOf(write), '0'])).toContain('Write commands are not');
    expect(evaluate(store, `#!lua flags=no-writes\n${write}`)).toMatch(/not allowed.*script:2/u);
    expect(store.run(['EVAL_RO', '#!lua\nreturn 1', '0'])).toContain('with write flag');
    expect(store.run('EXISTS k')).toBe(0);
  });

  it('follows the shebang while memory is full', () => {
    const store = new TestStore();
    store.caller = { ...store.caller, isMemoryFull: () => true };
    const write = "return redis.call('SET', 'k', 'v')";
    expect(evaluate(store, write)).toMatch(/^-OOM /u);
    expect(evaluate(store, '#!lua\nreturn 1')).toMatch(/^-OOM /u);
    expect(evaluate(store, '#!lua flags=no-writes\nreturn 1')).toBe(1);
    expect(evaluate(store, `#!lua flags=allow-oom\n${write}`)).toBe('OK');
  });

  it('draws the same random numbers on every server, and others in the next entry', () => {
    const [first, second] = [new TestStore(), new TestStore()];
    const draw = (store: TestStore) => evaluate(store, 'return math.random(1e9)');
    const number = draw(first);
    expect(draw(second)).toBe(number);
    expect(draw(first)).not.toBe(number);
  });
});

describe('the scripts of one entry', () => {
  const encode = (store: TestStore, sources: readonly string[]) =>
    sources.map((source) => store.encode(['EVAL', source, '0']) as Uint8Array);

  it('share their steps in a transaction', () => {
    const store = new TestStore();
    const transaction = new TransactionEncoder();
    for (const command of encode(store, [exhaust, 'return 1', exhaust, 'return 2']))
      transaction.add(command);
    expect(plainReply(store.submit(transaction.encode([]).command))).toEqual([
      expect.stringContaining('limit of steps'),
      1,
      expect.stringContaining('limit of steps'),
      expect.stringContaining('this one was not run'),
    ]);
  });

  it('end a batch early, so that no client takes the steps of another', () => {
    const store = new TestStore();
    const commands = encode(store, ['return 1', exhaust, 'return 2']);
    expect(plainReply(store.submit(commandFromFields(operation.batch, 0, commands)))).toEqual([
      1,
      expect.stringContaining('limit of steps'),
    ]);
  });
});

describe('stored scripts', () => {
  it('are found by SHA-1 until SCRIPT FLUSH, and survive FLUSHALL', () => {
    const store = new TestStore();
    const sha = store.run(['SCRIPT', 'LOAD', 'return 7']) as string;
    store.run('FLUSHALL');
    expect(store.run(`EVALSHA ${sha.toUpperCase()} 0`)).toBe(7);
    expect(store.run('SCRIPT FLUSH now')).toContain('only support SYNC|ASYNC');
    expect(store.run('SCRIPT FLUSH async')).toBe('OK');
    expect(store.run(`EVALSHA ${sha} 0`)).toMatch(/^-NOSCRIPT /u);
    expect(snapshotOf(store)[6]).toBe(1);
  });

  it('are in snapshots, and count as memory', () => {
    const [store, restored] = [new TestStore(), new TestStore()];
    const long = `return '\xff' --${'x'.repeat(100_000)}`;
    store.run(['SCRIPT', 'LOAD', long]);
    evaluate(store, "return redis.call('SET', 'k', 1)");
    expect(store.machine.heldBytes()).toBeGreaterThan(long.length);
    const snapshot = snapshotOf(store);
    restored.machine.restore([snapshot.subarray(0, 999), snapshot.subarray(999)]);
    expect(snapshotOf(restored).equals(snapshot)).toBe(true);
    expect(restored.run(`EVALSHA ${shaOf(long)} 0`)).toBe('\xff');
    expect(() => restored.machine.restore([snapshot.subarray(0, 999)])).toThrow('truncated');
  });

  it('that were used by SHA-1 outlive those that were only sent', slow, () => {
    const store = new TestStore();
    for (const source of ['return "used"', 'return "sent"']) evaluate(store, source);
    store.run(`EVALSHA ${shaOf('return "used"')} 0`);
    for (let i = 0; i < 500; i++) evaluate(store, `return ${i}`);
    const sources = ['return "used"', 'return "sent"', 'return 0'];
    expect(sources.flatMap((source) => exists(store, source))).toEqual([1, 0, 1]);
  });

  it('are evicted, oldest first, beyond 8 MiB', slow, () => {
    const store = new TestStore();
    const sources = Array.from({ length: 9 }, (_, i) => `--${i}`.padEnd(1_000_000));
    const shas = sources.map((source) => store.run(['SCRIPT', 'LOAD', source]) as string);
    expect(store.run(['SCRIPT', 'EXISTS', ...shas])).toEqual([0, 1, 1, 1, 1, 1, 1, 1, 1]);
  });
});
