/**
 * Tests the ioredis appender against fake servers that respond, reject, disconnect or stay silent.
 */
import { createServer, type Server, type Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { freePorts } from '../../../cli/freePorts.js';
import { RedisAppender } from './appender.js';

type Behaviour = 'answers' | 'refuses' | 'hangs up' | 'is silent after connecting' | 'is silent';

const servers: Server[] = [];
const sockets: Socket[] = [];
const appenders: RedisAppender[] = [];

afterEach(() => {
  for (const appender of appenders.splice(0)) appender.close();
  for (const socket of sockets.splice(0)) socket.destroy();
  for (const server of servers.splice(0)) server.close();
});

/**
 * Starts a fake server with this reaction to APPEND. Returns its port and a count of the appends
 * received.
 */
async function fakeServer(behaviour: Behaviour) {
  let appends = 0;
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on('error', () => {});
    socket.setEncoding('latin1');
    socket.on('data', (text: string) => {
      if (behaviour === 'is silent') return;
      const isAppend = /append/iu.test(text);
      if (isAppend) appends++;
      if (!isAppend) socket.write(handshakeReplies(text));
      else if (behaviour === 'answers') socket.write(':12\r\n');
      else if (behaviour === 'refuses') socket.write('-CLUSTERDOWN nothing was done\r\n');
      else if (behaviour === 'hangs up') socket.destroy();
    });
  });
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as { port: number };
  return { port, appends: () => appends };
}

/** Returns +OK for each handshake command in `text`. */
function handshakeReplies(text: string): string {
  return (text.match(/^\*\d+\r$/gmu) ?? []).map(() => '+OK\r\n').join('');
}

/** Tries the ports round-robin, unless `choose` is given. */
function appenderTo(
  ports: readonly number[],
  responseTimeoutMs = 5_000,
  choose?: () => number,
): RedisAppender {
  let attempts = 0;
  const appender = new RedisAppender({
    ports: () => ports,
    choose: choose ?? ((count) => attempts++ % count),
    responseTimeoutMs,
  });
  appenders.push(appender);
  return appender;
}

describe('an append through ioredis', () => {
  it('is done, and reports the new length of the value', async () => {
    const { port } = await fakeServer('answers');
    const appender = appenderTo([port]);
    expect(await appender.whenReady()).toBe(true);
    expect(await appender.append('k', 'tag;')).toEqual({ type: 'done', length: 12 });
  });

  it('is not done if the server replies with an error', async () => {
    const { port } = await fakeServer('refuses');
    const appender = appenderTo([port]);
    await appender.whenReady();
    const reason = 'CLUSTERDOWN nothing was done';
    expect(await appender.append('k', 'tag;')).toEqual({ type: 'notDone', reason });
  });

  it('is unknown if the server disconnects, and is not resent', async () => {
    const [disconnecting, next] = [await fakeServer('hangs up'), await fakeServer('answers')];
    const choose = () => Math.min(disconnecting.appends(), 1);
    const appender = appenderTo([disconnecting.port, next.port], 5_000, choose);
    await appender.whenReady();
    expect(await appender.append('k', 'tag;')).toMatchObject({ type: 'unknown' });
    expect(await appender.whenReady()).toBe(true);
    expect(await appender.append('k', 'other;')).toMatchObject({ type: 'done' });
    expect([disconnecting.appends(), next.appends()]).toEqual([1, 1]);
  });

  it('is unknown if the response times out', async () => {
    const { port } = await fakeServer('is silent after connecting');
    const appender = appenderTo([port], 50);
    await appender.whenReady();
    expect(await appender.append('k', 'tag;')).toMatchObject({ type: 'unknown' });
  });

  it('fails over if a server is down, or accepts connections but stays silent', async () => {
    const [down] = await freePorts(1);
    const [stopped, up] = [await fakeServer('is silent'), await fakeServer('answers')];
    const appender = appenderTo([down!, stopped.port, up.port]);
    expect(await appender.whenReady()).toBe(true);
    expect(await appender.append('k', 'tag;')).toMatchObject({ type: 'done' });
  });
});

describe('a closed appender', () => {
  it('stops waiting for a connection', async () => {
    const [down] = await freePorts(1);
    const appender = appenderTo([down!]);
    const isReady = appender.whenReady();
    appender.close();
    expect(await isReady).toBe(false);
    expect(await appender.append('k', 'tag;')).toMatchObject({ type: 'notDone' });
  });
});
