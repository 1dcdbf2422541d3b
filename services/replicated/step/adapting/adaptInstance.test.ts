import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type AnyStateMachine,
  assign,
  createMachine,
  fromCallback,
  fromPromise,
  fromTransition,
  raise,
  sendParent,
  sendTo,
  spawnChild,
  stopChild,
} from 'xstate';
import { activeStateNodes } from '../../../../machines/xstate/xstateInternals.js';
import { slow } from '../../../../testSupport/sampling.js';
import { StoredCharts } from '../../model/state/storedCharts.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { buildMachine, chartFamily, eventTypes } from '../../testSupport/randomCharts.fixture.js';
import { activity } from '../activity.js';
import { noActor } from '../failure.js';
import type { Migrate } from '../machineVersions.js';
import { CodeVersions, type PayloadMigrations } from '../machineVersions.js';
import { instance as linkTo } from '../messages/instanceLogic.js';
import { upgradeEvent } from '../stepRunner.js';
import { upgradeDraft } from './adaptInstance.js';
import { chartSetOf, previousCodeOf } from './skeleton.js';

const work = activity(() => new Promise(() => {}));

function chart(states: object, implementations: object = {}, root: object = {}): AnyStateMachine {
  const config = { id: 'm', initial: Object.keys(states)[0], states: { ...states, over: {} } };
  const actors = { charge: work, refund: work, ...(implementations as { actors?: object }).actors };
  return createMachine({ ...config, ...root } as never, { ...implementations, actors } as never);
}

/** Begins an instance at time 1,000, and lets time pass until 5,000. */
function running(machine: AnyStateMachine, level?: number): DraftedInstance {
  const instance = new DraftedInstance(versionCodeOf(machine), level);
  while ((instance.nextTimer?.dueMs ?? Number.POSITIVE_INFINITY) <= 5_000) instance.fireNextTimer();
  instance.nowMs = 5_000;
  return instance;
}

function upgrade(instance: DraftedInstance, machine: AnyStateMachine, migrate?: Migrate) {
  const change = {
    previous: instance.versionCode,
    versionCode: versionCodeOf(machine, 2, migrate),
  };
  instance.rules = 4;
  const draft = instance.store(upgradeDraft(change, instance.stored, instance.options()));
  instance.versionCode = change.versionCode;
  return draft;
}

const moveTo =
  (value: unknown): Migrate =>
  (old) => ({ ...old, value: value as never });
const deadlines = ({ stored }: DraftedInstance) =>
  Object.fromEntries(
    stored.timers.map(({ id, dueMs }) => [id?.replace('xstate.after.', ''), dueMs]),
  );

describe.each([2, 4])('the timers of an instance from rules %i', (level) => {
  const waiting = (after: object, name = 'open') => ({ [name]: { after } });
  const named = (limit: unknown) => chart(waiting({ limit: 'over' }), { delays: { limit } });
  const tenSeconds = chart(waiting({ 10000: 'over' }));
  const reminding = chart(waiting({ 1000: {}, 10000: 'over' }));
  const inner = { active: { initial: 'open', states: waiting({ 10000: '#m.over' }) } };

  it.each<[string, AnyStateMachine, AnyStateMachine, object, Migrate?]>([
    ['a longer delay', tenSeconds, chart(waiting({ 20000: 'over' })), { '20000.m.open': 21_000 }],
    ['a shorter delay', tenSeconds, chart(waiting({ 100: 'over' })), { '100.m.open': 1_100 }],
    ['a removed delay', tenSeconds, chart({ open: {} }), {}],
    ['a first delay', chart({ open: {} }), tenSeconds, { '10000.m.open': 15_000 }],
    ['a named number', named(10_000), named(20_000), { 'limit.m.open': 21_000 }],
    ['a named function', named(() => 10_000), named(() => 20_000), { 'limit.m.open': 21_000 }],
    [
      'a delay that needs its event',
      named(({ event }: any) => event.type.length * 1_000),
      named(({ event }: any) => event.type.length * 2_000),
      { 'limit.m.open': 12_000 },
    ],
    ['a reminder that has fired', reminding, reminding, { '10000.m.open': 11_000 }],
    [
      'a reminder that has fired, with an earlier delay',
      reminding,
      chart(waiting({ 2000: {}, 10000: 'over' })),
      { '10000.m.open': 11_000 },
    ],
    [
      'a reminder that becomes a deadline',
      reminding,
      chart(waiting({ 1000: 'over' })),
      { '1000.m.open': 2_000 },
    ],
    [
      'a new id of the machine',
      tenSeconds,
      chart(waiting({ 10000: 'over' }), {}, { id: 'n' }),
      { '10000.n.open': 11_000 },
    ],
    [
      'a renamed state',
      tenSeconds,
      chart(waiting({ 10000: 'over' }, 'waiting')),
      { '10000.m.waiting': 11_000 },
      moveTo('waiting'),
    ],
    [
      'a nested state',
      tenSeconds,
      chart(inner),
      { '10000.m.active.open': 11_000 },
      moveTo('active'),
    ],
    [
      'a move to a state that existed',
      chart({ ...waiting({ 10000: 'over' }), ...waiting({ 500: 'over' }, 'review') }),
      chart(waiting({ 500: 'over' }, 'review')),
      { '500.m.review': 5_500 },
      moveTo('review'),
    ],
  ])('match the new chart after %s', (_, before, after, expected, migrate) => {
    const instance = running(before, level);
    upgrade(instance, after, migrate);
    expect(deadlines(instance)).toEqual(expected);
    while (instance.nextTimer !== undefined) instance.fireNextTimer();
    expect(instance.snapshot.value === 'over').toBe(Object.keys(expected).length > 0);
  });

  it('keep a delayed raise, unless the new chart has forgotten its event', () => {
    const entry = raise({ type: 'expire' }, { delay: 9_000, id: 'x' });
    const instance = running(chart({ open: { entry, on: { expire: 'over' } } }), level);
    expect(() => upgrade(instance, chart({ open: { on: { lapse: 'over' } } }))).toThrow(
      'a timer will send expire, which the new chart does not handle',
    );
    upgrade(instance, chart({ open: { on: { expire: 'over' } } }));
    expect(deadlines(instance)).toEqual({ x: 10_000 });
  });
});

describe.each([2, 4])('the activities of an instance from rules %i', (level) => {
  const paying = (invoke: object, name = 'paying') =>
    chart({ [name]: { invoke: { onDone: 'over', ...invoke } } }, {}, { context: { cents: 5 } });

  it.each<[string, object, AnyStateMachine, Migrate?]>([
    ['a renamed state', { src: 'charge' }, paying({ src: 'charge' }, 'busy'), moveTo('busy')],
    ['a renamed state, inline', { src: work }, paying({ src: work }, 'busy'), moveTo('busy')],
    ['a new id', { src: 'charge', id: 'a' }, paying({ src: 'charge', id: 'b' })],
    [
      'a new name that migrate gives',
      { src: 'charge', id: 'a' },
      paying({ src: 'refund', id: 'a' }),
      (old) => ({ ...old, children: { a: { ...old.children!['a']!, src: 'refund' } } }),
    ],
  ])('continue after %s', (_, invoke, after, migrate) => {
    const instance = running(paying(invoke), level);
    const { number } = instance.stored.activities[0]!;
    upgrade(instance, after, migrate);
    const [continued] = instance.stored.activities;
    expect(instance.stored.activities.map((one) => one.number)).toEqual([number]);
    expect(instance.versionCode.machines.get('m')!.activityLogic(continued!.source)).toBe(work);
    instance.report(continued!, 'done');
    expect(instance.snapshot.value).toBe('over');
  });

  it('are stopped and started as the new chart says', () => {
    const removed = running(paying({ src: 'charge' }), level);
    expect(upgrade(removed, chart({ paying: {} })).activities).toEqual([]);
    const added = running(chart({ paying: {} }, {}, { context: { cents: 7 } }), level);
    const input = ({ context }: any) => context.cents;
    expect(upgrade(added, paying({ src: 'charge', input })).activities).toMatchObject([
      { input: 7 },
    ]);
  });

  it('do not run again once they have finished', () => {
    const machine = paying({ src: 'charge', onDone: {} });
    const instance = running(machine, level);
    instance.report(instance.stored.activities[0]!, 'done');
    expect(upgrade(instance, machine).activities).toEqual([]);
  });

  it('refuse the upgrade if the new chart replaces them, unless migrate removes them', () => {
    const instance = running(paying({ src: 'charge' }), level);
    const refunding = paying({ src: 'refund' });
    expect(() => upgrade(instance, refunding)).toThrow(
      'invokes refund while 0.m.paying runs charge',
    );
    const { activities } = upgrade(instance, refunding, (old) => ({ ...old, children: {} }));
    expect(activities).toMatchObject([{ source: 'refund' }]);
  });

  it('refuse the upgrade if the input of a new one needs the event', () => {
    const needsEvent = paying({ src: 'charge', input: ({ event }: any) => event.cents });
    expect(() => upgrade(running(chart({ paying: {} }), level), needsEvent)).toThrow(
      'an upgrade has no event',
    );
  });
});

describe('a child', () => {
  const parcel = (name: string, delay: number) =>
    createMachine({
      id: 'parcel',
      context: { sku: 'tea' },
      initial: name,
      states: { [name]: { after: { [delay]: 'there' } }, there: { type: 'final' } },
    } as never);
  const shipping = (child: AnyStateMachine) =>
    chart(
      { shipping: { invoke: { id: 'p', src: 'parcel', onDone: 'over' } } },
      { actors: { parcel: child } },
    );

  it('is migrated, and its timers follow its new chart', () => {
    const instance = running(shipping(parcel('packing', 10_000)));
    const after = shipping(parcel('driving', 20_000));
    expect(() => upgrade(instance, after)).toThrow('the child p is in "packing", which its new');
    upgrade(instance, after, (old) => {
      const child = old.children!['p']!;
      return { ...old, children: { p: { ...child, value: 'driving', context: { n: 1 } } } };
    });
    expect(instance.snapshot.children['p'].getSnapshot().context).toEqual({ n: 1 });
    expect(deadlines(instance)).toEqual({ '20000.parcel.driving': 21_000 });
    instance.fireNextTimer();
    expect(instance.snapshot.value).toBe('over');
  });

  it('that was spawned keeps its references through migrate, and needs its logic', () => {
    const actors = { parcel: createMachine({ on: { sign: { actions: assign({ n: 1 }) } } }) };
    const entry = assign({ ref: ({ spawn }: any) => spawn('parcel') });
    const on = { sign: { actions: sendTo(({ context }: any) => context.moved, { type: 'sign' }) } };
    const instance = running(chart({ open: { entry } }, { actors }));
    expect(() => upgrade(instance, chart({ open: {} }))).toThrow('the new chart lacks parcel');
    upgrade(instance, chart({ open: { on } }, { actors }), (old) => ({
      ...old,
      context: { moved: old.context.ref },
    }));
    instance.send({ type: 'sign' });
    expect(instance.snapshot.context.moved.getSnapshot().context).toEqual({ n: 1 });
  });

  it('that migrate removes loses its timers', () => {
    const actors = { parcel: parcel('packing', 10_000) };
    const instance = running(
      chart({ open: { entry: spawnChild('parcel', { id: 'p' }) } }, { actors }),
    );
    const { timers, state } = upgrade(instance, chart({ open: {} }), (old) => ({
      ...old,
      children: {},
    }));
    expect([timers, state.actors]).toEqual([[], undefined]);
  });
});

describe('over random pairs of charts', () => {
  const world = () => ({ running: new Map(), effects: [] });
  const steps = fc.array(fc.constantFrom(...eventTypes, 'timer'), { maxLength: 5 });

  function runUntilUpgrade(machine: AnyStateMachine, types: readonly string[]) {
    try {
      const instance = new DraftedInstance(versionCodeOf(machine));
      for (const type of types) {
        if (type !== 'timer') instance.send({ type });
        else if (instance.nextTimer !== undefined) instance.fireNextTimer();
      }
      return instance.snapshot.status === 'active' ? instance : undefined;
    } catch {
      // The chart throws on purpose.
      return undefined;
    }
  }

  /** Compares the timers and children of an actor with what its active states declare. */
  function expectMatch(instance: DraftedInstance, snapshot: any, number: number): void {
    const nodes = activeStateNodes(snapshot);
    const { timers, activities } = instance.stored;
    const armed = timers.flatMap(({ id, actor = 0 }) =>
      actor === number && id?.startsWith('xstate.after.') ? id : [],
    );
    const declared = nodes.flatMap((node) => node.after.map((t) => t.eventType));
    expect(declared).toEqual(expect.arrayContaining(armed));
    for (const node of nodes) {
      // These delays are only in new charts, and the deadlines cannot have passed.
      for (const { delay, eventType, target } of node.after) {
        if (delay === newDelayMs && target !== undefined) expect(armed).toContain(eventType);
      }
      for (const { id, src } of node.invoke) expect(snapshot.children[id]?.src).toBe(src);
    }
    const invoked = nodes.flatMap((node) => node.invoke.map(({ id }) => id));
    const { actors = [] } = instance.draft.state;
    for (const [id, child] of Object.entries<any>(snapshot.children)) {
      if (id.startsWith('i')) expect(invoked).toContain(id);
      const actor = actors.find((one) => `x:${one.number}` === child.sessionId)!;
      const running = activities.find((one) => one.actor === actor.number);
      if (actor.hasEnded === true) expect(running).toBeUndefined();
      else if (actor.state !== undefined) expectMatch(instance, child.getSnapshot(), actor.number);
      else if (child.getSnapshot().context?.length === undefined) expect(running?.id).toBe(id);
    }
  }

  const newDelayMs = 5_000;

  /** Mixes two charts of the same shape: each state takes its timer and invocation from either. */
  function mutate(value: any, donor: any, choices: Iterator<number>): any {
    if (Array.isArray(value)) return value.map((one, i) => mutate(one, donor?.[i], choices));
    if (value?.states === undefined) return value;
    const states = value.states.map((state: any, index: number) => {
      const other = donor?.states?.[index] ?? {};
      const edits = [
        { after: other.after },
        { after: [newDelayMs, { to: 0, reenter: true, actions: [] }] },
        { invoke: other.invoke },
        { invoke: undefined },
      ];
      const inner = mutate(state.inner, other.inner, choices);
      return { ...state, inner, ...edits[choices.next().value ?? 9] };
    });
    return { ...value, states };
  }

  it(
    'every timer and invocation matches the new chart, or the upgrade is refused',
    slow,
    async () => {
      const outcomes = new Set<string>();
      const choices = fc.array(fc.nat(5), { minLength: 24, maxLength: 24 });
      const charts = [chartFamily, chartFamily, choices] as const;
      const property = fc.property(
        ...charts,
        steps,
        fc.boolean(),
        (family, donor, edits, types, renames) => {
          const instance = runUntilUpgrade(buildMachine(family, world()), types);
          if (instance === undefined) return;
          const before = instance.stored;
          const next = mutate(family, donor, edits.values());
          const rename = (value: unknown) =>
            JSON.parse(JSON.stringify(value).replaceAll('"s0', '"t0'));
          const migrate = (old: any): any => ({
            ...old,
            ...(old.value && { value: rename(old.value), history: undefined }),
            children: Object.fromEntries(
              Object.entries(old.children ?? {}).map(([id, child]) => [id, migrate(child)]),
            ),
          });
          try {
            const machine = buildMachine(next, world(), 0, renames ? 't' : 's');
            upgrade(instance, machine, renames ? migrate : undefined);
          } catch (error) {
            // `thrown` comes from a chart, and XState refuses a `systemId` that is taken.
            expect((error as Error).message).toMatch(
              /`migrate`|^thrown$|system ID|Unable to send/u,
            );
            outcomes.add('refused');
            return;
          }
          if (instance.snapshot.status !== 'active') return;
          expectMatch(instance, instance.snapshot, 0);
          const hosted = instance.versionCode.machines.get('m')!;
          for (const { source, number } of instance.stored.activities) {
            expect(hosted.activityLogic(source)).toBeDefined();
            outcomes.add(
              before.activities.some((one) => one.number === number) ? 'continued' : 'started',
            );
          }
          for (const { id, number, actor } of instance.stored.timers) {
            const old = before.timers.find((one) => one.number === number);
            if (old?.id !== id)
              outcomes.add(`${old ? 're-armed' : 'armed'}${actor ? ' in a child' : ''}`);
          }
        },
      );
      await fc.assert(property, { seed: 1, numRuns: 50 });
      expect([...outcomes].sort()).toEqual([
        'armed',
        'armed in a child',
        'continued',
        're-armed',
        're-armed in a child',
        'refused',
        'started',
      ]);
    },
  );

  it('an upgrade to the same chart changes nothing', slow, async () => {
    const property = fc.property(chartFamily, steps, (family, types) => {
      const instance = runUntilUpgrade(buildMachine(family, world()), types);
      if (instance === undefined) return;
      const describeInstance = () => ({
        timers: instance.stored.timers.toSorted((a, b) => a.number - b.number),
        activities: instance.stored.activities,
        root: [
          instance.snapshot.value,
          instance.draft.state.context,
          instance.draft.state.childIds,
        ],
        running: instance.draft.state.actors?.filter(({ hasEnded }) => hasEnded !== true) ?? [],
      });
      const before = describeInstance();
      upgrade(instance, buildMachine(family, world()));
      expect(describeInstance()).toEqual(before);
    });
    await fc.assert(property, { seed: 1, numRuns: 10 });
  });
});

it('a wildcard transition counts as handling a pending event', () => {
  const ringing = (descriptor: string) =>
    chart({
      open: { entry: raise({ type: 'bell.ring' }, { delay: 9_000 }), on: { [descriptor]: 'over' } },
    });
  expect(upgrade(running(ringing('bell.ring')), ringing('bell.*')).timers).toHaveLength(1);
  expect(() => upgrade(running(ringing('bell.ring')), ringing('door.*'))).toThrow(
    'does not handle',
  );
});

it('an activity whose invocation moves to a new inner state keeps running', () => {
  const invoke = { src: 'charge' };
  const instance = running(chart({ open: { invoke } }));
  const { number } = instance.stored.activities[0]!;
  const nested = chart({ open: { initial: 'inner', states: { inner: { invoke } } } });
  expect(upgrade(instance, nested, moveTo({ open: 'inner' })).activities).toMatchObject([
    { number },
  ]);
});

it('an upgrade is refused if a new invocation fails at its start', () => {
  const broken = createMachine({
    entry: assign(() => {
      throw new Error('no');
    }),
  });
  const next = chart({ open: { invoke: { src: 'broken' } } }, { actors: { broken } });
  expect(() => upgrade(running(chart({ open: {} })), next)).toThrow(/^no$/u);
});

it('a new named delay records its start, also in a state that the previous chart lacks', () => {
  const instance = running(chart({ open: {} }));
  instance.versionCode = versionCodeOf(chart({ other: {} }));
  const next = chart({ open: { after: { limit: 'over' } } }, { delays: { limit: 100 } });
  expect(upgrade(instance, next).timers).toMatchObject([{ armedMs: 5_000, dueMs: 5_100 }]);
});

it('a pending event from a child that the migration removes needs no handler', () => {
  const bell = createMachine({ entry: sendParent({ type: 'ring' }, { delay: 9_000 }) });
  const instance = running(
    chart({ open: { invoke: { src: 'bell' }, on: { ring: 'over' } } }, { actors: { bell } }),
  );
  expect(instance.stored.timers).toHaveLength(1);
  expect(
    upgrade(instance, chart({ open: {} }), (old) => ({ ...old, children: {} })).timers,
  ).toEqual([]);
});

it('an invocation that has finished can be removed', () => {
  const instance = running(chart({ open: { invoke: { src: 'charge', onDone: {} } } }), 2);
  instance.report(instance.stored.activities[0]!, 'done');
  expect(upgrade(instance, chart({ open: {} }))).toMatchObject({
    activities: [],
    state: { status: 'active', value: 'open' },
  });
});

it('a running child takes its new systemId', () => {
  const named = (systemId: string) => chart({ open: { invoke: { src: 'charge', systemId } } });
  expect(upgrade(running(named('old')), named('new')).state.actors).toMatchObject([
    { number: 1, systemId: 'new' },
  ]);
});

it('states of equal name keep their own deadlines when their regions move', () => {
  const region = (ms: number) => ({ initial: 'idle', states: { idle: { after: { [ms]: {} } } } });
  const both = { type: 'parallel', states: { a: region(8_000), b: region(9_000) } };
  const instance = running(chart({ both }));
  upgrade(instance, chart({ outer: { initial: 'both', states: { both } } }), moveTo('outer'));
  expect(deadlines(instance)).toEqual({
    '8000.m.outer.both.a.idle': 9_000,
    '9000.m.outer.both.b.idle': 10_000,
  });
});

it('a migration keeps the order in which parallel states take eventless transitions', () => {
  const region = (name: string) => ({
    initial: 'idle',
    states: {
      idle: { on: { [name]: 'waiting' } },
      waiting: {
        always: {
          guard: ({ event }: any) => event.type === 'go',
          target: 'done',
          actions: assign(({ context }: any) => ({ log: context.log + name })),
        },
      },
      done: {},
    },
  });
  const states = { a: region('a'), b: region('b') };
  const machine = createMachine({ type: 'parallel', context: { log: '' }, states } as never);
  const instance = running(machine);
  for (const type of 'ba') instance.send({ type });
  const change = {
    previous: instance.versionCode,
    versionCode: versionCodeOf(machine, 2, (old) => old),
  };
  const options = { ...instance.options(), stepContext: { at: 0, seed: 0, runsOnce: true } };
  instance.store(upgradeDraft(change, instance.stored, options));
  instance.versionCode = change.versionCode;
  instance.send({ type: 'go' });
  expect(instance.snapshot.context.log).toBe('ba');
});

describe('an upgrade is refused', () => {
  it('if a new delay needs the event that entered its state', () => {
    const delays = { limit: ({ event }: any) => event.order.waitMs };
    const next = chart({ open: { after: { limit: 'over' } } }, { delays });
    expect(() => upgrade(running(chart({ open: {} })), next)).toThrow('without an event');
  });

  it('if the history of a child names a state that is gone', () => {
    const parentOf = (step: string) => {
      const states = { [step]: {}, last: { type: 'history' } };
      const child = chart({ open: { initial: step, states, after: { 10: 'over' } } });
      return chart({ open: { invoke: { src: 'child' } } }, { actors: { child } });
    };
    expect(() => upgrade(running(parentOf('a')), parentOf('a'))).not.toThrow();
    expect(() => upgrade(running(parentOf('a')), parentOf('b'))).toThrow('its new chart lacks');
  });
});

/** Adapts an instance as a leader does that knows the old chart only from the log. */
function deploy(
  instance: DraftedInstance,
  machine: AnyStateMachine,
  migrate?: Migrate,
  payloads?: PayloadMigrations,
) {
  const { version } = instance.versionCode;
  const versionCode = {
    ...versionCodeOf(machine, version + 1, migrate),
    ...(payloads && { payloads: new Map([['m', payloads]]) }),
  };
  const charts = StoredCharts.first(
    JSON.parse(JSON.stringify(chartSetOf(instance.versionCode))),
    true,
  );
  const previous = previousCodeOf(
    instance.stored as never,
    { upgradedFrom: 0, machinesVersion: version, charts },
    new CodeVersions([versionCode]),
  );
  const options = {
    ...instance.options(),
    stepContext: { at: instance.nowMs, seed: 0, runsOnce: true },
  };
  const draft = instance.store(upgradeDraft({ previous, versionCode }, instance.stored, options));
  instance.versionCode = versionCode;
  return draft;
}

describe('a deploy', () => {
  const open = (state: object, implementations?: object) => chart({ open: state }, implementations);
  const named = (limit: unknown) => open({ after: { limit: 'over' } }, { delays: { limit } });
  const after = (timers: object) => open({ after: { ...timers, 9000: 'over' } });
  const [reminded, guarded] = [
    after({ 10: {} }),
    after({ 10: { guard: () => false, target: 'over' } }),
  ];

  it.each<[string, AnyStateMachine, AnyStateMachine, number[]]>([
    ['two computed delays', named(() => 9_000), named(() => 7_000), [10_000]],
    ['a computed delay that becomes a number', named(() => 9_000), named(7_000), [8_000]],
    ['a number that becomes computed', named(9_000), named(() => 7_000), [8_000]],
    ['a fired reminder that moves to the present', reminded, after({ 4000: {} }), [10_000]],
    ['a fired reminder that moves to the future', reminded, after({ 4001: {} }), [10_000]],
    ['a second reminder', reminded, after({ 10: {}, 30: {} }), [1_030, 10_000]],
    ['a fired timer with a guard', guarded, guarded, [10_000]],
    ['a fired timer that stays in its state', reminded, after({ 10: 'open' }), [10_000]],
  ])('sets the deadlines for %s', (_, before, next, expected) => {
    const { timers, lastNumber } = deploy(running(before), next);
    expect(timers.map(({ dueMs }) => dueMs)).toEqual(expected);
    expect(new Set(timers.map(({ number }) => number).filter((n) => n <= lastNumber)).size).toBe(
      expected.length,
    );
  });

  const [a, b, c] = [activity(async () => 1), activity(async () => 2), activity(async () => 3)];
  const [x, y] = [4, 5].map((n) => activity(async () => n));
  const invoking = (...all: unknown[]) => ({ invoke: all.map((src) => ({ src })) });
  const spawning = (byId: object) => ({
    entry: Object.entries(byId).map(([id, logic]) => spawnChild(logic, { id })),
  });
  const withInputs = (byInput: object) => ({
    entry: Object.entries(byInput).map(([input, logic]) => spawnChild(logic, { input } as never)),
  });
  const twins = [
    { src: x, onDone: { actions: assign({ n: () => 1 }) } },
    { src: y, onDone: { actions: assign({ n: () => 2 }) } },
  ];
  const keep = assign(({ self }: any) => ({ ref: self.getSnapshot().children.p }));

  it.each<[string, object, object, unknown[] | string]>([
    ['no text', invoking(a, b), invoking(b, a), 'ambiguous'],
    [
      'no text although the inputs change',
      withInputs({ p: a, q: b }),
      withInputs({ r: b, s: a }),
      'ambiguous',
    ],
    [
      'its invocation although a spawn shared it',
      { ...invoking(a), exit: spawnChild(a) },
      invoking(a),
      [a],
    ],
    [
      'its id under another trigger',
      spawning({ p: a }),
      { exit: spawning({ p: b }).entry, initial: 's', states: { s: spawning({ p: c }) } },
      [b],
    ],
    ['no actions', { invoke: twins }, { invoke: twins.toReversed() }, 'ambiguous'],
    ['no input', withInputs({ p: x, q: y }), withInputs({ q: y, p: x }), 'ambiguous'],
    ['no place if a text has moved', invoking(a, b), invoking(c, a), 'ambiguous'],
    ['its id', spawning({ p: a, q: b }), spawning({ q: y, p: x }), [x, y]],
    [
      'its id and trigger',
      { ...spawning({ p: a }), exit: spawning({ p: b }).entry },
      { ...spawning({ q: c, p: x }), exit: spawning({ p: y }).entry },
      [x],
    ],
    [
      'its id in another state',
      spawning({ p: a }),
      { initial: 's', states: { s: spawning({ q: c, p: b }) } },
      [b],
    ],
    ['its id although it was shared', spawning({ p: a, q: a }), spawning({ p: b, q: c }), [b, c]],
    [
      'nothing if it has ended',
      { ...spawning({ p: a }), after: { 1: { actions: [keep, stopChild('p')] } } },
      {},
      [],
    ],
    ['no other id', spawning({ p: a }), spawning({ q: a }), 'ambiguous'],
    ['its place', invoking(a, b), invoking(c, x), [c, x]],
    ['no place if they split', withInputs({ p: a, q: a }), withInputs({ p: a, q: b }), 'ambiguous'],
  ])('finds inline logic by %s', (_, before, next, expected) => {
    const instance = running(open(before));
    const run = () =>
      deploy(
        instance,
        open(next),
        'states' in next ? moveTo({ open: 's' }) : undefined,
      ).activities.map(({ source }) =>
        instance.versionCode.machines.get('m')!.activityLogic(source),
      );
    if (typeof expected === 'string') expect(run).toThrow(expected);
    else expect(run()).toEqual(expected);
  });

  it.each([
    ['ab', 'ba', 'ambiguous'],
    ['aa', 'aa', 'a0 a1'],
    ['aa', 'bb', 'a0 a1'],
    ['ab', 'b', 'ambiguous'],
    ['aa', 'a', 'ambiguous'],
    ['a', 'ba', 'ambiguous'],
  ])('pairs invocations of one src with the inputs %s and %s: %s', (before, next, expected) => {
    const edition = (inputs: string) =>
      open({ invoke: inputs.split('').map((input) => ({ src: 'charge', input })) });
    const run = () =>
      deploy(running(edition(before)), edition(next))
        .activities.map(({ input, id }) => `${input as string}${id[0]}`)
        .join(' ');
    if (expected === 'ambiguous') expect(run).toThrow(expected);
    else expect(run()).toBe(expected);
  });

  it('refuses to pair invocations of one src whose ids have all changed', () => {
    const edition = (...ids: string[]) =>
      open({ invoke: ids.map((id) => ({ id, src: 'charge' })) });
    expect(() => deploy(running(edition('a', 'b')), edition('c', 'd'))).toThrow(
      'charge in m.open is ambiguous',
    );
  });

  it('that every server runs finds spawned inline logic by its position', () => {
    const { activities } = upgrade(running(open(spawning({ p: a }))), open(spawning({ q: b })));
    expect(activities).toMatchObject([{ id: 'p' }]);
  });

  it('leaves the stored state of an unaffected instance as it is', () => {
    const instance = running(open({}));
    const { text } = instance.stored;
    expect(deploy(instance, open({})).text).toBe(text);
  });

  it('that ends a parent tells its child instance', () => {
    const instance = running(open({}));
    deploy(instance, open(invoking(linkTo('m'))));
    expect(JSON.stringify(deploy(instance, open({ type: 'final' })))).toContain('"cancel"');
  });

  it('does not repeat the migration of a version that has refused the instance', () => {
    const instance = running(open({}));
    const previous = versionCodeOf(open({}), 2, () => JSON.parse('{'));
    const refused = { ...instance.stored, failure: { refusedBy: 2, timers: [], activities: [] } };
    const change = { previous, versionCode: versionCodeOf(open({}), 3) };
    expect(upgradeDraft(change, refused, instance.options()).release).toBe(3);
  });

  it('within one version leaves an older event to the step that receives it', () => {
    const instance = running(open({}));
    const timers = [{ dueMs: 9_000, number: 1, event: { type: 'pay' }, from: 1 }];
    Object.assign(instance.stored, { release: 2, timers });
    const payloads = { events: { pay: () => ({ type: 'paid' }) } };
    expect(deploy(instance, open({}), undefined, payloads).timers).toEqual(timers);
  });

  it('takes the inline logic that `migrate` names', () => {
    const migrate: Migrate = (old) => ({
      ...old,
      children: { '0.m.open': { status: 'active', src: 'xstate.invoke.1.m.open' } },
    });
    const { activities } = deploy(running(open(invoking(a))), open(invoking(b, c)), migrate);
    expect(activities.map(({ id }) => id)).toEqual(['1.m.open', '0.m.open']);
  });

  it('renames, removes and adds the children of a child', () => {
    const edition = (...invoke: object[]) => open({ invoke: { id: 'c', src: open({ invoke }) } });
    const instance = running(edition({ id: 'old', src: 'charge' }, { id: 'gone', src: 'refund' }));
    const ids = () => Object.keys(instance.snapshot.children.c.getSnapshot().children);
    deploy(instance, edition({ id: 'new', src: 'charge' }));
    expect(ids()).toEqual(['new']);
    deploy(instance, edition({ id: 'new', src: 'charge' }, { id: 'added', src: 'refund' }));
    expect(ids()).toEqual(['new', 'added']);
  });

  it('gives the key of the instance to a new invocation', () => {
    const next = open({ invoke: { src: 'charge', input: ({ self }: any) => self.id } });
    expect(deploy(running(open({})), next).activities).toMatchObject([{ input: 'k' }]);
  });

  it('refuses another kind of logic for a child, and a final state for it', () => {
    const edition = (job: unknown) => open(invoking('job'), { actors: { job } });
    const swap = (old: unknown, next: unknown) => () =>
      deploy(running(edition(old)), edition(next));
    const [reducer, promise] = [fromTransition(() => 0, 0), fromPromise(async () => {})];
    expect(swap(promise, work)).not.toThrow();
    expect(swap(work, reducer)).toThrow('another kind');
    expect(swap(reducer, open({}))).toThrow('another kind');
    expect(swap(open({}), open({ type: 'final' }))).toThrow('which is final');
  });

  it('needs a handler for a pending event only in its receiver', () => {
    const src = open({ entry: raise({ type: 'ring' }, { delay: 9_000 }) });
    const edition = (on: object) => open({ on, invoke: { src } });
    expect(deploy(running(edition({ ring: {} })), edition({})).timers).toHaveLength(1);
  });

  it('does not remove an ended instance that `migrate` has revived', () => {
    const draft = deploy(running(open({ type: 'final' })), open({}), (old) => ({
      ...old,
      status: 'active',
    }));
    expect([draft.state.status, draft.timers]).toEqual(['active', []]);
  });

  it.each([
    [{ type: 'xstate.after.8000.m.open' }, { type: 'xstate.after.7000.m.open' }, [10_000]],
    [
      { type: 'xstate.done.actor.old', actorId: 'old' },
      { type: 'xstate.done.actor.new', actorId: 'new' },
      [8_000, 10_000],
    ],
    [{ type: 'note', actorId: 'old' }, { type: 'note', actorId: 'old' }, [8_000, 10_000]],
    [undefined, undefined, [8_000, 10_000]],
  ])('keeps an instance failed by %j, and adapts what a retry resumes', (event, renamed, times) => {
    const edition = (ms: number, id: string) =>
      open({ after: { [ms]: 'over', 9000: 'over' }, invoke: { id, src: 'charge' } });
    const instance = running(edition(8_000, 'old'));
    const { text, timers, activities } = instance.stored;
    const failure = { event, timers: timers.filter(({ id }) => id !== event?.type), activities };
    Object.assign(instance.stored, {
      text: text.replace('active', 'error'),
      timers: [],
      activities: [],
      failure,
    });
    expect(deploy(instance, edition(7_000, 'new'))).toMatchObject({
      state: { status: 'error' },
      timers: [],
      activities: [],
      failure: {
        event: renamed,
        timers: times.map((dueMs) => ({ dueMs })),
        activities: [{ id: 'new' }],
      },
    });
  });

  it('converts pending events, inputs, checkpoints and the outputs of ended children', () => {
    const actors = {
      ended: chart({ open: { type: 'final' } }, {}, { output: 4 }),
      listen: fromCallback(() => {}),
    };
    const entry = [
      raise({ type: 'pay', sum: 1 } as never, { delay: 9_000 }),
      assign(({ spawn }: any) => ({ ref: spawn('ended') })),
    ];
    const invoke = ['charge', 'refund', 'listen'].map((src) => ({ src, input: 2 }));
    const machine = open({ entry, invoke }, { actors });
    const instance = running(machine);
    for (const attempt of instance.stored.activities)
      Object.assign(attempt, { claim: {}, checkpoint: { value: 3 } });
    const cents = (euros: number) => 100 * euros;
    const { timers, activities } = deploy(instance, machine, undefined, {
      events: { pay: (old) => ({ ...old, sum: cents(old.sum) }) },
      actors: {
        charge: { input: cents, checkpoint: cents },
        ended: { output: cents, error: cents },
      },
    });
    const { output, error } = instance.snapshot.context.ref.getSnapshot();
    expect([timers[0]!.event, output, error]).toEqual([{ type: 'pay', sum: 100 }, 400, undefined]);
    expect(activities.map((it) => [it.input, it.checkpoint!.value, it.claim])).toEqual([
      [200, 300, { release: 1, input: 2 }],
      [2, 3, { release: 1 }],
      [2, 3, undefined],
    ]);
  });
});

it('an upgrade that every server runs pairs inline invocations by their positions', () => {
  const invoke = [{ src: work }, { src: activity(async () => {}) }];
  const { activities } = upgrade(
    running(chart({ open: { invoke } })),
    chart({ open: { invoke: invoke.toReversed() } }),
  );
  expect(activities.map(({ id }) => id)).toEqual(['0.m.open', '1.m.open']);
});

it.each([
  ['b a2', 'a b'],
  ['b2 a2', '`id`'],
])('the inline logic of the regions a and b follows them to %s: %s', (keys, expected) => {
  const edition = (names: string) => {
    const states = Object.fromEntries(
      names.split(' ').map((key) => [key, { invoke: { src: work } }]),
    );
    return createMachine({ id: 'm', type: 'parallel', states } as never);
  };
  const run = () =>
    deploy(running(edition('a b')), edition(keys), moveTo({}))
      .activities.map(({ id }) => id[4])
      .join(' ');
  if (expected === '`id`') expect(run).toThrow(expected);
  else expect(run()).toBe(expected);
});

describe('states of one name', () => {
  const busy = (ms: number) => ({
    after: { [ms]: {} },
    invoke: { src: activity(() => new Promise(() => {})), input: ms },
  });
  const [short, long] = [busy(9_000), busy(60_000)];
  const only = (key: string, state: object) => ({ initial: key, states: { [key]: state } });
  const regions = (states: object) => createMachine({ id: 'm', type: 'parallel', states } as never);
  const flat = { left: only('open', long), right: only('open', short) };
  const nested = { ...flat, left: only('outer', flat.left) };
  const parent = (key: string) => only(key, { ...long, ...flat.right });
  const idle = only('open', {});
  const wrapped = (outer: object) => ({
    left: only('wrap', only('open', { ...outer, ...only('pending', short) })),
  });
  const workOf = (instance: DraftedInstance) => [
    deadlines(instance),
    Object.fromEntries(instance.stored.activities.map(({ id, input }) => [id, input])),
  ];

  it.each([
    ['one is nested', flat, nested],
    ['one loses its parent', nested, flat],
    ['the outer one is renamed', { left: parent('open') }, { left: parent('active') }],
    [
      'that has a further namesake',
      { left: parent('open'), idle },
      { left: parent('active'), idle },
    ],
    [
      'their region is renamed, and a delay edited',
      { left: parent('open') },
      { l2: only('open', { ...long, after: { 70000: {} }, ...flat.right }) },
    ],
    ['one goes, and one is nested', flat, { right: only('outer', flat.right) }],
    ['one and the other region are renamed', flat, { left: only('waiting', long), r2: flat.right }],
  ])('keep their own timers and work if %s', (_, before, after) => {
    const [instance, expected] = [running(regions(before)), running(regions(after))];
    const numbers = instance.stored.activities.map(({ number }) => number);
    deploy(instance, regions(after), moveTo(expected.snapshot.value));
    expect(workOf(instance)).toEqual(workOf(expected));
    for (const { number } of instance.stored.activities) expect(numbers).toContain(number);
  });

  it.each([
    ['left', 61_000],
    ['right', 14_000],
  ] as const)('keep the timer of %s, if only that region stays', (side, dueMs) => {
    const sides = {
      left: only('open', { after: long.after }),
      right: only('open', { after: short.after, on: { again: { target: 'open', reenter: true } } }),
    };
    for (const next of [regions({ renamed: sides[side] }), chart(sides[side].states)]) {
      const instance = running(regions(sides));
      instance.send({ type: 'again' });
      instance.nowMs = 6_000;
      deploy(instance, next, moveTo(running(next).snapshot.value));
      expect(Object.values(deadlines(instance))).toEqual([dueMs]);
    }
  });

  it.each([
    ['the outer one is nested, and the inner one renamed', wrapped(long)],
    ['the outer one is also edited', wrapped(busy(70_000))],
    ['both are nested', { left: only('wrap', parent('open')) }],
  ])('are ambiguous if %s', (_, after) => {
    const [instance, next] = [running(regions({ left: parent('open') })), regions(after)];
    expect(() => deploy(instance, next, moveTo(running(next).snapshot.value))).toThrow('`id`');
  });

  it('are ambiguous if one region goes, and the other is renamed', () => {
    const [instance, next] = [running(regions(flat)), regions({ r2: flat.right })];
    expect(() => deploy(instance, next, moveTo({ r2: 'open' }))).toThrow('`id`');
  });
});

it('below feature level 9, a deploy enters no state, and pairs timers by their order', () => {
  const instance = running(chart({ open: { after: { 10: {} } } }), 8);
  const actions = assign({ fee: 1 });
  const open = { after: { 9000: { actions } }, initial: 'a', states: { a: { entry: actions } } };
  const { state, timers } = deploy(instance, chart({ open }));
  expect([state.value, state.context, timers]).toEqual([{ open: 'a' }, {}, []]);
});

it('an entry may act in an instance that only an earlier deploy has failed', () => {
  const instance = running(chart({ open: {} }));
  const failure = { refusedBy: 2, event: upgradeEvent, to: noActor, timers: [], activities: [] };
  Object.assign(instance.stored, { failure });
  const states = { a: { entry: raise({ type: 'go' }), on: { go: 'b' } }, b: {} };
  expect(deploy(instance, chart({ open: { initial: 'a', states } })).state.value).toEqual({
    open: 'b',
  });
});
