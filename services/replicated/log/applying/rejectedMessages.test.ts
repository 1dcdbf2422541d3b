import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine, enqueueActions } from 'xstate';
import { createTestCluster } from '../../../../testing/cluster/createTestCluster.js';
import {
  burn,
  SimulatedInterrupter,
} from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { slow } from '../../../../testSupport/sampling.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import type { Instances } from '../../instances.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { bytesPerCharacter } from '../../model/state/instanceBytes.js';
import { messageLimits } from '../../model/state/outbox.js';
import { interrupterOption, replicate } from '../../replicate.js';
import { type InstanceOptions, instance } from '../../step/messages/instanceLogic.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { emptyStore } from '../../testSupport/stores.fixture.js';
import { keptLengthsMax } from '../legacy/level9Messages.js';
import {
  dropShards,
  exportShards,
  importShards,
  prerequisiteOf,
} from '../sharding/shardTransfer.js';

const ann = { machine: 'seller', key: 'ann' };
const shards = { first: 0, last: 255 };
const range = (length: number) => Array.from({ length }, (_, n) => n);

function setUp(level?: number) {
  const bugs = { report: true, guard: false, credit: (_n: number) => false };
  const book: any = assign(({ context, event }: any) => {
    if (bugs.credit(event.n)) throw new Error('no fee');
    return { credits: [...context.credits, event.n] };
  });
  const report: any = assign(() => {
    if (bugs.report) throw new Error('no report');
    return {};
  });
  const seller = createMachine({
    context: { credits: [] },
    initial: 'open',
    states: {
      open: {
        on: {
          credit: { actions: book },
          report: 'reporting',
          rest: 'away',
          travel: 'packing',
          end: 'ended',
        },
      },
      reporting: { after: { 1: { target: 'open', actions: report } } },
      packing: { after: { 1: { target: 'away', actions: report } } },
      away: { on: { return: 'open' } },
      ended: { type: 'final' },
    },
  });
  const actions: any = enqueueActions(({ enqueue, event }: any) => {
    for (const n of event.credits)
      enqueue(sendToInstance('seller', event.to, { type: 'credit', n }, { droppable: n < 0 }));
  });
  const takeBack: any = assign(({ context, event }: any) => ({
    returned: [...context.returned, event.event.n],
  }));
  const dealWith = (on: object) =>
    createMachine({
      context: { returned: [] },
      initial: 'open',
      states: {
        open: { on: { pay: { actions }, close: { target: 'ended', actions }, ...on } },
        ended: { type: 'final' },
      },
    });
  const picky = dealWith({
    '@undelivered': {
      guard: ({ event }: any) => (bugs.guard ? event.evnet : event.event).n % 2 === 1,
      actions: takeBack,
    },
  });
  const reports: any[] = [];
  const interruption: object = { [interrupterOption]: () => new SimulatedInterrupter() };
  const machines = replicate(
    { seller, plain: dealWith({}), picky, wild: dealWith({ '*': {} }) },
    {
      create: { seller: true, plain: true, picky: true, wild: true },
      onActionError: (error) => reports.push(error),
      ...interruption,
    },
  );
  let instances!: Instances;
  const observed = new Proxy(machines, {
    apply: (target, _, args) => (instances = Reflect.apply(target, undefined, args)),
  });
  const stateMachine = level ? atLevel(level, observed) : observed;
  const cluster = createTestCluster({ servers: 1, stateMachine });
  onTestFinished(() => cluster.stop());
  const drops: Record<string, number> = {};
  cluster.events$.subscribe((event) => {
    if (event.type === 'messagesDropped')
      drops[event.reason] = (drops[event.reason] ?? 0) + event.count;
  });
  const logic = (name: string, key = 'ann'): any => machines.actor(cluster, name as never, key);
  const send = async (name: string, type: string, credits: number[] = [], to = 'ann') => {
    await cluster.settled(logic(name).execute({ type, credits, to }, { rejectUnhandled: false }));
    await cluster.advance(1_000);
  };
  const admin = (method: string, request: object = ann): Promise<any> =>
    cluster.settled((actorAdmin(cluster) as any)[method](request));
  const contextOf = async (name: string) =>
    (await cluster.settled<any>(logic(name).read())).context;
  const [server, store] = [() => instances, () => instances[attachSearch]().store];
  return { bugs, cluster, reports, drops, logic, send, admin, contextOf, machines, server, store };
}

function setLimit(name: keyof typeof messageLimits, value: number) {
  const before = { ...messageLimits };
  Object.assign(messageLimits, { [name]: value });
  onTestFinished(() => void Object.assign(messageLimits, before));
}

function setLevel9Limit(queues: keyof typeof keptLengthsMax, scope: string, value: number) {
  const before = { ...keptLengthsMax[queues] };
  Object.assign(keptLengthsMax[queues], { [scope]: value });
  onTestFinished(() => void Object.assign(keptLengthsMax[queues], before));
}

const senders: [string, string, number[], number[]][] = [
  ['plain', 'pay', [0, 1, 2, 3], []],
  ['plain', 'close', [0, 1, 2, 3], []],
  ['wild', 'pay', [0, 1, 2, 3], []],
  ['picky', 'pay', [0, 2], [1, 3]],
  ['picky', 'close', [0, 1, 2, 3], []],
];

describe('a failed receiver', () => {
  it.each(senders)('keeps what %s does not take back after %s', async (name, type, kept, back) => {
    const { bugs, send, admin, contextOf, reports, drops } = setUp();
    await send('seller', 'report');
    await send(name, type, range(4));
    expect((await admin('describe')).messages).toHaveLength(kept.length);
    bugs.report = false;
    await admin('retry');
    expect((await contextOf('seller')).credits).toEqual(kept);
    expect([(await contextOf(name)).returned, reports, drops]).toEqual([back, [], {}]);
  });

  it('keeps more than the inbox of a paused instance takes', async () => {
    const { bugs, send, admin, contextOf } = setUp();
    setLimit('inboxLengthMax', 200);
    await send('seller', 'report');
    await send('plain', 'pay', range(5));
    expect((await admin('describe')).messages).toHaveLength(5);
    bugs.report = false;
    await admin('retry');
    expect((await contextOf('seller')).credits).toEqual(range(5));
  });

  it.each(['instance', 'group'])(
    'drops and counts the messages beyond the limit of its %s at feature level 9',
    async (limit) => {
      const { bugs, send, admin, contextOf, drops } = setUp(9);
      setLevel9Limit('inboxes', limit, 200);
      await send('seller', 'report');
      await send('plain', 'pay', range(5));
      bugs.report = false;
      await admin('retry');
      expect([(await contextOf('seller')).credits, drops]).toEqual([[0, 1], { failed: 3 }]);
    },
  );

  it('makes dead letters of the kept messages that it ignores after the repair', async () => {
    const { bugs, send, admin, contextOf } = setUp();
    await send('seller', 'travel');
    await send('plain', 'close', range(3));
    bugs.report = false;
    await admin('retry');
    await send('seller', 'return');
    await admin('retry', { ...ann, messages: true });
    expect((await contextOf('seller')).credits).toEqual(range(3));
  });

  it.each([
    ['retry', 'still failed', [0], 0],
    ['forget', 'still failed', [0], 0],
    ['retry', 'repaired', [], 1],
    ['retry', 'failed anew', [], 1],
  ])(
    'after the %s of a sender that threw at the bounce is %s',
    async (how, state, credits, dead) => {
      const { bugs, send, admin, contextOf } = setUp();
      const repair = async () => {
        bugs.report = false;
        await admin('retry');
        bugs.report = true;
      };
      await send('seller', 'report');
      bugs.guard = true;
      await send('picky', 'pay', [0]);
      bugs.guard = false;
      if (state !== 'still failed') await repair();
      if (state === 'failed anew') await send('seller', 'report');
      await admin(how, { ...ann, machine: 'picky' });
      await repair();
      expect((await contextOf('seller')).credits).toEqual(credits);
      expect((await admin('deadLetters')).count).toBe(dead);
    },
  );

  it('gets its inbox and then its dead letters from one retry', async () => {
    const { bugs, send, logic, cluster } = setUp();
    bugs.credit = () => true;
    await send('plain', 'pay', [0]);
    await send('seller', 'report');
    await send('plain', 'pay', [1]);
    Object.assign(bugs, { report: false, credit: () => false });
    const { snapshot } = await cluster.settled<any>(logic('seller').retry({ messages: true }));
    expect(snapshot.context.credits).toEqual([1, 0]);
  });
});

describe('an operator’s event with `create: false`', () => {
  const request = { ...ann, event: { type: 'end' }, id: 'once', create: false };

  it.each([9, 10])('creates no instance at feature level %i', async (level) => {
    const { admin } = setUp(level);
    for (const dryRun of [true, false])
      expect((await admin('send', { ...request, dryRun })).instances).toMatchObject([
        { outcome: 'skipped', reason: 'it does not exist' },
      ]);
    expect(await admin('describe')).toBeNull();
  });

  it('is known as a repetition after it has ended its instance', async () => {
    const { admin, send } = setUp();
    await send('seller', 'credit');
    expect((await admin('send', request)).instances).toMatchObject([{ outcome: 'done' }]);
    expect((await admin('send', request)).instances).toMatchObject([
      { outcome: 'skipped', reason: 'it has seen this id before' },
    ]);
  });

  it('creates no instance under an id that a forgotten one has ignored', async () => {
    const { admin, cluster, logic } = setUp();
    const [event, id] = [{ type: 'end' }, 'once'];
    await cluster.settled(logic('seller').execute({ type: 'rest' }));
    await cluster.settled(logic('seller').execute(event, { id, rejectUnhandled: false }));
    await admin('forget');
    await admin('send', request);
    expect(await admin('describe')).toBeNull();
  });
});

describe('a receiver that throws', () => {
  async function withDeadLetters(count: number, sender = 'plain', type = 'pay', level?: number) {
    const world = setUp(level);
    world.bugs.credit = () => true;
    await world.send('seller', 'hello');
    await world.send(sender, type, range(count));
    world.bugs.credit = () => false;
    return world;
  }

  async function withDropsAndDeadLetters() {
    const world = await withDeadLetters(2);
    world.bugs.credit = () => true;
    await world.send('plain', 'pay', [-1, -2, -3]);
    return world;
  }

  it.each(senders)('keeps what %s does not take back after %s', async (name, type, kept, back) => {
    const { admin, contextOf, drops } = await withDeadLetters(4, name, type);
    expect(await admin('deadLetters')).toMatchObject({
      count: kept.length,
      messages: kept.map((n) => ({ from: { machine: name }, event: { n }, error: 'no fee' })),
    });
    expect((await admin('retry')).instances).toMatchObject([{ outcome: 'skipped' }]);
    for (const outcome of ['done', 'skipped'])
      expect((await admin('retry', { ...ann, messages: true })).instances[0].outcome).toBe(outcome);
    expect((await contextOf('seller')).credits).toEqual(kept);
    expect([(await contextOf(name)).returned, drops]).toEqual([back, {}]);
  });

  it('tries each dead letter once in a retry that takes several entries', async () => {
    const { bugs, admin, contextOf } = await withDeadLetters(9);
    setLimit('deliveredPerEntryMax', 2);
    bugs.credit = (n) => n % 3 === 0;
    expect((await admin('retry', { ...ann, messages: true })).instances).toMatchObject([
      { outcome: 'rejected', reason: 'it still has 3 of its dead letters: no fee' },
    ]);
    expect((await contextOf('seller')).credits).toEqual([1, 2, 4, 5, 7, 8]);
    expect((await admin('deadLetters')).messages.map((it: any) => it.event.n)).toEqual([0, 3, 6]);
  });

  it('keeps a dead letter that its present state ignores', async () => {
    const { admin, send } = await withDeadLetters(1);
    await send('seller', 'rest');
    await admin('retry', { ...ann, messages: true });
    expect((await admin('deadLetters')).messages).toMatchObject([
      { error: 'no transition takes it' },
    ]);
  });

  it('is listed and repaired in pages, even if it was never created', async () => {
    const { bugs, admin, send, drops } = await withDeadLetters(1);
    bugs.credit = () => true;
    for (const key of ['abe', 'bob', 'cy']) await send('plain', 'pay', [7], key);
    bugs.credit = () => false;
    await send('plain', 'pay', [7], 'bea');
    const { instances } = await admin('list', { deadLetters: true });
    expect(instances.map((it: any) => [it.key, it.deadLetters, it.isMissing])).toEqual([
      ['abe', 1, true],
      ['ann', 1, undefined],
      ['bob', 1, true],
      ['cy', 1, true],
    ]);
    await admin('discard', { ...ann, key: 'cy' });
    const request = { where: { machine: 'seller' }, messages: true, limit: 2 };
    const first = await admin('retry', request);
    const rest = await admin('retry', { ...request, cursor: first.cursor });
    expect([...first.instances, ...rest.instances]).toMatchObject(
      ['abe', 'ann', 'bob'].map((key) => ({ key, outcome: 'done', value: 'open' })),
    );
    expect([await admin('list', { deadLetters: true }), drops]).toEqual([
      { instances: [] },
      { discarded: 1 },
    ]);
  });

  it.each(['instance', 'group'])(
    'drops and counts the messages beyond the limit of its %s at feature level 9',
    async (limit) => {
      setLevel9Limit('deadLetters', limit, 500);
      const { admin, drops } = await withDeadLetters(5, 'plain', 'pay', 9);
      expect([(await admin('deadLetters')).count, drops]).toEqual([2, { threw: 3 }]);
    },
  );

  async function withLaterDeadLetter(level?: number) {
    const world = await withDeadLetters(2, 'plain', 'pay', level);
    const { until } = await world.admin('deadLetters');
    world.bugs.credit = () => true;
    await world.send('plain', 'pay', [7]);
    const kept = async () =>
      (await world.admin('deadLetters')).messages.map((it: any) => it.event.n);
    return { ...world, seen: { ...ann, until }, kept };
  }

  it('keeps the dead letters that came after the `until` of a discard', async () => {
    const { admin, seen, kept, drops } = await withLaterDeadLetter();
    for (const outcome of ['done', 'skipped'])
      expect((await admin('discard', seen)).instances).toMatchObject([{ outcome }]);
    expect([await kept(), drops]).toEqual([[7], { discarded: 2 }]);
  });

  it('refuses a discard with `until` at feature level 9', async () => {
    const { admin, seen, kept } = await withLaterDeadLetter(9);
    expect((await admin('discard', seen)).instances).toMatchObject([
      { outcome: 'rejected', reason: expect.stringContaining('needs feature level 10') },
    ]);
    expect(await kept()).toEqual([0, 1, 7]);
  });

  it.each([9, 10])('keeps the order in a retry with `until`, at level %i', async (level) => {
    const { admin, bugs, seen, kept, contextOf } = await withLaterDeadLetter(level);
    bugs.credit = (n) => n !== 0;
    const retry = async (request: object) =>
      (await admin('retry', { ...request, messages: true })).instances;
    expect(await retry(seen)).toMatchObject([{ reason: expect.stringContaining('have changed') }]);
    expect(await kept()).toEqual([0, 1, 7]);
    await retry({ ...seen, until: (await admin('deadLetters')).until });
    expect([(await contextOf('seller')).credits, await kept()]).toEqual([[0], [1, 7]]);
  });

  it('is not resumed by a retry with `until`', async () => {
    const { admin, bugs, send, seen } = await withLaterDeadLetter();
    await send('seller', 'report');
    bugs.report = false;
    const { until } = await admin('deadLetters');
    expect((await admin('retry', { ...seen, until, messages: true })).instances).toMatchObject([
      { outcome: 'skipped', reason: 'it has failed' },
    ]);
  });

  it.each([
    ['discard', { ...ann, until: '1' }, 'must come from deadLetters'],
    ['discard', { where: { machine: 'seller' }, until: 1 }, 'cannot be combined'],
    ['discard', { ...ann, until: 1, dryRun: true }, 'cannot be combined'],
    ['retry', { ...ann, until: 1 }, 'needs messages'],
  ])('refuses %s with %j', async (method, request, problem) => {
    await expect(setUp().admin(method, request)).rejects.toThrow(problem);
  });

  it.each(['discard', 'forget'])('loses its dead letters by %s', async (method) => {
    const { admin, drops } = await withDeadLetters(2);
    await admin(method);
    expect([(await admin('deadLetters')).count, drops]).toEqual([0, { discarded: 2 }]);
  });

  it('has its dead letters after a snapshot, which also has the counts of drops', async () => {
    const { machines, server, store } = await withDropsAndDeadLetters();
    const twin = machines('s2') as unknown as Instances;
    twin.restore(server().snapshot());
    const { outbox, droppedMessages } = twin[attachSearch]().store;
    expect([outbox.deadLetters.count, droppedMessages]).toEqual([2, { droppable: 3 }]);
    expect(outbox.messages()).toEqual(store().outbox.messages());
  });

  it('takes its dead letters along in a move, and leaves the counts of drops', async () => {
    const [source, target] = [(await withDropsAndDeadLetters()).store(), emptyStore()];
    const letters = source.outbox.messages();
    const { piece } = exportShards(source, 0, { shards, from: undefined, bytesMax: 1e9 });
    importShards(target, piece, 0);
    dropShards(source, shards);
    expect(target.outbox.deadLetters.of('seller/ann')).toEqual(letters);
    expect([source, target].map((it) => [it.outbox.deadLetters.count, it.droppedMessages])).toEqual(
      [
        [0, { droppable: 3 }],
        [2, undefined],
      ],
    );
  });

  it.each([
    [9, true],
    [10, false],
  ])('asks a group of level %i before a move (refused: %s)', async (level, isRefused) => {
    const prerequisite = prerequisiteOf((await withDeadLetters(1)).store())!;
    const { cluster, send } = setUp(level);
    await send('seller', 'hello');
    const result = cluster.settled(cluster.execute(prerequisite.command as never));
    expect(
      await result.then(
        () => false,
        (error) => prerequisite.isUnmet(error),
      ),
    ).toBe(isRefused);
  });

  it('loses its dead letters by an erasure only if it does not exist', async () => {
    const { bugs, send, cluster, store, drops } = await withDeadLetters(1);
    bugs.credit = () => true;
    await send('plain', 'pay', [1, 2], 'bob');
    for (const key of ['ann', 'bob'])
      await cluster.settled(cluster.execute({ duty: 'erase', machine: 'seller', key } as never));
    await cluster.advance(1_000);
    expect([store().outbox.deadLetters.receivers(), drops]).toEqual([
      ['seller/ann'],
      { discarded: 2 },
    ]);
  });

  it('keeps its dead letters beyond its expiry, until it is forgotten', async () => {
    const { admin, drops, send, cluster } = await withDeadLetters(2);
    await send('seller', 'end');
    await cluster.advance(3_700_000);
    await send('plain', 'pay', [2]);
    expect((await admin('list', { deadLetters: true })).instances).toMatchObject([
      { ...ann, deadLetters: 3, isMissing: true },
    ]);
    await admin('retry', { ...ann, messages: true });
    expect([(await admin('deadLetters')).count, drops]).toEqual([3, {}]);
    await admin('forget');
    expect([(await admin('deadLetters')).count, drops]).toEqual([0, { discarded: 3 }]);
  });

  describe.each([
    ['has never existed', 'bob', 0],
    ['has expired', 'ann', 3_700_000],
    ['has expired, and its key too', 'ann', 8 * 86_400_000],
  ])('that %s', (_, key, ms) => {
    it.each([
      { machine: 'seller', key },
      { where: { machine: 'seller', prefix: key } },
      { where: { machine: 'seller', prefix: key, deadLetters: true } },
    ])('loses its dead letters by forget(%j)', slow, async (request) => {
      const { admin, bugs, drops, send, cluster, store } = await withDeadLetters(2);
      bugs.credit = () => true;
      await send('plain', 'pay', [1, 2], 'bob');
      await send('seller', 'end');
      await cluster.advance(ms);
      const { instances: planned } = await admin('forget', { ...request, dryRun: true });
      expect([planned, drops]).toMatchObject([[{ key, outcome: 'planned' }], {}]);
      expect((await admin('forget', request)).instances).toMatchObject([{ key, outcome: 'done' }]);
      await cluster.advance(1_000);
      const { outbox, receipts } = store();
      expect([outbox.deadLetters.of(`seller/${key}`), drops]).toEqual([[], { discarded: 2 }]);
      expect(receipts.isKeyUsed(`seller/${key}`)).toBe(false);
    });
  });

  it('is skipped by an operator’s forget at feature level 9 if it does not exist', async () => {
    const { admin, bugs, send } = await withDeadLetters(1, 'plain', 'pay', 9);
    const bob = { machine: 'seller', key: 'bob' };
    bugs.credit = () => true;
    await send('plain', 'pay', [1, 2], 'bob');
    const { instances } = await admin('forget', bob);
    expect(instances).toEqual([{ ...bob, outcome: 'skipped', reason: 'it does not exist' }]);
    expect((await admin('deadLetters', bob)).count).toBe(2);
  });

  it('loses its dead letters with its expiry at feature level 9', async () => {
    const { admin, drops, send, cluster } = await withDeadLetters(2, 'plain', 'pay', 9);
    await send('seller', 'end');
    await send('picky', 'pay', range(3));
    await cluster.advance(3_700_000);
    expect([(await admin('deadLetters')).count, drops]).toEqual([0, { expired: 2, final: 2 }]);
  });
});

describe.each([
  ['ignores', 'rest', 'no transition takes it'],
  ['has ended before', 'end', 'its receiver has ended'],
])('a receiver that %s a message', (_, cause, error) => {
  it.each(senders)('keeps what %s does not take back after %s', async (name, type, kept, back) => {
    const { send, admin, contextOf, drops } = setUp();
    await send('seller', cause);
    await send(name, type, range(4));
    expect((await admin('deadLetters')).messages).toMatchObject(
      kept.map((n) => ({ event: { n }, error })),
    );
    expect([(await contextOf(name)).returned, drops]).toEqual([back, {}]);
  });
});

it.each(['rest', 'end', 'report'])(
  'drops and counts a droppable message after %s',
  async (type) => {
    const { send, store, drops, reports } = setUp();
    await send('seller', type);
    await send('plain', 'pay', [-2]);
    await send('picky', 'pay', [-2]);
    await send('picky', 'close', [-2]);
    expect([store().outbox.messages(), drops, reports]).toEqual([[], { droppable: 3 }, []]);
  },
);

it('refuses the calls that send messages once dead letters have filled the memory', async () => {
  const { send, admin, server, store, drops } = setUp();
  await send('seller', 'rest');
  await send('plain', 'pay', range(200));
  Object.assign(server(), { memory: { usedBytes: 100_000, leastFreeBytes: -1, groupCountMax: 1 } });
  await expect(send('plain', 'pay', [0])).rejects.toMatchObject({ reason: 'overloaded' });
  expect([store().outbox.deadLetters.count, drops]).toEqual([200, {}]);
  await admin('discard', { where: { machine: 'seller' } });
  await send('plain', 'pay', [0]);
  expect([store().outbox.deadLetters.count, drops]).toEqual([1, { discarded: 200 }]);
});

it('keeps a message whose step times out as a dead letter, and the next in the inbox', async () => {
  const { bugs, send, admin, contextOf } = setUp();
  bugs.credit = (n) => {
    burn(n === 1 ? 1e12 : 0);
    return false;
  };
  await send('plain', 'pay', range(3));
  expect(await admin('describe')).toMatchObject({ condition: 'failed', deadLetters: 1 });
  await admin('retry');
  expect((await contextOf('seller')).credits).toEqual([0, 2]);
  bugs.credit = () => false;
  await admin('retry', { ...ann, messages: true });
  expect((await contextOf('seller')).credits).toEqual([0, 2, 1]);
});

it.each([
  ['inboxes', 8, 'report', 'failed'],
  ['deadLetters', 16, 'hello', 'threw'],
] as const)(
  'level 9 stops adding to %s at 1/%i of the memory',
  async (queues, divisor, type, reason) => {
    const { bugs, send, server, store, drops } = setUp(9);
    bugs.credit = () => true;
    await send('seller', type);
    await send('plain', 'pay', range(10));
    const keptBytes = bytesPerCharacter * store().outbox[queues].length;
    const memory = { usedBytes: 0, leastFreeBytes: divisor * (keptBytes + 1), groupCountMax: 1 };
    Object.assign(server(), { memory });
    await send('plain', 'pay', range(3));
    expect([store().outbox[queues].count, drops]).toEqual([11, { [reason]: 2 }]);
  },
);

it.each(['report', 'hello'])(
  'keeps and counts nothing at feature level 8, after %s',
  async (type) => {
    const { bugs, send, store, contextOf } = setUp(8);
    bugs.credit = () => true;
    await send('seller', type);
    await send('picky', 'pay', range(4));
    expect((await contextOf('picky')).returned).toEqual([1, 3]);
    expect([store().outbox.messages(), store().droppedMessages]).toEqual([[], undefined]);
  },
);

it("prints nothing for a cancellation that crosses its child's end", async () => {
  const print = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => print.mockRestore());
  const entry = sendToInstance('parent', 'p', { type: 'leave' });
  const child = createMachine({ initial: 'end', states: { end: { type: 'final', entry } } });
  const waiting = { invoke: { src: instance('child') }, on: { leave: 'end' } };
  const parent = createMachine({ initial: 'waiting', states: { waiting, end: { type: 'final' } } });
  const machines = replicate({ parent, child });
  const cluster = createTestCluster({ servers: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const reasons: string[] = [];
  cluster.events$.subscribe(
    (event) => event.type === 'messagesDropped' && reasons.push(event.reason),
  );
  await cluster.settled(machines.actor(cluster, 'parent', 'p').start());
  await cluster.advance(1_000);
  expect([reasons, print.mock.calls]).toEqual([['lateOutput'], []]);
});

describe('a late output', () => {
  /** The parent leaves the invoking state just as its child ends with the output `c1`. */
  async function cross(on: object, options?: InstanceOptions) {
    const entry = sendToInstance('parent', 'p', { type: 'leave' });
    const states = { end: { type: 'final', entry } } as const;
    const child = createMachine({ initial: 'end', states, output: 'c1' } as never);
    const waiting = { invoke: { src: instance('child', 'c', options) }, on: { leave: 'left' } };
    const parent = createMachine({
      initial: 'waiting',
      states: { waiting, left: { on }, ready: { on: { '@lateOutput': 'told' } }, told: {} },
      on: { prepare: '.ready' },
    } as never);
    const machines = replicate({ parent, child });
    const cluster = createTestCluster({ servers: 1, stateMachine: machines });
    onTestFinished(() => cluster.stop());
    const logic: any = machines.actor(cluster, 'parent', 'p');
    await cluster.settled(logic.start());
    await cluster.advance(1_000);
    const target = { machine: 'parent', key: 'p' };
    const kept = async () =>
      (await cluster.settled(actorAdmin(cluster).deadLetters(target))).messages;
    const value = async () => (await cluster.settled<any>(logic.read())).value;
    return { cluster, logic, kept, value };
  }

  it('is kept until the parent can take it, and is no `@undelivered`', async () => {
    const { cluster, logic, kept, value } = await cross({ '@undelivered': 'told' });
    const event = { type: '@lateOutput', machine: 'child', key: 'c', output: 'c1' };
    expect([await value(), await kept()]).toMatchObject(['left', [{ event }]]);
    await cluster.settled(logic.execute({ type: 'prepare' }));
    await cluster.settled(logic.retry({ messages: true }));
    expect([await value(), await kept()]).toEqual(['told', []]);
  });

  it.each([
    [{ '@lateOutput': 'told' }, 'told'],
    [{}, 'left'],
  ])('that is droppable is offered to %j, and not kept', async (on, expected) => {
    const { kept, value } = await cross(on, { droppable: true });
    expect([await value(), await kept()]).toEqual([expected, []]);
  });

  it('is kept if the parent throws at it, and ignores it after the repair', async () => {
    let isBroken = true;
    const guard = () => isBroken && JSON.parse('');
    const { cluster, logic, kept } = await cross({ '@lateOutput': { guard } });
    expect(await kept()).toEqual([]);
    isBroken = false;
    await cluster.settled(logic.retry());
    await cluster.advance(1_000);
    expect(await kept()).toMatchObject([{ event: { output: 'c1' } }]);
  });
});
