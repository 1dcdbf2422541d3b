/** Lists the invocations in the states of a machine. */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { implementationsOf, invokedBy } from '../../../machines/xstateInternals.js';
import { type ActivityWork, workOf } from '../activities/activity.js';

export type Work = ActivityWork;

export interface Invocation {
  /** The id of the invoking state. */
  readonly state: string;
  readonly id: string;
  /** The name under which the machine looks up the actor. */
  readonly source: string;
  /** The activity's function; undefined if the actor is not an activity. */
  readonly work: Work | undefined;
  /** The invoked actor logic. */
  readonly logic: unknown;
  /** True if the actor has no implementation. */
  readonly isMissing: boolean;
  readonly systemId: string | undefined;
}

/** Returns the invocations of all states of a machine. */
export function invocationsOf(machine: AnyStateMachine): readonly Invocation[] {
  return ofNode(machine.root, implementationsOf(machine).actors);
}

function ofNode(node: AnyStateNode, actors: Readonly<Record<string, unknown>>): Invocation[] {
  const invoked = invokedBy(node);
  const own = node.invoke.map(({ id, src, systemId }, place): Invocation => {
    const source = src as string;
    const given = invoked[place];
    const logic = typeof given === 'string' ? actors[given] : given;
    const isMissing = logic === undefined;
    return { state: node.id, id, source, work: workOf(logic), logic, isMissing, systemId };
  });
  return [...own, ...Object.values(node.states).flatMap((child) => ofNode(child, actors))];
}
