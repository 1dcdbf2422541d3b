/** Tests the etcd appender against fake servers that respond, reject, disconnect or stay silent. */
import {
  createServer,
  type Http2Server,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import { afterEach, expect, it } from 'vitest';
import { EtcdAppender } from './appender.js';

type Behaviour = 'answers' | 'refuses' | 'hangs up' | 'is silent';

const servers: Http2Server[] = [];
const sessions: ServerHttp2Session[] = [];
const appenders: EtcdAppender[] = [];

afterEach(() => {
  for (const appender of appenders.splice(0)) appender.close();
  for (const session of sessions.splice(0)) session.destroy();
  for (const server of servers.splice(0)) server.close();
});

async function appenderTo(behaviour: Behaviour, responseTimeoutMs = 5_000): Promise<EtcdAppender> {
  const server = createServer();
  servers.push(server);
  server.on('session', (session) => sessions.push(session));
  server.on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => {});
    if (behaviour === 'hangs up') stream.session?.destroy();
    if (behaviour === 'refuses') {
      // A gRPC error has no message; its status is in the first headers.
      stream.respond({ 'grpc-status': '14', 'grpc-message': 'no leader' }, { endStream: true });
    }
    if (behaviour !== 'answers') return;
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.respond({}, { waitForTrailers: true });
    stream.end(Buffer.alloc(5));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as { port: number };
  const appender = new EtcdAppender({ ports: () => [port], choose: () => 0, responseTimeoutMs });
  appenders.push(appender);
  expect(await appender.whenReady()).toBe(true);
  return appender;
}

it('reports done for an acknowledged write', async () => {
  const appender = await appenderTo('answers');
  expect(await appender.append('k', 'e0.1;')).toEqual({ type: 'done' });
  expect(await appender.append('k', 'e0.2;')).toEqual({ type: 'done' });
});

it('quotes the error of a rejected write, and reconnects', async () => {
  const appender = await appenderTo('refuses');
  for (const tag of ['e0.1;', 'e0.2;']) {
    expect(await appender.append('k', tag)).toEqual({ type: 'unknown', reason: 'no leader' });
    expect(await appender.whenReady()).toBe(true);
  }
});

it('reports unknown if etcd disconnects or times out', async () => {
  for (const appender of [await appenderTo('hangs up'), await appenderTo('is silent', 50)]) {
    expect(await appender.append('k', 'e0.1;')).toMatchObject({ type: 'unknown' });
  }
});
