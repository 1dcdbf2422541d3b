import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  assign,
  createActor,
  createMachine,
  emit,
  enqueueActions,
  fromCallback,
  fromObservable,
  fromPromise,
  fromTransition,
  raise,
  sendParent,
  sendTo,
  spawnChild,
  stopChild,
} from 'xstate';
import { createTestCluster } from '../../../../testing/cluster/createTestCluster.js';
import {
  type LimitOverrides,
  overrideLimits,
} from '../../../../testSupport/actorProbes/limitOverrides.js';
import { slow } from '../../../../testSupport/sampling.js';
import { withClusterTime } from '../../client/clusterTime.js';
import { pack } from '../../model/packing/pack.js';
import { withActors } from '../../model/packing/packExtensions.js';
import {
  describeEvent,
  packedChildrenOf,
  resolveSnapshot,
  withChildViews,
} from '../../model/packing/packedState.js';
import { type Delivery, unpackActivityInput } from '../../model/stepResult.js';
import { replicate } from '../../replicate.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { activity } from '../activity.js';
import { instance as childInstance } from '../messages/instanceLogic.js';
import { reply } from '../messages/reply.js';
import { sendToInstance } from '../messages/sendToInstance.js';
import { withActivityActors } from './actorSystem.js';
import { HostedMachine } from './hostedMachine.js';
import { stepDraft } from './instanceDraft.js';
import { LazySteps } from './lazySteps.js';

const machineOf = (config: object, actors: object = {}) =>
  createMachine(config as never, { actors } as never);
const instanceOf = (config: object, actors?: object, level?: number) =>
  new DraftedInstance(versionCodeOf(machineOf(config, actors)), level);
const go = { type: 'go' };

it('children, with their timers and activities, survive the loss of the leader', slow, async () => {
  let chargeCount = 0;
  const charge = fromPromise(async () => ++chargeCount);
  const parcel = machineOf(
    {
      context: ({ input }: any) => input,
      initial: 'packing',
      states: {
        packing: { after: { 5000: 'charging' } },
        charging: {
          invoke: { src: 'charge', onDone: 'there' },
          exit: sendParent({ type: 'paid' }),
        },
        there: { type: 'final' },
      },
      output: ({ context }: any) => context.sku,
    },
    { charge },
  );
  const onDone = { target: 'over', actions: assign({ sku: ({ event }: any) => event.output }) };
  const shipping = {
    invoke: { id: 'parcel', src: 'parcel', input: { sku: 'tea' }, onDone },
    on: { paid: { actions: assign({ isPaid: true }) } },
  };
  const order = machineOf({ initial: 'shipping', states: { shipping, over: {} } }, { parcel });
  const machines = replicate({ order }, { effects: 'leader' });
  const cluster = createTestCluster({ seed: 1, stateMachine: machines });
  const logic = machines.actor(cluster, 'order', '7');
  const { snapshot } = await cluster.settled(logic.start());
  expect(snapshot.children['parcel']!.getSnapshot().matches('packing')).toBe(true);
  cluster.crash(cluster.leader()!);
  await cluster.advance(10_000);
  expect((await cluster.settled(logic.read())).context).toEqual({ sku: 'tea', isPaid: true });
  expect(chargeCount).toBe(1);
});

describe('a step is refused if', () => {
  const echo = machineOf({ on: { go: { actions: sendParent(go) } } });
  const nesting: Record<string, unknown> = {};
  nesting['self'] = machineOf({ entry: spawnChild('self', { id: 'inner' }) }, nesting);
  const stranger = createActor(echo);
  const keeping = machineOf({ context: () => ({ run: () => 1 }) });
  const many = enqueueActions(({ enqueue }: any) => {
    for (let n = 0; n <= 1_000; n++) enqueue.spawnChild('echo', { id: `${n}` });
  });

  it.each<[string, unknown, string]>([
    ['actors send each other events forever', sendTo('echo', go), 'more than 10000 events'],
    ['children nest forever', spawnChild('self', { id: 'c' }), 'nested more than 64 deep'],
    ['it spawns too many children', many, 'more than 1000 children'],
    ['it sends to a foreign actor', sendTo(stranger, go), 'not an actor of this instance'],
    [
      'a context of a child is not data',
      spawnChild('keeping', { id: 'c' }),
      'child c: context.run',
    ],
    [
      'it spawns logic that has no name',
      assign(({ spawn }: any) => ({ ref: spawn(machineOf({})) })),
      'list it in setup({ actors })',
    ],
    [
      'it emits a reference',
      emit(({ self }) => ({ type: 'here', self })),
      'an actor reference cannot leave its instance',
    ],
  ])('%s, and the next step works', slow, (_, actions, message) => {
    const on = { go: { actions }, count: { actions: assign({ n: 1 }) } };
    const actors = { echo, keeping, ...nesting };
    const instance = instanceOf({ invoke: { id: 'echo', src: 'echo' }, on }, actors);
    expect(() => instance.send(go)).toThrow(message);
    expect(instance.send({ type: 'count' }).state.context).toEqual({ n: 1 });
  });

  it.each([
    ['a plain function', enqueueActions(({ enqueue }) => enqueue(() => {}))],
    ['a promise', assign(({ spawn }: any) => ({ ref: spawn('work') }))],
  ])('it runs %s without the effects option, even in a child with onError', (_, entry) => {
    const child = machineOf({ entry }, { work: fromPromise(async () => 1) });
    const machine = machineOf({ invoke: { src: child, onError: {} } });
    const hosted = new HostedMachine({ name: 'm', machine, input: () => ({}), traps: true });
    expect(() => hosted.begin('k', { at: 0, seed: 0 })).toThrow("effects: 'leader'");
  });
});

describe('the state of an instance', () => {
  it('gives children without an id one that is never used again, and drops ended children', () => {
    const spawn = assign(({ spawn }: any) => ({ ref: spawn('child') }));
    const stop = [stopChild(({ context }: any) => context.ref), assign({ ref: null })];
    const on = { go: { actions: spawn }, stop: { actions: stop } };
    const instance = instanceOf({ on }, { child: machineOf({}) });
    const ids = [1, 2].map(() => {
      instance.send(go);
      const { id } = instance.snapshot.context.ref;
      expect(instance.send({ type: 'stop' }).state.actors).toBeUndefined();
      return id;
    });
    expect(ids).toEqual(['x:1', 'x:2']);
  });

  it('keeps an error with its class, data and cause', () => {
    const cause = Object.assign(new Error('inner'), { status: 409, socket: new WeakMap() });
    const actions = assign({ error: () => new TypeError('outer', { cause }) });
    const instance = instanceOf({ on: { go: { actions } } });
    instance.send(go);
    const { error } = instance.snapshot.context;
    expect(error).toBeInstanceOf(TypeError);
    expect([error.message, error.cause.message, error.cause.status]).toEqual([
      'outer',
      'inner',
      409,
    ]);
  });

  it('continues an activity that began under rules 2', () => {
    const invoke = { src: activity(async () => 1), onDone: '.over' };
    const config = { initial: 'busy', states: { busy: {}, over: {} }, invoke };
    const instance = instanceOf({ ...config, on: { go: { actions: assign({ n: 1 }) } } }, {}, 2);
    const { number } = instance.stored.activities[0]!;
    instance.rules = 4;
    expect(instance.send(go).activities).toMatchObject([{ number, actor: 1 }]);
    expect(instance.report(instance.stored.activities[0]!, 'done').state.value).toBe('over');
  });
});

it.each([2, 4])('under rules %i, a step tells whether a transition took the event', (level) => {
  const on = { quiet: {}, guarded: { guard: () => false }, go: { actions: assign({ n: 1 }) } };
  const instance = instanceOf({ on }, {}, level);
  const types = ['quiet', 'guarded', 'go', 'unknown'];
  expect(types.map((type) => instance.send({ type }).handled)).toEqual([true, false, true, false]);
});

it('what plain actions and activities send through references becomes a delivery', () => {
  const sent: Delivery[] = [];
  const send = (delivery: Delivery) => sent.push(delivery);
  const instance = instanceOf(
    {
      context: ({ spawn }: any) => ({ ref: spawn('child') }),
      invoke: { src: fromCallback(() => {}), input: ({ self }: any) => ({ parent: self }) },
      entry: ({ context }: any) => context.ref.send(go),
    },
    { child: machineOf({ on: { go: { actions: assign({ n: 1 }) } } }) },
  );
  const { effects, activities } = instance.draft;
  for (const effect of effects) effect(send);
  (unpackActivityInput(activities[0]!.input, send) as any).parent.send(go);
  expect(sent).toEqual([{ event: go, to: 1 }, { event: go }]);
  instance.deliver(sent[0]!);
  expect(instance.snapshot.context.ref.getSnapshot().context).toEqual({ n: 1 });
});

it('the initial context and the first event of one entry draw different values', () => {
  const draw = () => [crypto.randomUUID(), Math.random()];
  const machine = machineOf({
    context: () => ({ first: draw() }),
    on: { go: { actions: assign({ second: draw }) } },
  });
  const hosted = new HostedMachine({ name: 'm', machine, input: () => ({}), traps: undefined });
  const stepContext = { at: 5, seed: 1 };
  const run = () =>
    hosted.step(hosted.begin('', stepContext).state, go, stepContext)!.state.context;
  const { first, second } = run() as { first: unknown[]; second: unknown[] };
  expect(new Set([...first, ...second]).size).toBe(4);
  expect(run()).toEqual({ first, second });
});

it('can() evaluates guards at the time of the cluster', () => {
  const { snapshot } = instanceOf({
    on: { go: { guard: () => Date.now() < 500, actions: assign({}) } },
  });
  expect([499, 500].map((ms) => withClusterTime(snapshot, () => ms).can(go))).toEqual([
    true,
    false,
  ]);
});

it.each<[string, unknown]>([
  ['not an actor of this instance', sendTo(createActor(machineOf({})), go, { delay: 5 })],
  [
    'action missing has no implementation',
    enqueueActions(({ enqueue }: any) => enqueue('missing')),
  ],
  [
    'the child c has no implementation',
    enqueueActions(({ enqueue }: any) => enqueue.spawnChild('missing', { id: 'c' })),
  ],
])('a step is refused with "%s"', (message, actions) => {
  const instance = instanceOf({ on: { go: { actions } } });
  expect(() => instance.send(go)).toThrow(message);
});

it('a step that spawns without end is refused', () => {
  onTestFinished(overrideLimits({ actorsMax: 2 }));
  const actions = assign(({ spawn }: any) => {
    for (let n = 0; n < 10; n++) spawn('idle');
    throw new Error('not stopped');
  });
  const instance = instanceOf({ on: { go: { actions } } }, { idle: machineOf({}) });
  expect(() => instance.send(go)).toThrow('more than 2 children');
});

it('a step that passes an event along too many actors is refused', () => {
  const link = machineOf({
    context: ({ input }: any) => input,
    on: { go: { actions: sendTo(({ context }: any) => context.next, go) } },
  });
  const context = ({ spawn }: any) => {
    let next = spawn('idle');
    for (let n = 0; n < 140; n++) next = spawn('link', { id: `${n}`, input: { next } });
    return { next };
  };
  const instance = instanceOf(
    { context, on: { go: { actions: sendTo('139', go) } } },
    { link, idle: machineOf({}) },
  );
  expect(() => instance.send(go)).toThrow('passed along more than 128 actors');
});

describe('a child whose chart was edited', () => {
  const config = {
    context: ({ spawn }: any) => ({ ref: spawn('child', { id: 'c' }) }),
    on: {
      go: { actions: assign({ seen: ({ context }: any) => context.ref.getSnapshot().value }) },
    },
  };
  const edited = { child: machineOf({ initial: 'other', states: { other: {} } }) };
  function editedFrom(old: object, actors: object, output?: number) {
    const instance = instanceOf(config, {
      child: machineOf({ initial: 'old', states: { old }, output: () => output }),
    });
    instance.versionCode = versionCodeOf(machineOf(config, actors));
    return instance;
  }

  it('refuses steps while it runs without its logic or its state', () => {
    expect(() => editedFrom({}, {}).send(go)).toThrow('which this version of the machine lacks');
    expect(() => editedFrom({}, edited).send(go)).toThrow('old');
  });

  it.each([7, undefined])('keeps its last state and the output %s if it has ended', (output) => {
    const instance = editedFrom({ type: 'final' }, edited, output);
    const last = () => instance.snapshot.context.ref.getSnapshot();
    expect([last().value, last().output]).toEqual(['old', output]);
    instance.send(go);
    expect([instance.snapshot.context.seen, last().output]).toEqual(['old', output]);
  });
});

describe('a reference to a removed actor', () => {
  const ref = pack(
    new WeakMap(),
    'ref',
    withActors(
      () => 9,
      () => ({}),
    ),
  );
  const event = { type: 'go', ref };

  it('is a stopped actor in a step', () => {
    const actions = assign((args: any) => ({ status: args.event.ref.getSnapshot().status }));
    expect(instanceOf({ on: { go: { actions } } }).deliver({ event }).state.context).toEqual({
      status: 'stopped',
    });
  });

  it('is a stopped actor for a client, and keeps its number', () => {
    const { context } = resolveSnapshot(machineOf({}), {
      status: 'active',
      value: {},
      context: { ref },
    });
    expect(context.ref.getSnapshot()).toEqual({ status: 'stopped' });
    expect(pack(context, 'context', withChildViews)).toEqual({ ref });
    expect(describeEvent(event)).toEqual({ type: 'go', ref: { sessionId: context.ref.sessionId } });
  });

  it('keeps its number as the target and payload of an event from an activity', () => {
    const send = vi.fn();
    const target: any = unpackActivityInput(ref, send);
    target.send({ type: 'go', ref: target });
    expect(send.mock.calls).toEqual([[{ event, to: 9 }]]);
  });
});

it('a reducer changes its own copy of an initial Map and Set', () => {
  const initial = { byId: new Map<number, number>(), ids: new Set<number>() };
  const reducer = fromTransition(
    ({ byId, ids }) => ({ byId: byId.set(1, 1), ids: ids.add(1) }),
    initial,
  );
  const { snapshot } = instanceOf(
    { entry: [spawnChild('reducer', { id: 'r' }), sendTo('r', go)] },
    { reducer },
  );
  expect(snapshot.children.r.getSnapshot().context.ids).toEqual(new Set([1]));
  expect([initial.byId.size, initial.ids.size]).toEqual([0, 0]);
});

it('only an activity in the old format gets a new actor', () => {
  const activities = [{ id: 'a', actor: 1 }, { id: 'b' }];
  const base = withActivityActors({ state: { lastActor: 1 }, activities } as never);
  expect(base.activities.map(({ actor }) => actor)).toEqual([1, 2]);
});

it('a stored order of states that the chart lacks is ignored', () => {
  const machine = machineOf({ id: 'm', initial: 'a', states: { a: { meta: 1 } } });
  const snapshot = resolveSnapshot(machine, {
    status: 'active',
    value: 'a',
    context: {},
    order: ['m', 'm.gone'],
  });
  expect(snapshot.getMeta()).toEqual({ 'm.a': 1 });
});

const counting = assign(({ context }: any) => ({ n: context.n + 1 }));

it.each([
  ['an initial transition with an action', { initial: { target: 'a', actions: counting } }],
  [
    'a transition that reenters the root',
    { initial: 'a', entry: counting, on: { go: { target: '.b', reenter: true } } },
  ],
])('%s has the result that XState gives', (_, fields) => {
  const config = { context: () => ({ n: 0 }), states: { a: {}, b: {} }, ...fields };
  const local = createActor(machineOf(config)).start();
  local.send(go);
  const { value, context } = local.getSnapshot();
  expect(instanceOf(config).send(go).state).toMatchObject({ value, context });
});

it('under rules 2, a step that spawns a child is refused', () => {
  const actions = enqueueActions(({ enqueue }: any) => enqueue.spawnChild('work', { id: 'c' }));
  const instance = instanceOf({ on: { go: { actions } } }, { work: activity(async () => {}) }, 2);
  expect(() => instance.send(go)).toThrow('child actor c would run');
});

describe('a limit holds exactly', () => {
  const times = (count: number, action: (id: string) => unknown) =>
    Array.from({ length: count }, (_, n) => action(`${n}`)).flat();
  const nested = (depth: number): unknown =>
    depth === 0 ? [] : spawnChild(machineOf({ entry: nested(depth - 1) }), { id: 'c' });
  const idle = machineOf({});
  const link = machineOf({
    context: ({ input }: any) => ({ next: input }),
    on: { go: { actions: sendTo(({ context }: any) => context.next, go) } },
  });
  const chain = (length: number) => [
    assign(({ spawn }: any) => ({
      first: times(length - 1, String).reduce((input) => spawn('link', { input }), spawn('idle')),
    })),
    sendTo(({ context }: any) => context.first, go),
  ];
  const emptyLength = instanceOf({ context: { text: '' } }, { work: activity(async () => {}) })
    .stored.text.length;

  it.each<[LimitOverrides, number, (count: number) => unknown]>([
    [{ actorsMax: 2 }, 2, (n) => times(n, (id) => spawnChild('idle', { id }))],
    [{ actorsMax: 2 }, 4, (n) => times(n, (id) => [spawnChild('idle', { id }), stopChild(id)])],
    [{ depthMax: 2 }, 2, nested],
    [{ depthMax: 2 }, 4, chain],
    [
      { sendsMax: 6, depthMax: 1 },
      5,
      (n) => [spawnChild('idle', { id: 'c' }), ...times(n, () => sendTo('c', go))],
    ],
    [{ timersPerInstanceMax: 2 }, 2, (n) => times(n, () => raise(go, { delay: 1 }))],
    [{ activitiesPerInstanceMax: 2 }, 2, (n) => times(n, (id) => spawnChild('work', { id }))],
    [{ replyLengthMax: 5 }, 3, (n) => reply(() => 'x'.repeat(n))],
    [{ stateLengthMax: emptyLength + 3 }, 3, (n) => assign({ text: 'x'.repeat(n) })],
  ])('%j allows %i', (limits, count, actionsOf) => {
    onTestFinished(overrideLimits(limits));
    const actors = { idle, link, work: activity(async () => {}) };
    const step = (n: number) =>
      instanceOf({ on: { go: { actions: actionsOf(n) } } }, actors).deliver({
        event: go,
        call: 'plain',
      });
    expect(step(count).handled).toBe(true);
    expect(() => step(count + 1)).toThrow(expect.objectContaining({ reason: 'tooLarge' }));
  });
});

describe('a running activity', () => {
  const [callback, work] = [fromCallback(() => {}), activity(async () => {})];
  const childIn = ({ self }: any) => self.getSnapshot().children.c;
  function startWith(src: unknown, actions: unknown, fields: object = {}) {
    const instance = instanceOf({
      context: { n: 0 },
      invoke: { id: 'c', src, ...fields },
      on: { go: { actions } },
    });
    return { instance, running: instance.stored.activities[0]! };
  }

  it.each(['secret', new Set(['secret'])])('shows its input %o only to steps', (input) => {
    const tell = emit((args) => ({ type: 'seen', input: childIn(args).getSnapshot().input }));
    const { emitted, text } = startWith(callback, tell, { input }).instance.send(go);
    expect([emitted, text.includes('secret')]).toEqual([[{ type: 'seen', input }], false]);
  });

  it.each(['done', 'error'] as const)('reports %s once, which the state does not keep', (kind) => {
    const counted = { actions: counting };
    const { instance, running } = startWith(work, [], { onDone: counted, onError: counted });
    const { state, text } = instance.report(running, kind, 'secret');
    expect([state.context, text.includes('secret')]).toEqual([{ n: 1 }, false]);
    expect(instance.report(running, kind, 'secret').isChanged).toBe(false);
  });

  it('fails its step with the data of an error that nothing handles', () => {
    const { instance, running } = startWith(work, []);
    expect(() => instance.report(running, 'error', { message: 'no', status: 409 })).toThrow(
      expect.objectContaining({ cause: expect.objectContaining({ status: 409 }) }),
    );
  });

  it.each([false, true])('sends events until it is stopped (still referred to: %s)', (isKept) => {
    const keep = assign((args) => (isKept ? { ref: childIn(args) } : {}));
    const { instance, running } = startWith(callback, [counting, keep, stopChild('c')]);
    expect(instance.report(running, 'event', go)).toMatchObject({
      state: { context: { n: 1 } },
      activities: [],
    });
    expect(instance.report(running, 'event', go).isChanged).toBe(false);
  });

  it('can answer through a reference in an event', () => {
    const ask = sendTo('c', ({ self }) => ({ type: 'ask', self }));
    const { effects, activityEvents } = startWith(callback, ask).instance.send(go);
    const send = vi.fn();
    for (const effect of effects) effect(send);
    (activityEvents[0]!.event as any).self.send(go);
    expect(send.mock.calls).toEqual([[{ event: go }]]);
  });

  it('keeps the latest value of an observable', () => {
    const { instance, running } = startWith(fromObservable(vi.fn()), []);
    instance.report(running, 'snapshot', 7);
    expect(instance.snapshot.children.c.getSnapshot().context).toBe(7);
  });
});

it.each([
  ['reducer', [1, 0, 0]],
  ['child', [0, 1, 0]],
  ['root', [0, 0, 1]],
  ['unknown', [0, 0, 0]],
])('an event with fallbacks ends at the first actor that handles it: %s', (type, counts) => {
  const counter = (...types: string[]) => ({
    context: { n: 0 },
    on: Object.fromEntries(types.map((name) => [name, { actions: counting }])),
  });
  const reducer = fromTransition((old, it) => (it.type === 'reducer' ? { n: 1 } : old), { n: 0 });
  const invoke = [{ src: reducer }, { src: machineOf(counter('reducer', 'child')) }];
  const instance = instanceOf({ ...counter('reducer', 'child', 'root'), invoke });
  expect(instance.deliver({ event: { type }, to: 9, fallbacks: [1, 2, 0] }).handled).toBe(
    type !== 'unknown',
  );
  const children = Object.values<any>(instance.snapshot.children).map((it) => it.getSnapshot());
  expect([...children, instance.snapshot].map(({ context }) => context.n)).toEqual(counts);
});

it('a grandchild and the root can refer to each other, and a client can only read them', () => {
  const inputOf = ({ event }: any) => event.input;
  const entry = [
    sendToInstance('m', 'to', go),
    sendTo(inputOf, ({ self }) => ({ type: 'here', self })),
  ];
  const leaf = machineOf({ tags: 'leaf', context: ({ input }: any) => ({ root: input }), entry });
  const child = machineOf({ invoke: { id: 'l', src: 'leaf', input: inputOf } }, { leaf });
  const here = { actions: assign(({ event }: any) => ({ ref: event.self })) };
  const instance = instanceOf({
    invoke: { id: 'c', src: child, input: ({ self }: any) => self },
    on: { here },
  });
  expect(instance.draft.emitted).toMatchObject([{ senders: [2, 1] }]);
  const [{ state }, { snapshot }] = [instance.send(go), instance];
  const { ref } = snapshot.context;
  expect([ref.toJSON().id, ref.src, ref.getSnapshot().hasTag('leaf')]).toEqual(['l', 'leaf', true]);
  expect(ref.getSnapshot().context.root.getSnapshot()).toBe(snapshot);
  expect(() => ref.send(go)).toThrow('send the event to the instance');
  expect(packedChildrenOf(snapshot)).toEqual({ childIds: [['c', 1]], actors: state.actors });
});

it('custom logic is stored in its persisted form, also if a named action spawns it inline', () => {
  const logic = {
    ...fromTransition((pattern) => new RegExp(`${pattern.source}b`, 'u'), /a/u),
    getPersistedSnapshot: (snapshot: any) => ({ ...snapshot, context: snapshot.context.source }),
    restoreSnapshot: (stored: any) => ({ ...stored, context: new RegExp(stored.context, 'u') }),
  };
  const config = { entry: 'start', on: { go: { actions: sendTo('c', go) } } };
  const machine = createMachine(
    config as never,
    { actions: { start: spawnChild(logic, { id: 'c' }) } } as never,
  );
  expect(new DraftedInstance(versionCodeOf(machine)).send(go).state.actors).toMatchObject([
    { snapshot: { context: 'ab' } },
  ]);
});

it.each<[string, unknown]>([
  ['must be an object with a type', emit(() => ({}) as never)],
  ["'s' already exists", ['a', 'b'].map((id) => spawnChild(machineOf({}), { id, systemId: 's' }))],
])('a step that fails with "%s" leaves the sandbox', (message, actions) => {
  const { random } = Math;
  expect(() => instanceOf({ on: { go: { actions } } }).send(go)).toThrow(message);
  expect([Math.random, Date.now() === 1_000]).toEqual([random, false]);
});

it('a step that has met a removed actor can still spawn and send, and not to that actor', () => {
  const actions = [
    sendTo(({ event }: any) => event.ref, go),
    spawnChild('echo', { id: 'c' }),
    sendTo('c', go),
  ];
  const echo = machineOf({ context: { n: 0 }, on: { go: { actions: counting } } });
  const warn = vi.spyOn(console, 'warn');
  onTestFinished(() => warn.mockRestore());
  const instance = instanceOf({ on: { go: { actions } } }, { echo });
  instance.deliver({ event: { ...go, ref: { $actor: 9 } } });
  expect([instance.snapshot.children.c.getSnapshot().context, warn.mock.calls]).toEqual([
    { n: 1 },
    [],
  ]);
  expect(instance.deliver({ event: go, to: 9 }).isChanged).toBe(false);
});

it('the outcome of an activity counts as a send in the depth of a step', () => {
  onTestFinished(overrideLimits({ depthMax: 1 }));
  const pass = { actions: sendTo('child', go) };
  const instance = instanceOf(
    {
      invoke: [
        { src: 'work', onDone: pass },
        { id: 'child', src: 'child' },
      ],
      on: { go: pass },
    },
    {
      work: activity(async () => {}),
      child: machineOf({ on: { go: { actions: sendParent({ type: 'back' }) } } }),
    },
  );
  instance.send(go);
  expect(() => instance.report(instance.stored.activities[0]!, 'done')).toThrow('passed along');
});

it('a loop of spawns ends soon after the limit', () => {
  onTestFinished(overrideLimits({ actorsMax: 2 }));
  let count = 0;
  const context = ({ spawn }: any) => {
    for (; count < 50; count++) spawn('child');
    return {};
  };
  expect(() => instanceOf({ context }, { child: machineOf({}) })).toThrow('more than 2 children');
  expect(count).toBeLessThan(10);
});

it('an activity whose id was taken outlives its parent, and later steps succeed', () => {
  const entry = [1, 2].map(() => spawnChild('work', { id: 'x' }));
  const child = machineOf({ entry }, { work: activity(async () => {}) });
  const states = { a: { invoke: { src: 'child' }, on: { go: 'b' } }, b: { on: { go: {} } } };
  const instance = instanceOf({ initial: 'a', states }, { child });
  instance.send(go);
  const { handled, activities } = instance.send(go);
  expect([handled, activities.length]).toEqual([true, 1]);
});

it('a child instance whose id was taken is stopped when its parent ends', () => {
  const context = ({ spawn }: any) => ({ refs: [1, 2].map(() => spawn('link', { id: 'x' })) });
  const states = { a: { on: { go: 'b' } }, b: { type: 'final' } };
  const instance = instanceOf({ context, initial: 'a', states }, { link: childInstance('m') });
  instance.send(go);
  expect(instance.snapshot.context.refs[0].getSnapshot().status).toBe('stopped');
});

it('an ended child keeps its output if its name now stands for an activity', () => {
  const config = {
    context: ({ spawn }: any) => ({ n: 0, ref: spawn('child') }),
    on: { go: { actions: counting } },
  };
  const child = machineOf({ initial: 'end', states: { end: { type: 'final' } }, output: 7 });
  const instance = instanceOf(config, { child });
  instance.versionCode = versionCodeOf(machineOf(config, { child: activity(async () => {}) }));
  instance.send(go);
  expect(instance.snapshot.context.ref.getSnapshot().output).toBe(7);
});

it.each([true, false])(
  'only active regions with eventless transitions store their order: %s',
  (isInRegion) => {
    const eventless = { always: { guard: () => false } };
    const region = (type: string) => ({
      initial: 'x',
      states: {
        x: { on: { [type]: 'y' }, ...(isInRegion && eventless) },
        y: { on: { [type]: 'z' } },
        z: { type: 'final' },
      },
    });
    const instance = instanceOf({
      type: 'parallel',
      states: { a: region('a'), b: region('b') },
      ...eventless,
    });
    const states = ['a', 'b', 'b', 'a'].map((type) => instance.send({ type }).state);
    expect(states.map((state) => 'order' in state)).toEqual([isInRegion, false, false, false]);
  },
);

it('an eventless transition outside any region makes no order matter', () => {
  const machine = machineOf({ initial: 'a', states: { a: { always: 'b' }, b: {} } });
  expect(versionCodeOf(machine).machines.get('m')!.chart.isOrderSensitive).toBe(false);
});

it.each(['gone', 'work'])('there is no activity below %s, which is no machine', (parent) => {
  const hosted = versionCodeOf(machineOf({}, { work: activity(async () => {}) })).machines.get(
    'm',
  )!;
  expect(hosted.activityLogic(JSON.stringify([parent, 'work']))).toBeUndefined();
});

it('an ignored event leaves an activity of rules 2 as it is', () => {
  const instance = instanceOf({ invoke: { src: activity(async () => {}) } }, {}, 2);
  const { activities } = instance.stored;
  instance.rules = 4;
  expect(instance.send(go).activities).toEqual(activities);
});

it('a large state of an earlier version is migrated before its step', () => {
  const config = { context: { n: 0, text: 'x'.repeat(20_000) }, on: { go: { actions: counting } } };
  const instance = instanceOf(config);
  const versionCode = versionCodeOf(machineOf(config), 2, (old) => ({ ...old, context: { n: 7 } }));
  const options = { ...instance.options(), lazySteps: new LazySteps() };
  expect(stepDraft(versionCode, instance.stored, { event: go }, options).state.context).toEqual({
    n: 8,
  });
});

it('a stopped child stores no order of its regions', () => {
  const a = { initial: 'x', states: { x: { always: 'y' }, y: {} } };
  const child = machineOf({
    type: 'parallel',
    states: { a, b: { initial: 'x', states: { x: {} } } },
  });
  const context = ({ spawn }: any) => ({ ref: spawn('child', { id: 'c' }) });
  const instance = instanceOf({ context, on: { go: { actions: stopChild('c') } } }, { child });
  const drafts = [instance.draft, instance.send(go)];
  expect(drafts.map(({ text }) => text.includes('"order"'))).toEqual([true, false]);
});

it('an event for a child that has ended is dropped without a warning', () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const child = machineOf({
    initial: 'a',
    states: { a: { on: { go: 'b' } }, b: { type: 'final' } },
  });
  const on = { go: { actions: [sendTo('c', go), sendTo('c', go)] } };
  instanceOf({ invoke: { id: 'c', src: 'child' }, on }, { child }).send(go);
  expect(warn).not.toHaveBeenCalled();
});
