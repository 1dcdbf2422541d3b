/** Tests the web client against servers whose responses the test writes. */

import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { observe } from '../testSupport/virtualWeb.fixture.js';
import { withPollSlot } from './platform.js';
import { createWebClient, type WebClientOptions } from './webClient.js';

const stateOf = (value: string, status = 'active') => ({ status, value, tags: [], context: {} });
const changed = (after: number, value: string, status?: string) => ({
  after,
  changes: [{ state: stateOf(value, status) }],
});
const failed = (code: string, outcome = 'notDone') => ({ error: { code, outcome, message: code } });
const event = { type: 'go' };

function start(options?: WebClientOptions, urls = ['http://a/', 'http://b/']) {
  const clock = new ManualClock();
  const requests: {
    host: string;
    body: any;
    signal: AbortSignal;
    resolve(response: unknown): void;
  }[] = [];
  const client = createWebClient(urls, {
    clock,
    random: { integer: () => 0 },
    fetch: (url, { body, signal }) =>
      new Promise((resolve) => {
        requests.push({ host: new URL(url).host, body: JSON.parse(body), signal, resolve });
      }),
    ...options,
  });
  const advance = async (ms = 0) => {
    for (const step of [0, ms, 0]) {
      clock.advance(step);
      await setImmediate();
    }
  };
  const last = (op = 'poll') => requests.findLast(({ body }) => body.op === op)!;
  const respond = async (op: string, body: object, status = 200) => {
    await advance();
    last(op).resolve({ status, text: async () => JSON.stringify({ at: 0, ...body }) });
    await advance();
  };
  const follow = (key: string) => observe<any>(client.actor('m', key));
  const cursors = () =>
    last()
      .body.cursors.map(({ key, after = '' }: any) => key + after)
      .join();
  const execute = (callOptions?: object) =>
    client
      .actor('m', 'x')
      .execute(event, callOptions)
      .catch((error: unknown) => error);
  return { clock, client, requests, advance, last, respond, follow, cursors, execute };
}

describe('a call', () => {
  it.each([
    [401, 'RAFT_FORBIDDEN'],
    [403, 'RAFT_FORBIDDEN'],
    [404, 'RAFT_BAD_REQUEST'],
    [413, 'RAFT_TOO_LARGE'],
  ])(
    'ends at a proxy’s status %i with %s, and leaves no timer or listener',
    async (status, code) => {
      const { execute, respond, clock } = start();
      const { signal } = new AbortController();
      const result = execute({ signal });
      await respond('send', {}, status);
      expect(await result).toMatchObject({
        code,
        outcome: 'notDone',
        ...(status === 413 && { reason: 'tooLarge' }),
      });
      expect([clock.timers, getEventListeners(signal, 'abort')]).toEqual([0, []]);
    },
  );

  it.each([
    [failed('RAFT_FORBIDDEN'), 'unknown'],
    [{ outcomes: [failed('RAFT_FORBIDDEN')] }, 'unknown'],
    [{ outcomes: [failed('RAFT_APPLY_THREW', 'done')] }, 'done'],
  ])('is resent with its id after a bad gateway, and %j is then %s', async (response, outcome) => {
    const { execute, respond, advance, requests } = start();
    const result = execute();
    await respond('send', {}, 502);
    expect(requests).toHaveLength(1);
    await advance(50);
    await respond('send', response);
    expect(await result).toMatchObject({ outcome });
    expect(requests[1]).toMatchObject({ host: 'b', body: requests[0]!.body });
  });

  it.each(['RAFT_ABORTED', 'RAFT_STOPPED', 'RAFT_TIMEOUT'])(
    'that is in flight ends as unknown with %s',
    async (code) => {
      const { execute, advance, client, last } = start();
      const controller = new AbortController();
      const result = execute({ signal: controller.signal, timeoutMs: 1_000 });
      await advance();
      if (code === 'RAFT_ABORTED') controller.abort();
      if (code === 'RAFT_STOPPED') client.close();
      await advance(1_000);
      expect(await result).toMatchObject({ code, outcome: 'unknown' });
      expect(last('send')).toMatchObject({ body: { timeoutMs: 750 }, signal: { aborted: true } });
    },
  );

  it.each([
    ['an overloaded cluster in its last second', failed('RAFT_OVERLOADED'), 0, 'notDone'],
    ['anybody after the device has slept', {}, 5_000, 'unknown'],
  ])('is not resent to %s', async (_, response, sleptMs, outcome) => {
    const { execute, respond, advance, requests, clock } = start();
    const result = execute({ timeoutMs: 1_000 });
    await respond('send', response, 503);
    clock.wallAheadMs = sleptMs;
    await advance(50);
    await advance(950);
    expect([await result, requests.length]).toMatchObject([{ code: 'RAFT_TIMEOUT', outcome }, 1]);
  });

  it('is not resent if the device has slept while the app supplied its headers', async () => {
    const headers = async () => {
      if (requests.length > 0) clock.wallAheadMs = 600_000;
      return {};
    };
    const { execute, respond, advance, requests, clock } = start({ headers });
    const result = execute();
    await respond('send', {}, 502);
    await advance(50);
    expect(requests).toHaveLength(1);
    expect(await result).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown' });
  });

  it('works with a handler that knows none of the later fields', async () => {
    const { execute, respond } = start();
    const result = execute({ id: 'x' });
    await respond('send', { created: false, outcomes: [{ handled: false }] });
    expect(await result).toMatchObject({ handled: false, snapshot: { exists: undefined } });
  });

  it.each([
    ['an overloaded cluster with one second left', failed('RAFT_OVERLOADED'), 0],
    ['the next server at its very deadline', {}, 1_000],
  ])('is resent to %s', async (_, response, sleptMs) => {
    const { execute, respond, advance, requests, clock } = start();
    void execute({ timeoutMs: 1_050 });
    await respond('send', response, 503);
    clock.wallAheadMs = sleptMs;
    await advance(50);
    expect(requests).toHaveLength(2);
  });

  it.each([
    ['cannot reach http://a/: reset', () => Promise.reject(new Error('reset'))],
    ['http://a/ responded with status 502', async () => ({ status: 502, text: async () => '' })],
  ])('that times out has the cause "%s"', async (message, fetch) => {
    const { execute, advance } = start({ fetch });
    const result = execute({ timeoutMs: 10 });
    await advance(10);
    const cause = { outcome: 'unknown', message: expect.stringContaining(message) };
    expect(await result).toMatchObject({ cause });
  });

  it('with 8 s passes no deadline on, and is forgotten once it has ended', async () => {
    const { execute, respond, last, client } = start();
    void execute({ timeoutMs: 8_000 });
    await respond('send', { outcomes: [] });
    expect(last('send').body).not.toHaveProperty('timeoutMs');
    const abort = vi.spyOn(AbortController.prototype, 'abort');
    onTestFinished(() => abort.mockRestore());
    client.close();
    expect(abort).not.toHaveBeenCalled();
  });

  it('aborts only the attempt that is in flight', async () => {
    const { execute, respond, advance, requests, client } = start();
    void execute();
    await respond('send', {}, 502);
    await advance(50);
    client.close();
    expect(requests.map(({ signal }) => signal.aborted)).toEqual([false, true]);
  });

  it('that is aborted already does not wait for its turn', async () => {
    const { execute, advance } = start();
    void execute();
    const result = execute({ signal: AbortSignal.abort('enough') });
    expect(await Promise.race([result, advance()])).toBe('enough');
  });

  it('is sent when the subscription that it waits for is refused', async () => {
    const { follow, execute, respond, last } = start();
    follow('x');
    void execute();
    await respond('poll', { results: [failed('RAFT_FORBIDDEN')] });
    expect(last('send').body.events).toEqual([event]);
  });

  it('gives a body 32 s to arrive, and two failures at one server cause one failover', async () => {
    const { client, advance, requests } = start();
    for (const key of 'xy') void client.actor('m', key).read({ timeoutMs: 60_000 });
    await advance();
    for (const request of requests)
      request.resolve({ status: 200, text: () => new Promise(() => {}) });
    await advance(31_999);
    expect(requests[0]!.signal.aborted).toBe(false);
    await advance(1);
    await advance(50);
    expect(requests.map(({ host }) => host).join('')).toBe('aabb');
  });

  it('is not sent with invalid options, or by a closed client', async () => {
    const { execute, client, follow, advance, requests } = start();
    for (const timeoutMs of [0, 540_001])
      expect(await execute({ timeoutMs })).toBeInstanceOf(RangeError);
    for (const url of ['/actors', 'ftp://a/']) expect(() => start({}, [url])).toThrow('HTTP URL');
    expect(() => createWebClient([])).toThrow('at least one URL');
    for (const options of [{ whenFailed: 'retry' as never }, { version: -1 }])
      expect(() => start(options)).toThrow(Object.keys(options)[0]);
    client.close();
    const { errors } = follow('x');
    await advance();
    expect([await execute(), errors, requests]).toMatchObject([
      { outcome: 'notDone' },
      [{ code: 'RAFT_STOPPED' }],
      [],
    ]);
  });
});

describe('the poll', () => {
  it('is shared, puts a busy instance last, and ends with the last actor', async () => {
    const { follow, respond, cursors, requests, advance, last, client } = start();
    const statuses: string[] = [];
    client.onStatus((status) => statuses.push(status));
    const actors = [follow('x'), follow('y'), follow('z')];
    await respond('poll', { results: [changed(1, 'open'), { after: 2, changes: [] }, null] });
    expect([cursors(), requests.length]).toEqual(['y2,z,x1', 2]);
    for (const { actor } of actors) actor.stop();
    await advance();
    expect([last().signal.aborted, statuses]).toEqual([true, ['connecting', 'connected', 'idle']]);
  });

  it('backs off after a failure, and asks the next server for an immediate response', async () => {
    const { follow, respond, advance, last, client } = start();
    follow('x');
    await respond('poll', {}, 502);
    expect([client.getStatus(), last().host]).toEqual(['reconnecting', 'a']);
    await advance(50);
    expect(last()).toMatchObject({ host: 'b', body: { waitMs: 0 } });
    await respond('poll', { results: [changed(1, 'open')] });
    expect([client.getStatus(), last().body.waitMs]).toEqual(['connected', 10_000]);
  });

  it('ends its backoff when a call succeeds, and follows a call to the next server', async () => {
    const { follow, respond, last, execute } = start();
    follow('y');
    await respond('poll', {}, 502);
    void execute();
    await respond('send', { outcomes: [] });
    expect(last().host).toBe('b');
    void execute();
    await respond('send', {}, 502);
    expect(last().host).toBe('a');
  });

  it('stays open when a call fails at the only server', async () => {
    const { follow, respond, requests, execute } = start({}, ['http://a/']);
    follow('y');
    void execute();
    await respond('send', {}, 502);
    expect(requests.filter(({ body }) => body.op === 'poll')).toHaveLength(1);
  });

  it('leaves no timer if the client closes while an instance is left out', async () => {
    const { follow, respond, client, clock } = start();
    follow('x');
    await respond('poll', { results: [failed('RAFT_TIMEOUT')] });
    client.close();
    expect(clock.timers).toBe(0);
  });

  it('drops a forbidden instance, and leaves an unavailable one out for a while', async () => {
    const { follow, respond, advance, last, cursors, requests, client } = start();
    const [x, y] = [follow('x'), follow('y')];
    await respond('poll', { results: [failed('RAFT_FORBIDDEN'), failed('RAFT_TIMEOUT')] });
    expect([x.errors.length, y.errors, requests.length, client.getStatus()]).toEqual([
      1,
      [],
      1,
      'reconnecting',
    ]);
    await advance(50);
    expect([cursors(), last().host, last().body.waitMs]).toEqual(['y', 'b', 0]);
    await respond('poll', { results: [changed(1, 'open')] });
    expect(client.getStatus()).toBe('connected');
  });

  it('fails only the newest actor if it is too large, and all if it is forbidden', async () => {
    const { follow, respond, cursors, client } = start();
    const actors = [follow('x'), follow('y')];
    await respond('poll', { results: [changed(1, 'open')] });
    await respond('poll', {}, 413);
    expect(cursors()).toBe('x1');
    actors.push(follow('z'));
    await respond('poll', {}, 403);
    expect(actors.flatMap(({ errors }) => errors)).toMatchObject(
      ['FORBIDDEN', 'TOO_LARGE', 'FORBIDDEN'].map((code) => ({ code: `RAFT_${code}` })),
    );
    expect(client.getStatus()).toBe('idle');
  });
});

describe('a tab', () => {
  function stubBrowser(hidden: boolean, locks?: object) {
    vi.stubGlobal('document', { hidden }).stubGlobal('navigator', { locks });
    onTestFinished(() => void vi.unstubAllGlobals());
  }

  it.each([
    [true, 2],
    [false, 4],
  ])('(hidden: %s) shares %i long polls with the others', async (hidden, slots) => {
    const held = new Set<string>();
    stubBrowser(hidden, {
      request: (name: string, _: object, run: (lock: object | null) => Promise<void>) =>
        held.has(name) ? run(null) : run(held.add(name)).finally(() => held.delete(name)),
    });
    const mayWait = await Promise.all(
      [1, 2, 3, 4, 5].map(() => withPollSlot('a', (it) => setImmediate(it))),
    );
    expect(mayWait.filter(Boolean)).toHaveLength(slots);
  });

  it('sends no poll that was cancelled while it waited for its lock', async () => {
    const request = vi.fn().mockReturnValue(new Promise(() => {}));
    stubBrowser(false, { request });
    const { follow, advance, client, requests } = start();
    follow('x');
    await advance();
    client.close();
    await Promise.allSettled([request.mock.lastCall![2]({})]);
    expect(requests).toEqual([]);
  });

  it('ignores the response of a poll that was replaced while it released its lock', async () => {
    const releases: (() => void)[] = [];
    stubBrowser(false, {
      request: (_name: string, _: object, run: (lock: object) => Promise<void>) =>
        run({}).then(() => new Promise<void>((resolve) => releases.push(resolve))),
    });
    const { follow, respond, advance } = start();
    const { emitted } = follow('x');
    const results = [{ after: 1, changes: [{ state: stateOf('open'), emitted: [event] }] }];
    await respond('poll', { results });
    follow('y');
    await respond('poll', { results });
    for (const release of releases) release();
    await advance();
    expect(emitted).toEqual([event]);
  });

  it('without a long poll asks again at once after a change, or else in a second', async () => {
    stubBrowser(true);
    const { follow, respond, advance, requests } = start();
    follow('x');
    await respond('poll', { results: [changed(1, 'open')] });
    await respond('poll', { results: [{ after: 1, changes: [] }] });
    expect(requests).toHaveLength(2);
    await advance(1_000);
    expect(requests.map(({ body }) => body.waitMs)).toEqual([0, 0, 0]);
  });
});

describe('an actor', () => {
  it('sends once it is subscribed, and ends only after the outcomes of its events', async () => {
    const { follow, respond, advance, last } = start();
    const { actor, emitted } = follow('x');
    actor.send(event);
    await advance();
    expect(last('send')).toBeUndefined();
    await respond('poll', { results: [changed(1, 'closed', 'done')] });
    expect(actor.getSnapshot().status).toBe('active');
    await respond('send', { outcomes: [failed('RAFT_APPLY_THREW')] });
    expect([emitted, actor.getSnapshot().status]).toMatchObject([
      [{ type: '@rejected', event }],
      'done',
    ]);
  });

  it('does not send an event that has been queued for as long as ids are kept', async () => {
    const { follow, respond, advance, requests } = start();
    const { actor, emitted } = follow('x');
    actor.send(event);
    await respond('poll', { results: [changed(1, 'open')] });
    actor.send(event);
    await advance(540_000);
    expect(emitted.map(({ error }) => error.outcome)).toEqual(['unknown', 'notDone']);
    expect(requests.filter(({ body }) => body.op === 'send')).toHaveLength(1);
  });

  it('waits for a failed instance if asked to, and fails when it is removed', async () => {
    const { follow, respond } = start({ whenFailed: 'wait' });
    const { actor, errors } = follow('x');
    const state = { ...stateOf('open', 'error'), error: 'broken' };
    await respond('poll', { results: [{ after: 1, changes: [{}, { state }] }] });
    for (const observer of [actor, follow('x').actor])
      expect(observer.getSnapshot()).toMatchObject({
        status: 'active',
        failure: new Error('broken'),
      });
    await respond('poll', { results: [{ after: 2, changes: [{}] }] });
    expect(errors).toEqual([new Error('m/x was removed')]);
  });

  it('that would wait for a failed instance still ends with a final one', async () => {
    const { follow, respond } = start({ whenFailed: 'wait' });
    const { actor } = follow('x');
    await respond('poll', { results: [changed(1, 'closed', 'done')] });
    expect(actor.getSnapshot().status).toBe('done');
  });

  it('fails if it may read its instance, but not start it', async () => {
    const { client, respond } = start();
    const { errors } = observe<any>(client.actor('m', 'x'), {});
    await respond('poll', { results: [{ after: 1, changes: [{}] }] });
    await respond('send', failed('RAFT_FORBIDDEN'), 403);
    expect(errors).toMatchObject([{ code: 'RAFT_FORBIDDEN' }]);
  });

  it('evaluates guards at the time of the cluster', async () => {
    const { client, respond } = start();
    const go = { guard: () => Date.now() === 5_000, target: 'open' };
    const chart = createMachine({ initial: 'new', states: { new: { on: { go } }, open: {} } });
    const read = client.actor('m', 'x', { chart }).read();
    await respond('read', { state: stateOf('new'), at: 5_000 });
    expect((await read).can(event)).toBe(true);
  });

  it('that is restored from a read knows that its instance does not exist', async () => {
    const { client, respond } = start();
    const logic = client.actor('m', 'x');
    const [read] = await Promise.all([logic.read(), respond('read', {})]);
    expect(logic.restoreSnapshot!(read, undefined as never).exists).toBe(false);
  });

  it('is restored from a read, its JSON or a persisted snapshot of its own key', async () => {
    const { client, respond } = start();
    const chart = createMachine({ initial: 'new', states: { new: {}, open: {} } });
    const logic = client.actor('m', 'x');
    const [read] = await Promise.all([logic.read(), respond('read', { state: stateOf('open') })]);
    const restored = (key: string, from: any) =>
      client.actor('m', key, { chart }).restoreSnapshot!(from, undefined as never).value;
    const forms = [read, JSON.parse(JSON.stringify(read)), logic.getPersistedSnapshot(read)];
    expect([...forms.map((form) => restored('x', form)), restored('y', forms[2])]).toEqual([
      'open',
      'open',
      'open',
      {},
    ]);
    expect(() => read.can(event)).toThrow('needs the statechart');
  });
});
