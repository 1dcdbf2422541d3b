/** Steps in a process that has request contexts, tracing, fake timers or several realms. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { runInNewContext } from 'node:vm';
import { context, ROOT_CONTEXT, trace } from '@opentelemetry/api';
import { expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { fromReducer } from '../../../actors/applying/fromReducer.js';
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

it('a reducer and a listener see no caller', async () => {
  const [user, seen] = [newStorage(), new Set()];
  const apply = (state: number) => ({ state, result: seen.add(user.getStore()).size });
  const stateMachine = fromReducer({ initial: 0, apply });
  const cluster = await user.run('first', () => createCluster({ servers: 3, stateMachine }));
  onTestFinished(() => cluster.stop());
  for (const server of cluster.servers.values())
    server.applied$.subscribe(() => seen.add(user.getStore()));
  await Promise.all(['ann', 'bob'].map((name) => user.run(name, () => cluster.execute(0))));
  expect([...seen]).toEqual([undefined]);
});

it('only a step with a date changes Map, and no step leaves a patch', async () => {
  const globals = () => [Date, Reflect.get(Date.prototype, 'getHours'), mapGet()];
  const mapGet = () => Reflect.get(Map.prototype, 'get');
  const before = globals();
  const send = await start(() => mapGet() !== before[2]);
  const values = [1, 2, new Date(), 3];
  await send();
  expect(await Promise.all(values.map(send))).toEqual([false, false, true, false]);
  expect(globals()).toEqual(before);
});

it('a library recognizes a date in an input', async () => {
  const context = ({ input }: any) => ({ isDate: input?.constructor === Date });
  const machines = replicate({ m: createMachine({ context }) });
  const cluster = await createCluster({ servers: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const { snapshot } = await machines.actor(cluster, 'm', 'k').start({ input: new Date() });
  expect(snapshot.context).toEqual({ isDate: true });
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
