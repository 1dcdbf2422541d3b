/** Tests a client against responses that a healthy cluster rarely gives. */

import { describe, expect, it, vi } from 'vitest';
import { createActor, createMachine } from 'xstate';
import { RaftError } from '../../../actors/raftError.js';
import { shardCount } from '../model/state/shardMapping.js';
import { replicate } from '../replicate.js';
import { now } from '../sandbox/stepContext.js';
import { scriptedConnection } from '../testSupport/scriptedConnection.fixture.js';
import { MachineAccess } from './machineAccess.js';

const m = createMachine({
  context: { n: 0 },
  initial: 'a',
  states: { a: { on: { late: { guard: () => now() >= 1_000, target: 'b' } } }, b: {} },
});
const machines = replicate({ m });
const viewOf = (n: number, fields: object = {}) => ({
  version: n,
  snapshot: { status: 'active', value: 'a', context: { n }, ...fields },
});
const awaiting = (n: number) => ({ ...viewOf(n), release: 1, awaitsMigration: true });
const shards = Array.from({ length: shardCount }, (_, shard) => shard);

function setUp(fields?: object) {
  const scripted = scriptedConnection(fields);
  const logic = machines.actor(scripted.connection, 'm', 'k');
  /** `seen` gets the number of each snapshot, and the reason or type of each emitted event. */
  const follow = (input?: object) => {
    const [actor, seen] = [createActor(logic, { input } as never).start(), [] as unknown[]];
    actor.subscribe(
      ({ context }) => context.n === seen.findLast(Number.isInteger) || seen.push(context.n),
    );
    actor.on('*', ({ type, error }: any) => seen.push(error?.reason ?? error?.code ?? type));
    return { actor, seen };
  };
  const show = (view: object) => scripted.respond('watch', { ...view, compacted: true });
  return { ...scripted, logic, follow, show };
}

describe('an instance that awaits its migration', () => {
  it.each([
    [viewOf(2), 2],
    [{}, 1],
    [new Error('no leader'), 1],
  ])('is read after the result %j as state %i', async (result, n) => {
    const { logic, respond } = setUp();
    const read = logic.read();
    await respond('query', awaiting(1));
    expect(await respond('execute', result)).toEqual({
      duty: 'send',
      machine: 'm',
      key: 'k',
      events: [],
    });
    expect((await read).context).toEqual({ n });
  });

  it('causes no command in a local read, and lets a read be aborted', async () => {
    const [{ logic, respond, pending }, controller] = [setUp(), new AbortController()];
    const reads = Promise.allSettled([
      logic.read({ consistency: 'local' }),
      logic.read({ signal: controller.signal }),
    ]);
    for (let n = 0; n < 2; n++) await respond('query', awaiting(1));
    expect(pending.execute).toHaveLength(1);
    controller.abort('enough');
    await respond('execute', new Error('aborted'));
    expect(await reads).toMatchObject([{ value: { context: { n: 1 } } }, { reason: 'enough' }]);
  });

  it.each([
    [viewOf(3), false, []],
    [{}, false, [2]],
    [{}, true, [3]],
  ])('shows an actor its preview only if needed (%#)', async (result, hasChanged, shown) => {
    const { follow, show, respond } = setUp();
    const { seen } = follow();
    await show(viewOf(1));
    await show(awaiting(2));
    if (hasChanged) await respond('watch', { version: 3, changes: [viewOf(3)] });
    await respond('execute', result);
    expect(seen).toEqual([1, '@compacted', ...shown]);
  });

  it('is listed as migrated, or as read again, unless it is gone or unknown', async () => {
    const { connection, respond } = setUp();
    const page = machines.list(connection);
    const instances = [
      ...['m/a', 'm/b', 'm/c'].map((address) => ({ address, ...awaiting(1) })),
      { address: 'other/a', ...viewOf(1) },
    ];
    expect((await respond('query', { shards, instances })).isStored).toBe(true);
    for (const result of [viewOf(2), {}, {}]) await respond('execute', result);
    for (const view of [viewOf(3), undefined]) await respond('query', view);
    expect(
      (await page).instances.map(({ key, snapshot }) => `${key}${snapshot.context.n}`),
    ).toEqual(['a2', 'b3']);
  });
});

it('a list checks its options before any request', async () => {
  const { connection, pending, settle } = setUp();
  for (const options of [{ limit: 0 }, { limit: 1.5 }, { limit: 1_001 }, { cursor: 1 }])
    await expect(machines.list(connection, options as never)).rejects.toThrow(
      Object.keys(options)[0],
    );
  for (const method of ['list', 'count'] as const)
    await expect(machines[method](connection, 'm' as never)).rejects.toThrow('takes an object');
  for (const limit of [1, 1_000]) void machines.list(connection, { limit });
  await settle();
  expect(pending.query).toHaveLength(2);
});

it.each(['retry', 'forget'] as const)(
  'after %s, an actor ignores the failure that a lagging server reports',
  async (method) => {
    const { logic, follow, respond, show } = setUp();
    void logic[method]();
    expect((await respond('execute', viewOf(5))).duty).toBe(method);
    const { actor } = follow();
    await show(viewOf(4, { status: 'error', error: 'no' }));
    await show(viewOf(5));
    expect(actor.getSnapshot()).toMatchObject(viewOf(5).snapshot);
  },
);

it.each([
  ['failed', { version: 2, changes: [viewOf(2, { status: 'error', error: { message: 'no' } })] }],
  ['ended', { version: 2, changes: [{ version: 2 }] }],
  ['RAFT_STOPPED', new RaftError('RAFT_STOPPED', 'notDone', 'stopped')],
])(
  'an actor that fails rejects its unsent events with %s, and ends its watch',
  async (reason, response) => {
    const { follow, show, respond, pending } = setUp();
    const { actor, seen } = follow({ n: 7 });
    const { signal } = pending.watch[0]!.options;
    await show(viewOf(1));
    actor.send({ type: 'unsent' });
    await respond('watch', response);
    expect([signal.aborted, actor.getSnapshot().status]).toEqual([true, 'active']);
    actor.send({ type: 'late' });
    expect((await respond('execute', { outcomes: [] })).start).toEqual({ input: { n: 7 } });
    expect([seen, actor.getSnapshot().error]).toEqual([[1, reason, reason], expect.any(Error)]);
  },
);

it('an actor sends the input that it was created with, and ends its watch when it stops', () => {
  const [{ logic, pending }, input] = [setUp(), { n: 1 }];
  const actor = createActor(logic, { input } as never);
  input.n = 2;
  actor.start().stop();
  expect([pending.execute[0]!.request.start, pending.watch[0]!.options.signal.aborted]).toEqual([
    { input: { n: 1 } },
    true,
  ]);
});

it('a result without a state has no snapshot, and gives the time of the cluster', async () => {
  const { logic, respond, clock } = setUp();
  const result = logic.execute({ type: 'a' }, { id: 'i' });
  await respond('execute', { at: 999, outcomes: [] });
  expect(await result).toEqual({ snapshot: undefined, handled: false });
  const [snapshot] = await Promise.all([logic.read(), respond('query', undefined)]);
  expect([snapshot.context, snapshot.can({ type: 'late' })]).toEqual([{ n: 0 }, false]);
  clock.advance(1);
  expect(snapshot.can({ type: 'late' })).toBe(true);
});

it('an unknown state is an error, except for a client that is tolerant or has no chart', () => {
  const state = viewOf(1, { value: 'new' }).snapshot as never;
  expect(() => setUp().logic.resolve(state)).toThrow('does not have');
  const tolerated = setUp({ isTolerant: true }).logic.resolve(state);
  expect([tolerated.value, tolerated.can({ type: 'late' }), tolerated.hasTag('a')]).toEqual([
    'new',
    false,
    false,
  ]);
  const access = new MachineAccess(
    { version: 1 } as never,
    new Map([['m', { hosted: { name: 'm' } }]]),
    () => [],
  );
  const chartless = access.actor(setUp().connection, 'm', 'k', false);
  expect(() => chartless.resolve(state).hasTag('a')).toThrow('need the statechart');
  expect(createActor(chartless, { input: {} }).getSnapshot().context).toEqual({});
});

it('an actor batches two waiting events, sends again later, and ends when idle', async () => {
  const { follow, respond, show } = setUp();
  const [{ actor }, event] = [follow(), { type: 'a' }];
  for (let n = 0; n < 3; n++) actor.send(event);
  expect([await respond('execute', {}), await respond('execute', {})]).toMatchObject([
    { event },
    { events: [event, event] },
  ]);
  actor.send(event);
  expect(await respond('execute', {})).toMatchObject({ event });
  await show(viewOf(1, { status: 'done' }));
  expect(actor.getSnapshot()).toMatchObject({ status: 'done', error: undefined });
});

it('a list pauses between slices of previews, and not for current states', async () => {
  const { connection, respond, clock, settle } = setUp();
  const newer = replicate({ m }, { version: 2 });
  const instances = [1, 1, 1, 2, 2].map((release, n) => {
    const stall = vi.fn().mockImplementationOnce(() => clock.stall(5));
    return {
      address: `m/${n}`,
      release,
      snapshot: Object.defineProperty({ ...viewOf(1).snapshot }, 'output', {
        get: stall,
        enumerable: true,
      }),
    };
  });
  const page = newer.list(connection);
  await respond('query', { shards, instances });
  await settle();
  expect([(await page).instances.length, clock.scheduled]).toEqual([5, 1]);
});
