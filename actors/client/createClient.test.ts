import { expect, it } from 'vitest';
import { ManualClock } from '../../testSupport/manualClock.js';
import { jsonCodec } from '../applying/stateMachine.js';
import type { ForwardRequest } from '../transport/transport.js';
import { type ClientOptions, createClient } from './createClient.js';

/** Returns a port that echoes each request's payload. */
function echoPort() {
  const requests: ForwardRequest[] = [];
  let closed = 0;
  const port: ClientOptions['port'] = {
    request(request, done) {
      requests.push(request);
      done({ type: 'done', index: 7, bytes: request.bytes });
    },
    close(done) {
      closed++;
      done();
    },
  };
  return { asked: requests, port, closed: () => closed };
}

it('sends typed commands in a session, and decodes the results', async () => {
  const { asked: requests, port } = echoPort();
  const client = createClient<{ add: number }, { add: number }>({ port, clock: new ManualClock() });
  expect(await client.execute({ add: 1 })).toEqual({ add: 1 });
  expect(requests.map(({ kind }) => kind)).toEqual(['openSession', 'command']);
  expect(jsonCodec.decode(requests[1]!.bytes)).toEqual({ add: 1 });
});

it('watches without a session', async () => {
  const { asked: requests, port } = echoPort();
  const client = createClient<number, number, { after: number }, { after: number }>({
    port,
    clock: new ManualClock(),
  });
  expect(await client.watch({ after: 3 })).toEqual({ after: 3 });
  expect(requests.map(({ kind }) => kind)).toEqual(['watch']);
});

it('closes its session, then its port, once', async () => {
  const { asked: requests, port, closed } = echoPort();
  const client = createClient<number, number>({ port, clock: new ManualClock() });
  await client.execute(1);
  await Promise.all([client.stop(), client.stop()]);
  await client[Symbol.asyncDispose]();
  expect(requests.at(-1)?.kind).toBe('closeSession');
  expect(closed()).toBe(1);
});
