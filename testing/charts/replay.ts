/** Sends a path to a system, and compares the system with the machine after each step. */

import type { AnyStateMachine, EventObject, InputFrom, SnapshotFrom } from 'xstate';
import { assertTestOptions, type OptionNames, Warnings } from '../../properties/search/warnings.js';
import { adaptSystem, type System } from './adaptSystem.js';
import type { ModelPath, PathStep } from './explore.js';
import { messageOf } from './formatState.js';
import { actorEndedBy } from './model/childActors.js';
import { type ChildrenOptions, createModel } from './model/createModel.js';
import type { Model, ModelState } from './model/model.js';
import { EventAudit } from './modelSearch.js';
import { PathFailed } from './pathFailedError.js';
import { isStale, watchMark } from './staleResults.js';
import {
  type AnySut,
  allowUnhandled,
  type RunOptions,
  runAndStop,
  type TestEvent,
  waitEvent,
  waitOf,
  withoutStoppedWarning,
  withWarnings,
} from './systemUnderTest.js';

export interface LateResultOptions {
  /**
   * Whether the results of cancelled actors are sent, which must change nothing. By default only
   * done events are sent, and a `send` that throws on one causes a warning. With `true`, error
   * events are sent too, and a `send` that throws fails the test. If a newer actor with the same
   * id has started, the event has `isStale: true`, and `send` must settle the previous request.
   */
  readonly lateResults?: boolean;
}

const unreadMarkText =
  'a stale result was not tested; read `event.isStale` from the event itself, not from a copy, ' +
  'and if it is true, settle the request before the latest';

/** Replays a path on a system, and stops the system. Rejects with {@link PathFailed}. */
export function replayPath(
  path: ModelPath,
  system: AnySut,
  options: RunOptions & LateResultOptions,
  onUnreadMark?: (message: string) => void,
): Promise<void> {
  return runAndStop(system, options, async (sut) => {
    const sentEvents: EventObject[] = [];
    const entries: EventObject[] = [];
    let expected = path.initial.snapshot;
    const stale = path.steps.find(({ event, isLate }) => isLate === true && isStale(event))?.event;
    try {
      await sut.check(expected);
      let { nowMs } = path.initial.clock;
      for (const { event, snapshot, clock, lines, isTimer, isLate } of path.steps) {
        const afterMs = clock.nowMs - nowMs;
        const isWait = event === waitEvent;
        expected = snapshot;
        sentEvents.push(isWait ? { type: `wait ${afterMs} ms` } : event);
        if (afterMs > 0 && isTimer !== true) entries.push(waitOf(afterMs));
        if (!isWait) entries.push(event);
        // An earlier result of the actor already shows whether the system can take a stale one.
        let isUnderstood = stale === undefined || actorEndedBy(event) !== actorEndedBy(stale);
        const sent = isUnderstood ? event : watchMark(event, () => (isUnderstood = true));
        const send = () => allowUnhandled(sut.send(sent, { afterMs }, snapshot), { lines });
        try {
          await (isWait || isLate === true ? withoutStoppedWarning(event, send) : send());
        } catch (error) {
          options.signal?.throwIfAborted();
          // A system that refuses waits gets their time with the next event.
          if (isWait) continue;
          if (!isUnderstood) return onUnreadMark?.(unreadMarkText);
          if (isLate !== true || options.lateResults === true) throw error;
          options.onWarning?.(
            `a late ${event.type} was not tested, because \`send\` threw: ${messageOf(error)}`,
          );
          return;
        }
        if (!isUnderstood) return onUnreadMark?.(unreadMarkText);
        nowMs = clock.nowMs;
        await sut.check(snapshot);
      }
    } catch (cause) {
      throw new PathFailed(sentEvents, cause, expected, entries);
    }
  });
}

export interface TestEventsOptions<M extends AnyStateMachine> extends ChildrenOptions, RunOptions {
  /** The events to send, as a failure prints them. */
  readonly events: readonly TestEvent<M>[];
  /** Creates the system under test. */
  sut(): System<M> | Promise<System<M>>;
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
  const warnings = new Warnings(options);
  const audit = new EventAudit(machine, warnings);
  for (const event of options.events) audit.onListed(event);
  const model = createModel(machine, options, { allowsCrash: true });
  const initial = model.initialState();
  const steps: PathStep[] = [];
  for (const event of options.events) steps.push(stepOf(model, steps.at(-1) ?? initial, event));
  const sut = adaptSystem(machine, await options.sut(), warnings);
  const runOptions = { ...withWarnings(options, warnings), lateResults: true };
  await replayPath({ initial, steps }, sut, runOptions, (message) => warnings.add(message));
  warnings.assertNone();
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
