/**
 * Tests unmodified cache and session libraries against a cluster whose leader is killed during the
 * test.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import KeyvRedis from '@keyv/redis';
import { createCache } from 'cache-manager';
import { RedisStore } from 'connect-redis';
import { Keyv } from 'keyv';
import { createClient } from 'redis';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../../testSupport/eventually.js';
import { needs, probe } from '../../../testSupport/programs.js';
import { FaultyCluster, type TestServerId } from './faultyCluster.fixture.js';

let cluster: FaultyCluster;
let leader: TestServerId;
/** The Redis port of a follower, which is not killed. */
let port: number;

beforeAll(async () => {
  cluster = await FaultyCluster.bootstrap();
});
afterAll(() => cluster.end());

beforeEach(async () => {
  ({ id: leader } = await cluster.recover());
  port = cluster.redisPort(cluster.others(leader)[0]!);
});

const numbers = Array.from({ length: 300 }, (_, n) => n);

/** Kills the leader, and meanwhile calls `put` for every number, retrying on failure. */
async function throughFailover(put: (n: number) => Promise<unknown>): Promise<void> {
  const killed = cluster.kill(leader);
  await Promise.all(numbers.map((n) => eventually(() => put(n))));
  await killed;
}

/** Returns a Keyv that throws its errors instead of only emitting them. */
function keyvOf(namespace: string): Keyv {
  const store = new KeyvRedis(`redis://127.0.0.1:${port}`, { throwOnErrors: true });
  const keyv = new Keyv({ store, namespace, throwOnErrors: true });
  keyv.on('error', () => {});
  return keyv;
}

describe('keyv', () => {
  it('keeps its values, and clears only its own namespace', async () => {
    const [mine, other] = [keyvOf('mine'), keyvOf('other')];
    await other.set('a', 'stays');
    await throughFailover((n) => mine.set(`k${n}`, n, 600_000));
    expect(await mine.get(numbers.map((n) => `k${n}`))).toEqual(numbers);
    await mine.clear();
    expect(await mine.get(numbers.map((n) => `k${n}`))).toEqual(numbers.map(() => undefined));
    expect(await other.get('a')).toBe('stays');
    await Promise.all([mine.disconnect(), other.disconnect()]);
  });
});

describe('cache-manager', () => {
  it('computes a value once, and then serves it from the cache', async () => {
    const keyv = keyvOf('cache');
    // cache-manager still declares the types of Keyv 5.
    const cache = createCache({ stores: [keyv as never] });
    let computed = 0;
    const getOrCompute = () => cache.wrap('answer', () => Promise.resolve(++computed), 600_000);
    expect([await getOrCompute(), await getOrCompute()]).toEqual([1, 1]);
    await throughFailover((n) => cache.set(`k${n}`, { n }));
    expect(await getOrCompute()).toBe(1);
    expect(await cache.mget(['k1', 'k2', 'nosuch'])).toEqual([{ n: 1 }, { n: 2 }, undefined]);
    await cache.clear();
    expect(await cache.get('k1')).toBeUndefined();
    await keyv.disconnect();
  });
});

describe('connect-redis', () => {
  it('stores sessions, lists and clears them', async () => {
    const client = createClient({ url: `redis://127.0.0.1:${port}` });
    client.on('error', () => {});
    await client.connect();
    const store = new RedisStore({ client, prefix: 'sess:' });
    const session = (n: number) => ({ cookie: { originalMaxAge: 600_000 }, n }) as never;
    await throughFailover((n) => store.set(`s${n}`, session(n)));
    expect(await store.get('s7')).toMatchObject({ n: 7 });
    expect(await store.length()).toBe(numbers.length);
    expect(((await store.all()) as readonly unknown[]).length).toBe(numbers.length);
    await store.touch('s7', session(7));
    await store.destroy('s7');
    expect(await store.get('s7')).toBeFalsy();
    await store.clear();
    expect(await store.length()).toBe(0);
    await client.close();
  });
});

const python = '/usr/bin/python3';

const pythonModule = (name: string) => probe(`Python's ${name}`, [python, '-c', `import ${name}`]);

/**
 * Runs a Python program with the port as its argument, and kills the leader at its first output.
 * Returns its stdout.
 */
async function pythonThroughFailover(program: string): Promise<string> {
  const running = promisify(execFile)(python, ['-c', program, String(port)]);
  running.child.stdout?.once('data', () => void cluster.kill(leader));
  return (await running).stdout;
}

/** Python prelude that defines `again`, which retries after a failure of the cluster. */
const retryPrelude = `
import sys, threading, redis
port = int(sys.argv[1])
def again(run):
    while True:
        try: return run()
        except Exception as error:
            if not any(it in repr(error) for it in ('onnect', 'CLUSTERDOWN', 'UNKNOWN')): raise
`;

describe('redis-py', needs(pythonModule('redis')), () => {
  it('has atomic transactions and WATCH', async () => {
    const printed = await pythonThroughFailover(`${retryPrelude}
client = redis.Redis(port=port)
print(client.pipeline().set('a', 1).get('a').incr('a').execute(), flush=True)
for n in range(300): again(lambda: client.pipeline().incr('x').incr('y').execute())
x, y = client.mget('x', 'y')
print(x == y, int(x) >= 300)
client.set('sum', 0)
def add():
    def step(pipe):
        before = int(pipe.get('sum'))
        pipe.multi()
        pipe.set('sum', before + 1)
    own = redis.Redis(port=port)
    for n in range(25): own.transaction(step, 'sum')
threads = [threading.Thread(target=add) for n in range(4)]
for thread in threads: thread.start()
for thread in threads: thread.join()
print(client.get('sum'), list(client.scan_iter('su*')))
`);
    expect(printed).toBe("[True, b'1', 2]\nTrue True\nb'100' [b'sum']\n");
  });
});

describe("Django's cache", needs(pythonModule('django_redis')), () => {
  it('is kept, counted and cleared', async () => {
    const printed = await pythonThroughFailover(`${retryPrelude}
from django.conf import settings
place = 'redis://127.0.0.1:%d/0' % port
backend = {'BACKEND': 'django_redis.cache.RedisCache', 'LOCATION': place}
settings.configure(CACHES={'default': backend})
from django.core.cache import cache
cache.set('first', {'n': 1}, 600)
print(cache.get('first'), flush=True)
for n in range(300): again(lambda: cache.set('k%d' % n, n, 600))
again(lambda: cache.set_many({'m1': 1, 'm2': 2}))
print(len(cache.get_many(['k%d' % n for n in range(300)])), cache.get('m2'))
print(cache.add('k1', 0), cache.touch('k1', 100), 90 < cache.ttl('k1') <= 100)
print(cache.delete_pattern('k*'), cache.get('k1'), cache.get('first'))
cache.clear()
print(cache.get('first'))
`);
    expect(printed).toBe("{'n': 1}\n300 2\nFalse True True\n300 None {'n': 1}\nNone\n");
  });
});
