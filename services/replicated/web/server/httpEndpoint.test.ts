/** Tests the limits, status codes and polls of the handler, without a cluster. */
import { setImmediate } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { RaftError } from '../../../../actors/raftError.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import type { HttpExchange } from '../../../platform/operations/http/httpExchange.js';
import { decodeEvent } from '../parseRequest.js';
import { createEndpoint } from '../webHandler.js';
import { InstanceAccess } from './access.js';
import { ActorService } from './actorService.js';
import { defaultLimits, HttpEndpoint, type WebLimits } from './httpEndpoint.js';

const read = { op: 'read', machine: 'm', key: 'k' };
const send = { ...read, op: 'send', id: 'a', events: [{}] };
const pollOf = (count: number, waitMs = 100) => ({
  op: 'poll',
  waitMs,
  cursors: Array.from({ length: count }, (_, n) => ({ machine: 'm', key: `k${n}`, after: 0 })),
});

function start(limits: Partial<WebLimits> = {}) {
  const [clock, onError, cancelWatch] = [new ManualClock(), vi.fn(), vi.fn()];
  const connection = {
    query: vi.fn().mockResolvedValue({ version: 0, changes: [] }),
    execute: vi.fn().mockResolvedValue({}),
  };
  const watches = {
    covers: vi.fn(),
    wait: vi.fn().mockReturnValue(cancelWatch),
    cancelUnused: vi.fn(),
  };
  const authorize = vi.fn(() => true);
  const service = {
    connection,
    watches,
    lastProbeMs: -Infinity,
    nowMs: () => 0,
    identify: async (request: HttpExchange['request']) => ({ userId: request.header('user') }),
    read: async () => ({}),
    send: async () => ({}),
    open: () => ({
      access: new InstanceAccess({ authorize }, undefined, read, async () => undefined),
      resolve() {},
    }),
  };
  const endpoint = new HttpEndpoint({
    service: service as never,
    clock,
    limits: { ...defaultLimits, ...limits },
    origins: ['http://friend'],
    onError,
  });
  /** Returns a record that receives the response. `transfer` ends when the client has read it. */
  const post = async (
    body: unknown,
    headers: Record<string, string> = {},
    transfer = async () => {},
  ) => {
    const reply = {
      status: 0,
      headers: {},
      body: undefined as any,
      disconnect: vi.fn(),
      leave() {},
    };
    const allHeaders: typeof headers = {
      host: 'own',
      'content-type': 'application/json',
      ...headers,
    };
    void endpoint.serve({
      method: headers['method'] ?? 'POST',
      request: { header: (name) => allHeaders[name], raw: undefined },
      readBody: async () => (typeof body === 'string' ? body : JSON.stringify(body)),
      respond(status, sent, bytes) {
        Object.assign(reply, {
          status,
          headers: sent,
          body: JSON.parse(new TextDecoder().decode(bytes)),
        });
        return transfer();
      },
      onDisconnect: (listener) => void (reply.leave = listener),
      disconnect: reply.disconnect,
    });
    await setImmediate();
    return reply;
  };
  const advance = (ms: number) => setImmediate(clock.advance(ms));
  return { endpoint, clock, connection, watches, cancelWatch, authorize, onError, post, advance };
}

it.each<[Record<string, string>, number, object]>([
  [{ origin: 'http://other' }, 403, {}],
  [{ origin: 'http://friend' }, 200, { 'access-control-allow-origin': 'http://friend' }],
  [{ origin: 'http://friend', method: 'OPTIONS' }, 200, { 'access-control-allow-methods': 'POST' }],
  [{ method: 'GET' }, 405, { allow: 'POST, OPTIONS' }],
  [{ 'content-type': 'text/plain' }, 415, {}],
  [{ 'content-length': '100' }, 200, {}],
  [{ 'content-length': '101' }, 413, {}],
])('responds to %j with status %i', async (given, status, headers) => {
  expect(await start({ requestBytesMax: 100 }).post(read, given)).toMatchObject({
    status,
    headers,
  });
});

it.each([
  ['not JSON', '{'],
  ['must be an object', []],
  ['op must be', {}],
  ['key must be', { ...read, key: '' }],
  ['id must be', { ...send, id: 'x'.repeat(129) }],
  ['version must be', { ...send, version: -1 }],
  ['1 to 64 events', { ...send, events: [] }],
  ['0 to 64 events', { ...send, start: {}, events: Array.from({ length: 65 }, () => ({})) }],
  ['at least one cursor', pollOf(0)],
  ['distinct instances', { ...pollOf(0), cursors: [read, read] }],
])('refuses a body with the message "%s"', async (problem, body) => {
  expect(await start().post(body)).toMatchObject({
    status: 400,
    body: { error: { outcome: 'notDone', message: expect.stringContaining(problem) } },
  });
});

it('accepts a request at its limits', async () => {
  const { post } = start({ actorsMax: 2 });
  const bodies = [
    { ...send, id: 'x'.repeat(128), events: Array.from({ length: 64 }, () => ({})) },
    pollOf(2, 0),
    pollOf(3, 0),
    undefined,
  ];
  expect(await Promise.all(bodies.map(async (body) => (await post(body)).status))).toEqual([
    200, 200, 413, 413,
  ]);
});

it.each([
  ['requestsMax', 503],
  ['requestsPerUserMax', 200],
])('refuses requests beyond %s until one ends', async (limit, statusOfOthers) => {
  const { post, advance } = start({ [limit]: 2 });
  const ann = { user: 'ann' };
  for (const pauseMs of [0, 50, 50, 100, 0]) {
    await advance(pauseMs);
    expect((await post(pollOf(1), ann)).status).toBe(0);
    if (pauseMs === 50)
      expect(await post(read, ann)).toMatchObject({ status: 503, headers: { 'retry-after': '1' } });
  }
  expect((await post(read, { user: 'bob' })).status).toBe(statusOfOthers);
});

it('limits the responses that clients have not read, and disconnects a slow reader', async () => {
  const { post, advance, onError } = start({ bufferedBytesMax: 1, transferMs: 10 });
  let fail!: (error: Error) => void;
  const slow = await post(read, {}, () => new Promise((_, reject) => void (fail = reject)));
  const refused = await post(send);
  expect([slow.status, refused.body.error.outcome, (await post({})).status]).toEqual([
    200,
    'unknown',
    400,
  ]);
  await advance(10);
  expect([slow, refused].map(({ disconnect }) => disconnect.mock.calls.length)).toEqual([1, 0]);
  fail(new Error('reset'));
  await advance(0);
  expect([(await post(read)).status, onError.mock.calls]).toEqual([200, [[new Error('reset')]]]);
  expect(slow.disconnect).toHaveBeenCalledTimes(2);
});

it('buffers responses up to exactly bufferedBytesMax', async () => {
  const { post } = start({ bufferedBytesMax: 2 * '{"at":0}'.length });
  for (const status of [200, 200, 503])
    expect((await post(read, {}, () => new Promise(() => {}))).status).toBe(status);
});

it('does not count users without an id as one user', async () => {
  const { post } = start({ requestsPerUserMax: 1 });
  await post(pollOf(1));
  expect((await post(read)).status).toBe(200);
});

describe('a poll', () => {
  const change = { version: 1, changes: [{}] };
  const outage = new RaftError('RAFT_TIMEOUT', 'notDone', 'no leader');

  it.each(['its client leaves', 'the handler closes'])(
    'releases its watches and its timer when %s',
    async (cause) => {
      const { post, endpoint, advance, clock, cancelWatch, onError, watches } = start();
      const reply = await post(pollOf(2));
      const isClosed = cause === 'the handler closes';
      if (isClosed) endpoint.close();
      else reply.leave();
      await advance(0);
      expect([
        reply.status,
        clock.timers,
        cancelWatch.mock.calls.length,
        onError.mock.calls,
      ]).toEqual([503, 0, 2, []]);
      expect([(await post(read)).status, watches.cancelUnused.mock.calls]).toEqual(
        isClosed ? [503, [[0]]] : [200, []],
      );
    },
  );

  it('that stays idle checks at most once in a second that the cluster is reachable', async () => {
    const { post, advance, watches, connection } = start();
    watches.covers.mockReturnValue(true);
    connection.query.mockResolvedValueOnce({ version: 0, changes: [] }).mockRejectedValue(outage);
    for (const result of [{ after: 0 }, { after: 0 }, { error: { code: outage.code } }]) {
      const reply = await post(pollOf(1, 500));
      await advance(500);
      expect(reply.body.results).toMatchObject([result]);
    }
    expect(connection.query.mock.lastCall![1]).toHaveProperty('consistency', 'linearizable');
  });

  it.each([
    [{ changes: change }, true, { after: 1 }],
    [{ changes: change }, false, { error: { code: 'RAFT_FORBIDDEN' } }],
    [{ error: outage }, true, { error: { code: outage.code } }],
  ])(
    'ends with the first outcome of a watch, under the present permissions (%#)',
    async (outcome, isAllowed, result) => {
      const { post, advance, watches, authorize } = start();
      const reply = await post(pollOf(2));
      authorize.mockReturnValue(isAllowed);
      watches.wait.mock.lastCall![1](outcome);
      await advance(0);
      expect(reply.body.results).toMatchObject([{ after: 0 }, result]);
    },
  );

  it.each([
    ['its response is full', async () => change, 1],
    ['the cluster is down', () => Promise.reject(outage), 32],
  ])('reads no further instances once %s', async (_, query, resultCount) => {
    const { post, connection } = start({ responseBytesMax: 1 });
    connection.query.mockImplementation(query);
    expect((await post(pollOf(40))).body.results.filter(Boolean)).toHaveLength(resultCount);
    expect(connection.query).toHaveBeenCalledTimes(32);
  });

  it('is full at exactly responseBytesMax', async () => {
    const result = { after: 1, changes: [{ emitted: [] }] };
    const { post, connection } = start({ responseBytesMax: JSON.stringify(result).length });
    connection.query.mockResolvedValue(change);
    expect((await post(pollOf(2))).body.results).toEqual([result, null]);
  });

  it('with room in its response reads on after a refusal, but not after an outage', async () => {
    const { post, connection, authorize } = start();
    authorize.mockReturnValueOnce(false);
    expect((await post(pollOf(33))).body.results[32]).toMatchObject({ after: 0 });
    connection.query.mockRejectedValueOnce(outage);
    expect((await post(pollOf(33))).body.results[32]).toBeNull();
  });

  it('that does not wait reads an instance even if that is being watched', async () => {
    const { post, connection, watches } = start();
    watches.covers.mockReturnValue(true);
    connection.query.mockResolvedValue(change);
    expect((await post(pollOf(1, 0))).body.results).toMatchObject([{ after: 1 }]);
  });

  it('watches from the version that it has read', async () => {
    const { post, connection, watches, advance, cancelWatch } = start();
    connection.query.mockResolvedValue({ version: 7, changes: [] });
    const reply = await post(pollOf(1));
    expect(watches.wait.mock.lastCall![0]).toMatchObject({ after: 7 });
    await advance(100);
    reply.leave();
    expect(cancelWatch).toHaveBeenCalledOnce();
  });

  it.each([1, 2])('of %i instances asks for no more once it has ended in a read', async (count) => {
    const { post, endpoint, connection, watches, onError } = start();
    connection.query.mockImplementation(async () => {
      endpoint.close();
      return { version: 0, changes: [] };
    });
    expect((await post(pollOf(count))).status).toBe(503);
    expect(connection.query).toHaveBeenCalledOnce();
    expect([watches.wait.mock.calls, onError.mock.calls]).toEqual([[], []]);
  });

  it.each([
    ['RAFT_VERSION', 1],
    ['RAFT_TIMEOUT', 0],
  ] as const)('that fails with %s calls onError %i times', async (code, count) => {
    const { post, connection, onError } = start();
    connection.query.mockRejectedValue(new RaftError(code, 'notDone', 'no'));
    await post(pollOf(1));
    expect(onError).toHaveBeenCalledTimes(count);
  });

  it('has a pending migration stored before it shows the instance', async () => {
    const { post, connection } = start();
    connection.query.mockImplementation(async () =>
      connection.execute.mock.calls.length > 0
        ? change
        : { ...change, version: 0, awaitsMigration: true },
    );
    expect((await post(pollOf(1))).body.results).toMatchObject([{ after: 1 }]);
  });
});

it('a handler refuses options that would not limit or protect it', () => {
  const create = (options: object, connection: object = { watch() {} }) =>
    createEndpoint({ actor() {} } as never, connection as never, options);
  expect(
    create({ origins: ['https://a'], limits: { actorsMax: 1, transferMs: 2 ** 31 - 1 } }),
  ).toBeInstanceOf(HttpEndpoint);
  for (const limits of [{ actorMax: 1 }, { actorsMax: 0 }, { transferMs: 2 ** 31 }])
    expect(() => create({ limits })).toThrow(/limits[. ]/u);
  expect(() => create({ origins: ['*'] })).toThrow('not an origin');
  expect(() => create({}, Promise.resolve())).toThrow(TypeError);
});

it.each(['xstate.stop', '@undelivered', '*'])('a client cannot send the event %s', (type) => {
  expect(() => decodeEvent({ type })).toThrow('is internal');
});

it('an event that is nested too deeply to be stored is a bad request', () => {
  const data = JSON.parse('['.repeat(101) + ']'.repeat(101));
  expect(() => decodeEvent({ type: 'a', data })).toThrow(
    expect.objectContaining({ code: 'RAFT_BAD_REQUEST' }),
  );
});

describe('the access rules', () => {
  const accessOf = (rules: object) => new InstanceAccess(rules, 'ann', read, async () => undefined);
  const snapshot = { status: 'active', value: 'a', tags: [] } as never;

  it.each([async () => ({ context: {} }), () => ({ secret: 1 }), () => null])(
    'show nothing of a malformed view or event (%#)',
    (view) => {
      expect(() => accessOf({ view }).visibleState(snapshot)).toThrow('view() must return');
      expect(() => accessOf({ emitted: view }).visibleEvents([{ type: 'a' }])).toThrow(
        'emitted() must return',
      );
    },
  );

  it('show only the text of an error, the id of a child, and by default no event', () => {
    const context = {
      error: Object.assign(new Error('no'), { secret: 1 }),
      child: Object.create({ id: 'c', getSnapshot() {} }),
    };
    const access = accessOf({ view: () => ({ context }) });
    expect([access.visibleState(snapshot).context, access.visibleEvents([{ type: 'a' }])]).toEqual([
      { error: { name: 'Error', message: 'no' }, child: { id: 'c' } },
      [],
    ]);
  });

  it('are asked once, if they do not look at the state', async () => {
    const authorize = vi.fn(() => true);
    await accessOf({ authorize }).mayRead([snapshot, snapshot]);
    expect(authorize).toHaveBeenCalledOnce();
  });

  it('are asked about each state, if they look at it', async () => {
    const access = accessOf({ authorize: async ({ find }: any) => (await find()) === snapshot });
    expect([await access.mayRead([snapshot]), await access.mayRead([snapshot, undefined])]).toEqual(
      [true, false],
    );
  });
});

describe('the events of a request', () => {
  const outage = new RaftError('RAFT_TIMEOUT', 'notDone', 'no leader');

  /** Sends events, of which `no` is forbidden. The rules fail on the action `failing`. */
  async function sendEvents(types: string[], response: object, failing?: string) {
    const authorize = async ({ action, event }: any) =>
      action === failing ? Promise.reject(outage) : event?.type !== 'no';
    const machines = { actor: () => ({}), storedNameOf: String, versionCode: { version: 1 } };
    const service = new ActorService(
      machines as never,
      {
        execute: async () => (response instanceof Error ? Promise.reject(response) : response),
      } as never,
      { authorize },
      new ManualClock(),
      () => {},
    );
    const { outcomes } = await service.send(
      { user: 'ann', userId: 'ann' },
      { ...send, op: 'send', events: types.map((type) => ({ type })) },
      new AbortController().signal,
    );
    return { outcomes, nowMs: service.nowMs() };
  }

  it('give the handler the time of the cluster', async () => {
    expect((await sendEvents(['a'], { outcomes: [], at: 5_000 })).nowMs).toBe(5_000);
  });

  it.each([
    [
      ['no', 'a', 'b'],
      [true, false],
      ['notDone', true, false],
    ],
    [['no'], [true], ['notDone']],
    [
      ['no', 'a'],
      [true, false],
      [true, false],
    ],
    [['a', 'b'], [true], ['unknown', 'unknown']],
  ])('%j, whose id has the results %j, end as %j', async (types, results, expected) => {
    const { outcomes } = await sendEvents(types, {
      outcomes: results.map((handled) => ({ handled })),
    });
    expect(outcomes.map((it) => ('error' in it ? it.error.outcome : it.handled))).toEqual(expected);
  });

  it.each([
    [{ outcomes: [] }, 'send', { outcome: 'notDone' }],
    [{ outcomes: [] }, 'read', { outcome: 'unknown' }],
    [
      { error: 'secret', reason: 'overloaded' },
      '',
      { code: 'RAFT_OVERLOADED', message: 'm/k rejected the request', reason: 'overloaded' },
    ],
    [new RaftError('RAFT_TIMEOUT', 'unknown', 'no response'), '', { outcome: 'unknown' }],
    [{ error: 'for onError', reason: 'unknownMachine' }, '', { message: 'for onError' }],
  ])(
    'with the response %j and failing rules for "%s" fail with %j',
    async (response, failing, error) => {
      await expect(sendEvents(['a'], response, failing)).rejects.toMatchObject(error);
    },
  );
});
