/** Checks entries that carry limits, through the path that a leader and its applier take. */
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import type { TransactionCommand } from '../../platform/sharding/transactions/transactionCommand.js';
import { LimitedStore } from '../testSupport/limitedStore.fixture.js';
import { plainReply } from '../testSupport/testStore.fixture.js';
import { defaultEntryLimits, encodeLimited } from './entryLimits.js';
import { operation } from './kvCommand.js';

const script = (source: string) => ['EVAL', source, '0'];
const endless = script(`redis.call('SET', 'k', 'script')
  local long = ('x'):rep(2^20) while true do local _ = long == long end`);
const fill = (count: number) =>
  script(`for i = 1, ${count} do redis.call('SET', 'n' .. i, i) redis.call('RPUSH', 'l', i) end`);
const exec = (store: LimitedStore, ...commands: (string | readonly string[])[]) =>
  plainReply(store.submit(store.transaction(commands)));

function filledStore(): LimitedStore {
  const store = new LimitedStore();
  store.submit(encodeCommand(operation.trackCreations, 0));
  store.run(fill(1_000));
  store.run('SET k old');
  store.run('SETRANGE big 8388607 x');
  store.limits = { stepsMax: 10_000_000, allocatedBytesMax: 32 * 2 ** 20 };
  return store;
}

describe('a transaction that reaches a limit', () => {
  it.each([
    ['steps', [endless], 'limit of steps'],
    ['allocation', [1, 2, 3, 4, 5].map((n) => `COPY big big${n}`), 'limit of memory'],
    ['depth', [script('local function f() f() end f()')], 'limit of depth'],
    ['the reply', ['GET big', 'GET big'], 'reply is longer'],
    ['a string', ['APPEND big x'], 'exceeds maximum allowed size'],
    ['a string, in a script', [script("redis.call('APPEND', 'big', 'x')")], 'maximum allowed size'],
    ['steps, after a checkpoint', [fill(5_000), 'FLUSHALL', endless], 'limit of steps'],
  ])('leaves no trace: %s', (_, commands, message) => {
    const store = filledStore();
    const before = store.state;
    const reply = exec(store, 'SET k new', 'SET created 1', 'LPOP l 5', 'DEL n1', ...commands);
    expect(reply).toMatch(/^-EXECABORT /u);
    expect(reply).toContain(message);
    expect(store.state.equals(before)).toBe(true);
  });

  it('publishes nothing', () => {
    const store = filledStore();
    const events: string[] = [];
    store.machine.whenEmitted(({ type }) => events.push(type));
    store.submit(encodeCommand(108, 1, ...['p', '1', '0', '0c', '1'].map((s) => Buffer.from(s))));
    exec(store, 'PUBLISH c m', endless);
    expect(events).toEqual(['registrationUpdated']);
    exec(store, 'PUBLISH c m');
    expect(events).toEqual(['registrationUpdated', 'published']);
  });

  it('votes against a commit across groups, and takes no locks', () => {
    const store = filledStore();
    const vote = (commands: Uint8Array[]) => {
      const parts = ['a', 'b'].map((group) => ({ group, commands }));
      const begin: TransactionCommand<Uint8Array, Uint8Array> = { order: 'begin', parts };
      return slotCodec.transactions!.readAnswer(store.submit(slotCodec.transactions!.order(begin)));
    };
    expect(vote([store.transaction(['SET k new', endless])])).toMatchObject({ verdict: 'refused' });
    expect(store.cost.blockSteps).toBeLessThan(500_000);
    expect(store.run('APPEND k !')).toBe(4);
    const long = ['EVAL', "for i = 1, 3e5 do end redis.call('APPEND', KEYS[1], '?')", '1', 'k'];
    expect(vote([store.transaction([long])])).toMatchObject({ verdict: 'begun' });
    store.submit(
      slotCodec.transactions!.order({ order: 'close', transaction: store.index, isDone: true }),
    );
    expect(store.cost.pauseCount).toBeGreaterThan(10);
    expect(store.run('GET k')).toBe('old!?');
  });
});

it('commits a part that has passed its vote, although its work has grown since', () => {
  const store = filledStore();
  store.run('SET flag 1 PX 100');
  const source = `for i = 1, redis.call('EXISTS', KEYS[1]) == 1 and 1 or 3e5 do end
    redis.call('SET', KEYS[2], 'new')`;
  const commands = [store.transaction([['EVAL', source, '2', 'flag', 'k']])];
  const order = (command: TransactionCommand<Uint8Array, Uint8Array>) =>
    slotCodec.transactions!.order(command);
  store.limits = { stepsMax: 500_000 };
  store.submit(order({ order: 'begin', parts: ['a', 'b'].map((group) => ({ group, commands })) }));
  store.nowMs += 200;
  store.submit(order({ order: 'close', transaction: store.index, isDone: true }));
  expect(store.cost.steps).toBeGreaterThan(500_000);
  expect(store.run('GET k')).toBe('new');
});

it.each([
  ['compiling', `local a = 0 ${'a=a+1 '.repeat(20_000)} return a`, 20_000],
  [
    'a metamethod',
    'return setmetatable({}, { __index = function() for i = 1, 1e6 do end return 7 end }).x',
    7,
  ],
])('pauses before long work that cannot pause: %s', (_, source, result) => {
  const store = new LimitedStore();
  let stepsBeforePause: number | undefined;
  store.onPause = () => void (stepsBeforePause ??= store.cost.steps);
  expect(store.run(script(source))).toBe(result);
  expect(store.cost.blockSteps).toBeGreaterThan(1_900_000);
  expect(stepsBeforePause).toBeLessThan(250_000);
});

it('keeps the other commands of a transaction after an ordinary error, as Redis does', () => {
  const store = filledStore();
  expect(
    exec(store, 'INCR k', script("redis.pcall('APPEND', 'big', 'x') return 1"), 'DEL k'),
  ).toEqual([expect.stringContaining('not an integer'), 1, 1]);
});

it('gives each command of a batch its own budget', () => {
  const store = filledStore();
  const replies = plainReply(store.submit(store.batch(['SET a 1', 'LCS big k', 'INCR a'])));
  expect(replies).toEqual(['OK', expect.stringContaining('too long for LCS'), 2]);
  store.limits = { allocatedBytesMax: 12 * 2 ** 20 };
  const copies = ['COPY big b1', 'COPY big b2', 'SORT l GET big STORE s', 'INCR a'];
  expect(plainReply(store.submit(store.batch(copies)))).toEqual([1, 1, 1_000, 3]);
  store.limits = { allocatedBytesMax: 2 ** 20 };
  expect(plainReply(store.submit(store.batch(['INCR a', 'COPY big b3', 'EXISTS b3'])))).toEqual([
    4,
    expect.stringContaining('limit of memory'),
    0,
  ]);
});

describe('the limit on growth', () => {
  it('rolls back a script that adds too much, but not one that removes data or allows it', () => {
    const store = filledStore();
    store.limits = { contentBytesMax: store.machine.contentBytes() + 10_000 };
    expect(store.run(fill(2_000))).toMatch(/^-OOM /u);
    expect(store.run('LLEN l')).toBe(1_000);
    store.limits = { contentBytesMax: 0 };
    expect(store.run(script("return redis.call('DEL', 'n1', 'n2')"))).toBe(2);
    expect(store.run(script(`#!lua flags=allow-oom\n${fill(10)[1]}`))).toBeNull();
  });
});

describe('a long script', () => {
  it('runs in slices, and stays invisible until it is applied', () => {
    const store = new LimitedStore();
    store.run('SET volatile 1 PX 5');
    const before = store.state;
    store.nowMs += 10;
    store.onPause = () => expect(store.state.equals(before)).toBe(true);
    store.run(fill(3_000));
    expect(store.cost.pauseCount).toBeGreaterThan(50);
    expect(store.cost.blockSteps).toBeLessThan(300_000);
    expect(store.machine.counts()).toEqual({ keys: 3_001, expires: 0 });
  });

  it('runs once if it is short', () => {
    const [store, unsliced] = [new LimitedStore(), new LimitedStore()];
    unsliced.usesSlicing = false;
    for (const item of [store, unsliced]) item.run(fill(50));
    expect(store.cost).toEqual(unsliced.cost);
  });

  it('ends with the same state and reply without slices', () => {
    const [store, unsliced] = [filledStore(), filledStore()];
    unsliced.usesSlicing = false;
    for (const item of [store, unsliced]) item.limits = { stepsMax: 1_000_000 };
    for (const count of [1_000, 3_000])
      expect(store.run(fill(count))).toEqual(unsliced.run(fill(count)));
    expect(store.state.equals(unsliced.state)).toBe(true);
  });
});

describe('SETRANGE', () => {
  const patches = script("for i = 1, 3000 do redis.call('SETRANGE', 'page', i, 'y') end");

  it.each([4, 5])('copies a string once for a script, at feature level %i', (level) => {
    const store = new LimitedStore();
    store.featureLevel = level;
    store.run('SETRANGE page 1000000 x');
    const earlier = store.reply('GET page');
    expect(store.run(patches)).toBeNull();
    expect(store.cost.bytes).toBeLessThan(2_100_000);
    expect(store.run('GETRANGE page 2999 3002')).toBe('yy\0\0');
    expect(earlier.includes(0x79)).toBe(false);
  });

  it('does not change a reply that its transaction has already given', () => {
    const store = new LimitedStore();
    const replies = exec(
      store,
      'SETRANGE p 5000 a',
      'GET p',
      'SETRANGE p 5000 b',
      'SETRANGE p 5002 c',
      'SETRANGE p 5004 d',
      'GET p',
    ) as string[];
    expect([replies[1]!.slice(5_000), replies[5]!.slice(5_000)]).toEqual(['a', 'b\0c\0d']);
  });
});

describe('limits', () => {
  const exhaust = script('table.insert({}, -2^31, 1)');

  it('roll a transaction back, whereas an old entry keeps its earlier writes', () => {
    const store = new LimitedStore();
    store.featureLevel = 4;
    expect(exec(store, 'INCR n', exhaust)).toEqual([1, expect.stringContaining('limit of steps')]);
    store.featureLevel = 5;
    expect(exec(store, 'INCR n', exhaust)).toMatch(/^-EXECABORT /u);
  });

  it('leave equal states after a logged read, whether or not a server defers it', () => {
    const states = [1, 1_000_000].map((longWorkMin) => {
      const store = new LimitedStore(longWorkMin);
      store.run('SET k v');
      expect(exec(store, 'KEYS *')).toEqual([['k']]);
      return store.state;
    });
    expect(states[0]).toEqual(states[1]);
  });

  it('are not put on commands whose work is proportional to their size', () => {
    const store = new LimitedStore();
    const commands = ['SET k v', 'HSET h f v', 'DEL k'].map(
      (line) => store.encode(line) as Uint8Array,
    );
    for (const command of [...commands, store.batch(['SET k v', 'INCR n'])])
      expect(store.group.withLimits!(command)).toBeUndefined();
  });

  it.each([4, 5])('cannot be chosen by a client, at feature level %i', (level) => {
    const store = new LimitedStore();
    store.featureLevel = level;
    const command = store.encode('SET k v') as Uint8Array;
    const request = encodeLimited({ limits: defaultEntryLimits, command });
    const bytes = level === 5 ? store.group.withLimits!(request)! : request;
    const entry = { index: 1, term: 1, at: 0, featureLevel: level === 5 ? 5 : 2, random: () => 0 };
    expect(latin1(store.group.apply(bytes, entry))).toContain('no operation 124');
  });
});

// Logs depend on these numbers: they decide where an entry with limits is rolled back.
it('charges the costs of feature level 5', () => {
  const store = new LimitedStore();
  store.usesSlicing = false;
  const commands = [
    fill(600).with(1, `${fill(600)[1]} for i = 1, 600 do redis.call('ZADD', 'z', i, i) end`),
    ...`SETRANGE p 9000 x; APPEND p y; COPY p q; LCS p n10; INCRBYFLOAT n1 1e-30;
      SORT l DESC GET n* STORE d; SADD s 3 1 2; SMEMBERS s; ZUNIONSTORE u 2 z s; HSET h f v;
      HGETALL h; XADD x 1-1 f v; XRANGE x - +; ZSCAN z 0 MATCH *[12]?*; KEYS *1*; ZRANDMEMBER z 50;
      LREM l 0 7; ZREMRANGEBYRANK z 9 99; DEL n2; FLUSHALL`.split(/;\s+/u),
  ];
  const costs = commands.map((command) => {
    exec(store, 'APPEND log .', command);
    return `${store.cost.steps}/${store.cost.bytes}`;
  });
  expect(costs).toMatchInlineSnapshot(`
    [
      "753681/58280",
      "510/9036",
      "508/2",
      "525/9036",
      "10871/54019",
      "532/1",
      "118861/13018",
      "428/91",
      "263/1",
      "152223/22060",
      "277/59",
      "197/1",
      "333/202",
      "291/1",
      "360/1",
      "17380/1",
      "3682/1",
      "1471/1",
      "12070/1",
      "212/1",
      "2148/1",
    ]
  `);
});

it('keeps the source of a script that a limit has rolled back, but none of its writes', () => {
  const store = filledStore();
  const sha = createHash('sha1').update(endless[1]!).digest('hex');
  expect(store.run(endless)).toContain('limit of steps');
  expect(store.run(['EVALSHA', sha, '0'])).toContain('limit of steps');
  expect(store.run('GET k')).toBe('old');
});
