/**
 * What real clients do when a write loses its connection or gets `-UNKNOWN`, as
 * `docs/2-guides/store/redis.md` lists it.
 */
import process from 'node:process';
import { promisify } from 'node:util';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';
import { describe, expect, it, onTestFinished } from 'vitest';
import { eventually, hangTimeoutMs } from '../../../testSupport/eventually.js';
import { needs, probe } from '../../../testSupport/programs.js';
import type { CommandPort } from '../../platform/redis/commandPort.js';
import { localPort } from '../testSupport/commandPort.contract.js';
import { redisServer } from '../testSupport/redisServer.fixture.js';
import { runTool } from '../testSupport/redisTools.fixture.js';
import { testFrontEnd } from '../testSupport/testClient.fixture.js';

/** Starts a server whose first write takes effect but loses its connection, or its result. */
async function startLosingFirstReply(loss: 'connection' | 'result' = 'connection') {
  // An unexpected exception closes the connection, as the death of the server would.
  const error = loss === 'connection' ? new Error('a test') : undefined;
  const local = localPort();
  let writeCount = 0;
  const port: CommandPort = {
    ...local,
    execute: (command, done) =>
      local.execute(command, (outcome) =>
        done(
          writeCount++ === 0 ? { type: 'unknown', reason: 'the leader is gone', error } : outcome,
        ),
      ),
  };
  const server = redisServer({ port, tcpPort: 0, lingerMs: 300 });
  await promisify((done: (error?: Error) => void) => server.listen(done))();
  onTestFinished(() => new Promise<void>((resolve) => server.close(resolve)));
  const counter = () => Number(testFrontEnd(local).connect().send('GET', 'n').split('\r\n')[1]);
  return { address: { host: '127.0.0.1', port: server.tcpPort }, counter };
}

async function whenReady<Client extends Redis | Cluster>(client: Client): Promise<Client> {
  onTestFinished(() => client.disconnect());
  client.on('error', () => {});
  await eventually(() => expect(client.status).toBe('ready'));
  return client;
}

describe('ioredis', () => {
  const noResend = { autoResendUnfulfilledCommands: false, maxRetriesPerRequest: 0 };

  it.each(['Redis', 'Cluster'])('does not resend after UNKNOWN as a %s', async (name) => {
    const { address, counter } = await startLosingFirstReply('result');
    const options = { slotsRefreshTimeout: hangTimeoutMs };
    const client = name === 'Redis' ? new Redis(address) : new Cluster([address], options);
    await expect((await whenReady(client)).incr('n')).rejects.toThrow(/^UNKNOWN /u);
    expect(counter()).toBe(1);
  });

  it('resends by default', async () => {
    const { address } = await startLosingFirstReply();
    const redis = await whenReady(new Redis(address));
    expect(await redis.incr('n')).toBe(2);
  });

  it('reports an error with both options', async () => {
    const { address } = await startLosingFirstReply();
    const redis = await whenReady(new Redis({ ...address, ...noResend }));
    await expect(redis.incr('n')).rejects.toThrow('max retries');
    await eventually(async () => expect(await redis.get('n')).toBe('1'));
  });

  it('reports an error after reconnecting with autoResendUnfulfilledCommands alone', async () => {
    const { address, counter } = await startLosingFirstReply();
    const redis = await whenReady(new Redis({ ...address, autoResendUnfulfilledCommands: false }));
    await expect(redis.incr('n')).rejects.toThrow('Command aborted');
    expect(counter()).toBe(1);
  });

  it.each([
    ['by default', {}],
    ['with the options of a plain client', { redisOptions: noResend }],
  ])('resends as a Cluster %s', async (_, options) => {
    const { address } = await startLosingFirstReply();
    const cluster = new Cluster([address], { slotsRefreshTimeout: hangTimeoutMs, ...options });
    expect(await (await whenReady(cluster)).incr('n')).toBe(2);
  });

  it('reports an error as a Cluster with retryDelayOnFailover: 0', async () => {
    const { address, counter } = await startLosingFirstReply();
    const options = { redisOptions: noResend, retryDelayOnFailover: 0 };
    const cluster = new Cluster([address], { slotsRefreshTimeout: hangTimeoutMs, ...options });
    await expect((await whenReady(cluster)).incr('n')).rejects.toThrow();
    await eventually(async () => expect(await cluster.get('n')).toBe('1'));
    expect(counter()).toBe(1);
  });
});

describe('node-redis', () => {
  const socket = { connectTimeout: hangTimeoutMs };

  it.each(['createClient', 'createCluster'])('reports an error with %s', async (name) => {
    const { address } = await startLosingFirstReply();
    const redis =
      name === 'createClient'
        ? createClient({ socket: { ...address, ...socket } })
        : createCluster({ rootNodes: [{ socket: address }], defaults: { socket } });
    redis.on('error', () => {});
    await redis.connect();
    onTestFinished(() => redis.destroy());
    await expect(redis.incr('n')).rejects.toThrow();
    await eventually(async () => expect(await redis.get('n')).toBe('1'));
  });
});

/** `PYTHON` names an interpreter that has redis-py. */
const python = process.env.PYTHON ?? 'python3';
const runPython = (script: string) => runTool(python, ['-c', script]);
const redisPy = probe('redis-py 7', [python, '-c', 'import redis; assert redis.VERSION[0] >= 7']);

describe('redis-py', needs(redisPy), () => {
  const noResend = 'retry=Retry(NoBackoff(), 0)';

  it.each([
    ['Redis', '', 'connection', '2', 2],
    ['Redis', noResend, 'connection', 'error', 1],
    ['Redis', '', 'result', 'UNKNOWN', 1],
    ['RedisCluster', '', 'connection', '2', 2],
    ['RedisCluster', noResend, 'connection', 'error', 1],
    ['RedisCluster', '', 'result', 'UNKNOWN', 1],
  ] as const)(
    '%s(%s) without its %s gives %s',
    async (client, options, loss, result, writeCount) => {
      const { address, counter } = await startLosingFirstReply(loss);
      const { stdout, error } = await runPython(`
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry
client = redis.${client}(host='${address.host}', port=${address.port}, ${options})
try:
    print(client.incr('n'))
except redis.ConnectionError:
    print('error')
except redis.ResponseError as error:
    print(str(error).split()[0])
`);
      expect([error, stdout.trim(), counter()]).toEqual([null, result, writeCount]);
    },
  );
});
