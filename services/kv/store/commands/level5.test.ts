/** Checks that the commands and results of feature level 5 stay off in earlier entries. */

import { describe, expect, it } from 'vitest';
import { capabilities } from '../../../../actors/capabilities.js';
import { encodeCommand } from '../../../platform/redis/protocol/commandEncoding.js';
import { LimitedStore } from '../../testSupport/limitedStore.fixture.js';
import { plainReply } from '../../testSupport/testStore.fixture.js';
import { numbers } from '../../testSupport/transcript.fixture.js';
import { operation } from '../kvCommand.js';
import { callerFlag } from './command.js';

function storeOfLevel(level: number): LimitedStore {
  const store = new LimitedStore();
  store.featureLevel = level;
  if (level >= capabilities.level5Commands) store.submit(encodeCommand(operation.requireLevel5, 0));
  for (const command of ['ZADD z 1.5 a', 'HSET h f v', 'XADD x 1 f v', 'XADD x 2 f w'])
    store.run(command);
  return store;
}

const inScript = (command: string): string[] => [
  'EVAL',
  'return redis.pcall(unpack(ARGV))',
  '0',
  ...command.split(' '),
];

describe('an option of Redis 7.4', () => {
  it.each([
    ['ZRANK z a WITHSCORE', [0, '1.5'], /number of arg/u],
    ['ZREVRANK z b WITHSCORE', null, /number of arg/u],
    ['HSCAN h 0 NOVALUES COUNT 5', ['0', ['f']], /syntax error/u],
    ['XREAD STREAMS x +', ['x', [['2-0', ['f', 'w']]]], /Invalid stream ID/u],
  ])('%s works in a query, and in the log from level 5 on', (command, reply, oldError) => {
    const logged = (store: LimitedStore) =>
      (plainReply(store.submit(store.transaction(['SET k v', command]))) as unknown[])[1];
    const old = storeOfLevel(capabilities.level4Commands);
    expect(old.run(command)).toEqual(reply);
    expect(logged(old)).toMatch(oldError);
    expect(old.run(inScript(command))).toMatch(oldError);
    expect(logged(storeOfLevel(capabilities.level5Commands))).toEqual(reply);
    // A script nests the reply of XREAD differently.
    const scriptReply = storeOfLevel(capabilities.level5Commands).run(inScript(command));
    expect(String(scriptReply)).toBe(String(reply));
  });
});

it.each([
  [capabilities.level4Commands, 109],
  [capabilities.level5Commands, 10],
])('at level %i, MAXLEN ~ 10 keeps up to %i large entries', (level, lengthMax) => {
  const store = storeOfLevel(level);
  store.run('DEL x');
  const lengths = numbers(120).map(() => {
    store.run(`XADD x MAXLEN ~ 10 * f ${'x'.repeat(5_000)}`);
    return store.run('XLEN x') as number;
  });
  expect(Math.max(...lengths)).toBe(lengthMax);
});

it.each([
  [capabilities.level4Commands, ['f', 'v']],
  [capabilities.level5Commands, []],
])('at level %i, a logged scan for a range from an escaped character finds %j', (level, found) => {
  const store = storeOfLevel(level);
  expect(store.run(inScript('HSCAN h 0 MATCH [\\a-z]'))).toEqual(['0', found]);
  expect(store.run(inScript('KEYS [\\g-i]'))).toEqual(found.length > 0 ? ['h'] : []);
});

it.each([
  [capabilities.level4Commands, ['z', 'a', '1.5']],
  [capabilities.level5Commands, [9e12, ['z', 'a', '1.5']]],
])('at level %i, a blocking pop that asks for the expiry returns %j', (level, reply) => {
  const store = storeOfLevel(level);
  store.run('PEXPIREAT z 9000000000000');
  const pop = (store.encode('BZPOPMIN z 0') as Uint8Array).with(1, callerFlag.wantsExpiry);
  expect(plainReply(store.submit(pop))).toEqual(reply);
});

describe('a command of level 5', () => {
  it.each(['SETBIT k 1 1', 'XGROUP CREATE x g 0'])('%s is unknown in an earlier entry', (line) => {
    const store = storeOfLevel(capabilities.level4Commands);
    const before = store.state;
    const entry = { index: 9, term: 1, at: store.nowMs, random: () => 0, featureLevel: 2 };
    const reply = store.group.apply(store.encode(line) as Uint8Array, entry);
    expect(plainReply(reply)).toMatch(/has no operation/u);
    expect(store.state.equals(before)).toBe(true);
    expect(store.run(inScript(line))).toMatch(/Unknown Redis command/u);
  });

  it('brings its rules to a group to which a consumer group moves', () => {
    const [source, destination] = [new LimitedStore(), new LimitedStore()];
    const move = () => {
      const { piece } = source.machine.give({ first: 0, last: 16_383 }, undefined, 2 ** 20);
      destination.machine.take(piece, 1);
      return destination.machine.hasLimits();
    };
    for (const n of numbers(50)) source.run(`XADD x ${n + 1} f ${'x'.repeat(1_000)}`);
    expect(move()).toBe(false);
    source.run('XGROUP CREATE x g 0');
    expect(move()).toBe(true);
  });
});
