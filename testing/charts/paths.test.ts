import { describe, expect, it } from 'vitest';
import { assign, createActor, createMachine, type SnapshotFrom, setup } from 'xstate';
import { paths } from './paths.js';
import type { Sut } from './systemUnderTest.js';

const gate = setup({
  types: {
    context: {} as { coins: number },
    events: {} as { type: 'coin'; worth: number } | { type: 'push' } | { type: 'shut' },
  },
  guards: { isEnough: ({ context }) => context.coins >= 3 },
  actions: {
    take: assign({
      coins: ({ context, event }) => context.coins + (event as { worth: number }).worth,
    }),
    empty: assign({ coins: 0 }),
  },
}).createMachine({
  id: 'gate',
  context: { coins: 0 },
  initial: 'locked',
  states: {
    locked: {
      on: { coin: { actions: 'take' }, shut: 'over' },
      always: { guard: 'isEnough', target: 'open', actions: 'empty' },
    },
    open: { on: { push: 'locked', coin: { actions: 'take' } }, after: { 5_000: 'locked' } },
    over: { type: 'final' },
  },
});

const events = () => [
  { type: 'coin', worth: 1 } as const,
  { type: 'coin', worth: 2 } as const,
  { type: 'push' } as const,
  { type: 'shut' } as const,
];
const abstract = ({ value, context }: SnapshotFrom<typeof gate>) =>
  `${value} ${Math.min(context.coins, 4)}`;

/** Wraps an actor of `gate`, or of a faulty variant, as the system under test. */
function actorSut(machine: typeof gate = gate): Sut<typeof gate> {
  const actor = createActor(machine).start();
  return {
    send: (event) => actor.send(event),
    check: (expected) => {
      const { value, context } = actor.getSnapshot();
      expect({ value, context }).toEqual({ value: expected.value, context: expected.context });
    },
    stop: () => actor.stop(),
  };
}

describe('paths', () => {
  const all = paths(gate, { events, abstract });

  it.each(all)('$description', async ({ test }) => {
    await test(actorSut());
  });

  it('end with each event and each timer of each state exactly once', () => {
    const descriptions = all.map(({ description }) => description);
    expect(new Set(descriptions).size).toBe(all.length);
    expect(descriptions).toContain('coin {"worth":1} → coin {"worth":2} → push: locked');
    expect(descriptions.join('\n')).toMatch(
      /coin \S+ → coin \S+ → xstate.after.5000.gate.open: locked/u,
    );
    expect(descriptions).toContain('push: locked');
  });

  it('omit paths that are a prefix of another', () => {
    const descriptions = all.map(({ description }) => description);
    expect(descriptions).not.toContain('coin {"worth":1}: locked');
  });

  it('end at a final state', () => {
    const ending = paths(gate, { events: () => [{ type: 'shut' }], waive: ['unreached'] });
    expect(ending.map(({ description }) => description)).toEqual(['shut: over']);
  });

  it('report after which events a system diverges, and why', async () => {
    const wrong = gate.provide({ guards: { isEnough: ({ context }) => context.coins > 3 } });
    const failing = all.find(({ description }) =>
      /worth":1\} → coin \{"worth":2\} → push/u.test(description),
    )!;
    await expect(failing.test(actorSut(wrong))).rejects.toThrow(
      /^after coin \{"worth":1\} → coin \{"worth":2\}: expected/u,
    );
  });

  it('await the system, and stop it even if they fail', async () => {
    const calls: string[] = [];
    const sut: Sut<typeof gate> = {
      send: async ({ type }) => {
        await Promise.resolve();
        calls.push(type);
      },
      check: async ({ value }) => {
        await Promise.resolve();
        calls.push(value);
        if (calls.length > 4) throw new Error('too long');
      },
      stop: () => calls.push('stopped'),
    };
    const long = all.find(({ description }) => description.split('→').length === 3)!;
    await expect(long.test(sut)).rejects.toThrow('too long');
    expect(calls).toEqual(['locked', 'coin', 'locked', 'coin', 'open', 'stopped']);
  });

  it('consist of the initial state alone if no event is possible', () => {
    const idle = createMachine({ initial: 'here', states: { here: {} } });
    expect(paths(idle, { events: () => [] }).map(({ description }) => description)).toEqual([
      'here',
    ]);
  });

  it('visit at most `limit` states', () => {
    const counted = paths(gate, {
      events: () => [{ type: 'coin', worth: 0.5 }],
      limit: 3,
      pairStepsMax: 0,
      waive: ['limit', 'unreached'],
    });
    expect(counted.map(({ description }) => description.split('→').length)).toEqual([3]);
    expect(() => paths(gate, { events, limit: 0 })).toThrow('limit: 0 is not a positive integer');
  });

  it('distinguish states by their whole context, including maps and sets', () => {
    const seen = setup({
      types: { context: {} as { names: Set<string> }, events: {} as { type: 'a' | 'b' } },
      actions: {
        note: assign({
          names: ({ context, event }) => new Set([...context.names, event.type].toSorted()),
        }),
      },
    }).createMachine({ context: { names: new Set<string>() }, on: { '*': { actions: 'note' } } });
    const allPaths = paths(seen, { events: () => [{ type: 'a' }, { type: 'b' }], pairStepsMax: 0 });
    expect(allPaths).toHaveLength(5);
  });
});
