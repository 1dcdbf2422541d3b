/**
 * The contract of connections: the same calls have the same results on every kind. The test changes
 * each argument right after its call, and each result once it has checked it.
 */
// oxlint-disable typescript/unbound-method -- the methods of logics and clients are closures

import { expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { assign, createActor, emit, setup, waitFor } from 'xstate';
import type { RaftError } from '../../../actors/raftError.js';
import { type Clock, systemClock } from '../../../actors/time/clock.js';
import { slow } from '../../../testSupport/sampling.js';
import { actorAdmin } from '../admin/createActorAdmin.js';
import type { Client } from '../clientTypes.js';
import { queue } from '../recipes/queue.js';
import { queueOf } from '../recipes/queueClient.js';
import type { Replicated } from '../replicate.js';
import { replicate } from '../replicate.js';
import { patient } from '../server/testSupport/localServer.fixture.js';
import { type ActivityCall, activity } from '../step/activity.js';
import { reply } from '../step/messages/reply.js';
import { connectionKinds, type OpenConnection } from '../testSupport/connectionKinds.fixture.js';
import { createWebClient, type WebClient } from '../web/webClient.js';
import type { WebHandlerOptions } from '../web/webHandler.js';
import { createWebHandler } from '../web/webHandler.js';
import type { ReplicatedLogic } from './replicatedLogic.js';

/** Changes everything that can be reached from a value. */
function scramble(value: any): void {
  if (typeof value !== 'object' || value === null || value instanceof AbortSignal) return;
  if (value instanceof Map || value instanceof Set) {
    for (const item of value.values()) scramble(item);
    value.clear();
  } else if (value instanceof Date) value.setTime(0);
  else if (value instanceof Uint8Array) value.fill(0);
  else if ('matches' in value) scramble([value.value, value.context, value.tags, value.output]);
  else {
    for (const name of Object.keys(value)) {
      scramble(value[name]);
      value[name] = 0;
    }
    value[Array.isArray(value) ? value.length : 'scrambled'] = 0;
  }
}

/** Calls a function, and changes its arguments before it has finished. */
function call<Args extends unknown[], R>(method: (...args: Args) => R, ...args: NoInfer<Args>): R {
  const result = method(...args);
  scramble(args);
  return result;
}

const itemOf = (n: number) => ({
  plain: { amounts: [n] },
  rich: [
    new Map([['k', { n }]]),
    new Set([n]),
    new Date(n),
    Uint8Array.of(n),
    BigInt(n),
    undefined,
  ],
});

type Item = ReturnType<typeof itemOf>;
type BoxEvent =
  | { type: 'put'; item: Item }
  | { type: 'refuse'; text: string }
  | { type: 'work' | 'close' | 'break' };

const work = activity(async ({ input }: ActivityCall<Item[]>) => {
  const output = itemOf(input.length + 100);
  scramble(input);
  setImmediate(() => scramble(output));
  return output;
});

const box = setup({
  types: {
    context: {} as { items: Item[] },
    input: {} as { items?: Item[] },
    events: {} as BoxEvent,
  },
  actors: {
    work,
    fail: activity(() =>
      Promise.reject(Object.assign(new Error('broken'), { name: 'Jammed', slot: 3 })),
    ),
  },
}).createMachine({
  context: ({ input }) => ({ items: input?.items ?? noItems }),
  initial: 'open',
  states: {
    open: { tags: 'ready', initial: 'idle', states: { idle: {} } },
    working: {
      invoke: {
        src: 'work',
        input: ({ context }) => context.items,
        onDone: {
          target: 'open',
          actions: assign({ items: ({ context, event }) => [...context.items, event.output] }),
        },
      },
    },
    breaking: { invoke: { src: 'fail' } },
    closed: { type: 'final' },
  },
  on: {
    put: {
      actions: [
        assign({ items: ({ context, event }) => [...context.items, event.item] }),
        emit(({ event }) => ({ type: 'added', item: event.item })),
        reply(({ event }) => event.item),
      ],
    },
    refuse: {
      actions: assign(({ event }) => {
        throw Object.assign(new Error(event.text), { name: 'OutOfStock', missing: [2] });
      }),
    },
    work: '.working',
    break: '.breaking',
    close: '.closed',
  },
});
const noItems: Item[] = [];
const machines = replicate({ box, queue }, { create: { box: true } });

interface Subject extends OpenConnection {
  readonly boxOf: (key: string) => ReplicatedLogic<typeof box>;
  readonly stop: () => unknown;
  readonly isWeb?: true;
}

const put = (n: number) => ({ type: 'put', item: itemOf(n) }) as const;
const errorOf = (promise: Promise<unknown>): Promise<RaftError> =>
  promise.then(
    () => expect.unreachable('the call has succeeded'),
    (error) => error,
  );

/** Checks the snapshot of an open box, and then changes it. */
function expectBox(snapshot: any, ...numbers: number[]): void {
  const { value, tags, context } = snapshot;
  expect([value, tags, context]).toEqual([
    { open: 'idle' },
    new Set(['ready']),
    { items: numbers.map(itemOf) },
  ]);
  scramble(snapshot);
}

async function repliesWithoutCreating({ boxOf }: Subject): Promise<void> {
  const logic = boxOf('replying');
  const options = { ...patient, id: 'once', create: false, snapshot: false } as const;
  const error = await errorOf(logic.execute(put(2), options));
  expect(error).toMatchObject({ code: 'RAFT_APPLY_THREW', outcome: 'notDone', reason: 'missing' });
  expect((await logic.execute(put(1), patient)).reply).toEqual(itemOf(1));
  for (const n of [2, 2]) {
    const result = await logic.execute(put(n), options);
    expect([result.reply, 'snapshot' in result]).toEqual([itemOf(2), false]);
    scramble(result);
  }
}

async function copiesEventsAndResults({ boxOf }: Subject): Promise<void> {
  for (const key of ['none', 'none']) expectBox(await boxOf(key).read(patient));
  await boxOf('first').start(patient);
  const numbers = [1, 2, 3, 4, 5, 6];
  const calls = numbers.map((n) => {
    const logic = boxOf(`a${n}`);
    if (n % 3 > 0)
      return call(logic.execute<'put', true, string>, put(n), {
        ...patient,
        id: n > 3 ? 'id' : undefined,
      });
    return call((input: { items: Item[] }) => logic.start({ ...patient, input }), {
      items: [itemOf(n)],
    });
  });
  for (const n of numbers) expectBox((await calls[n - 1]!).snapshot, n);
  for (const n of numbers) expectBox(await call(boxOf(`a${n}`).read, { ...patient }), n);
  await Promise.all(numbers.map((n) => call(boxOf('first').execute, put(n), { ...patient })));
  expectBox(await boxOf('first').read(patient), ...numbers);
}

async function copiesForEachActor({ boxOf }: Subject): Promise<void> {
  const create = (input: { items: Item[] }) => createActor(boxOf('b'), { input });
  const actors = [call(create, { items: [itemOf(1)] }), createActor(boxOf('b'))] as const;
  const added: unknown[] = [];
  for (const actor of actors) {
    actor.start().on('added', ({ item }) => {
      added.push(structuredClone(item));
      scramble(item);
    });
  }
  const snapshotsWith = (count: number) =>
    Promise.all(actors.map((it) => waitFor(it, ({ context }) => context.items?.length === count)));
  const send = (event: BoxEvent) => call((sent: BoxEvent) => actors[0].send(sent), event);
  await snapshotsWith(1);
  const rejected = new Promise((resolve) => actors[0].on('@rejected', resolve));
  for (const event of [put(2), { type: 'refuse', text: 'no' }, put(3), { type: 'work' }] as const)
    send(event);
  for (const snapshot of await snapshotsWith(4)) expectBox(snapshot, 1, 2, 3, 103);
  expect(await rejected).toMatchObject({ event: { type: 'refuse', text: 'no' } });
  expect(added).toHaveLength(4);
  for (const item of added) expect([itemOf(2), itemOf(3)]).toContainEqual(item);
  for (const actor of actors) actor.stop();
  expectBox(await boxOf('b').read(patient), 1, 2, 3, 103);
}

async function honoursOptions({ boxOf }: Subject): Promise<void> {
  const logic = boxOf('c');
  for (const n of [1, 1])
    expectBox(
      (await call(logic.execute<'put', true, string>, put(n), { ...patient, id: 'once' })).snapshot,
      1,
    );
  const other = await errorOf(logic.execute(put(2), { ...patient, id: 'once' }));
  expect(other).toMatchObject({ reason: 'idReused', outcome: 'done' });
  const signal = AbortSignal.abort('no need');
  const aborted = [
    logic.execute(put(3), { signal }),
    logic.start({ signal }),
    logic.read({ signal }),
    logic.read({ signal, consistency: 'local' }),
  ];
  for (const error of await Promise.all(aborted.map(errorOf))) expect(error).toBe('no need');
  expectBox(await logic.read(patient), 1);
}

async function appliesNothingThatWasNotDone({ boxOf }: Subject): Promise<void> {
  const [logic, aborter] = [boxOf('d'), new AbortController()];
  const options = [patient, { timeoutMs: 1 }, { signal: aborter.signal }];
  const calls = Array.from({ length: 12 }, (_, n) =>
    logic.execute(put(n), options[n % 3]).then(
      () => 'done',
      (error) => (error === 'aborted' ? 'notDone' : (error as RaftError).outcome),
    ),
  );
  aborter.abort('aborted');
  const outcomes = await Promise.all(calls);
  const { items } = (await logic.execute(put(99), patient)).snapshot.context;
  for (const [n, outcome] of outcomes.entries()) {
    const count = items.filter(({ plain }) => plain.amounts[0] === n).length;
    expect({ done: [1], notDone: [0], unknown: [0, 1] }[outcome]).toContain(count);
    if (n % 3 !== 1) expect(outcome === 'done').toBe(n % 3 === 0);
  }
}

async function keepsErrors({ boxOf, isWeb }: Subject): Promise<void> {
  const texts = [
    'no',
    'MOVED 2 boxes',
    'TRYAGAIN 2 times\n',
    'sold out; try again later',
    'there is no such duty: cooking',
  ];
  const refuse = async (text: string, id?: string): Promise<void> => {
    const error = await errorOf(
      boxOf(encodeURIComponent(text)).execute({ type: 'refuse', text }, { ...patient, id }),
    );
    expect(error).toMatchObject({ code: 'RAFT_APPLY_THREW', outcome: 'done', message: text });
    expect([error.origin, error.reason]).toEqual(['machine', 'threw']);
    if (isWeb) return expect(error.cause).toBeUndefined();
    expect(error.cause).toMatchObject({ name: 'OutOfStock', message: text, missing: [2] });
    scramble(error.cause);
  };
  for (const text of texts) await refuse(text);
  for (const id of [undefined, 'repeated', 'repeated'])
    await Promise.all(texts.map((text) => refuse(text, id)));
}

async function givesReasons({ boxOf, connection, isWeb }: Subject): Promise<void> {
  await boxOf('ended').execute({ type: 'close' }, patient);
  await boxOf('paused').start(patient);
  await actorAdmin(connection).pause({ machine: 'box', key: 'paused' });
  await boxOf('failed').execute(put(1), patient);
  const watcher = createActor(machines.actor(connection, 'box', 'failed')).start();
  await waitFor(watcher, ({ context }) => context.items?.length === 1);
  const rejected = new Promise((resolve) => watcher.on('@rejected', resolve));
  watcher.send({ type: 'break' });
  const cause = { name: 'Jammed', slot: 3 };
  expect(await rejected).toMatchObject({ error: { origin: 'machine', reason: 'threw', cause } });
  const huge = { type: 'refuse', text: 'x'.repeat(9_000_000) } as const;
  // A web call waits for a paused instance. Its timeout has a test of its own.
  for (const reason of ['ended', 'failed', 'tooLarge', ...(isWeb ? [] : ['paused'])]) {
    const error = await errorOf(
      boxOf(reason).execute(reason === 'tooLarge' ? huge : put(1), patient),
    );
    expect(error).toMatchObject({
      origin: 'library',
      reason,
      outcome: reason === 'ended' ? 'done' : 'notDone',
    });
  }
  const unknown = replicate({ crate: box }).actor(connection, 'crate', 'k');
  for (const error of await Promise.all(
    [unknown.start(patient), unknown.read(patient), unknown.retry(patient)].map(errorOf),
  ))
    expect(error).toMatchObject({ origin: 'library', reason: 'unknownMachine' });
}

async function copiesListsAndRepairs({ connection, boxOf }: Subject): Promise<void> {
  const filter = () => ({
    ...patient,
    machine: 'box' as const,
    prefix: 'a',
    state: { open: 'idle' },
  });
  const readers: Pick<Client, 'list' | 'count'>[] = [
    {
      list: (it) => machines.list(connection, it as never) as never,
      count: (it) => machines.count(connection, it as never),
    },
    ...('list' in connection ? [connection as Client] : []),
  ];
  for (const { list, count } of [...readers, ...readers]) {
    const [page, counts] = await Promise.all([
      call(list, { ...filter(), limit: 2 }),
      call(count, filter()),
    ]);
    expect(page.instances.map(({ snapshot }) => snapshot.context.items)).toEqual([
      [itemOf(1)],
      [itemOf(2)],
    ]);
    expect(counts.byState).toEqual({ open: 6, 'open.idle': 6 });
    scramble([page, counts]);
    expect(await errorOf(count({ signal: AbortSignal.abort('no need') }))).toBe('no need');
  }
  const admin = actorAdmin(connection);
  const name = () => ({ machine: 'box', key: 'e' });
  scramble(await call(admin.start, { ...name(), input: { items: [1] } }));
  scramble(await call(admin.send, { ...name(), event: { type: 'put', item: [2] } }));
  await call((command: object) => connection.execute(command as never, patient), {
    ...name(),
    event: { type: 'put', item: [3] },
  });
  scramble(await call(admin.describe, name()));
  scramble(await boxOf('e').read({ consistency: 'local' }));
  expect((await call(admin.history, name()))?.entries).toHaveLength(3);
  expect((await boxOf('e').read(patient)).context.items).toEqual([1, [2], [3]]);
}

async function keepsBuffersInRecipes({ connection }: Subject): Promise<void> {
  const queues = ['q1', 'q2', 'q3'].map((key) => queueOf(machines.actor(connection, 'queue', key)));
  await Promise.all(queues.map(({ push }, n) => call(push, [itemOf(n), Buffer.of(7)])));
  for (const [n, { take }] of queues.entries()) {
    const taken = await call(take, { clock: undefined, leaseMs: 600_000 });
    expect(taken.value).toStrictEqual([itemOf(n), Buffer.of(7)]);
    await taken.acknowledge();
  }
}

async function checkContract(subject: Subject, ...more: ((subject: Subject) => Promise<void>)[]) {
  const { settled = (promise) => promise, boxOf, stop } = subject;
  const parts = [
    copiesEventsAndResults,
    copiesForEachActor,
    honoursOptions,
    appliesNothingThatWasNotDone,
    keepsErrors,
    givesReasons,
    repliesWithoutCreating,
  ];
  for (const part of [...parts, ...more]) await settled(part(subject));
  await stop();
  expect(await errorOf(boxOf('z').execute(put(1)))).toMatchObject({
    code: 'RAFT_STOPPED',
    outcome: 'notDone',
  });
}

for (const [kind, open] of Object.entries(connectionKinds)) {
  it(`${kind} keeps the contract`, kind === 'connect' ? {} : slow, async () => {
    const opened: OpenConnection = await open(machines);
    const boxOf = (key: string) => machines.actor(opened.connection, 'box', key);
    const stop = () => opened.connection.stop();
    await checkContract({ ...opened, boxOf, stop }, copiesListsAndRepairs, keepsBuffersInRecipes);
  });
}

/** With these options, the clock of `webClientOf` ends a call before its second attempt. */
const oneAttempt = { timeoutMs: 500_001 };

function webClientOf(
  connection: Subject['connection'],
  rules: WebHandlerOptions<any, undefined>,
  served: Replicated<any> = machines,
) {
  const handler = createWebHandler(served, connection, { authorize: () => true, ...rules });
  const bodies: string[] = [];
  const real = systemClock();
  let expire: (() => void) | undefined;
  const schedule: Clock['schedule'] = (ms, run) => {
    if (ms === oneAttempt.timeoutMs) expire = run;
    const isBackoff = ms < 5_000;
    return real.schedule(ms, isBackoff && expire !== undefined ? expire : run);
  };
  const client = createWebClient<typeof machines>('http://localhost/', {
    clock: { ...real, schedule },
    async fetch(url, init) {
      const response = await handler.fetch(new Request(url, init));
      bodies.push(await response.clone().text());
      return response;
    },
  });
  const stop = () => [client.close(), handler.close()];
  onTestFinished(() => void stop());
  const boxOf: Subject['boxOf'] = (key) => client.actor('box', key, { chart: box }) as never;
  return { connection, stop, boxOf, bodies, isWeb: true } as const;
}

it('the web client keeps the contract, and gets no name or data of an error', slow, async () => {
  const { connection } = await connectionKinds.connect(machines);
  const subject = webClientOf(connection, {
    view: ({ snapshot }) => snapshot,
    emitted: ({ event }) => event,
    explain: ({ message }) => message,
  });
  await checkContract(subject);
  expect(subject.bodies.join()).not.toMatch(/OutOfStock|(?<!"reason":")missing|Jammed|slot/u);
});

it('without an explanation, only a reader gets the reason of a rejection', slow, async () => {
  const { connection } = await connectionKinds.createServer(machines);
  const causes: unknown[] = [];
  const { boxOf, bodies } = webClientOf(connection, {
    authorize: ({ action, key }) => action !== 'read' || key === 'own',
    explain: ({ error }) => void causes.push(error?.cause),
  });
  const refuse = (key: string) => errorOf(boxOf(key).execute({ type: 'refuse', text: 'secret' }));
  expect([(await refuse('own')).reason, (await refuse('other')).reason]).toEqual([
    'threw',
    undefined,
  ]);
  expect(causes).toMatchObject([{ missing: [2] }, { missing: [2] }]);
  expect(bodies.join()).not.toContain('secret');
});

it('a web event is not reported as notDone if the handler cannot show its result', async () => {
  const { connection } = await connectionKinds.createServer(machines);
  const older = replicate({ box: setup({}).createMachine({}) });
  const { boxOf } = webClientOf(connection, { onError() {} }, older);
  expect((await errorOf(boxOf('k').execute(put(1), oneAttempt))).outcome).toBe('unknown');
});

it('a web call that has waited for a paused instance times out with that reason', async () => {
  const { connection } = await connectionKinds.createServer(machines);
  await machines.actor(connection, 'box', 'k').start(patient);
  await actorAdmin(connection).pause({ machine: 'box', key: 'k' });
  const error = await errorOf(webClientOf(connection, {}).boxOf('k').execute(put(1), oneAttempt));
  expect(error).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'notDone', reason: 'paused' });
});

it('every client has the types of the events and the context', () => {
  const logicsOf = (
    native: Client<Replicated<{ box: typeof box }>>,
    web: WebClient<typeof machines>,
  ) =>
    [machines.actor(native, 'box', 'k'), native.actor('box', 'k'), web.actor('box', 'k')] as const;
  type Execute = ReturnType<typeof logicsOf>[number]['execute'];
  type Items = NonNullable<Awaited<ReturnType<Execute>>['snapshot']>['context']['items'];
  expectTypeOf<Parameters<Execute>[0]>().toEqualTypeOf<BoxEvent>();
  expectTypeOf<NonNullable<Items>>().toEqualTypeOf<Item[]>();
});
