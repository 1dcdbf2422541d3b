/** Tests the clerk with a real client, session table and store, over a lossy network. */
import { describe, expect, it } from 'vitest';
import { SessionTable } from '../../actors/applying/sessions.js';
import { AsyncClient } from '../../actors/client/asyncClient.js';
import type { ForwardAnswer, ForwardRequest } from '../../actors/transport/transport.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { encodeCommand } from '../platform/redis/protocol/commandEncoding.js';
import { errorReply } from '../platform/redis/protocol/reply.js';
import { Clerk, KvError } from './clerk.js';
import { operation } from './store/kvCommand.js';
import { bytesCodec, kvStateMachine } from './store/kvStore.js';

/** A store and a clerk. `isLost` decides, by call number, which responses are lost. */
function setUp(isLost: (call: number) => boolean = () => false) {
  const clock = new ManualClock();
  const machine = kvStateMachine();
  const sessions = new SessionTable();
  let index = 0;
  let calls = 0;
  const apply = (request: ForwardRequest): ForwardAnswer => {
    if (request.kind === 'query')
      return { type: 'done', index, bytes: machine.query(request.bytes) };
    const entry = { ...request, index: ++index, stampMs: 0 };
    if (request.kind === 'openSession') sessions.open(entry);
    if (request.kind !== 'command') return { type: 'done', index, bytes: new Uint8Array(0) };
    const admission = sessions.admit(entry);
    if (admission.type === 'answered')
      return { type: 'done', index: admission.answer.index, bytes: admission.answer.bytes };
    const bytes = machine.apply(request.bytes, { index, term: 1, at: 0, random: () => 0 });
    sessions.cacheResult(entry, { threw: false, bytes });
    return { type: 'done', index, bytes };
  };
  const port = {
    request(request: ForwardRequest, done: (response: ForwardAnswer) => void) {
      const response = apply(request);
      done(isLost(++calls) ? { type: 'unknown', reason: 'lost' } : response);
    },
  };
  const client = new AsyncClient<Uint8Array, Uint8Array, Uint8Array, Uint8Array>({
    port,
    clock,
    codec: bytesCodec,
  });
  return { clerk: new Clerk(client), client, clock, calls: () => calls };
}

describe('a clerk', () => {
  it('gets what was put and appended', async () => {
    const { clerk } = setUp();
    await clerk.put('a key', 'ﬁrst');
    await clerk.append('a key', ', and \ufeffmore');
    await clerk.append('another', 'new');
    expect(await clerk.get('a key')).toBe('ﬁrst, and \ufeffmore');
    expect(await clerk.get('another')).toBe('new');
    expect(await clerk.get('a')).toBeUndefined();
  });

  it('distinguishes an empty value from a missing key', async () => {
    const { clerk } = setUp();
    await clerk.put('key', '');
    expect(await clerk.get('key')).toBe('');
  });

  it('appends exactly once, even if every other response is lost', async () => {
    const { clerk, clock, calls } = setUp((call) => call % 2 === 1);
    const appended = Promise.all(['1', '2', '3', '4'].map((digit) => clerk.append('key', digit)));
    clock.advance(1_000);
    await appended;
    expect(calls()).toBeGreaterThan(6);
    const value = clerk.get('key');
    clock.advance(1_000);
    expect((await value)!.split('').sort()).toEqual(['1', '2', '3', '4']);
  });

  it('rejects with a KvError for an error reply', async () => {
    const replyWithError = () =>
      Promise.resolve(errorReply('ERR string exceeds maximum allowed size'));
    const clerk = new Clerk({ execute: replyWithError, query: replyWithError });
    for (const call of [clerk.get('k'), clerk.put('k', 'v'), clerk.append('k', 'v')]) {
      const error = await call.catch((thrown: unknown) => thrown);
      expect(error).toBeInstanceOf(KvError);
      expect(error).toMatchObject({
        name: 'KvError',
        code: 'ERR',
        message: 'ERR string exceeds maximum allowed size',
      });
    }
  });

  it('propagates errors of the connection', async () => {
    const { clerk, client } = setUp();
    await client.stop();
    await expect(clerk.put('key', 'value')).rejects.toMatchObject({ code: 'RAFT_STOPPED' });
  });

  it('rejects a value that is not UTF-8', async () => {
    const { clerk, client } = setUp();
    const args = [new TextEncoder().encode('key'), Uint8Array.of(0xff)];
    await client.execute(encodeCommand(operation.set, 0, ...args));
    await expect(clerk.get('key')).rejects.toThrow('the value of "key" is not valid UTF-8');
  });
});
