/** Replays a path of `xstate/graph` on handlers for states and events, and shrinks its failure. */

import { type AnyMachineSnapshot, type EventObject, transition } from 'xstate';
import type { TestModelOptions } from 'xstate/graph';
import { withoutLoops } from '../../machines/xstate/loopDetector.js';
import type { Doubts } from '../../properties/search/doubts.js';
import { runChecks } from './adaptSystem.js';
import { keyText, messageOf } from './formatState.js';
import type { ModelPlatform } from './model/modelPlatform.js';
import { PathFailed } from './pathFailedError.js';
import { shrinking, withShrinkingHint } from './shrink.js';
import {
  type AnyHandlers,
  auditHandlers,
  checksOf,
  perform,
  type StateMatcher,
} from './stateHandlers.js';
import { isThenable } from './systemUnderTest.js';

/** An event and the state after it. The first step of a path is `xstate.init`. */
interface Step {
  readonly event: EventObject;
  readonly state: AnyMachineSnapshot;
}

export interface GraphTest {
  readonly steps: readonly Step[];
  /** The options that generated the path. They say which events the suite can perform where. */
  readonly traversal: Partial<TestModelOptions<any, any, unknown>>;
  readonly matches: StateMatcher | undefined;
  readonly platform: ModelPlatform;
  readonly doubts: Doubts;
}

/** Yields the result of each call of the user's code, and receives it once it has settled. */
export type Calls<T> = Generator<unknown, T, unknown>;

export async function awaitEach<T>(calls: Calls<T>): Promise<T> {
  let next = calls.next();
  while (next.done !== true)
    next = await Promise.resolve(next.value).then(
      (value) => calls.next(value),
      (error) => calls.throw(error),
    );
  return next.value;
}

export function awaitNone<T>(calls: Calls<T>): T {
  let next = calls.next();
  for (; next.done !== true; next = calls.next(next.value))
    if (isThenable(next.value)) throw new TypeError('a handler returned a promise; use `test`');
  return next.value;
}

export function checkState(
  handlers: AnyHandlers,
  state: AnyMachineSnapshot,
  { matches, doubts }: Pick<GraphTest, 'matches' | 'doubts'>,
): unknown {
  // A custom matcher gives the keys of `states` another meaning.
  auditHandlers(state.machine, matches ? { events: handlers.events } : handlers, doubts);
  return runChecks(checksOf(handlers, state, doubts, matches));
}

/** Tests a path on handlers, or on a function that returns the handlers of a fresh system. */
export function* testGraphPath(test: GraphTest, system: unknown): Calls<void> {
  const failure = yield* replay(test, system);
  // A doubt, such as that of a missing handler, may be the cause of the failure.
  test.doubts.assertNone();
  if (failure === undefined) return;
  if (typeof system !== 'function') throw withShrinkingHint(failure);
  const initial = test.steps[0]!;
  const prefix = { steps: test.steps.slice(1, failure.events.length + 1) };
  const replays = shrinking({ path: prefix }, failure, ({ path }, isKept) => {
    const steps = test.platform.runStep(0, () => retake(test, path.steps, isKept));
    return { key: keyText(steps.map(({ event }) => event)), tests: [{ path: { steps } }] };
  });
  let next = replays.next();
  while (next.done !== true) {
    const steps = [initial, ...next.value.path.steps];
    let shorter: PathFailed | undefined;
    try {
      shorter = yield* replay({ ...test, steps }, system);
    } catch {
      // A system that cannot start or stop says nothing about the failure, and must not hide it.
    }
    next = replays.next(shorter);
  }
  throw next.value;
}

function* replay(test: GraphTest, system: unknown): Calls<PathFailed | undefined> {
  const handlers = (typeof system === 'function' ? yield system() : system) as AnyHandlers;
  if (typeof handlers !== 'object')
    throw new TypeError('a test needs { events, states }, or a function that returns them');
  let failure: PathFailed | undefined;
  for (const [index, step] of test.steps.entries()) {
    try {
      yield perform(handlers, step, test.doubts);
      yield checkState(handlers, step.state, test);
    } catch (cause) {
      const events = test.steps.slice(1, index + 1).map(({ event }) => event);
      failure = new PathFailed(events, cause, step.state);
      break;
    }
  }
  try {
    yield handlers.stop?.();
  } catch (error) {
    if (failure === undefined) throw error;
    failure.message += `\nstop also failed: ${messageOf(error)}`;
  }
  return failure;
}

/** Steps the machine through the kept events, except those that the suite may not perform. */
function retake(
  { steps: [initial], traversal }: GraphTest,
  original: readonly Step[],
  isKept: (index: number) => boolean,
): Step[] {
  const { events = [], filterEvents, stopWhen } = traversal;
  const steps: Step[] = [];
  for (const [index, { event }] of original.entries()) {
    const { state } = steps.at(-1) ?? initial!;
    if (state.status !== 'active' || stopWhen?.(state)) break;
    if (!isKept(index) || (filterEvents && !filterEvents(state, event))) continue;
    const before = (original[index - 1] ?? initial!).state;
    const isOffered = (snapshot: AnyMachineSnapshot): boolean =>
      (typeof events === 'function' ? events(snapshot) : events).some(
        (offered) => keyText(offered) === keyText(event),
      );
    try {
      if (isOffered(before) && !isOffered(state)) continue;
      if (state.can(event) || (!before.can(event) && state.matches(before.value)))
        steps.push({ event, state: transition(withoutLoops(state.machine), state, event)[0] });
    } catch {
      // A guard or an action relies on a removed step, so the event cannot happen here.
    }
  }
  return steps;
}
