/** TLS on the Redis port, with real clients. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ConnectionOptions, connect } from 'node:tls';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import {
  type CertificateWithKey,
  createAuthority,
} from '../../../actors/testSupport/nodeTlsCertificates.fixture.js';
import { tlsFiles } from '../../../actors/transport/tcp/nodeTls.js';
import { eventually } from '../../../testSupport/eventually.js';
import { needs } from '../../../testSupport/programs.js';
import { localPort } from '../../kv/testSupport/commandPort.contract.js';
import { redisServer } from '../../kv/testSupport/redisServer.fixture.js';
import { runTool } from '../../kv/testSupport/redisTools.fixture.js';
import { loadRedisUsers } from './checkRedisAuth.js';
import { aclFile } from './nodeAclFile.js';
import type { RedisServerOptions } from './redisServer.js';

const authority = createAuthority('redis');
const ca = authority.cert;
const issue = (years?: [number, number]) => authority.issue({ dnsNames: ['localhost'], years });

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'raftchart-'));
});
afterEach(() => {
  vi.useRealTimers();
  rmSync(folder, { recursive: true });
});

function write(name: string, content: string | Uint8Array): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

const writePair = ({ cert, key }: CertificateWithKey) => ({
  cert: write('redis.pem', cert),
  key: write('redis.key', key),
});

async function start(options: Partial<RedisServerOptions>) {
  const notices: string[] = [];
  const report = (line: string) => notices.push(line);
  const server = redisServer({ port: localPort(), tcpPort: 0, report, ...options });
  onTestFinished(() => new Promise((resolve) => server.close(resolve)));
  await promisify((done: (error?: Error) => void) => server.listen(done))();
  return { server, port: server.tcpPort, notices };
}

/** Sends PING and half-closes. Returns the reply or the error, and the certificate's last year. */
function ping(port: number, options: ConnectionOptions = {}) {
  return new Promise<{ reply: string; year?: number }>((resolve) => {
    const result: { reply: string; year?: number } = { reply: '' };
    const socket = connect({ port, host: '127.0.0.1', servername: 'localhost', ca, ...options });
    socket.on('secureConnect', () => {
      result.year = new Date(socket.getPeerCertificate().valid_to).getUTCFullYear();
      socket.end('PING\r\n');
    });
    socket.on('data', (chunk) => (result.reply += chunk));
    socket.on('error', ({ message }) => (result.reply += message));
    socket.on('close', () => resolve(result));
  });
}

it('serves ioredis and node-redis over rediss://, with users from a UTF-16 file', async () => {
  const text = Buffer.from('\uFEFFuser app on >pw ~app:* +@all -@dangerous\r\n', 'utf16le');
  const acl = aclFile(write('users.acl', text));
  const { port } = await start({ tls: issue(), loadUsers: () => loadRedisUsers({ acl }) });
  const url = `rediss://app:pw@localhost:${port}`;
  const ioredis = new Redis(url, { tls: { ca }, family: 4, enableReadyCheck: false });
  const nodeRedis = await createClient({ url, socket: { tls: true, ca } }).connect();
  const value = 'v'.repeat(1_000_000);
  expect(await ioredis.set('app:1', value)).toBe('OK');
  expect(await nodeRedis.get('app:1')).toBe(value);
  await expect(nodeRedis.get('other')).rejects.toThrow(/NOPERM/u);
  ioredis.disconnect();
  nodeRedis.destroy();
});

it('counts a client that rejects the certificate, but no port check', async () => {
  const { port, notices, server } = await start({ tls: issue() });
  await once(createConnection(port, '127.0.0.1').end().resume(), 'close');
  await ping(port, { ca: createAuthority('other').cert });
  await eventually(() => expect(notices.join()).toContain("this server's certificate"));
  expect(server.statistics().failedHandshakes).toBe(1);
});

it('serves redis-cli, and logs one that forgets --tls', needs('redis-cli'), async () => {
  const { port, notices, server } = await start({ tls: issue() });
  const target = ['-h', '127.0.0.1', '-p', String(port)];
  const secure = await runTool('redis-cli', [
    ...target,
    '--tls',
    '--cacert',
    write('ca.pem', ca),
    'PING',
  ]);
  expect(secure.stdout).toBe('PONG\n');
  expect((await runTool('redis-cli', [...target, 'PING'])).stdout).not.toContain('PONG');
  await eventually(() => expect(notices.join()).toContain('it does not use TLS'));
  expect(server.statistics().failedHandshakes).toBe(1);
});

it('presents a renewed certificate, but keeps the old one if the files are unusable', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  const { port, notices, server } = await start({ tls: tlsFiles(writePair(issue([2000, 2090]))) });
  const renewed = issue([2000, 2095]);
  write('redis.pem', renewed.cert);
  vi.advanceTimersByTime(10_000);
  expect(await ping(port)).toEqual({ reply: '+PONG\r\n', year: 2090 });
  expect(notices.join()).toMatch(/redis\.key does not match .*previous certificates stay/u);
  write('redis.key', renewed.key);
  vi.advanceTimersByTime(10_000);
  expect(await ping(port)).toEqual({ reply: '+PONG\r\n', year: 2095 });
  expect(server.statistics().certificateExpiries).toEqual({ redis: Date.UTC(2095, 0) });
});

it('admits only clients with a certificate of the client CA, if there is one', async () => {
  const clients = createAuthority('clients');
  const { port } = await start({ tls: { ...issue(), clientCa: clients.cert } });
  expect((await ping(port, clients.issue({}))).reply).toBe('+PONG\r\n');
  for (const options of [{}, issue(), clients.issue({ years: [2000, 2001] })])
    expect((await ping(port, options)).reply).not.toContain('PONG');
});

it('does not start with an expired certificate', async () => {
  await expect(start({ tls: tlsFiles(writePair(issue([2000, 2001]))) })).rejects.toThrow(
    /redis\.pem expired on/u,
  );
});

it('closes the connection of a TLS client on a port without TLS', async () => {
  const { port, notices } = await start({});
  expect((await ping(port)).year).toBeUndefined();
  expect(notices.join()).toContain('it uses TLS, and this port does not');
});
