/** The hostile cases of the key-value store. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { ioredisClient } from '../harness/ioredisClient.js';
import { StoreCluster } from './cappedCluster.js';
import { type HostileCase, outcomeOf } from './hostileCase.js';

const mebibyte = 1024 * 1024;
const slowDecoding = `local json = '[' .. string.rep('1.5,', 500000) .. '1]'
  for i = 1, 5 do cjson.decode(json) end`;

interface StoreCase extends Pick<HostileCase, 'electionsMax'> {
  /** Default: 400mb. */
  readonly maxmemory?: string;
  readonly prepare?: (redis: Redis) => Promise<unknown>;
  /** `clients` has one client for each server, the leader's first. */
  readonly attack: (redis: Redis, clients: readonly Redis[]) => Promise<string>;
}

function storeCase(family: string, name: string, definition: StoreCase): HostileCase {
  const { maxmemory = '400mb', electionsMax = 0, prepare, attack } = definition;
  return {
    family,
    name,
    electionsMax,
    createCluster: (folder, layout) => new StoreCluster(folder, layout, maxmemory),
    async run(cluster, startMeasuring) {
      const ports = new Set([await cluster.leaderPort(), ...cluster.memberPorts]);
      const clients = [...ports].map((port) => ioredisClient(port));
      const redis = clients[0]!;
      try {
        await Promise.all(clients.map((client) => client.ping()));
        await prepare?.(redis);
        await startMeasuring();
        const outcome = await attack(redis, clients);
        await cluster.waitUntilConverged();
        await redis.del('ordinary');
        return outcome;
      } finally {
        for (const client of clients) client.disconnect();
      }
    },
  };
}

/** Runs the Lua statement `body` for each `i` from 1 to `count`, in scripts of a modest length. */
async function fill(redis: Redis, count: number, body: string): Promise<void> {
  for (let first = 1; first <= count; first += 10_000) {
    const last = Math.min(count, first + 9_999);
    await redis.eval(`for i = ${first}, ${last} do ${body} end`, 0);
  }
}

const script = (source: string) => (redis: Redis) => outcomeOf(redis.eval(source, 0));

async function infoNumber(redis: Redis, field: string): Promise<number> {
  return Number(new RegExp(`^${field}:(\\d+)`, 'mu').exec(await redis.info())![1]);
}

/** Describes the size of the data. Throws if it is more than a quarter above `maxmemory`. */
async function dataSize(redis: Redis): Promise<string> {
  const usedBytes = await infoNumber(redis, 'used_memory');
  const maxBytes = await infoNumber(redis, 'maxmemory');
  const text = `data: ${Math.round(usedBytes / mebibyte)} of ${maxBytes / mebibyte} MiB`;
  if (usedBytes > 1.25 * maxBytes) throw new Error(text);
  return text;
}

const storeTemplate = (redis: Redis) => redis.set('template', Buffer.alloc(4_000_000));

/** A pattern that makes a backtracking matcher try every split of a long key. */
const slowPattern = `*${'a'.repeat(20_000)}b*`;
const storeLongKeys = (redis: Redis) =>
  fill(redis, 20, "redis.call('SET', string.rep('a', 100000) .. i, 1)");

export const storeCases: readonly HostileCase[] = [
  storeCase('commands', 'SORT and SUNIONSTORE of 300,000', {
    prepare: (redis) => fill(redis, 300_000, "redis.call('SADD', 'set', i * 7919 % 1000003)"),
    async attack(redis) {
      await redis.sunionstore('union', 'set', 'set', 'set');
      return outcomeOf(redis.sort('set', 'ALPHA', 'STORE', 'sorted'));
    },
  }),
  storeCase('commands', 'LCS of two long strings', {
    prepare: (redis) => redis.mset('a', 'ab'.repeat(5_000), 'b', 'ba'.repeat(5_000)),
    attack: (redis) => outcomeOf(redis.call('LCS', 'a', 'b')),
  }),
  storeCase('scripts', 'an endless loop', { attack: script('while true do end') }),
  storeCase('scripts', 'endless allocation', {
    attack: script("local t = {} for i = 1, 1e9 do t[i] = string.rep('x', 1000) .. i end"),
  }),
  storeCase('scripts', 'SETRANGE 3,000 times on 1 MB', {
    prepare: (redis) => redis.setrange('page', 1_000_000, 'x'),
    attack: script("for i = 1, 3000 do redis.call('SETRANGE', 'page', i, 'y') end"),
  }),
  storeCase('scripts', 'compile 1 MiB of source', {
    attack: script(`local a = 0 ${'a=a+1 '.repeat(170_000)} return a`),
  }),
  storeCase('scripts', 'an endless loop in a metamethod', {
    attack: script('return setmetatable({}, { __index = function() while true do end end }).x'),
  }),
  storeCase('scripts', 'slow calls of cjson', { attack: script(slowDecoding) }),
  storeCase('scripts', 'slow calls of cjson and of a pattern', {
    electionsMax: 1,
    attack: script(`${slowDecoding} return string.find(string.rep('a', 100000), '^a-a-a-b')`),
  }),
  storeCase('commands', 'keys and members of 8 MB', {
    async attack(redis) {
      const long = Buffer.alloc(8_000_000, 'a');
      await redis.sadd('set', long);
      return outcomeOf(redis.set(long, 1));
    },
  }),
  storeCase('commands', 'PUBLISH to 100 slow patterns', {
    async attack(redis, [, subscriber]) {
      const patterns = Array.from({ length: 100 }, (_, i) => `*${'?'.repeat(2_000)}b${i}*`);
      await subscriber!.psubscribe(...patterns, 'a*');
      const received = once(subscriber!, 'pmessage');
      const outcome = await outcomeOf(redis.publish('a'.repeat(4_000), 'text'));
      await Promise.race([received, sleep(30_000, undefined, { ref: false })]);
      return outcome;
    },
  }),
  storeCase('transactions', 'a write and a slow MATCH', {
    prepare: storeLongKeys,
    attack: (redis) => outcomeOf(redis.multi().set('a', 1).keys(slowPattern).exec()),
  }),
  storeCase('transactions', 'COPY 500 times, 4 MB each', {
    maxmemory: '64mb',
    prepare: storeTemplate,
    async attack(redis) {
      const transaction = redis.multi();
      for (let i = 0; i < 500; i++) transaction.copy('template', `copy:${i}`);
      await outcomeOf(transaction.exec());
      return dataSize(redis);
    },
  }),
  storeCase('memory', 'pipelines of COPY at all servers', {
    maxmemory: '64mb',
    prepare: storeTemplate,
    async attack(redis, clients) {
      const copies = clients.flatMap((client, server) =>
        Array.from({ length: 200 }, (_, i) => client.copy('template', `copy:${server}:${i}`)),
      );
      await Promise.allSettled(copies);
      return dataSize(redis);
    },
  }),
  storeCase('memory', 'a script that adds keys forever', {
    maxmemory: '32mb',
    async attack(redis) {
      await script("for i = 1, 1e9 do redis.call('SET', i, string.rep('x', 200)) end")(redis);
      return dataSize(redis);
    },
  }),
  storeCase('slow readers', 'LRANGE for 200 clients', {
    maxmemory: '64mb',
    prepare: (redis) => fill(redis, 4_000, "redis.call('RPUSH', 'list', string.rep('x', 2000))"),
    async attack(redis) {
      const sockets = Array.from({ length: 200 }, () =>
        connect(redis.options.port!, '127.0.0.1')
          .on('error', () => {})
          .pause(),
      );
      for (const socket of sockets) socket.write('LRANGE list 0 -1\r\n'.repeat(20));
      await sleep(6_000);
      const evictedCount = await infoNumber(redis, 'evicted_clients');
      for (const socket of sockets) socket.destroy();
      return `closed clients: ${evictedCount}`;
    },
  }),
];
