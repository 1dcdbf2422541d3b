/** Real Redis clients over TCP, against a front end with a single state machine. */
import { connect, createServer } from 'node:net';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { afterEach, describe, expect, it } from 'vitest';
import { hangTimeoutMs } from '../../../testSupport/eventually.js';
import { needs } from '../../../testSupport/programs.js';
import type { CommandPort } from '../../platform/redis/commandPort.js';
import type { RedisServer, RedisServerOptions } from '../../platform/redis/redisServer.js';
import { type LocalPort, localPort } from '../testSupport/commandPort.contract.js';
import { redisServer } from '../testSupport/redisServer.fixture.js';
import { runTool } from '../testSupport/redisTools.fixture.js';
import { encodeWords } from '../testSupport/testClient.fixture.js';

const cleanups: (() => Promise<void> | void)[] = [];

afterEach(async () => {
  for (const close of cleanups.splice(0).toReversed()) await close();
});

const closeServer = (server: RedisServer) => new Promise<void>((resolve) => server.close(resolve));

async function start(options: Partial<RedisServerOptions> = {}) {
  const port = localPort(Date.now());
  const server = redisServer({ port, tcpPort: 0, lingerMs: 300, ...options });
  await new Promise<void>((resolve, reject) => {
    server.listen((error) => (error === undefined ? resolve() : reject(error)));
  });
  cleanups.push(() => closeServer(server));
  return { port, server, tcpPort: server.tcpPort };
}

const pollOptions = { interval: 5, timeout: hangTimeoutMs };

/** Raises node-redis's connect timeout, which defaults to five seconds. */
const nodeRedisSocket = (port: number) =>
  ({ host: '127.0.0.1', port, connectTimeout: hangTimeoutMs }) as const;

/** A socket without a client library. */
async function rawSocket(tcpPort: number) {
  const socket = connect({ port: tcpPort, host: '127.0.0.1', allowHalfOpen: true });
  await new Promise((resolve) => socket.once('connect', resolve));
  let received = '';
  let hasEnded = false;
  socket.setEncoding('latin1');
  socket.on('data', (text: string) => {
    received += text;
  });
  socket.on('end', () => {
    hasEnded = true;
  });
  socket.on('error', () => {});
  cleanups.push(() => void socket.destroy());
  return {
    socket,
    send: (text: string) => socket.write(text, 'latin1'),
    received: () => received,
    until: (text: string) => expect.poll(() => received, pollOptions).toContain(text),
    ended: () => expect.poll(() => hasEnded, pollOptions).toBe(true),
  };
}

/** The calls that `checkClient` needs from a client library. */
interface AnyClient {
  call(...words: readonly (string | Buffer)[]): Promise<unknown>;
  callForBytes(...words: readonly (string | Buffer)[]): Promise<unknown>;
}

async function checkClient(client: AnyClient, port: LocalPort): Promise<void> {
  expect(await client.call('SET', 'key', 'value')).toBe('OK');
  expect(await client.call('GET', 'key')).toBe('value');
  expect(await client.call('GET', 'other')).toBeNull();
  expect(await client.call('APPEND', 'key', ' and more')).toBe(14);
  expect(await client.call('EXISTS', 'key', 'other')).toBe(1);
  expect(await client.call('MGET', 'key', 'other')).toEqual(['value and more', null]);
  expect(await client.call('DEL', 'key', 'other')).toBe(1);
  await expect(client.call('INCRBY', 'n', 'x')).rejects.toThrow('ERR value is not an integer');

  const bytes = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
  await client.call('SET', bytes, bytes);
  expect(await client.callForBytes('GET', bytes)).toEqual(bytes);

  const large = 'x'.repeat(5_000_000);
  await client.call('SET', 'large', large);
  expect((await client.call('GET', 'large')) === large).toBe(true);

  await client.call('SET', 'brief', 'value', 'EX', '10');
  expect(await client.call('TTL', 'brief')).toBe(10);
  port.nowMs += 10_000;
  expect(await client.call('GET', 'brief')).toBeNull();

  const appends = Array.from({ length: 10_000 }, (_, n) =>
    client.call('APPEND', 'many', String(n % 10)),
  );
  expect(await Promise.all(appends)).toEqual(appends.map((_, n) => n + 1));
  const mixed = Array.from({ length: 2000 }, (_, n) =>
    n % 2 === 0 ? client.call('SET', 'mixed', String(n)) : client.call('GET', 'mixed'),
  );
  expect(await Promise.all(mixed)).toEqual(
    mixed.map((_, n) => (n % 2 === 0 ? 'OK' : String(n - 1))),
  );

  expect(await client.call('CONFIG', 'GET', 'save')).toBeTruthy();
  expect(await client.call('COMMAND', 'DOCS', 'get')).toBeTruthy();
  expect(await client.call('CLIENT', 'INFO')).toMatch(/lib-name=\S+ lib-ver=\S+/);
}

describe('ioredis', () => {
  it.each([2, 3] as const)('works with RESP%d', async (protocol) => {
    const { port, tcpPort } = await start();
    const redis = new Redis({ port: tcpPort, host: '127.0.0.1', protocol });
    cleanups.push(() => redis.disconnect());
    await checkClient(
      {
        call: (command, ...words) => redis.call(String(command), ...words),
        callForBytes: (command, ...words) => redis.callBuffer(String(command), ...words),
      },
      port,
    );
    expect(await redis.call('CLIENT', 'INFO')).toContain(` resp=${protocol} `);
    expect(await redis.pipeline().set('a', '1').get('a').exec()).toEqual([
      [null, 'OK'],
      [null, '1'],
    ]);
    expect(await redis.quit()).toBe('OK');
  });

  it('authenticates', async () => {
    const { tcpPort } = await start({ password: 'secret' });
    const redis = new Redis({ port: tcpPort, host: '127.0.0.1', password: 'secret' });
    cleanups.push(() => redis.disconnect());
    expect(await redis.set('a', '1')).toBe('OK');
    const other = new Redis({
      port: tcpPort,
      host: '127.0.0.1',
      password: 'no',
      lazyConnect: true,
    });
    other.on('error', () => {});
    cleanups.push(() => other.disconnect());
    await expect(other.connect().then(() => other.get('a'))).rejects.toThrow();
  });
});

describe('ioredis', () => {
  it('finds the server through a Sentinel and accepts it as a master', async () => {
    const { tcpPort } = await start();
    const addressReply = `*2\r\n$9\r\n127.0.0.1\r\n$${String(tcpPort).length}\r\n${tcpPort}\r\n`;
    const replyTo = (request: string) => {
      if (/hello/i.test(request)) return '%1\r\n+proto\r\n:3\r\n';
      return request.includes('get-master-addr-by-name') ? addressReply : '*0\r\n';
    };
    const sentinel = createServer((socket) => {
      socket.on('error', () => {});
      socket.on('data', (chunk) => {
        for (const request of chunk.toString().split(/(?=\*\d)/u)) socket.write(replyTo(request));
      });
    });
    await new Promise<void>((resolve) => sentinel.listen(0, '127.0.0.1', resolve));
    cleanups.push(() => void sentinel.close());
    const { port } = sentinel.address() as { port: number };
    const sentinels = [{ host: '127.0.0.1', port }];
    const redis = new Redis({ sentinels, name: 'main', sentinelRetryStrategy: () => null });
    cleanups.push(() => redis.disconnect());
    expect(await redis.set('a', '1')).toBe('OK');
  });

  it('cannot flush database 0 when it is configured for database 1', async () => {
    const { tcpPort, port } = await start();
    const [owner, stranger] = [0, 1].map((db) => new Redis(tcpPort, '127.0.0.1', { db }));
    cleanups.push(
      () => owner!.disconnect(),
      () => stranger!.disconnect(),
    );
    stranger!.on('error', () => {});
    await owner!.set('kept', '1');
    await expect(stranger!.flushdb()).rejects.toThrow('SELECT 0');
    expect(port.store.counts().keys).toBe(1);
  });

  it('supports MULTI and WATCH', async () => {
    const { tcpPort } = await start();
    const redis = new Redis({ port: tcpPort, host: '127.0.0.1' });
    cleanups.push(() => redis.disconnect());
    const done = await redis.multi().set('a', '1').incr('a').get('a').exec();
    expect(done?.map(([, value]) => value)).toEqual(['OK', 2, '2']);
    await redis.watch('a');
    await redis.set('a', '5');
    expect(await redis.multi().set('a', '6').exec()).toBeNull();
    expect(await redis.multi({ pipeline: false })).toBe('OK');
    await redis.set('a', '7');
    expect(await redis.exec()).toEqual([[null, 'OK']]);
  });
});

describe('node-redis', () => {
  it.each([2, 3] as const)('works with RESP%d', async (RESP) => {
    const { port, tcpPort } = await start();
    const redis = createClient({ socket: nodeRedisSocket(tcpPort), RESP });
    redis.on('error', () => {});
    await redis.connect();
    cleanups.push(() => redis.destroy());
    const bytes = await import('redis').then(({ RESP_TYPES }) =>
      redis.withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer }),
    );
    await checkClient(
      {
        call: (...words) => redis.sendCommand([...words]),
        callForBytes: (...words) => bytes.sendCommand([...words]),
      },
      port,
    );
    expect(await redis.get('mixed')).toBe('1998');
    await redis.close();
  });
});

describe('redis-cli and redis-benchmark', needs('redis-cli', 'redis-benchmark'), () => {
  it('redis-cli works with single commands, piped commands and RESP3', async () => {
    const { tcpPort } = await start();
    const cli = async (args: readonly string[], input?: string) =>
      (await runTool('redis-cli', ['-p', String(tcpPort), ...args], input)).stdout.trim();
    expect(await cli(['SET', 'a', '1'])).toBe('OK');
    expect(await cli(['-3', 'GET', 'a'])).toBe('1');
    expect(await cli(['-3', '--json', 'CONFIG', 'GET', 'save'])).toBe('{"save":""}');
    expect(await cli([], 'SET b "two words"\nGET b\nAPPEND b \\n!\nCLIENT ID\n')).toMatch(
      /^OK\ntwo words\n\d+\n\d+$/,
    );
    expect(await cli(['FOO'])).toBe("ERR unknown command 'FOO', with args beginning with:");
    const protocol = Array.from({ length: 1000 }, (_, n) => encodeWords(['SET', `k${n}`, '1']));
    expect(await cli(['--pipe'], protocol.join(''))).toContain('errors: 0, replies: 1000');
    expect(await cli(['DBSIZE'])).toBe('1002');
  });

  it('redis-cli works in cluster mode with one group, which redis-benchmark refuses', async () => {
    const port = String((await start()).tcpPort);
    expect((await runTool('redis-cli', ['-c', '-p', port, 'INCR', 'n'])).stdout).toBe('1\n');
    const { error } = await runTool('redis-benchmark', ['--cluster', '-p', port, '-n', '1']);
    expect(error?.message).toContain('Invalid cluster: 1 node');
  });

  it('redis-benchmark runs without errors', async () => {
    const { tcpPort, port } = await start();
    const args = ['-p', String(tcpPort), '-n', '5000', '-c', '20', '-P', '16', '-q', '-r', '100'];
    const { stdout, error } = await runTool('redis-benchmark', [
      ...args,
      '-t',
      'set,get,incr,mset',
    ]);
    expect(error).toBeNull();
    for (const name of ['SET', 'GET', 'INCR', 'MSET']) {
      expect(stdout).toMatch(new RegExp(`${name}\\b.*requests per second`));
    }
    expect(stdout).not.toMatch(/error/i);
    expect(port.store.counts().keys).toBeGreaterThan(100);
  });
});

describe('a socket', () => {
  it('can send inline requests one byte at a time', async () => {
    const { tcpPort } = await start();
    const client = await rawSocket(tcpPort);
    client.socket.setNoDelay(true);
    for (const byte of 'SET a "x y"\r\nget a\r\n') client.send(byte);
    await client.until('+OK\r\n$3\r\nx y\r\n');
  });

  it.each([
    ['*3000000000\r\n', 'invalid multibulk length'],
    ['*1\r\n$20000000\r\n', 'invalid bulk length'],
    ['*1\r\nfoo\r\n', "expected '$', got 'f'"],
    ['set """a""" b\r\n', 'unbalanced quotes in request'],
    ['x'.repeat(70_000), 'too big inline request'],
  ])('receives a protocol error after earlier replies, and is closed', async (text, error) => {
    const { tcpPort } = await start();
    const client = await rawSocket(tcpPort);
    client.send(`PING\r\n${text}`);
    await client.until(`+PONG\r\n-ERR Protocol error: ${error}\r\n`);
    await client.ended();
    expect(client.received().endsWith(`${error}\r\n`)).toBe(true);
  });

  it('is closed after QUIT, and starts again after RESET', async () => {
    const { tcpPort } = await start();
    const client = await rawSocket(tcpPort);
    client.send('HELLO 3\r\nRESET\r\nGET a\r\nQUIT\r\nPING\r\n');
    await client.ended();
    expect(client.received()).toMatch(/^%7\r\n.*\+RESET\r\n\$-1\r\n\+OK\r\n$/s);
  });

  it('receives its replies after half-closing', async () => {
    const { tcpPort } = await start();
    const client = await rawSocket(tcpPort);
    client.socket.end(encodeWords(['SET', 'a', '1']).repeat(5000));
    await client.ended();
    expect(client.received()).toBe('+OK\r\n'.repeat(5000));
  });

  it('that reads no replies does not make the server buffer them all', async () => {
    const { tcpPort, port } = await start({ limits: { unsentBytesMax: 1_000_000 } });
    const client = await rawSocket(tcpPort);
    client.send(encodeWords(['SET', 'a', 'x'.repeat(500_000)]));
    await client.until('+OK');
    client.socket.pause();
    let queryCount = 0;
    const originalQuery: CommandPort['query'] = port.query.bind(port);
    port.query = (query, done) => {
      queryCount++;
      originalQuery(query, done);
    };
    const before = process.memoryUsage().arrayBuffers;
    client.send(encodeWords(['GET', 'a']).repeat(1000));
    await expect.poll(() => queryCount, pollOptions).toBeGreaterThan(2);
    await new Promise((resolve) => setImmediate(resolve));
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(100_000_000);
    client.socket.resume();
    await expect
      .poll(() => client.received().length, pollOptions)
      .toBe(5 + 1000 * (500_000 + '$500000\r\n\r\n'.length));
  });

  it('is served alongside 999 others', async () => {
    const { tcpPort } = await start();
    const clients = await Promise.all(Array.from({ length: 1000 }, () => rawSocket(tcpPort)));
    for (const client of clients) client.send('PING\r\n');
    const repliedCount = () => clients.filter((client) => client.received() === '+PONG\r\n').length;
    await expect.poll(repliedCount, pollOptions).toBe(1000);
  });

  it('is rejected beyond the client limit, as in Redis', async () => {
    const { tcpPort } = await start({ limits: { clientsMax: 1 } });
    const first = await rawSocket(tcpPort);
    first.send('PING\r\n');
    await first.until('+PONG');
    const second = await rawSocket(tcpPort);
    await second.ended();
    expect(second.received()).toBe('-ERR max number of clients reached\r\n');
    first.socket.destroy();
    await expect
      .poll(async () => {
        const third = await rawSocket(tcpPort);
        third.send('PING\r\n');
        await expect.poll(third.received, pollOptions).not.toBe('');
        return third.received();
      }, pollOptions)
      .toBe('+PONG\r\n');
  });

  it('that is reset mid-request does not affect others', async () => {
    const { tcpPort } = await start();
    const [first, second] = [await rawSocket(tcpPort), await rawSocket(tcpPort)];
    first.send(encodeWords(['GET', 'a']).repeat(1000));
    first.socket.resetAndDestroy();
    second.send('PING\r\n');
    await second.until('+PONG');
  });

  it('can be killed by another', async () => {
    const { tcpPort } = await start();
    const [first, second] = [await rawSocket(tcpPort), await rawSocket(tcpPort)];
    first.send('CLIENT ID\r\n');
    await first.until('\r\n');
    second.send(`CLIENT KILL ID ${first.received().trim().slice(1)}\r\n`);
    await second.until(':1\r\n');
    await first.ended();
  });
});

describe('redisServer', () => {
  it('reports a port that is in use in one line', async () => {
    const { tcpPort } = await start();
    const other = redisServer({ port: localPort(), tcpPort });
    const error = await new Promise<Error | undefined>((resolve) => other.listen(resolve));
    expect(error?.message).toBe(
      `Cannot serve clients on 127.0.0.1:${tcpPort}: that port is already in use. ` +
        'Choose another port or address.',
    );
    await closeServer(other);
  });

  it('can be closed repeatedly, and frees the port', async () => {
    const { server, tcpPort } = await start();
    const client = await rawSocket(tcpPort);
    await Promise.all([closeServer(server), closeServer(server)]);
    await closeServer(server);
    await client.ended();
    const next = createServer();
    await new Promise<void>((resolve) => next.listen(tcpPort, '127.0.0.1', resolve));
    await new Promise((resolve) => next.close(resolve));
  });

  it('finishes requests in flight before it closes', async () => {
    const local = localPort();
    const pending: (() => void)[] = [];
    const port: CommandPort = {
      ...local,
      execute: (command, done) => pending.push(() => local.execute(command, done)),
    };
    const { server, tcpPort } = await start({ port });
    const client = await rawSocket(tcpPort);
    client.send(encodeWords(['SET', 'a', '1']).repeat(3) + encodeWords(['GET', 'a']));
    await expect.poll(() => pending.length, pollOptions).toBe(4);
    const isClosed = closeServer(server);
    for (const finish of pending) finish();
    await client.ended();
    client.socket.end();
    await isClosed;
    expect(client.received()).toBe('+OK\r\n+OK\r\n+OK\r\n$1\r\n1\r\n');
  });

  it('answers a write whose outcome is unknown, and the requests behind it', async () => {
    const local = localPort();
    let count = 0;
    const port: CommandPort = {
      ...local,
      execute: (command, done) =>
        ++count === 2
          ? done({ type: 'unknown', reason: 'the leader is gone' })
          : local.execute(command, done),
    };
    const { tcpPort } = await start({ port });
    const client = await rawSocket(tcpPort);
    client.send(encodeWords(['SET', 'a', '1']).repeat(3) + encodeWords(['QUIT']));
    await client.ended();
    expect(client.received()).toMatch(/^\+OK\r\n-UNKNOWN .*\r\n\+OK\r\n\+OK\r\n$/u);
  });
});
