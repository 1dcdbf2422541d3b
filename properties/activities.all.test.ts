/** Activities of replicated statecharts under the simulator's faults. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assign, setup } from 'xstate';
import type { Applied } from '../actors/serverActor.js';
import type { ServerId } from '../machines/entry.js';
import { activity } from '../services/replicated/activities/activity.js';
import type { ActivityExecutor } from '../services/replicated/activities/activityRunner.js';
import type { Instances } from '../services/replicated/instances.js';
import { activityExecutorOption, replicate } from '../services/replicated/replicate.js';
import type { FaultWindow } from '../sim/faults/fault.js';
import type { Law, Watch } from '../sim/law.js';
import { benign } from '../sim/schedule.js';
import { Simulation } from '../sim/simulation.js';
import { lawsFor } from './laws/allLaws.js';
import { assertLaws } from './search/assertLaws.js';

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

interface Execution {
  readonly server: ServerId;
  readonly parcel: Parcel;
  readonly token: number;
}

/** Records the activity executions and the servers' state machines of one simulation. */
class Recorder {
  readonly executions: Execution[] = [];
  readonly instances = new Map<ServerId, Instances>();

  readonly machines = (id: ServerId) => {
    const doWork: ActivityExecutor = (_, { input, token, signal }, done, clock) => {
      const parcel = input as Parcel;
      this.executions.push({ server: id, parcel, token });
      // Durations vary, and some executions fail.
      clock.schedule(5 + ((token * 37) % 120), () => {
        if (signal.aborted) return;
        const hasFailed = (token + parcel.number) % 5 === 0 && parcel.tries < 2;
        done(hasFailed ? { error: new Error('not at home') } : { output: parcel.number });
      });
    };
    const options = { traps: true, compareEveryMs: 200, [activityExecutorOption]: doWork };
    const stateMachine = replicate({ courier }, options)(id);
    this.instances.set(id, stateMachine as unknown as Instances);
    return stateMachine;
  };
}

let recorder = new Recorder();

interface Parcels {
  readonly asked: number;
  readonly waiting: readonly Parcel[];
  readonly delivered: readonly number[];
}

/** Returns a courier's parcels on one server. */
function parcelsOf(instances: Instances, key: string): Parcels {
  const snapshot = instances.query({ machine: 'courier', key })?.snapshot;
  const none: Parcels = { asked: 0, waiting: [], delivered: [] };
  return (snapshot?.context as Parcels | undefined) ?? none;
}

function oneTo(count: number): readonly number[] {
  return Array.from({ length: count }, (_, number) => number + 1);
}

const oneOutcome: Law = {
  name: 'One Outcome',
  sentence: 'Exactly one outcome of each activity counts, across leader changes and crashes.',
  watch() {
    recorder = new Recorder();
    return new CourierWatch();
  },
};

class CourierWatch implements Watch {
  readonly sometimes = {
    'an activity ran twice': 0,
    'an activity ran again on another server': 0,
    'all were delivered': 0,
    'states were compared': 0,
  };
  #latest: { server: ServerId; index: number } | undefined;

  applied(server: ServerId, { entry }: Applied): undefined {
    if (entry.index <= (this.#latest?.index ?? 0)) return;
    this.#latest = { server, index: entry.index };
    if (entry.kind !== 'command') return;
    const { duty } = JSON.parse(new TextDecoder().decode(entry.bytes)) as { duty?: string };
    if (duty === 'check') this.sometimes['states were compared']++;
  }

  stillWaiting(): string | undefined {
    if (this.#latest === undefined) return undefined;
    const instances = recorder.instances.get(this.#latest.server)!;
    return ['a', 'b']
      .map((key) => this.#checkParcels(key, parcelsOf(instances, key)))
      .find(Boolean);
  }

  #checkParcels(key: string, { asked, waiting, delivered }: Parcels): string | undefined {
    const all = [...delivered, ...waiting.map(({ number }) => number)].toSorted((a, b) => a - b);
    if (all.join() !== oneTo(asked).join()) {
      return `${key} has ${asked} parcels, but delivered or waiting are: ${all.join()}`;
    }
    if (asked > 0 && waiting.length === 0) this.sometimes['all were delivered']++;
    return undefined;
  }

  ended(): undefined {
    const seen = new Map<string, Execution>();
    for (const execution of recorder.executions) {
      const name = `${execution.parcel.number}/${execution.parcel.tries}`;
      const before = seen.get(name);
      seen.set(name, execution);
      if (before === undefined) continue;
      this.sometimes['an activity ran twice']++;
      if (before.server !== execution.server)
        this.sometimes['an activity ran again on another server']++;
    }
  }
}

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
    const { sometimes } = assertLaws({
      stateMachine: (id: ServerId) => recorder.machines(id),
      command,
      query: fc.constant({ machine: 'courier' as const, key: 'a' }),
      laws: [...lawsFor(), oneOutcome],
      runs: 8,
      seed: 1,
    });
    const missed = Object.keys(new CourierWatch().sometimes).filter(
      (name) => !((sometimes[name] ?? 0) > 0),
    );
    expect(missed).toEqual([]);
  });

  it.each(Object.keys(windows))('all complete eventually, although %s', (name) => {
    const load = oneTo(15).map((n) => {
      const command = { machine: 'courier' as const, key: 'a', event: { type: 'send' as const } };
      return { at: 600 + 40 * n, client: 5, command };
    });
    const schedule = { ...benign(3, 10_000), load, windows: windows[name]! };
    for (const seed of [1, 2, 3]) {
      recorder = new Recorder();
      const simulation = new Simulation({ schedule, seed, stateMachine: recorder.machines });
      simulation.runUntil(30_000);
      for (const instances of recorder.instances.values()) {
        const { waiting, delivered } = parcelsOf(instances, 'a');
        expect(waiting).toEqual([]);
        expect(delivered.toSorted((a, b) => a - b)).toEqual(oneTo(15));
      }
      simulation.end();
    }
  });
});
