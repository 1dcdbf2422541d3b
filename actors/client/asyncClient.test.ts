/** Tests the promise-based client: signals, codecs and typed errors. */
import { getEventListeners } from 'node:events';
import { describe, expect, it } from 'vitest';
import { overloadRefusal } from '../../machines/state/outcome.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { RaftError } from '../raftError.js';
import type { ForwardAnswer, ForwardRequest } from '../transport/transport.js';
import { AsyncClient, type AsyncClientOptions, urgentCall } from './asyncClient.js';

const json = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));

/** Returns a client whose session opens immediately. The test responds to all other calls. */
function createTestClient(options: Partial<AsyncClientOptions> = {}) {
  const clock = new ManualClock();
  const calls: { request: ForwardRequest; done: (response: ForwardAnswer) => void }[] = [];
  const port = {
    request(sent: ForwardRequest, done: (response: ForwardAnswer) => void) {
      if (['command', 'query', 'watch'].includes(sent.kind)) calls.push({ request: sent, done });
      else done({ type: 'done', index: 7, bytes: new Uint8Array(0) });
    },
  };
  const client = new AsyncClient<unknown, unknown, unknown, unknown>({
    port,
    clock,
    ...options,
  });
  return { clock, calls, client };
}

const done = (value: unknown): ForwardAnswer => ({ type: 'done', index: 8, bytes: json(value) });

function rejectionOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => new Error('expected a rejection'),
    (error: unknown) => error,
  );
}

describe('AsyncClient', () => {
  it.each([
    [[0, 1], { code: 'RAFT_OVERLOADED', outcome: 'notDone' }],
    [[1], { code: 'RAFT_TIMEOUT', outcome: 'unknown' }],
  ])('ends a call whose attempts %j of two were refused with %j', async (refused, error) => {
    const { clock, calls, client } = createTestClient();
    const rejection = rejectionOf(client.execute(1, { timeoutMs: 2_010 }));
    clock.advance(2_000);
    expect(calls.map(({ request }) => request.timeoutMs)).toEqual([2_010, 10]);
    for (const attempt of refused) calls[attempt]!.done(overloadRefusal);
    clock.advance(10);
    expect(await rejection).toMatchObject(error);
  });

  it('sends an urgent command while the others wait', () => {
    const { calls, client } = createTestClient({ settings: { requestsInFlightMax: 1 } });
    for (const n of [1, 2, 3]) void client.execute(n, n === 3 ? urgentCall : {});
    expect(calls.map(({ request }) => request.bytes)).toEqual([json(1), json(3)]);
  });

  it('encodes commands and queries, and decodes their results', async () => {
    const { calls, client } = createTestClient();
    const executed = client.execute({ add: 1 });
    const queried = client.query('total');
    calls[0]!.done(done({ total: 1 }));
    calls[1]!.done(done(1));
    expect(calls[0]!.request).toMatchObject({ kind: 'command', sessionId: 7, sequence: 1 });
    expect(calls[0]!.request.bytes).toEqual(json({ add: 1 }));
    expect(calls[1]!.request).toMatchObject({ kind: 'query', sessionId: 0, sequence: 0 });
    expect(await executed).toEqual({ total: 1 });
    expect(await queried).toBe(1);
  });

  it('sends synchronously, in call order', () => {
    const { calls, client } = createTestClient();
    for (const value of [1, 2, 3]) void client.execute(value);
    expect(calls.map(({ request: sent }) => new TextDecoder().decode(sent.bytes))).toEqual([
      '1',
      '2',
      '3',
    ]);
  });

  it('rejects with the state machine’s error and the outcome done', async () => {
    const { calls, client } = createTestClient();
    const error = rejectionOf(client.execute(1));
    calls[0]!.done({ type: 'threw', message: 'no such account' });
    expect(await error).toMatchObject({
      code: 'RAFT_APPLY_THREW',
      outcome: 'done',
      message: 'no such account',
    });
  });

  it('times out after five seconds by default, or after timeoutMs', async () => {
    const { clock, client } = createTestClient();
    const [byDefault, short] = [
      rejectionOf(client.execute(1)),
      rejectionOf(client.execute(1, { timeoutMs: 10 })),
    ];
    clock.advance(10);
    const error = { code: 'RAFT_TIMEOUT', outcome: 'unknown' };
    expect(await short).toMatchObject({ ...error, message: 'no answer within 10 ms' });
    clock.advance(4_990);
    expect(await byDefault).toMatchObject({ ...error, message: 'no answer within 5000 ms' });
  });

  it('rejects when its session has expired after a lost response', async () => {
    const { calls, client, clock } = createTestClient();
    const error = rejectionOf(client.execute(1));
    calls[0]!.done({ type: 'unknown', reason: 'the connection ended' });
    clock.advance(20);
    calls[1]!.done({ type: 'expired', reason: 'session 7 has expired' });
    expect(await error).toMatchObject({
      code: 'RAFT_SESSION_EXPIRED',
      outcome: 'unknown',
      message: 'session 7 has expired',
    });
  });

  it('rejects when overloaded or stopped', async () => {
    const { client } = createTestClient({ settings: { unansweredMax: 1 } });
    const first = rejectionOf(client.execute(1));
    expect(await rejectionOf(client.execute(2))).toMatchObject({
      code: 'RAFT_OVERLOADED',
      outcome: 'notDone',
    });
    await client.stop();
    const stopped = { code: 'RAFT_STOPPED', outcome: 'unknown' };
    expect(await first).toMatchObject(stopped);
    expect(await rejectionOf(client.query(1))).toMatchObject({ ...stopped, outcome: 'notDone' });
    await client[Symbol.asyncDispose]();
  });

  it('rejects oversized commands and queries without sending them', async () => {
    const { calls, client } = createTestClient({ commandBytesMax: 4 });
    const tooLarge = { code: 'RAFT_TOO_LARGE', outcome: 'notDone' };
    expect(await rejectionOf(client.execute('abc'))).toMatchObject({
      ...tooLarge,
      message: 'a command of 5 bytes is larger than commandBytesMax, 4',
    });
    expect(await rejectionOf(client.query('abc'))).toMatchObject(tooLarge);
    expect(calls).toEqual([]);
  });

  it('rejects a command that is nested too deeply for a snapshot of the state', async () => {
    const { calls, client } = createTestClient();
    const nested = (depth: number) => ({
      '["[\\': JSON.parse('['.repeat(depth - 1) + ']'.repeat(depth - 1)),
    });
    for (const depth of [1_001, 100_000]) {
      expect(await rejectionOf(client.execute(nested(depth)))).toMatchObject({
        code: 'RAFT_TOO_LARGE',
        outcome: 'notDone',
        message: 'a command has more than 1000 levels of nested arrays and objects',
      });
    }
    expect(calls).toEqual([]);
    for (const command of [nested(1_000), [nested(999), nested(999)], '['.repeat(5_000)])
      expect(client.encode('command', command).length).toBe(JSON.stringify(command).length);
  });

  it('rejects if encoding or decoding fails', async () => {
    const { calls, client } = createTestClient();
    expect(await rejectionOf(client.execute(1n))).toBeInstanceOf(TypeError);
    const error = rejectionOf(client.query(1));
    calls[0]!.done({ type: 'done', index: 8, bytes: Uint8Array.of(0x7b) });
    expect(await error).toBeInstanceOf(SyntaxError);
  });
});

describe('an abort signal', () => {
  it('rejects with its reason, without sending, if already aborted', async () => {
    const { calls, client } = createTestClient();
    const reason = new Error('changed my mind');
    const signal = AbortSignal.abort(reason);
    expect(await rejectionOf(client.execute(1, { signal }))).toBe(reason);
    expect(calls).toEqual([]);
  });

  it('rejects with its reason if the command definitely has no effect', async () => {
    const { calls, client } = createTestClient({ settings: { requestsInFlightMax: 1 } });
    const [rejected, unsent] = [new AbortController(), new AbortController()];
    const first = rejectionOf(client.execute(1, { signal: rejected.signal }));
    const second = rejectionOf(client.execute(2, { signal: unsent.signal }));
    unsent.abort('never sent');
    expect(await second).toBe('never sent');
    calls[0]!.done({ type: 'notDone', reason: 'no leader' });
    rejected.abort('refused');
    expect(await first).toBe('refused');
  });

  it('gives the outcome unknown, with its reason as cause, if the command was sent', async () => {
    const { client } = createTestClient();
    const controller = new AbortController();
    const reason = new Error('changed my mind');
    const error = rejectionOf(client.execute(1, { signal: controller.signal }));
    controller.abort(reason);
    expect(await error).toBeInstanceOf(RaftError);
    expect(await error).toMatchObject({ code: 'RAFT_ABORTED', outcome: 'unknown', cause: reason });
  });

  it('rejects a query with its reason', async () => {
    const { client } = createTestClient();
    const controller = new AbortController();
    const error = rejectionOf(client.query(1, { signal: controller.signal }));
    controller.abort('enough');
    expect(await error).toBe('enough');
  });

  it('has no listener left after a call settles', async () => {
    const { calls, client } = createTestClient({ settings: { unansweredMax: 1 } });
    const { signal } = new AbortController();
    const first = client.execute(1, { signal });
    await rejectionOf(client.execute(2, { signal }));
    calls[0]!.done(done(1));
    await first;
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });
});

describe('a watch', () => {
  it('decodes its result, and retries after a lost connection', async () => {
    const { clock, calls, client } = createTestClient();
    const watched = client.watch({ after: 3 });
    calls[0]!.done({ type: 'unknown', reason: 'the connection ended' });
    clock.advance(60_000);
    expect(calls.map(({ request: sent }) => [sent.kind, sent.bytes])).toEqual(
      [1, 2].map(() => ['watch', json({ after: 3 })]),
    );
    calls[1]!.done(done({ version: 4 }));
    expect(await watched).toEqual({ version: 4 });
    expect(clock.timers).toBe(0);
  });

  it('rejects on a state machine error, and when the client stops', async () => {
    const { calls, client } = createTestClient();
    const errors = [rejectionOf(client.watch('a')), rejectionOf(client.watch('b'))];
    calls[0]!.done({ type: 'threw', message: 'no such machine' });
    void client.stop();
    expect(await errors[0]).toMatchObject({ code: 'RAFT_APPLY_THREW', message: 'no such machine' });
    expect(await errors[1]).toMatchObject({ code: 'RAFT_STOPPED', outcome: 'notDone' });
    expect(await rejectionOf(client.watch('c'))).toMatchObject({ code: 'RAFT_STOPPED' });
  });

  it('rejects with its signal’s reason, and stops retrying', async () => {
    const { clock, calls, client } = createTestClient();
    const controller = new AbortController();
    const { signal } = controller;
    const errors = [1, 2].map((value) => rejectionOf(client.watch(value, { signal })));
    calls[0]!.done({ type: 'notDone', reason: 'overloaded' });
    controller.abort(new Error('enough'));
    calls[1]!.done(done('late'));
    for (const error of errors) expect(await error).toMatchObject({ message: 'enough' });
    expect(await rejectionOf(client.watch(3, { signal }))).toMatchObject({ message: 'enough' });
    expect([calls.length, clock.timers]).toEqual([2, 0]);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it('leaves no listener on its signal after completing', async () => {
    const { calls, client } = createTestClient();
    const { signal } = new AbortController();
    const watched = client.watch(1, { signal });
    calls[0]!.done(done(1));
    await watched;
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it('is rejected if it is too large', async () => {
    const { calls, client } = createTestClient({ commandBytesMax: 4 });
    expect(await rejectionOf(client.watch('12345'))).toMatchObject({ code: 'RAFT_TOO_LARGE' });
    expect(calls).toEqual([]);
  });
});

it('only the error of a timeout names the obstacle', async () => {
  const { clock, client } = createTestClient({ obstacle: () => 'no route' });
  const [timedOut, stopped] = [10, 20].map((timeoutMs) =>
    rejectionOf(client.query(1, { timeoutMs })),
  );
  clock.advance(10);
  await client.stop();
  expect(String(await timedOut)).toContain('no route');
  expect(String(await stopped)).not.toContain('no route');
});

it('a watch is kept open only on request, and only if a signal can end it', () => {
  const { calls, client } = createTestClient();
  const { signal } = new AbortController();
  for (const options of [{ signal, keepOpen: true }, { signal }, { keepOpen: true }])
    void client.watch(1, options);
  // The sequence field of an open watch carries its heartbeat interval.
  expect(calls.map(({ request }) => request.sequence > 0)).toEqual([true, false, false]);
});

it('a stop resolves only once the session is closed', async () => {
  let close = () => {};
  const request = ({ kind }: ForwardRequest, respond: (response: ForwardAnswer) => void) => {
    if (kind === 'closeSession') close = () => respond(done(0));
    else respond(done(0));
  };
  const { client } = createTestClient({ port: { request } });
  await client.execute(1);
  const stopped = client.stop();
  expect(await Promise.race([stopped, Promise.resolve('pending')])).toBe('pending');
  close();
  await stopped;
});
