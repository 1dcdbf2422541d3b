/** Compares the verdicts on random charts with real XState actors. */

import { describe, expect, it } from 'vitest';
import { type AnyMachineSnapshot, createMachine, type EventObject, fromPromise } from 'xstate';
import { invokedSources } from '../../machines/xstate/xstateInternals.js';
import { doubtKinds } from '../../properties/search/doubts.js';
import {
  chooser,
  describeState,
  RealRun,
  randomChart,
} from '../testSupport/randomCharts.fixture.js';
import { checkChart } from './checkChart.js';
import { isMachine } from './model/childActors.js';
import { testPaths } from './testPaths.js';

const chartCount = 70;

function caseOf(seed: number) {
  const choose = chooser(seed);
  const machine = randomChart(choose);
  const hasChild = Object.values(machine.states).flatMap(invokedSources).some(isMachine);
  const options = { children: hasChild || seed % 4 === 0, limit: 60 };
  const textOf = (snapshot: AnyMachineSnapshot) => describeState(snapshot, options.children);
  const snapshots: AnyMachineSnapshot[] = [];
  const Any = (snapshot: AnyMachineSnapshot) => {
    snapshots.push(snapshot);
    return true;
  };
  const verdict = checkChart(machine, { ...options, canReach: { Any } });
  const visited = new Set(snapshots.map(textOf));
  return { name: `chart ${seed}`, choose, machine, options, textOf, visited, verdict };
}

const isAfter = ({ type }: EventObject) => /^xstate\.after\.[1-9]/u.test(type);

async function replay(run: RealRun, events: readonly (EventObject & { ms?: number })[]) {
  for (const event of events)
    await run.perform(isAfter(event) || 'isDelayed' in event ? { type: 'timer' } : event, event.ms);
  return run;
}

describe('on random charts', () => {
  let cached: ReturnType<typeof caseOf>[] | undefined;
  const all = () =>
    (cached ??= Array.from({ length: chartCount }, (_, index) => caseOf(index + 1)));

  it('a complete search has every state that a real actor reaches', async () => {
    let count = 0;
    for (const { name, choose, machine, textOf, visited, verdict } of all()) {
      if (!verdict.isComplete) continue;
      count++;
      for (let walk = 0; walk < 20; walk++) {
        const run = new RealRun(machine, choose);
        for (let step = 0; step < 15; step++) {
          await run.takeRandomStep();
          expect([...visited], name).toContain(textOf(run.actor.getSnapshot()));
        }
      }
    }
    expect(count).toBeGreaterThan(chartCount / 3);
  });

  it('every counterexample replays on a real actor', async () => {
    let count = 0;
    for (const { name, choose, machine, options, textOf, visited } of all()) {
      const state = choose([...visited].slice(visited.size >> 1));
      const isThere = (snapshot: AnyMachineSnapshot) => textOf(snapshot) === state;
      for (const property of [
        { invariants: { Avoid: (snapshot: AnyMachineSnapshot) => !isThere(snapshot) } },
        { canReach: { Goal: isThere } },
      ]) {
        const { counterexample } = checkChart(machine, { ...options, ...property });
        if (counterexample === undefined) continue;
        count++;
        const run = await replay(new RealRun(machine, choose), counterexample.events);
        const message = `${name}: ${counterexample.message}`;
        expect(textOf(run.actor.getSnapshot()), message).toBe(textOf(counterexample.snapshot));
        for (let step = 0; step < 30 && 'canReach' in property; step++) {
          await run.takeRandomStep();
          expect(isThere(run.actor.getSnapshot()), message).toBe(false);
        }
      }
    }
    expect(count).toBeGreaterThan(chartCount);
  });

  it('testPaths passes a chart against itself', async () => {
    let count = 0;
    for (const { name, choose, machine, options, textOf, verdict } of all()) {
      if (verdict.doubts.some(({ message }) => message.includes('reads'))) continue;
      const sut = () => {
        const run = new RealRun(machine, choose);
        return {
          send(event: EventObject, { afterMs }: { afterMs: number }) {
            if (!isAfter(event) && !('isDelayed' in event)) return run.perform(event, afterMs);
            expect(afterMs, name).toBe(run.idleMs);
            return run.perform({ type: 'timer' });
          },
          check: (expected: AnyMachineSnapshot) =>
            expect(textOf(run.actor.getSnapshot()), name).toBe(textOf(expected)),
        };
      };
      await testPaths(machine, {
        ...options,
        sut,
        pairStepsMax: 50,
        stepsMax: 600,
        // A random chart has dead transitions, and a real actor stands in for the system.
        waive: doubtKinds,
        lateResults: false,
      });
      count++;
    }
    expect(count).toBeGreaterThan(chartCount / 2);
  });
});

it('reports chance, and does not throw, if a replay with `children` crashes earlier', () => {
  let count = 0;
  const onError = { guard: () => ++count % 4 !== 0, target: 'b' };
  const a = { invoke: { id: 'job', src: fromPromise(async () => {}), onError } };
  const states = { a, b: { on: { next: 'c' } }, c: { on: { next: 'd' } }, d: {} };
  const options = { children: true, invariants: { Any: () => true } };
  expect(checkChart(createMachine({ initial: 'a', states }), options).isComplete).toBe(false);
  expect(count).toBeGreaterThan(4);
});

it('reports chance, and does not throw, if a replay with `children` lacks a child', () => {
  let count = 0;
  const src = createMachine({ invoke: { id: 'job', src: fromPromise(async () => {}) } });
  const go = { guard: () => ++count % 5 !== 0, target: 'b' };
  const machine = createMachine({
    initial: 'a',
    states: { a: { on: { go } }, b: { invoke: { src } } },
  });
  const options = { children: true, invariants: { Any: () => true } };
  expect(checkChart(machine, options)).toMatchObject({
    isComplete: false,
    message: expect.not.stringContaining('never reached'),
  });
});
