/** Round trips of pipelines that alternate between writes and reads. */
import { describe, expect, it } from 'vitest';
import { redisCommands } from '../redis/commands/commandTable.js';
import { MovingGroups } from '../testSupport/movingGroups.fixture.js';
import { testFrontEnd } from '../testSupport/testClient.fixture.js';

const pairCount = 100;
/** A read that waited for its write would take two round trips for each pair. */
const roundTripsMax = 12;

/** Runs pairs of SET and `read` on a network where a round trip takes 2 ms of simulated time. */
function runPairs(groupCount: number, read: string) {
  const groups = new MovingGroups(['main', 'main/2'].slice(0, groupCount), () => 1);
  const client = testFrontEnd(groups.process()).connect();
  const setup = read.includes('{k}s') ? 'XGROUP CREATE {k}s g 0 MKSTREAM\r\n' : '';
  const pairs = Array.from({ length: pairCount }, (_, n) => `SET k v${n}\r\n${read}\r\n`);
  let replies = client.sendRaw(`${setup}${pairs.join('')}PING\r\n`);
  let roundTrips = 0;
  for (; !replies.endsWith('+PONG\r\n') && roundTrips < 1_000; roundTrips++) {
    groups.clock.advance(2);
    replies += client.tick();
  }
  expect(replies).not.toMatch(/^-/m);
  return { roundTrips, replies };
}

/** The commands on collections, by their arguments. `{k}c` is a missing key in the slot of `k`. */
const collectionReads = {
  '{k}c': `hlen hgetall hkeys hvals hrandfield llen scard smembers srandmember sunion sinter sdiff
    zcard zrandmember xlen sort_ro`,
  '{k}c 0': `hget hmget hexists hstrlen hscan lindex lpos sismember smismember sscan zscore zmscore
    zrank zrevrank zscan`,
  '{k}c 0 1': `lrange zcount zrange zrevrange zrangebyscore zrevrangebyscore xrange xrevrange`,
  '{k}c - +': 'zlexcount zrangebylex zrevrangebylex',
  '1 {k}c': 'sintercard zunion zinter zdiff zintercard',
};

const sampleArguments: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    Object.entries(collectionReads).flatMap(([args, names]) =>
      names.split(/\s+/u).map((name) => [name, args]),
    ),
  ),
  'xinfo|stream': '{k}s',
  'xinfo|groups': '{k}s',
  'xinfo|consumers': '{k}s g',
  xpending: '{k}s g',
  getbit: 'k 1',
  bitpos: 'k 1',
  xread: 'streams {k}c 0',
  eval_ro: '"return 1" 1 k',
  lcs: 'k {k}c',
  getrange: 'k 0 -1',
  substr: 'k 1 2',
  keys: '*',
  scan: '0',
  'cluster|countkeysinslot': '1',
  'cluster|getkeysinslot': '1 10',
};

/** Every command of the table that only reads keys, and further cases. */
const reads = redisCommands
  .flatMap((command) => [command, ...(command.subcommands ?? [])])
  .filter(({ flags, name }) => flags.includes('readonly') || name === 'watch')
  .map(({ name, arity }) => {
    const words = name.replace('|', ' ');
    return arity === 1 ? words : `${words} ${sampleArguments[name] ?? 'k'}`;
  })
  .concat('scan 0 count 50000', `get ${'long'.repeat(100)}`);

describe('a read behind a write', () => {
  it('is tried for all commands that read', () => {
    expect(reads).toEqual(expect.arrayContaining(['get k', 'keys *', 'watch k', 'dbsize']));
  });

  it.each(reads)('joins it in the log of one group: %s', (read) => {
    expect(runPairs(1, read).roundTrips).toBeLessThan(roundTripsMax);
  });

  // WATCH needs an entry of its own there, or a later write could keep the key's version.
  const dataReads = reads.filter((read) => read !== 'watch k');
  it.each(dataReads)('joins it with several groups: %s', (read) => {
    expect(runPairs(2, read).roundTrips).toBeLessThan(roundTripsMax);
  });

  it.each([1, 2])('sees that write and no later one, with %d groups', (groupCount) => {
    const values = runPairs(groupCount, 'GETRANGE k 1 -1').replies.match(/^\d+/gm);
    expect(values).toEqual(Array.from({ length: pairCount }, (_, n) => String(n)));
  });
});
