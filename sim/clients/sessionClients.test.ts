/** Tests that session clients can stop, and that all their requests settle. */
import { describe, expect, it } from 'vitest';
import { readsAreFresh } from '../../properties/laws/raft/readsAreFresh.js';
import { play, start, stateMachine } from '../../testSupport/runs/busyRun.js';
import type { Law } from '../law.js';
import type { Operation } from '../run.js';
import { benign, type LoadItem, type Schedule } from '../schedule.js';
import { Simulation, simulate } from '../simulation.js';

const client = 7;

/** A run of three servers without faults. A leader is elected within 500 ms. */
function faultFree(load: readonly LoadItem<number>[], overrides: Partial<Schedule<number>> = {}) {
  return { ...benign(3, 1_500), ...overrides, load };
}

function outcomes(schedule: Schedule<number>): string[] {
  return play(schedule).history.map(({ outcome }) => outcome);
}

/** Returns an invariant that collects the operations still pending after the quiet period. */
function collectingPending(waiting: (readonly Operation[])[]): Law {
  return {
    name: 'Waiting',
    sentence: 'No operation stays pending.',
    watch: () => ({
      sometimes: {},
      stillWaiting: (operations) => {
        waiting.push(operations);
        return undefined;
      },
    }),
  };
}

describe('a client that stops', () => {
  it('rejects later requests as notDone', () => {
    const load = [
      { at: 700, client, command: 1 },
      { at: 900, client, stop: true as const },
      { at: 900.1, client, command: 10 },
      { at: 1_200, client, command: 100 },
      { at: 1_300, client: 8 },
    ];
    const { history } = play(faultFree(load));
    expect(history.map(({ outcome }) => outcome)).toEqual(['done', 'notDone', 'notDone', 'done']);
    expect(history.at(-1)!.output).toBe(1);
    for (const operation of history.slice(1, 3)) expect(operation.returned).toBe(operation.called);
  });

  it('settles requests in flight at once, as unknown if they may have been sent', () => {
    const load = [
      { at: 700, client, command: 1 },
      { at: 900, client, command: 1 },
      { at: 900.5, client, stop: true as const },
    ];
    const { history } = play(faultFree(load));
    expect(history.at(-1)).toMatchObject({ outcome: 'unknown', returned: 900.5 });
  });

  it('adds nothing to the history, and is unaffected if it has no session', () => {
    const stop = true as const;
    expect(outcomes(faultFree([{ at: 700, client, stop }]))).toEqual([]);
    const load = [
      { at: 700, client: 1, stop },
      { at: 800, client: 1, command: 1 },
    ];
    expect(outcomes(faultFree(load))).toEqual(['done']);
  });
});

describe('a query that throws in the state machine', () => {
  it('is done, but is not checked for freshness', () => {
    const schedule = faultFree([
      { at: 700, client, command: 1 },
      { at: 900, client },
    ]);
    const throwing: typeof stateMachine = (id) => ({
      ...stateMachine(id),
      query: () => {
        throw new Error('asked for nothing');
      },
    });
    const run = simulate({ schedule, stateMachine: throwing, laws: [readsAreFresh] });
    expect(run.history.map(({ outcome }) => outcome)).toEqual(['done', 'done']);
    expect([run.violations, run.sometimes['a read was answered']]).toEqual([[], 0]);
  });
});

describe('clients with custom settings', () => {
  it('reject requests beyond their limit of unanswered ones', () => {
    const load = [700, 900, 900, 900].map((at) => ({ at, client, command: 1 }));
    expect(outcomes(faultFree(load))).toEqual(['done', 'done', 'done', 'done']);
    const limited = { clients: { unansweredMax: 2 } };
    expect(outcomes(faultFree(load, limited))).toEqual(['done', 'done', 'done', 'notDone']);
  });
});

describe('the quiet period', () => {
  const load = [
    { at: 700, client, command: 1 },
    { at: 750, client: 9, command: 1 },
  ];

  it('stops the clients that were used', () => {
    const simulation = start(faultFree(load));
    simulation.runUntil(1_500);
    simulation.leaveAlone(1_000);
    simulation.request({ client, command: 1 });
    simulation.request({ client: 8, command: 1 });
    simulation.runUntil(simulation.nowMs + 500);
    const last = simulation.result().history.slice(-2);
    expect(last.map(({ outcome }) => outcome)).toEqual(['notDone', 'done']);
  });

  it('waits for every stop to complete, whether or not the cluster closes the session', () => {
    const waiting: (readonly Operation[])[] = [];
    const schedule = faultFree(load);
    const simulation = new Simulation({
      schedule,
      stateMachine,
      laws: [collectingPending(waiting)],
    });
    simulation.runUntil(1_500);
    simulation.leaveAlone(1_000);
    expect(waiting).toEqual([[]]);
  });
});
