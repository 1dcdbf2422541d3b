/** Steps in a process that has request contexts, tracing, fake timers or several realms. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { runInNewContext } from 'node:vm';
import { context, ROOT_CONTEXT, trace } from '@opentelemetry/api';
import { expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { createCluster } from '../../../actors/cluster.js';
import { replicate } from '../replicate.js';

/** Returns a function that sends a value to a new instance, and returns what `read` has stored. */
async function start(read: (value: any) => unknown, options = {}) {
  const actions = assign(({ event }: any) => ({ seen: read(event.value) }));
  const machines = replicate({ m: createMachine({ on: { go: { actions } } }) }, options);
  const cluster = await createCluster({ servers: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  let count = 0;
  return async (value?: unknown) => {
    const actor = machines.actor(cluster, 'm', `${count++}`);
    return (await actor.execute({ type: 'go', value })).snapshot.context['seen'];
  };
}

function newStorage(): AsyncLocalStorage<any> {
  const storage = new AsyncLocalStorage();
  onTestFinished(() => storage.disable());
  return storage;
}

it.each([500, Infinity])('a step with a limit of %d ms sees no caller', async (stepTimeoutMs) => {
  const user = newStorage();
  const send = await user.run('first', () =>
    start(() => user.getStore() ?? 'none', { stepTimeoutMs }),
  );
  const seen = await Promise.all(['ann', 'bob'].map((name) => user.run(name, send)));
  expect(seen).toEqual(['none', 'none']);
});

it("a step's active span is that of its own caller", async () => {
  const storage = newStorage();
  context.setGlobalContextManager({
    active: () => storage.getStore() ?? ROOT_CONTEXT,
    with: (active: unknown, run: () => unknown) => storage.run(active, run),
    disable() {},
  } as never);
  onTestFinished(() => context.disable());
  const send = await start(() => trace.getActiveSpan()?.setAttribute('a', 1).spanContext().traceId);
  const ids = ['a', 'b'].map((digit) => digit.repeat(32));
  const traced = ids.map((traceId) => {
    const span = { traceId, spanId: '1'.repeat(16), traceFlags: 1 };
    return context.with(trace.setSpanContext(ROOT_CONTEXT, span), send);
  });
  expect(await Promise.all([...traced, send()])).toEqual([...ids, undefined]);
});

it.each([
  ['fake timers', () => vi.useFakeTimers({ toFake: ['Date'] })],
  ['a mocked system time', () => vi.setSystemTime(new Date())],
])('an event may hold a date of %s', async (_, mock) => {
  const send = await start((date) => date.getTime());
  onTestFinished(() => void vi.useRealTimers());
  mock();
  expect(await send(new Date(7))).toBe(7);
});

it('an event may hold the built-in objects of another realm', async () => {
  const send = await start((value) => value);
  const value = runInNewContext('[new Map([[1, new Set([2])]]), new Date(3), Uint8Array.of(4)]');
  expect(await send(value)).toEqual([new Map([[1, new Set([2])]]), new Date(3), Uint8Array.of(4)]);
});
