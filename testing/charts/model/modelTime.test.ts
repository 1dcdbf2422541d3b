import { describe, expect, it } from 'vitest';
import { assign, createActor, createMachine, SimulatedClock, setup } from 'xstate';
import { activity } from '../../../services/replicated/step/activity.js';
import { paths } from '../paths.js';
import type { Sut } from '../systemUnderTest.js';
import { testPaths } from '../testPaths.js';

/** Runs `machine` on a simulated clock, on which its timers fire by themselves. */
function actorSut(machine: any): Sut<any> {
  const clock = new SimulatedClock();
  const actor = createActor(machine, { clock }).start();
  return {
    send(event, { afterMs }) {
      for (let ms = 0; ms < afterMs; ms++) clock.increment(1);
      if (!event.type.startsWith('xstate.after.')) actor.send(event);
    },
    check: ({ value }) => expect(actor.getSnapshot().value).toEqual(value),
  };
}

describe('states that differ only in their history', () => {
  const player = (resumeTransition: object) =>
    createMachine({
      initial: 'on',
      states: {
        on: {
          initial: 'intro',
          on: { pause: 'paused' },
          states: { h: { type: 'history' }, intro: { on: { next: 'song' } }, song: {} },
        },
        paused: { on: { resume: resumeTransition } },
      },
    } as never);
  const right = player({ target: 'on.h' });
  const events = () => ['pause', 'next', 'resume'].map((type) => ({ type }));

  it('are distinct, so a system that ignores history fails', async () => {
    await testPaths(right, { events, sut: () => actorSut(right) });
    const wrong = player({ target: 'on' });
    await expect(testPaths(right, { events, sut: () => actorSut(wrong) })).rejects.toThrow(
      'after next → pause → resume',
    );
    const abstract = ({ value }: { value: unknown }) => JSON.stringify(value);
    const options = { events, abstract, sut: () => actorSut(wrong) };
    await expect(testPaths(right, options)).rejects.toThrow('after next → pause → resume');
  });
});

describe('timers', () => {
  it('fire in order of due time', async () => {
    const states = { early: {}, late: {}, wait: { after: { 5_000: 'late', 1_000: 'early' } } };
    const machine = createMachine({ id: 'm', initial: 'wait', states });
    expect(
      paths(machine, { events: () => [], waive: ['unreached'] }).map(
        ({ description }) => description,
      ),
    ).toEqual(['xstate.after.1000.m.wait: early', 'xstate.after.1000.m.wait: early, slowly']);
  });

  it('of outer states fire even if events keep re-arming inner ones', async () => {
    const machine = createMachine({
      id: 'm',
      initial: 'open',
      states: {
        open: {
          after: { 50: 'over' },
          initial: 'typing',
          states: {
            typing: {
              on: { key: { target: 'typing', reenter: true } },
              after: { 20: '#m.typed' },
            },
          },
        },
        typed: {},
        over: {
          initial: 'poll',
          after: { 30: 'end', 7: { guard: () => false, target: 'typed' } },
          states: { poll: { after: { 10: { target: 'poll', reenter: true } } } },
        },
        end: {},
      },
    });
    const unreachable = { 'over: xstate.after.7.m.over line 1': 'its guard never holds' };
    const events = () => [{ type: 'key' }];
    const coverage = await testPaths(machine, {
      events,
      unreachable,
      sut: () => actorSut(machine),
    });
    expect(coverage.untaken).toEqual(Object.keys(unreachable));
  });
});

describe('the done and error events of an actor', () => {
  const order = setup({
    types: { context: {} as { tries: number } },
    actors: { charge: activity(async () => 1) },
    actions: { count: assign({ tries: ({ context }) => context.tries + 1 }) },
  }).createMachine({
    context: { tries: 0 },
    initial: 'open',
    states: {
      open: { on: { pay: 'paying' } },
      paying: {
        invoke: {
          id: 'card',
          src: 'charge',
          onDone: 'paid',
          onError: [
            { guard: ({ context }) => context.tries < 1, target: 'open', actions: 'count' },
            { target: 'unpaid' },
          ],
        },
      },
      paid: {},
      unpaid: {},
    },
  });

  it('are sent only where it is invoked, so a plain list of events covers onError', async () => {
    const events = () => [
      { type: 'pay' },
      { type: 'xstate.done.actor.card', output: 1 },
      { type: 'xstate.error.actor.card', error: 'no' },
    ];
    const sut = () => ({ send() {}, check() {} });
    const { untaken } = await testPaths(order, { events: events as never, sut });
    expect(untaken).toEqual([]);
  });
});
