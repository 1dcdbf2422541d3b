/** Blocking commands on two groups, whose requests take 1 ms in each direction. */
import { describe, expect, it } from 'vitest';
import { slotCount } from '../../../platform/redis/protocol/keySlot.js';
import { MovingGroups } from '../../testSupport/movingGroups.fixture.js';
import {
  encodeWords,
  type TestClient,
  testFrontEnd,
} from '../../testSupport/testClient.fixture.js';

/** The key `b` is in the lower half of the slots, and `a` and `d` are in the upper half. */
const upperHalf = { first: slotCount / 2, last: slotCount - 1 };

function setUp() {
  const groups = new MovingGroups(['main', 'main/2'], () => 1);
  groups.move('main', 'main/2', upperHalf);
  const { connect } = testFrontEnd(groups.process(), { waiterClock: groups.clock });
  const admin = connect();
  /** Lets time pass, and returns the words of the client's replies without their lengths. */
  const read = (client: TestClient, ms = 300): string => {
    let written = '';
    for (let passed = 0; passed < ms; passed += 10) {
      groups.clock.advance(10);
      written += client.tick();
    }
    const lines = written.split('\r\n');
    return lines.filter((line) => !/^([$*]\d+)?$/u.test(line)).join(' ');
  };
  const send = (client: TestClient, ...lines: readonly string[]): string => {
    const bytes = lines.map((line) => encodeWords(line.split(' '))).join('');
    client.connection.push(new TextEncoder().encode(bytes));
    return read(client);
  };
  const blocked = (...lines: readonly string[]): TestClient => {
    const client = connect();
    expect(send(client, ...lines)).toBe('');
    return client;
  };
  const run = (...lines: readonly string[]) => send(admin, ...lines);
  return { groups, connect, read, send, blocked, run };
}

describe('a blocking command', () => {
  it.each([
    ['BLPOP d a 0', 'RPUSH a x y', 'a x'],
    ['BRPOP d a 0', 'RPUSH a x y', 'a y'],
    ['BLMPOP 0 2 d a RIGHT COUNT 2', 'RPUSH a x y z', 'a z y'],
    ['BLMOVE a d LEFT RIGHT 0', 'RPUSH a x y', 'x'],
    ['BRPOPLPUSH a d 0', 'RPUSH a x y', 'y'],
    ['BZPOPMIN d a 0', 'ZADD a 1 x 2 y', 'a x 1'],
    ['BZPOPMAX d a 0', 'ZADD a 1 x 2 y', 'a y 2'],
    ['BZMPOP 0 2 d a MIN COUNT 2', 'ZADD a 1 x 2 y', 'a x 1 y 2'],
    ['XREAD BLOCK 0 STREAMS d a 0 0', 'XADD a 1-1 f v', 'a 1-1 f v'],
    ['XREAD BLOCK 0 STREAMS d a + +', 'XADD a 1-1 f v', 'a 1-1 f v'],
  ])('%s is served before and after %s', (command, write, reply) => {
    const { read, blocked, run } = setUp();
    const client = blocked(command);
    run(write);
    expect(read(client)).toBe(reply);
    expect(run('DEL a', write, command).endsWith(` ${reply}`)).toBe(true);
  });

  it('holds back later requests, and returns null at its timeout', () => {
    const { connect, read, send } = setUp();
    const client = connect();
    expect(send(client, 'SET b 1', 'BLPOP a 0.5', 'INCR b')).toBe('+OK');
    expect(read(client)).toBe('*-1 :2');
  });

  it('serves waiters in order of arrival, and counts them', () => {
    const { read, blocked, run } = setUp();
    const clients = [1, 2, 3].map(() => blocked('BLPOP a 0'));
    expect(run('INFO clients')).toContain('blocked_clients:3');
    run('RPUSH a x y');
    expect(clients.map((client) => read(client))).toEqual(['a x', 'a y', '']);
    expect(run('CLIENT UNBLOCK 4 ERROR', 'CLIENT UNBLOCK 4')).toBe(':1 :0');
    expect(read(clients[2]!)).toMatch(/^-UNBLOCKED/u);
  });

  it('ignores a key of another type while it waits', () => {
    const { read, blocked, run } = setUp();
    const client = blocked('BLPOP a 0');
    expect(run('ZADD a 1 x', 'BLPOP a 0')).toMatch(/^:1 -WRONGTYPE/u);
    run('RPUSH d x', 'RENAME d a');
    expect(read(client)).toBe('a x');
  });

  it('reads only the entries of a stream that follow `$`', () => {
    const { read, blocked, run } = setUp();
    run('XADD a 1-1 f old');
    const clients = [1, 2].map(() => blocked('XREAD BLOCK 0 STREAMS a $'));
    run('MULTI', 'XADD a 2-1 f gone', 'XDEL a 2-1', 'EXEC');
    run('XADD a 3-1 f new');
    expect(clients.map((client) => read(client))).toEqual(['a 3-1 f new', 'a 3-1 f new']);
  });

  it('does not wait in a transaction or script', () => {
    const { run } = setUp();
    expect(run('MULTI', 'BLPOP a 0', 'BRPOPLPUSH a d 0', 'EXEC')).toMatch(/QUEUED \*-1 \$-1$/u);
    expect(run("EVAL return(redis.call('bzpopmin',KEYS[1],0)) 1 a")).toBe('$-1');
  });

  it.each([
    ['BLPOP a -1', 'timeout is negative'],
    ['BLPOP a soon', 'timeout is not a float'],
    ['BZPOPMIN a 1e17', 'timeout is out of range'],
    ['BLMPOP 0 0 a LEFT', 'numkeys should be greater than 0'],
    ['BLMOVE a d UP LEFT 0', 'syntax error'],
    ['BLMOVE a b LEFT LEFT 0', 'CROSSSLOT'],
    [`BLPOP ${'a '.repeat(1_025)}0`, 'may have 1024 keys'],
  ])('rejects %#: %s', (command, error) => {
    expect(setUp().run(command)).toContain(error);
  });

  it('tries the keys of several groups in turn', () => {
    const { read, blocked, run } = setUp();
    const client = blocked('BRPOP a b 0');
    run('RPUSH b x');
    expect(read(client)).toBe('b x');
    run('RPUSH a y', 'RPUSH b z');
    expect(run('BRPOP d b a 0', 'BLMPOP 0 2 b a LEFT')).toBe('b z a y');
  });

  it('keeps waiting while its slot moves', () => {
    const { groups, read, blocked, run } = setUp();
    const client = blocked('BLPOP a 0');
    groups.move('main/2', 'main', upperHalf, 6_000);
    expect(read(client, 6_500)).toBe('');
    run('RPUSH a x');
    expect(read(client)).toBe('a x');
  });
});

describe('a blocked XREADGROUP', () => {
  const readNew = (group: string, consumer: string, streams = 'a >') =>
    `XREADGROUP GROUP ${group} ${consumer} COUNT 1 BLOCK 0 STREAMS ${streams}`;

  it('gives each entry to one consumer of each group, in order of arrival', () => {
    const { read, blocked, run } = setUp();
    run('XGROUP CREATE a g $ MKSTREAM', 'XGROUP CREATE a h $');
    const clients = ['g x', 'g y', 'h x'].map((names) => blocked(readNew(names[0]!, names[2]!)));
    blocked('BLPOP b 0');
    expect(run('INFO clients')).toContain('total_blocking_keys:2 total_blocking_keys_on_nokey:1');
    const seenTimeOfY = () => /y seen-time (\S+)/u.exec(run('XINFO STREAM a FULL'))![1];
    const seenTime = seenTimeOfY();
    run('XADD a 1-1 f v');
    expect(clients.map((client) => read(client))).toEqual(['a 1-1 f v', '', 'a 1-1 f v']);
    // The other consumer has not written an attempt to the log.
    expect(seenTimeOfY()).toBe(seenTime);
    run('XGROUP SETID a g 0');
    expect(read(clients[1]!)).toBe('a 1-1 f v');
  });

  it.each([
    ['XGROUP DESTROY a g', /^-NOGROUP/u],
    ['DEL a', /^-NOGROUP/u],
    ['SET a 1', /^-WRONGTYPE/u],
  ])('ends with an error after %s', (command, error) => {
    const { read, blocked, run } = setUp();
    run('XGROUP CREATE a g $ MKSTREAM');
    const clients = [blocked(readNew('g', 'x')), blocked(readNew('g', 'y'))];
    run(command);
    for (const client of clients) expect(read(client)).toMatch(error);
  });

  it('keeps waiting while its slot moves, and needs its keys in one group', () => {
    const { groups, read, blocked, run } = setUp();
    run(...['a', 'b', 'd'].map((key) => `XGROUP CREATE ${key} g $ MKSTREAM`));
    expect(run(readNew('g', 'x', 'a b > >'))).toContain('CROSSSLOT');
    const client = blocked(readNew('g', 'x', 'd a > >'));
    groups.move('main/2', 'main', upperHalf, 6_000);
    expect(read(client, 6_500)).toBe('');
    run('XADD a 1-1 f v');
    expect(read(client)).toBe('a 1-1 f v');
    expect(run('XPENDING a g')).toBe(':1 1-1 1-1 x 1');
  });
});

describe('a client that has closed', () => {
  it('pops nothing', () => {
    const { read, blocked, run } = setUp();
    const client = blocked('BLPOP a 0', 'DEL a');
    expect(client.isPaused).toBe(false);
    client.connection.onInputEnd();
    run('RPUSH a x');
    expect([read(client), client.isClosed, run('LLEN a')]).toEqual(['', true, ':1']);
  });

  it.each([
    ['RPUSH a x y z', 'BLMPOP 0 1 a LEFT COUNT 2', 'LRANGE a 0 -1', 'x y z'],
    ['RPUSH a x y z', 'BRPOP a 0', 'LRANGE a 0 -1', 'x y z'],
    ['ZADD a 1 x 2 y', 'BZMPOP 0 1 a MAX COUNT 2', 'ZRANGE a 0 -1 WITHSCORES', 'x 1 y 2'],
  ])('after %s, has the elements of %s put back', (write, pop, query, elements) => {
    const { connect, read, run } = setUp();
    run(write);
    const client = connect();
    client.send(...pop.split(' '));
    client.connection.onClose();
    read(client);
    expect(run(query)).toBe(elements);
  });

  describe.each([
    ['RPUSH a x', 'BLPOP d a 0', 'a x'],
    ['RPUSH a x', 'BRPOP a 0', 'a x'],
    ['RPUSH a x y', 'BLMPOP 0 1 a LEFT COUNT 2', 'a x y'],
    ['RPUSH a x y', 'BLPOP a 0', 'a x'],
    ['ZADD a 1 x', 'BZPOPMIN a 0', 'a x 1'],
    ['ZADD a 1 x', 'BZPOPMAX a 0', 'a x 1'],
    ['ZADD a 1 x 2 y', 'BZMPOP 0 1 a MAX COUNT 2', 'a y 2 x 1'],
  ])('after %s with an expiry, and during %s', (write, pop, popped) => {
    const expiresAt = 2 ** 50;
    function popAndClose() {
      const { connect, ...tools } = setUp();
      // SETBIT turns feature level 5 on.
      tools.run('SETBIT {a}bit 0 1', write, `PEXPIREAT a ${expiresAt}`);
      const client = connect();
      client.send(...pop.split(' '));
      client.connection.onClose();
      return { ...tools, client };
    }

    it('leaves the key with its elements and its expiry', () => {
      const { read, run, client } = popAndClose();
      read(client);
      expect(run('PEXPIRETIME a', pop)).toBe(`:${expiresAt} ${popped}`);
    });

    it('gives no expiry to a key that was created meanwhile', () => {
      const { run } = popAndClose();
      run('MULTI', 'DEL a', write.replaceAll(/[xy]/gu, 'new$&'), 'EXEC');
      expect(run('PEXPIRETIME a')).toBe(':-1');
    });
  });

  it('gets the reply if it has only ended its input after the request', () => {
    const { connect, read, run } = setUp();
    run('RPUSH a x');
    const client = connect();
    client.send('BLPOP', 'a', '0');
    client.connection.onInputEnd();
    expect([read(client), client.isClosed]).toEqual(['a x', true]);
  });
});
