/** Sends a path to a system, and compares the system with the machine after each step. */

import type { AnyStateMachine, EventObject, InputFrom, SnapshotFrom } from 'xstate';
import { assertTestOptions, Doubts, type OptionNames } from '../../properties/search/doubts.js';
import { type SystemFactory, startSystem } from './adaptSystem.js';
import type { ModelPath, PathStep } from './explore.js';
import { eventsText } from './formatState.js';
import { actorEndedBy } from './model/childActors.js';
import { type ChildrenOptions, createModel } from './model/createModel.js';
import type { Model, ModelState } from './model/model.js';
import { EventAudit } from './modelSearch.js';
import { PathFailed } from './pathFailedError.js';
import { isStale, runsOf } from './staleResults.js';
import {
  type AnySut,
  allowUnhandled,
  type RunOptions,
  runAndStop,
  type TestEvent,
  waitEvent,
  waitOf,
  withoutStoppedWarning,
} from './systemUnderTest.js';

export interface LateResultOptions {
  /**
   * Whether the outputs and errors of cancelled actors are sent, which must change nothing
   * (default true).
   */
  readonly lateResults?: boolean;
}

/** Replays a path on a system, and stops the system. Rejects with {@link PathFailed}. */
export function replayPath(path: ModelPath, system: AnySut, options: RunOptions): Promise<void> {
  return runAndStop(system, options, async (sut) => {
    const sentEvents: EventObject[] = [];
    const entries: EventObject[] = [];
    let expected = path.initial.snapshot;
    /** The id of a stale result that `send` had to settle without `request`. */
    let staleId: string | undefined;
    try {
      await sut.check(expected);
      let { nowMs } = path.initial.clock;
      for (const { event, snapshot, clock, lines, isTimer, isLate } of path.steps) {
        const afterMs = clock.nowMs - nowMs;
        const isWait = event === waitEvent;
        if (isStale(event) && !sut.settles(event)) {
          staleId = actorEndedBy(event);
          if (sut.doubts.isWaived('stale-result', staleId)) return;
        }
        expected = snapshot;
        sentEvents.push(isWait ? { type: `wait ${afterMs} ms` } : event);
        if (afterMs > 0 && isTimer !== true) entries.push(waitOf(afterMs));
        if (!isWait) entries.push(event);
        const send = () =>
          allowUnhandled(sut.send(event, { afterMs }, snapshot, isLate), { lines });
        try {
          await (isWait || isLate === true ? withoutStoppedWarning(event, send) : send());
        } catch (error) {
          options.signal?.throwIfAborted();
          // A system that refuses waits gets their time with the next event.
          if (isWait) continue;
          throw error;
        }
        nowMs = clock.nowMs;
        await sut.check(snapshot);
      }
      for (const { id, text } of extraRequestsOf(path, sut))
        if (!sut.doubts.has('extra-request', id))
          sut.doubts.add('extra-request', `after ${eventsText(sentEvents)}, ${text}`, id);
    } catch (cause) {
      if (staleId === undefined) {
        // A misspelt id shows only as a state that does not change.
        const notes = extraRequestsOf(path, sut).map(({ text }) => `Also, ${text}`);
        throw new PathFailed(sentEvents, cause, expected, entries, notes);
      }
      // Either the system has a race, or `send` has settled the wrong request.
      const message =
        `the test fails if an old result of ${staleId} follows a newer request, but \`send\` ` +
        'may have settled the wrong one; take the promise from sut({ request })';
      sut.doubts.add('stale-result', message, staleId);
    }
  });
}

/** Describes each id that the system has requested more often than the path starts its actor. */
function extraRequestsOf(path: ModelPath, sut: AnySut): { id: string; text: string }[] {
  return sut.requestCounts().flatMap(([id, count]) => {
    const { startCount } = runsOf(path, id);
    const text = `the calls of request('${id}') exceed the chart's starts of that actor`;
    return count > startCount ? { id, text: `${text} (${count} against ${startCount})` } : [];
  });
}

export interface TestEventsOptions<M extends AnyStateMachine> extends ChildrenOptions, RunOptions {
  /** The events to send, as a failure prints them. */
  readonly events: readonly TestEvent<M>[];
  /** Creates the system under test. */
  readonly sut: SystemFactory<M>;
  /** The machine's input. */
  readonly input?: InputFrom<M>;
  /** The state in which the machine and the system start, if not the machine's initial state. */
  readonly from?: SnapshotFrom<M>;
}

const optionNames: OptionNames<TestEventsOptions<AnyStateMachine>> = {
  events: true,
  sut: true,
  input: true,
  from: true,
  children: true,
  signal: true,
};

/**
 * Tests one list of events, such as the list that a failure printed. Rejects with
 * {@link PathFailed}, or with a `RangeError` if the machine cannot take the list.
 *
 * @example
 * ```ts
 * import { testEvents } from 'raftchart/testing/charts';
 * import { createMachine } from 'xstate';
 *
 * const order = createMachine({
 *   initial: 'open',
 *   states: { open: { on: { pay: 'paid' } }, paid: {} },
 * });
 * const sut = () => ({ send() {}, check() {} }); // Return your system under test.
 * await testEvents(order, { events: [{ type: 'pay' }], sut });
 * ```
 */
export async function testEvents<M extends AnyStateMachine>(
  machine: M,
  options: TestEventsOptions<NoInfer<M>>,
): Promise<void> {
  assertTestOptions('testEvents', options, optionNames);
  const doubts = new Doubts(options);
  const audit = new EventAudit(machine, doubts);
  for (const event of options.events) audit.onListed(event);
  const model = createModel(machine, options, { allowsCrash: true });
  const initial = model.initialState();
  const steps: PathStep[] = [];
  for (const event of options.events) steps.push(stepOf(model, steps.at(-1) ?? initial, event));
  const sut = await startSystem(machine, options.sut.bind(options), doubts);
  await replayPath({ initial, steps }, sut, options);
  doubts.assertNone();
}

/** Takes one entry of a list for `testEvents`. */
export function stepOf(model: Model, state: ModelState, event: EventObject): PathStep {
  const isActive = state.snapshot.status === 'active';
  const timer = isActive ? state.clock.timers[0] : undefined;
  if (event.type === waitEvent.type) {
    const nowMs = state.clock.nowMs + ((event as { ms?: number }).ms ?? 0);
    if (timer !== undefined && nowMs > timer.dueMs)
      throw new RangeError(`a wait passes the timer ${timer.event.type}; list that event first`);
    const clock = { ...state.clock, nowMs };
    return { ...state, clock, lines: [], event: waitEvent, isTimer: false, isLate: false };
  }
  if (isStale(event)) return lateStep(state, event);
  if (timer?.event.type === event.type)
    return { ...model.fireNextTimer(state), event, isTimer: true };
  if (isActive && model.canReceive(state, event)) return { ...model.step(state, event), event };
  if (actorEndedBy(event) !== undefined) return lateStep(state, event);
  throw new RangeError(`${event.type} cannot happen in ${JSON.stringify(state.snapshot.value)}`);
}

/** Returns the step in which a cancelled actor delivers its result, and nothing changes. */
export function lateStep(state: ModelState, event: EventObject): PathStep {
  return { ...state, lines: [], event, isTimer: false, isLate: true };
}
