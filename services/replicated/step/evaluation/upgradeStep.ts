/**
 * What the step of an upgrade needs besides the actors. Such a step has no cause, so code that
 * reads the data of its event must not compute anything from `undefined`.
 *
 * The step has the event `xstate.init`. An `always` whose guard reads the event's data waits for
 * the next event. If other code of the step reads it, the instance does not fit.
 */
import type { AnyActorRef, AnyMachineSnapshot, AnyStateNode, EventObject } from 'xstate';
import {
  activeStateNodes,
  doneStateEventType,
  evaluateGuard,
  type Invocation,
} from '../../../../machines/xstate/xstateInternals.js';

/** What an upgrade leaves to do for one machine actor, once its timers and children are renamed. */
export interface ActorUpgrade {
  readonly number: number;
  /** The states to enter, in document order; see `stateEntry.ts`. */
  readonly entered: readonly AnyStateNode[];
  /** The timers to start in those states. */
  readonly delays: { readonly node: AnyStateNode; readonly delay: number | string }[];
  /** The invocations to start, in any state. */
  readonly invocations: Invocation[];
  /** The states whose `onDone` is due, innermost first. */
  readonly completed: AnyStateNode[];
  /** The states that the actor must leave, because they would wait for something that is past. */
  readonly stranded: (readonly [state: AnyStateNode, subject: string])[];
}

/**
 * A paused or failed instance takes its transitions `later`, by timers that are due at once. A
 * `trial` first takes them on a copy, so that the same rules hold for it.
 */
export type TransitionTime = 'now' | 'trial' | 'later' | 'never';

export const moveRemedy = 'move the instance on with `migrate`';

/** Stands in for the event that caused a state's entry, which is not stored. Reading it throws. */
export const unavailableEvent = new Proxy({} as EventObject, {
  get(): never {
    throw new Error('an upgrade has no event');
  },
});

/** XState offers this event to no transition, not even a wildcard, but takes eventless ones. */
export function eventlessTrigger(onDataRead: (field: string) => void): EventObject {
  return eventWithoutData('xstate.init', onDataRead);
}

export function eventWithoutData(type: string, onDataRead: (field: string) => void): EventObject {
  return new Proxy(
    { type },
    {
      get: (event, field) =>
        field in event || typeof field === 'symbol' ? Reflect.get(event, field) : onDataRead(field),
    },
  );
}

/** A guard that reads the event waits for the next one. */
export function hasEnabledAlways(snapshot: AnyMachineSnapshot): boolean {
  const transitions = activeStateNodes(snapshot).flatMap(({ always = [] }) => always);
  return transitions.some(({ guard }) => {
    let needsEvent = false;
    const event = eventlessTrigger(() => void (needsEvent = true));
    try {
      return guard === undefined || (evaluateGuard(guard, snapshot, event) && !needsEvent);
    } catch (cause) {
      if (needsEvent) return false;
      const problem = `the guard of an \`always\` throws (${Object(cause).message})`;
      throw new Error(`${problem}; correct it, or \`migrate\` the context`, { cause });
    }
  });
}

/** Whether a state is in a final state, or all its regions are. */
export function isComplete(node: AnyStateNode, active: readonly AnyStateNode[]): boolean {
  const children = active.filter(({ parent }) => parent === node);
  const isDone = (child: AnyStateNode): boolean =>
    child.type === 'final' || (node.type === 'parallel' && isComplete(child, active));
  return children.length > 0 && children.every(isDone);
}

export function doneEventOf(node: AnyStateNode, snapshot: AnyMachineSnapshot, self?: AnyActorRef) {
  const last = activeStateNodes(snapshot).find(({ parent }) => parent === node);
  const mapper: unknown = node.type === 'compound' ? last!.output : undefined;
  const output = compute(`the output of ${node.id}`, mapper, snapshot, self);
  return { type: doneStateEventType(node.id), output };
}

/** Evaluates an `input` or an `output` of a chart. */
export function compute(
  subject: string,
  mapper: unknown,
  { context }: AnyMachineSnapshot,
  self: AnyActorRef | undefined,
  event: EventObject = unavailableEvent,
): unknown {
  try {
    return typeof mapper === 'function' ? mapper({ context, event, self }) : mapper;
  } catch (cause) {
    const problem = `${subject} cannot be computed (${(cause as Error).message})`;
    throw new Error(`${problem}; compute it from the context`, { cause });
  }
}
