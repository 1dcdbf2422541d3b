/** Tests `import` and `export` against redis-server and redis-cli. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { Redis } from 'ioredis';
import { describe, expect, it } from 'vitest';
import { createAuthority } from '../../../actors/testSupport/nodeTlsCertificates.fixture.js';
import { eventually } from '../../../testSupport/eventually.js';
import { needs } from '../../../testSupport/programs.js';
import { freePorts } from '../../freePorts.js';
import { mainPath, type TempWorkspace } from '../../testSupport/commandRun.fixture.js';
import {
  outputOf,
  Processes,
  redisClient,
  testWorkspace,
} from '../../testSupport/processes.fixture.js';

async function startRedis(workspace: TempWorkspace, options = '', password?: string) {
  const [port] = await freePorts(1);
  const fixed = `--port ${port} --bind 127.0.0.1 --save '' --enable-debug-command yes`;
  workspace.runLine(`exec redis-server ${fixed} ${options}`, {});
  const client = redisClient(port!, password);
  await eventually(() => client.ping());
  return { port: port!, client };
}

const binary = Buffer.from([0, 255, 13, 10, 0xc3, 0x28]);
const range = (count: number) => Array.from({ length: count }, (_, number) => number);

/** Writes keys of every type: small and large, binary, and with expiries. */
async function fill(redis: Redis): Promise<void> {
  const pipeline = redis.pipeline().set(binary, binary).set('', '').set('big', 'x'.repeat(3e6));
  for (const number of range(2_500)) pipeline.set(`string:${number}`, number);
  for (const size of [1, 64, 3_000]) {
    const numbers = range(size);
    pipeline.hset(`hash:${size}`, [binary, binary, ...numbers.flatMap((n) => [`f${n}`, n])]);
    pipeline.sadd(`set:${size}`, [binary, ...numbers]);
    pipeline.rpush(`list:${size}`, ...numbers.map((number) => (number % 7 ? number % 5 : binary)));
    pipeline.zadd(`zset:${size}`, '-inf', binary, ...numbers.flatMap((n) => [n / 3, `m${n}`]));
    for (const number of numbers) pipeline.xadd(`stream:${size}`, `5-${number}`, binary, number);
  }
  pipeline.xdel('stream:1', '5-0').xdel('stream:64', '5-63');
  // Groups with an idle consumer, and with pending entries that were trimmed or deleted.
  for (const group of ['all', 'none', binary]) pipeline.xgroup('CREATE', 'stream:3000', group, '0');
  pipeline.xgroup('CREATECONSUMER', 'stream:3000', 'none', 'idle');
  pipeline.xreadgroup('GROUP', 'all', 'c', 'STREAMS', 'stream:3000', '>');
  pipeline.xreadgroup('GROUP', binary, binary, 'COUNT', 9, 'STREAMS', 'stream:3000', '>');
  pipeline.xclaim('stream:3000', 'all', 'd', 0, '5-7', 'IDLE', 1e8, 'RETRYCOUNT', 4);
  pipeline.xtrim('stream:3000', 'MAXLEN', 2_998).xdel('stream:3000', '5-5', '5-2999');
  pipeline.xgroup('CREATE', 'stream:empty', 'g', '$', 'MKSTREAM');
  pipeline.xadd('stream:trimmed', '1-1', 'f', 'v').xgroup('CREATE', 'stream:trimmed', 'g', '0');
  pipeline.xreadgroup('GROUP', 'g', 'c', 'STREAMS', 'stream:trimmed', '>');
  pipeline.xtrim('stream:trimmed', 'MAXLEN', 0);
  for (const key of ['string:7', 'list:3000', 'hash:1']) pipeline.pexpire(key, 1e9);
  expect((await pipeline.exec())!.filter(([error]) => error !== null)).toEqual([]);
}

/** Returns a digest of all keys and values, the expiries, and the streams with their groups. */
async function contentOf(redis: Redis): Promise<unknown> {
  const expiries = ['string:7', 'list:3000', 'hash:1'].map((key) => redis.pexpiretime(key));
  const streams = ['1', '64', '3000', 'empty', 'trimmed'].map(async (name) => {
    const info = (await redis.xinfo('STREAM', `stream:${name}`, 'FULL', 'COUNT', 0)) as unknown[];
    // Delivery times are copied approximately, and the layout of the nodes is not copied.
    return JSON.stringify(info.toSpliced(2, 4)).replaceAll(/\b\d{13}\b/gu, 'time');
  });
  const longIdle = redis
    .xpending('stream:3000', 'all', 'IDLE', 1e8 / 2, '-', '+', 9)
    .then((entries) => entries.map((entry) => (entry as unknown[])[0]));
  return Promise.all([redis.call('DEBUG', 'DIGEST'), ...expiries, ...streams, longIdle]);
}

const reader = "--user reader on '>secret' '~*' +@read +@connection";

describe('import and export', needs('redis-server', 'redis-cli'), () => {
  it('bring every type from Redis to two groups and back, with TLS and a password', async () => {
    const workspace = testWorkspace();
    const authority = createAuthority('test');
    const files = { ca: authority.cert, ...authority.issue({ dnsNames: ['localhost'] }) };
    for (const [name, text] of Object.entries(files))
      writeFileSync(join(workspace.folder, name), text);
    const [tlsPort] = await freePorts(1);
    const tlsFiles = '--tls-cert-file cert --tls-key-file key --tls-auth-clients no';
    const tls = `--tls-port ${tlsPort} ${tlsFiles}`;
    const source = await startRedis(workspace, `${tls} --requirepass p@ss`, 'p@ss');
    await fill(source.client);
    const cluster = await Processes.reserve(workspace, 2);
    const client = await cluster.bootstrap(2);
    await eventually(() => client.set('list:64', 'a key that the import replaces'));
    const importFrom = (login: string, ...args: string[]) =>
      workspace.run('import', `rediss://${login}localhost:${tlsPort}`, cluster.connect, ...args);

    expect(await outputOf(importFrom(':p%40ss@'), 1)).toMatch(/cannot reach .* certificate/u);
    expect(await outputOf(importFrom('', '--source-ca=ca'), 1)).toContain('NOAUTH');
    expect(await outputOf(importFrom(':p%40ss@', '--source-ca=ca'))).toContain('2,520 keys');

    const target = await startRedis(workspace);
    const exporting = `"${process.execPath}" "${mainPath}" export ${cluster.connect}`;
    const line = `${exporting} | redis-cli -p ${target.port} --pipe`;
    const output = await outputOf(workspace.runLine(line, {}));
    expect(output).toContain('exported 2,520 keys');
    expect(output).toContain('errors: 0');
    expect(await contentOf(target.client)).toEqual(await contentOf(source.client));
  });

  it('report what they cannot copy, and copy the rest', async () => {
    const workspace = testWorkspace();
    const { port, client: redis } = await startRedis(workspace);
    const tooLarge = 'x'.repeat(9 * 1024 * 1024);
    await redis.mset({ good: 'yes', large: tooLarge });
    await redis.rpush('list', ...range(100), tooLarge);
    await redis.xadd('stream', '1-1', 'field', 'value');
    const library = "#!lua name=lib\nredis.register_function('f', function() end)";
    await redis.function('LOAD', library);
    await redis.pipeline().select(3).set('elsewhere', 1).exec();
    const cluster = await Processes.reserve(workspace, 1);
    const client = await cluster.bootstrap(1);

    const output = await outputOf(workspace.run('import', `127.0.0.1:${port}`, cluster.connect), 1);
    expect(output.match(/(?<=not copied: ).*/gu)?.sort()).toEqual([
      'database 3, which has 1 key',
      'keys or elements of more than 8388608 bytes: 1 key ("list")',
      'libraries of functions',
      'strings of more than 8388608 bytes: 1 key ("large")',
    ]);
    expect((await client.keys('*')).sort()).toEqual(['good', 'stream']);
  });

  it('copy the largest values of a cluster, also for a read-only user', async () => {
    const workspace = testWorkspace();
    const acl = 'user default on nopass ~* &* +@all\nuser reader on >secret ~* +@read +@connection';
    writeFileSync(join(workspace.folder, 'users.acl'), acl);
    const source = await Processes.reserve(workspace, 1);
    writeFileSync(join(workspace.folder, 'token'), 'open sesame');
    const client = await source.bootstrap(2, '--acl-file=users.acl', '--client-token-file=token');
    const bytesMax = 8 * 1024 * 1024;
    const element = 'x'.repeat(bytesMax - 24);
    await client.setrange('string', bytesMax - 1, 'x');
    for (const id of ['1-1', '1-2']) {
      await client.rpush('l', element);
      await client.xadd('s', id, 'f', element);
    }
    const destination = await Processes.reserve(workspace, 1);
    const copy = await destination.bootstrap(1);

    const url = `redis://reader:secret@127.0.0.1:${source.port}`;
    expect(await outputOf(workspace.run('import', url, destination.connect))).toContain('3 keys');
    expect((await copy.keys('*')).sort()).toEqual(['l', 's', 'string']);
    const [[, fields]] = (await copy.xrange('s', '1-2', '+')) as [[string, string[]]];
    const isEqual = [await copy.lindex('l', 1), fields[1]].map((value) => value === element);
    expect(isEqual).toEqual([true, true]);
    expect(await copy.getrange('string', bytesMax - 2, -1)).toBe('\0x');

    await copy.flushall();
    const login = ['--user=reader', '--password=secret'];
    await outputOf(workspace.run('export', 'keys.resp', source.connect, ...login));
    await outputOf(workspace.runLine(`redis-cli -p ${destination.port} --pipe < keys.resp`, {}));
    const sizes = [copy.strlen('string'), copy.llen('l'), copy.xlen('s'), copy.dbsize()];
    expect(await Promise.all(sizes)).toEqual([bytesMax, 2, 2, 3]);
  });

  it('refuse the destination itself, a file, and a replica that has not synced', async () => {
    const workspace = testWorkspace();
    const cluster = await Processes.reserve(workspace, 2);
    const client = await cluster.bootstrap(1);
    await client.rpush('jobs', ...range(100));
    const importFrom = (source: string, exitCode: number) =>
      outputOf(workspace.run('import', source, `--connect=127.0.0.1:${cluster.port}`), exitCode);

    expect(await importFrom(`localhost:${cluster.port + 1}`, 2)).toContain('destination itself');
    expect([await client.llen('jobs'), await client.dbsize()]).toEqual([100, 1]);
    expect(await importFrom('old/dump.rdb', 2)).toContain('--dir old --dbfilename dump.rdb');

    // This primary rejects the replica, which has no password.
    const primary = await startRedis(workspace, '--requirepass secret', 'secret');
    const { port } = await startRedis(workspace, `--replicaof 127.0.0.1 ${primary.port} ${reader}`);
    expect(await importFrom(`127.0.0.1:${port}`, 1)).toContain('replica that has not synced');
    expect(await importFrom(`reader:secret@127.0.0.1:${port}`, 1)).toContain('may not have synced');
  });

  it('copy every node of a Redis Cluster to processes that redirect', async () => {
    const workspace = testWorkspace();
    const busPorts = await freePorts(2);
    const nodes = await Promise.all(
      busPorts.map((bus) =>
        startRedis(
          workspace,
          `--cluster-enabled yes --cluster-port ${bus} --cluster-config-file ${bus} ${reader}`,
        ),
      ),
    );
    for (const [half, { client }] of nodes.entries())
      await client.cluster('ADDSLOTSRANGE', half * 8_192, half * 8_192 + 8_191);
    await nodes[0]!.client.call('CLUSTER', 'MEET', '127.0.0.1', nodes[1]!.port, busPorts[1]!);
    for (const { client } of nodes) {
      await eventually(async () => expect(await client.cluster('INFO')).toContain('state:ok'));
      // Each node accepts the keys of its own slots.
      await Promise.allSettled(range(200).map((number) => client.set(`key:${number}`, number)));
    }
    const cluster = await Processes.reserve(workspace, 3);
    await cluster.bootstrap(2, '--redis-cluster');

    const importing = workspace.run(
      'import',
      `redis://127.0.0.1:${nodes[1]!.port}`,
      cluster.connect,
    );
    expect(await outputOf(importing)).toContain('imported 200 keys');
    const url = `redis://reader:secret@127.0.0.1:${nodes[0]!.port}`;
    const asReader = await outputOf(workspace.run('import', url, cluster.connect));
    expect(asReader).toMatch(/imported 200 keys/u);
    expect(asReader).toContain('warning: without INFO');
    // The export fails if leadership moves meanwhile, as it does just after the start.
    const output = await eventually(() => outputOf(workspace.run('export', cluster.connect)));
    expect(output.match(/key:\d+/gu)?.sort()).toEqual(
      range(200)
        .map((n) => `key:${n}`)
        .sort(),
    );
  });
});
