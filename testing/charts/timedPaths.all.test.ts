/** Tests that every generator of tests finds wrong deadlines, and accepts right ones. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createActor, createMachine, SimulatedClock } from 'xstate';
import { paths } from './paths.js';
import { propertyTest } from './propertyTest.js';
import type { Sut } from './systemUnderTest.js';
import { testPaths } from './testPaths.js';

const session = createMachine({
  id: 'session',
  initial: 'idle',
  states: {
    idle: { on: { open: 'open' } },
    open: {
      after: { 30_000: 'expired' },
      on: { touch: { target: 'open', reenter: true }, pause: 'paused', look: {} },
    },
    paused: { on: { open: 'open' } },
    expired: { type: 'final' },
  },
});
const events = [{ type: 'open' }, { type: 'touch' }, { type: 'pause' }, { type: 'look' }];

/** An implementation of the session, with an optional bug. */
function program(bug = '', limitMs = 30_000) {
  let [state, nowMs] = ['idle', 0];
  let deadlines: number[] = [];
  const arm = () => {
    if (bug === 'measures from the start' && state === 'idle') deadlines = [limitMs];
    else deadlines = [...(bug === 'keeps old timers' ? deadlines : []), nowMs + limitMs];
    state = 'open';
  };
  return {
    pass: (ms: number) => {
      nowMs += ms;
      const isDue = deadlines.some((deadline) => deadline <= nowMs);
      deadlines = deadlines.filter((deadline) => deadline > nowMs);
      if (isDue && (state === 'open' || bug === 'expires while paused')) state = 'expired';
    },
    act: (type: string) => {
      if (type === 'open' && (state === 'idle' || state === 'paused')) arm();
      else if (state !== 'open') return;
      else if (type === 'pause') state = 'paused';
      else if (type === 'touch' && bug !== 'ignores a touch') arm();
      else if (type === 'look' && bug === 'restarts on any event') arm();
    },
    check: ({ value }: { value: unknown }) => {
      if (value !== state) throw new Error(`it is ${state}`);
    },
  };
}

type Program = ReturnType<typeof program>;
type MakeSut = () => Sut<typeof session>;

const plainSut = ({ pass, act, check }: Program): Sut<typeof session> => ({
  send: ({ type }, { afterMs }) => {
    pass(afterMs);
    act(type);
  },
  check,
});

const generators: Record<string, (sut: MakeSut, options?: object) => Promise<unknown>> = {
  testPaths: (sut, options) => testPaths(session, { events: () => events, sut, ...options }),
  async paths(sut, options) {
    for (const { test } of paths(session, { events: () => events, ...options })) await test(sut());
  },
  propertyTest: (sut, options) =>
    propertyTest(session, { event: fc.constantFrom(...events), sut, ...options }),
};

describe.each(Object.entries(generators))('%s', (_, generate) => {
  it('accepts a correct program', async () => {
    await generate(() => plainSut(program()));
  });

  it.each([1, 29_999, 30_001, Infinity])('finds a deadline of %d ms instead of 30 s', (limitMs) =>
    expect(generate(() => plainSut(program('', limitMs)))).rejects.toThrow(/it is (expired|open)/u),
  );

  it.each([
    'measures from the start',
    'keeps old timers',
    'expires while paused',
    'ignores a touch',
    'restarts on any event',
  ])('finds a program that %s', async (bug) => {
    await expect(generate(() => plainSut(program(bug)))).rejects.toThrow(/wait \d+ ms.*: it is/u);
  });

  it('finds an early deadline in an async program, unless toleranceMs allows it', async () => {
    const early = (limitMs: number) => () => {
      const sut = plainSut(program('', limitMs));
      return { ...sut, check: async (expected: never) => sut.check(expected) };
    };
    await generate(early(27_000), { toleranceMs: 3_000 });
    await expect(generate(early(26_999), { toleranceMs: 3_000 })).rejects.toThrow('it is expired');
    await expect(generate(early(29_999))).rejects.toThrow('it is expired');
  });

  it('lets no time pass between events if timing is off', async () => {
    await generate(() => plainSut(program('ignores a touch')), {
      timing: false,
      waive: ['unreached'],
    });
  });

  it('finds an early deadline in a program that throws on unknown events', async () => {
    const strict = (limitMs: number) => (): Sut<typeof session> => {
      const sut = plainSut(program('', limitMs));
      const send: typeof sut.send = (event, time) => {
        if (event.type.endsWith('.wait')) throw new Error('unknown event');
        sut.send(event, time);
      };
      return { ...sut, send };
    };
    await generate(strict(30_000));
    await expect(generate(strict(1))).rejects.toThrow('it is expired');
  });

  const timerType = 'xstate.after.30000.session.open';
  it.each<[string, (program: Program, type: string, afterMs: number) => unknown]>([
    ['only on timers', (p, type, ms) => (type.startsWith('xstate.') ? p.pass(ms) : p.act(type))],
    ['only on its own timer', (p, type, ms) => (type === timerType ? p.pass(ms) : p.act(type))],
    ['by a fixed time', (p, type) => (type.startsWith('xstate.') ? p.pass(30_000) : p.act(type))],
  ])('accepts a correct program whose test advances the clock %s', async (_, send) => {
    const sut: MakeSut = () => {
      const correct = program();
      return {
        send: ({ type }, { afterMs }) => send(correct, type, afterMs),
        check: correct.check,
      };
    };
    await generate(sut, { waive: ['deadlines', `unreached:open: ${timerType} line 1`] });
  });

  it('accepts an actor that is sent the events of its timers', async () => {
    await generate(() => {
      const actor = createActor(session, { clock: new SimulatedClock() }).start();
      return {
        send: (event) => actor.send(event),
        check: ({ value }) => expect(actor.getSnapshot().value).toBe(value),
      };
    });
  });
});
