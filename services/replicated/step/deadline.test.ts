import { describe, expect, it } from 'vitest';
import {
  assign,
  createActor,
  createMachine,
  enqueueActions,
  raise,
  SimulatedClock,
  sendTo,
  setup,
} from 'xstate';
import { checkChart } from '../../../testing/charts/checkChart.js';
import { slow } from '../../../testSupport/sampling.js';
import { replicate } from '../replicate.js';
import { DraftedInstance, versionCodeOf } from '../testSupport/drafts.fixture.js';
import { InstantGroup } from '../testSupport/instantGroup.fixture.js';
import { at } from './deadline.js';

const ring = assign({ rung: ({ context }: any) => [...context.rung, Date.now()] });

function alarmOf(time: (args: any) => any = ({ context }) => context.time, delay = 'ring') {
  const on = {
    set: { actions: assign({ time: ({ event }: any) => event.time }) },
    mutate: { actions: enqueueActions(({ context, event }: any) => (context.time = event.time)) },
    reenter: { target: 'waiting', reenter: true },
    leave: 'off',
  };
  const states = { waiting: { on, after: { [delay]: { actions: ring } } }, off: {} };
  const config = { context: { time: null, rung: [] }, initial: 'waiting', states };
  return createMachine(config as never, { delays: { [delay]: at(time) } });
}

const start = (machine = alarmOf(), level?: number) =>
  new DraftedInstance(versionCodeOf(machine), level);
const dueTimesOf = ({ stored }: DraftedInstance) => stored.timers.map(({ dueMs }) => dueMs);

describe('a deadline', () => {
  it.each([9, 10])('follows the context at level %i, until its state is left', (level) => {
    const alarm = start(alarmOf(), level);
    const times = [5_000, new Date(3_000), null, 4_000.5, undefined, 7, Infinity, 6_000];
    const timers = times.map((time) => alarm.send({ type: 'set', time }) && dueTimesOf(alarm));
    expect(timers).toEqual([[5_000], [3_000], [], [4_001], [], [1_000], [], [6_000]]);
    expect(alarm.send({ type: 'unknown' }).isChanged).toBe(false);
    expect(alarm.send({ type: 'leave' }).timers).toEqual([]);
  });

  it.each([8_000, null])('that moves into the past fires in order (the other at %s)', (early) => {
    const set = { actions: assign(({ event }: any) => event.times) };
    const open = { on: { set }, after: { late: 'late', early: 'early' } };
    const [context, states] = [
      { late: 7_000, early },
      { open, late: {}, early: {} },
    ];
    const timeOf = (name: string) => at((args: any) => args.context[name]);
    const delays = { late: timeOf('late'), early: timeOf('early') };
    const offer = start(createMachine({ context, initial: 'open', states } as never, { delays }));
    offer.send({ type: 'set', times: { late: 200, early: 100 } });
    offer.fireNextTimer();
    expect(offer.snapshot.value).toBe('early');
  });

  it('follows a change in place', () => {
    const alarm = start();
    alarm.send({ type: 'mutate', time: 5_000 });
    expect([dueTimesOf(alarm), alarm.snapshot.context.time]).toEqual([[5_000], 5_000]);
  });

  it('follows the context of a child machine', () => {
    const set = { actions: sendTo('child', ({ event }) => event) };
    const alarm = start(createMachine({ invoke: { id: 'child', src: alarmOf() }, on: { set } }));
    for (const time of [5_000, 3_000]) alarm.send({ type: 'set', time });
    expect(dueTimesOf(alarm)).toEqual([3_000]);
    alarm.fireNextTimer();
    expect(alarm.send({ type: 'set', time: 9_000 }).timers).toEqual([]);
    expect(JSON.parse(alarm.stored.text).actors[0].state.context.rung).toEqual([3_000]);
  });

  it('fires once for each entry into its state', () => {
    const alarm = start();
    alarm.send({ type: 'set', time: 2_000 });
    alarm.fireNextTimer();
    expect(alarm.send({ type: 'set', time: 5_000 }).timers).toEqual([]);
    for (const type of ['reenter', 'reenter']) alarm.send({ type });
    expect(dueTimesOf(alarm)).toEqual([5_000]);
    expect(alarm.fireNextTimer().timers).toEqual([]);
    expect(alarm.snapshot.context.rung).toEqual([2_000, 5_000]);
  });

  it('keeps its order among others that have passed', () => {
    const config = { after: { late: {}, early: {} } };
    const alarm = start(createMachine(config, { delays: { late: at(2), early: at(1) } }));
    expect(alarm.nextTimer!.id).toContain('early');
  });

  it('does not move with the clock alone, even if it is overdue', () => {
    const nextOf = (periodMs: number) => (Math.floor(Date.now() / periodMs) + 1) * periodMs;
    const alarm = start(alarmOf(({ context }) => nextOf(context.time ?? 1_500)));
    alarm.nowMs = 1_600;
    alarm.send({ type: 'set', time: 1_500 });
    expect(dueTimesOf(alarm)).toEqual([1_500]);
    alarm.send({ type: 'set', time: 700 });
    expect(dueTimesOf(alarm)).toEqual([2_100]);
  });

  it.each([
    ['NaN', Number.NaN],
    ['text', '2030-01-01'],
    ['an object', {}],
  ])('rejects the step if it is %s', (kind, time) => {
    expect(() => start().send({ type: 'set', time })).toThrow(`the deadline 'ring' is ${kind};`);
  });

  it('may be an instant or a zoned time of Temporal', () => {
    const instant = Temporal.Instant.fromEpochMilliseconds(5_000);
    for (const time of [instant, instant.toZonedDateTimeISO('Asia/Tokyo')])
      expect(dueTimesOf(start(alarmOf(() => time)))).toEqual([5_000]);
  });

  it('rejects an invalid Date', () => {
    expect(() => start(alarmOf(() => new Date('soon')))).toThrow('is an invalid Date;');
  });

  it.each(['named', at(5)])('is refused as the delay of an event', (delay) => {
    const config = { entry: raise({ type: 'x' }, { delay: delay as never }) };
    const machine = createMachine(config as never, { delays: { named: at(5) } });
    expect(() => start(machine)).toThrow('comes from at(); use it in `after`');
  });
});

describe('a deploy', () => {
  const before = (ms: number) => alarmOf(({ context }) => context.time && context.time - ms);

  it('moves pending deadlines, and leaves fired and unset ones', slow, () => {
    const group = new InstantGroup(replicate({ m: before(100) }));
    const time = group.clock.wallMs() + 60_000;
    const times = { pending: time, fired: 5, unset: null };
    for (const [key, it] of Object.entries(times)) group.send(key, 'set', { time: it });
    group.clock.advance(1_000);
    const deploy = (m: ReturnType<typeof alarmOf>) => {
      group.restart(replicate({ m }));
      group.clock.advance(5_000);
      return Object.keys(times).map((key) =>
        group.store.get(`m/${key}`)!.timers.map(({ dueMs }) => dueMs),
      );
    };
    expect(deploy(before(200))).toEqual([[time - 200], [], []]);
    expect(deploy(alarmOf(undefined, 'renamed'))).toEqual([[time], [], []]);
    const withDefault = alarmOf(({ context }) => context.time ?? time + 1, 'renamed');
    expect(deploy(withDefault)).toEqual([[time], [], [time + 1]]);
    expect(deploy(alarmOf(() => null, 'renamed'))).toEqual([[], [], []]);
    deploy(alarmOf(() => 0, 'renamed'));
    const counts = Object.keys(times).map((key) => group.stateOf(key).context.rung.length);
    expect(counts).toEqual([1, 1, 1]);
  });

  it('turns an ordinary delay into a deadline', slow, () => {
    const ordinary = alarmOf().provide({ delays: { ring: () => 500_000 } });
    const group = new InstantGroup(replicate({ m: ordinary }));
    const time = group.clock.wallMs() + 60_000;
    group.send('k', 'set', { time });
    group.restart(replicate({ m: alarmOf() }));
    group.clock.advance(100_000);
    expect(group.stateOf('k').context.rung).toEqual([time]);
  });
});

describe('outside a cluster, a deadline is an ordinary delay', () => {
  const booking = setup({
    types: {} as { context: { startsAt: Date | null }; input: Date | null },
    delays: { start: at(({ context }) => context.startsAt) },
  }).createMachine({
    context: ({ input }) => ({ startsAt: input }),
    initial: 'booked',
    states: { booked: { after: { start: 'started' } }, started: { type: 'final' } },
  });

  it.each([
    [new Date(0), ['started', 'started']],
    [new Date(Date.now() + 86_400_000), ['booked', 'started']],
    [null, ['booked', 'booked']],
  ])('under XState', (input, expected) => {
    const clock = new SimulatedClock();
    const actor = createActor(booking, { input, clock }).start();
    const valueAfter = (ms: number) => {
      clock.increment(ms);
      return actor.getSnapshot().value;
    };
    expect([1, 86_400_000].map(valueAfter)).toEqual(expected);
  });

  it('in checkChart', slow, () => {
    const input = new Date(Date.now() + 5_000);
    const canReach = { Start: (snapshot: any) => snapshot.matches('started') };
    expect(checkChart(booking, { input, canReach }).ok).toBe(true);
  });
});
