import { expect, it } from 'vitest';
import { ManualClock } from '../../properties/support/manualClock.js';
import { jsonCodec } from '../applying/stateMachine.js';
import type { ForwardRequest } from '../transport/transport.js';
import { type ClientOptions, createClient } from './createClient.js';

/** Returns a port that echoes each request's payload. */
function echo() {
  const asked: ForwardRequest[] = [];
  let closed = 0;
  const port: ClientOptions['port'] = {
    request(what, done) {
      asked.push(what);
      done({ type: 'done', index: 7, bytes: what.bytes });
    },
    close(done) {
      closed++;
      done();
    },
  };
  return { asked, port, closed: () => closed };
}

it('sends typed commands in a session, and decodes the results', async () => {
  const { asked, port } = echo();
  const client = createClient<{ add: number }, { add: number }>({ port, clock: new ManualClock() });
  expect(await client.execute({ add: 1 })).toEqual({ add: 1 });
  expect(asked.map(({ kind }) => kind)).toEqual(['openSession', 'command']);
  expect(jsonCodec.decode(asked[1]!.bytes)).toEqual({ add: 1 });
});

it('watches without a session', async () => {
  const { asked, port } = echo();
  const client = createClient<number, number, { after: number }, { after: number }>({
    port,
    clock: new ManualClock(),
  });
  expect(await client.watch({ after: 3 })).toEqual({ after: 3 });
  expect(asked.map(({ kind }) => kind)).toEqual(['watch']);
});

it('closes its session, then its port, once', async () => {
  const { asked, port, closed } = echo();
  const client = createClient<number, number>({ port, clock: new ManualClock() });
  await client.execute(1);
  await Promise.all([client.stop(), client.stop()]);
  await client[Symbol.asyncDispose]();
  expect(asked.at(-1)?.kind).toBe('closeSession');
  expect(closed()).toBe(1);
});
