/** Activities of replicated statecharts under the simulator's faults. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assign, setup } from 'xstate';
import { activity } from '../services/replicated/activities/activity.js';
import { replicate } from '../services/replicated/replicate.js';
import type { FaultWindow } from '../sim/faults/fault.js';
import { benignGroups } from '../sim/groups/groupsSchedule.js';
import { assertActorLaws, type PlayedSearch, playActors } from './actors/assertActorLaws.js';
import type { ActorsState } from './actors/instanceLaws.js';

interface Parcel {
  readonly number: number;
  readonly tries: number;
}

/** Delivers parcels one at a time. Each delivery is an activity, and is retried if it fails. */
const courier = setup({
  types: {
    context: {} as { asked: number; waiting: Parcel[]; delivered: number[]; late: number },
    events: {} as { type: 'send' | 'recall' },
  },
  actors: { deliver: activity<number, Parcel>(() => Promise.reject(new Error('not here'))) },
  guards: { hasWork: ({ context }) => context.waiting.length > 0 },
  actions: {
    take: assign({
      asked: ({ context }) => context.asked + 1,
      waiting: ({ context }) => [...context.waiting, { number: context.asked + 1, tries: 0 }],
    }),
    deliver: assign({
      waiting: ({ context }) => context.waiting.slice(1),
      delivered: ({ context, event }) => [
        ...context.delivered,
        (event as unknown as { output: number }).output,
      ],
    }),
    fail: assign({
      waiting: ({ context: { waiting } }) => [
        ...waiting.slice(1),
        { number: waiting[0]!.number, tries: waiting[0]!.tries + 1 },
      ],
    }),
    count: assign({ late: ({ context }) => context.late + 1 }),
  },
}).createMachine({
  context: { asked: 0, waiting: [], delivered: [], late: 0 },
  initial: 'idle',
  on: { send: { actions: 'take' } },
  states: {
    idle: { always: { guard: 'hasWork', target: 'delivering' } },
    delivering: {
      invoke: {
        src: 'deliver',
        input: ({ context }) => context.waiting[0]!,
        onDone: { target: 'idle', actions: 'deliver' },
        onError: { target: 'resting', actions: 'fail' },
      },
      on: { recall: 'resting' },
      after: { 300: { target: 'resting', actions: 'count' } },
    },
    resting: { after: { 20: 'idle' } },
  },
});

type Couriers = { readonly courier: typeof courier };

function oneTo(count: number): readonly number[] {
  return Array.from({ length: count }, (_, number) => number + 1);
}

/** Checks that exactly one outcome of each delivery has counted. */
function expectEachParcelOnce({ instances }: ActorsState<Couriers>): void {
  for (const { snapshot } of instances) {
    const { asked, waiting, delivered } = snapshot.context;
    const all = [...delivered, ...waiting.map(({ number }) => number)];
    expect(all.toSorted((a, b) => a - b)).toEqual(oneTo(asked));
  }
}

const search: PlayedSearch<Couriers> = {
  machines: replicate({ courier }, { traps: true, compareEveryMs: 200 }),
  activities: {
    deliver: { output: ({ input }) => fc.constant(input.number), delayMs: fc.nat(120) },
  },
  invariants: { 'One Outcome': expectEachParcelOnce },
  eventually: {
    'All Delivered': ({ instances }) =>
      instances.every(({ snapshot }) => snapshot.context.waiting.length === 0),
  },
};

const command = fc.record({
  machine: fc.constant('courier' as const),
  key: fc.constantFrom('a', 'b'),
  event: fc.record({ type: fc.constantFrom('send' as const, 'send' as const, 'recall' as const) }),
});

/** Faults that hit the leader during deliveries. */
const windows: Readonly<Record<string, readonly FaultWindow[]>> = {
  'the leader loses power': [{ at: 800, dur: 300, fault: { kind: 'crash', server: 'leader' } }],
  'the leader is paused': [{ at: 800, dur: 900, fault: { kind: 'pause', server: 'leader' } }],
  'the leader is isolated': [{ at: 800, dur: 1_500, fault: { kind: 'isolate', server: 'leader' } }],
  'successive leaders crash': [0, 1, 2, 3].map((turn) => ({
    at: 700 + 300 * turn,
    dur: 200,
    fault: { kind: 'crash', server: 'leader' },
  })),
  'all servers crash': [0, 1, 2].map((server) => ({
    at: 900,
    dur: 200,
    fault: { kind: 'crash', server },
  })),
};

describe('activities of replicated statecharts', () => {
  it('have exactly one outcome that counts, under any faults', () => {
    const seen = new Set<string>();
    const noteAttempts = ({ attempts }: ActorsState<Couriers>) => {
      for (const { attempt, outcome } of attempts) {
        if (attempt > 1) seen.add('an activity ran twice');
        if (outcome !== undefined) seen.add('error' in outcome ? 'an error' : 'an output');
      }
    };
    const invariants = { ...search.invariants, noteAttempts };
    assertActorLaws({ ...search, invariants, command, runs: 8, seed: 1 });
    expect([...seen].sort()).toEqual(['an activity ran twice', 'an error', 'an output']);
  });

  it.each(Object.keys(windows))('all complete eventually, although %s', (name) => {
    const command = [{ machine: 'courier', key: 'a', event: { type: 'send' } }];
    const schedule = {
      ...benignGroups(['g1'], 3, 3_000),
      quietMs: 15_000,
      load: oneTo(15).map((n) => ({ at: 600 + 40 * n, client: 0, command })),
      windows: windows[name]!.map((window) => ({ ...window, group: 'g1' })),
    };
    const eventually = {
      'Fifteen Delivered': ({ instances }: ActorsState<Couriers>) =>
        instances[0]?.snapshot.context.delivered.length === 15,
    };
    for (const seed of [1, 2])
      expect(playActors({ ...search, eventually }, { schedule, seed }).violations).toEqual([]);
  });
});
