/** The test generators that the benchmark compares, and the program that they test. */

import * as fc from 'fast-check';
import {
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createActor,
  type EventObject,
  SimulatedClock,
} from 'xstate';
import { getShortestPaths, getSimplePaths } from 'xstate/graph';
import { activeNodes, parseBuiltInEvent } from '../../machines/xstate/xstateInternals.js';
import { doubtKinds } from '../../properties/search/doubts.js';
import { sample } from '../../properties/search/fastCheckRuns.js';
import { historyText, stateText } from '../../testing/charts/formatState.js';
import { canReceive } from '../../testing/charts/model/childActors.js';
import { MachineModel, type Model, type ModelState } from '../../testing/charts/model/model.js';
import { paths } from '../../testing/charts/paths.js';
import { type Sut, waitEvent } from '../../testing/charts/systemUnderTest.js';
import { amountMax, type Chart, machineOf } from './charts.js';
import type { View } from './mutate.js';

/** One call of `send`, and the snapshot that the program must then match. */
export interface Step {
  readonly event: EventObject;
  readonly afterMs: number;
  readonly expected: AnyMachineSnapshot;
}

/** Lists of steps, each for a fresh program. */
export type Suite = readonly (readonly Step[])[];

/** Runs a machine as a program: an XState actor whose timers fire by themselves. */
export function programOf(machine: AnyStateMachine, view: View): Sut<AnyStateMachine> {
  const clock = new SimulatedClock();
  const actor = createActor(machine, { clock });
  actor.subscribe({ error: () => {} });
  actor.start();
  return {
    send(event: EventObject, { afterMs }) {
      if (afterMs > 0) clock.increment(afterMs);
      const kind = parseBuiltInEvent(event.type)?.kind;
      const snapshot = actor.getSnapshot();
      // An actor would fail on the error of a child that it has stopped.
      if (kind === 'error' && !canReceive(event, snapshot)) return;
      if (kind !== 'after' && snapshot.status === 'active') actor.send(event);
    },
    check(expected) {
      if (view(actor.getSnapshot()) !== view(expected)) throw new Error('the program differs');
    },
  };
}

/** Whether a suite fails on a machine. */
export function fails(suite: Suite, machine: AnyStateMachine, view: View): boolean {
  return suite.some((steps) => {
    const program = programOf(machine, view);
    return steps.some(({ event, afterMs, expected }) => {
      program.send(event, { afterMs });
      try {
        program.check(expected);
        return false;
      } catch {
        return true;
      }
    });
  });
}

/** Returns raftchart's default tests, and the number of steps that they send if they pass. */
export async function raftchartTests(chart: Chart, view: View) {
  const machine = machineOf(chart.root);
  // The benchmark counts only failures.
  const tests = paths(machine, { events: () => chart.events, waive: doubtKinds });
  let stepCount = 0;
  for (const { test } of tests) {
    const program = programOf(machine, view);
    await test({
      ...program,
      send(event, time) {
        stepCount++;
        program.send(event, time);
      },
    });
  }
  return { tests, stepCount };
}

/** The model's side of one test. It records the steps that it takes. */
class Recorder {
  readonly steps: Step[] = [];
  readonly #model: Model;
  state: ModelState;

  constructor(model: Model) {
    this.#model = model;
    this.state = model.initialState();
  }

  /** Sends an event. A timer's event fires the next timer, and a wait goes halfway to it. */
  send(event: EventObject): void {
    const { clock } = this.state;
    if (event === waitEvent) {
      const ms = Math.floor(((clock.timers[0]?.dueMs ?? clock.nowMs + 8_000) - clock.nowMs) / 2);
      this.state = { ...this.state, clock: { ...clock, nowMs: clock.nowMs + ms } };
    } else if (parseBuiltInEvent(event.type)?.kind === 'after') {
      this.state = this.#model.fireNextTimer(this.state);
    } else this.state = this.#model.step(this.state, event);
    const afterMs = this.state.clock.nowMs - clock.nowMs;
    this.steps.push({ event, afterMs, expected: this.state.snapshot });
  }
}

/** Cuts a suite off after `stepCount` steps. */
function within(stepCount: number, tests: Iterable<readonly Step[]>): Suite {
  const suite: (readonly Step[])[] = [];
  let left = stepCount;
  for (const steps of tests) {
    suite.push(steps.slice(0, left));
    left -= steps.length;
    if (left <= 0) break;
  }
  return suite;
}

/** Returns the shortest paths of `xstate/graph`, and then its simple paths. */
export function graphSuite(chart: Chart, stepCount: number): Suite {
  const machine = machineOf(chart.root);
  const model = new MachineModel(machine, {});
  const options = {
    events: (snapshot: AnyMachineSnapshot) => [
      ...chart.events.filter((event) => canReceive(event, snapshot)),
      ...activeNodes(snapshot).flatMap(({ after }) => after.map((t) => ({ type: t.eventType }))),
    ],
    serializeState: (snapshot: AnyMachineSnapshot) => stateText(snapshot) + historyText(snapshot),
  };
  const found = [...getShortestPaths(machine, options), ...getSimplePaths(machine, options)];
  const tests = found.map(({ steps }) => {
    const recorder = new Recorder(model);
    // The first step is XState's initial event.
    for (const { event } of steps.slice(1)) recorder.send(event);
    return recorder.steps;
  });
  return within(stepCount, tests);
}

/** Returns random runs of fast-check commands: events with any amount, timers and waits. */
export function commandSuite(chart: Chart, stepCount: number, seed: number): Suite {
  const model = new MachineModel(machineOf(chart.root), {});
  type Command = fc.Command<Recorder, undefined>;
  const command = (eventIn: (state: ModelState) => EventObject | undefined): Command => ({
    check: ({ state }) => state.snapshot.status === 'active' && eventIn(state) !== undefined,
    run: (recorder) => recorder.send(eventIn(recorder.state)!),
  });
  const sending = (event: EventObject) =>
    command((state) => (model.canReceive(state, event) ? event : undefined));
  const commands = [
    ...chart.events.map((event) =>
      'amount' in event
        ? fc.nat(amountMax).map((amount) => sending({ ...event, amount } as EventObject))
        : fc.constant(sending(event)),
    ),
    fc.constant(command(({ clock }) => clock.timers[0]?.event)),
    fc.constant(command(() => waitEvent)),
  ];
  const lists = fc.commands(commands, { maxCommands: 50, size: 'max' });
  const tests = sample(lists, { seed, numRuns: Math.ceil(stepCount / 2) }).map((list) => {
    const recorder = new Recorder(model);
    fc.modelRun(() => ({ model: recorder, real: undefined }), list);
    return recorder.steps;
  });
  return within(stepCount, tests);
}
