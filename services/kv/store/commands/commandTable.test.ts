/** What the store and the routing derive from the command table. */
import { describe, expect, it } from 'vitest';
import { keySlot } from '../../../platform/redis/protocol/keySlot.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { TransactionEncoder } from '../../../platform/redis/protocol/transactionEncoder.js';
import { TestStore } from '../../testSupport/testStore.fixture.js';
import { decodeRedirect, slotsOf } from '../slots.js';
import { constantWork, defineCommand, oneKey, zeroReply } from './command.js';
import { storeCommandsByName } from './commandTable.js';
import { mayHaveLongReply, needsCommonGroup } from './commandTraits.js';

const encode = (line: string | readonly string[]) => new TestStore().encode(line) as Uint8Array;

function transactionOf(...commands: readonly Uint8Array[]): Uint8Array {
  const encoder = new TransactionEncoder();
  for (const command of commands) encoder.add(command);
  return encoder.encode([]).command;
}

/** Logs contain these opcodes. A command that is added later needs no entry here. */
const releasedOpcodes = `
  hset=32 hmset=33 hsetnx=34 hdel=35 hincrby=36 hincrbyfloat=37 hget=162 hmget=163 hexists=164
  hlen=165 hstrlen=166 hgetall=167 hkeys=168 hvals=169 hrandfield=170 hscan=171 lpush=40 rpush=41
  lpushx=42 rpushx=43 lpop=44 rpop=45 lmpop=46 lmove=47 rpoplpush=48 linsert=49 lset=50 lrem=51
  ltrim=52 llen=174 lindex=175 lrange=176 lpos=177 sadd=56 srem=57 smove=58 spop=59
  sunionstore=60 sinterstore=61 sdiffstore=62 scard=180 sismember=181 smismember=182 smembers=183
  srandmember=184 sscan=185 sunion=186 sinter=187 sdiff=188 sintercard=189 zadd=64 zincrby=65
  zrem=66 zpopmin=67 zpopmax=68 zmpop=69 zremrangebyrank=70 zremrangebyscore=71 zremrangebylex=72
  zrangestore=73 zunionstore=74 zinterstore=75 zdiffstore=76 zcard=192 zscore=193 zmscore=194
  zrank=195 zrevrank=196 zcount=197 zlexcount=198 zrange=199 zrevrange=200 zrangebyscore=201
  zrevrangebyscore=202 zrangebylex=203 zrevrangebylex=204 zrandmember=205 zscan=206 zunion=207
  zinter=208 zdiff=209 zintercard=210 xadd=80 xtrim=81 xdel=82 xsetid=83 xlen=214 xrange=215
  xrevrange=216 xread=217 xinfo|stream=218 xinfo|groups=219 sort=84 sort_ro=220 eval=100
  eval_ro=101 evalsha=102 evalsha_ro=103 script|load=104 script|flush=105 script|exists=240
  publish=106 spublish=107 pubsub|channels=109 pubsub|shardchannels=110 pubsub|numsub=111
  pubsub|shardnumsub=112 pubsub|numpat=113 blpop=88 brpop=89 blmpop=90 blmove=91 brpoplpush=92
  bzpopmin=93 bzpopmax=94 bzmpop=95
`;

describe('the command table', () => {
  it('keeps the opcodes of released commands', () => {
    for (const [, name, opcode] of releasedOpcodes.matchAll(/(\S+)=(\d+)/gu))
      expect(storeCommandsByName.get(name!)?.operation?.opcode, name).toBe(Number(opcode));
  });

  it('refuses a write with the opcode of a read', () => {
    const record = {
      name: 'x',
      arity: 2,
      group: 'string',
      keys: oneKey,
      syntax: 'key',
      summary: '',
    } as const;
    const operationFields = { reply: 'short', work: constantWork, run: () => zeroReply } as const;
    expect(() =>
      defineCommand({ ...record, ...operationFields, flags: 'write', opcode: 150 }),
    ).toThrow(/do not match/u);
  });

  it.each([
    ['MSET a 1 b 2', ['a', 'b']],
    ['COPY a b REPLACE', ['a', 'b']],
    ['ZUNIONSTORE a 2 b c WEIGHTS 1 2', ['a', 'b', 'c']],
    ['SRANDMEMBER a', ['a']],
    ['EVAL script 1 a b', ['a']],
  ])('routes %s by its keys', (line, keys) => {
    const store = new TestStore();
    // The caller's rules follow the arguments, and must not be taken for a key.
    store.caller = { ...store.caller, aclRules: () => '~* +@all' };
    expect(slotsOf(store.encode(line) as Uint8Array)).toEqual(
      keys.map((key) => keySlot(latin1Bytes(key))),
    );
  });

  it('tells which replies may be long, and assumes so for an unknown opcode', () => {
    const lines = ['SET k v', 'HSET k f v', 'SET k v GET', 'HGETALL k'];
    expect(lines.map((line) => mayHaveLongReply(encode(line)))).toEqual([false, false, true, true]);
    expect(mayHaveLongReply(Uint8Array.of(31, 0))).toBe(true);
  });
});

it('sends PUBLISH and scripts to one group, also inside a transaction', () => {
  const [publish, script] = [encode('PUBLISH c m'), encode('EVAL return 0')];
  const commands = [publish, script, transactionOf(publish), transactionOf(), Uint8Array.of(31, 0)];
  expect(commands.map(needsCommonGroup)).toEqual([true, true, true, false, false]);
});

it('answers WRONGTYPE to string commands on another type, and changes nothing', () => {
  const store = new TestStore();
  store.run('HSET k f v');
  const reads = [
    'GET k',
    'STRLEN k',
    'GETRANGE k 0 1',
    'GETDEL k',
    'GETEX k PERSIST',
    'GETSET k v',
  ];
  const writes = ['APPEND k v', 'INCR k', 'INCRBYFLOAT k 1', 'SETRANGE k 0 v', 'SET k v GET'];
  for (const line of [...reads, ...writes]) expect(store.run(line), line).toMatch(/^-WRONGTYPE/u);
  expect(store.run('MGET k')).toEqual([null]);
  store.run('SET s v');
  expect(store.run('SCAN 0 TYPE hash')).toEqual(['0', ['k']]);
  expect(store.run('HGETALL k')).toEqual(['f', 'v']);
});

describe('a script', () => {
  it('cannot return an error that is taken for a redirect', () => {
    const store = new TestStore();
    for (const text of ['TRYAGAIN 5 seconds', 'MOVED 5 main']) {
      const script = ['EVAL', 'return redis.error_reply(ARGV[1])', '0', text];
      expect(decodeRedirect(store.reply(script))).toBeUndefined();
      expect(store.run(script)).toBe(`-${text}`);
    }
  });

  it("has its user's rights, which its entry carries", () => {
    const store = new TestStore();
    store.caller = { ...store.caller, aclRules: () => '~app:* &news +@all -del' };
    const call = (line: string) =>
      store.run(['EVAL', 'return redis.pcall(unpack(ARGV))', '0', ...line.split(' ')]);
    expect(call('SET app:1 x')).toBe('OK');
    expect(call('SET other x')).toMatch(/can't access at least one of the keys/u);
    expect(call('DEL app:1')).toMatch(/can't run this command/u);
    expect(call('PUBLISH other x')).toMatch(/can't publish/u);
    expect(store.machine.counts().keys).toBe(1);
  });
});
