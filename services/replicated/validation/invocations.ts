/** What the states of a machine invoke. */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { implementationsOf, invokedBy } from '../../../machines/xstateInternals.js';
import { type ActivityWork, workOf } from '../activities/activity.js';

export type Work = ActivityWork;

export interface Invocation {
  /** Of the state that invokes. */
  readonly state: string;
  readonly id: string;
  /** By which the machine finds it. */
  readonly source: string;
  /** Undefined for what is no activity. */
  readonly work: Work | undefined;
  /** What it was given as. */
  readonly logic: unknown;
  /** It is not there at all. */
  readonly isMissing: boolean;
  readonly systemId: string | undefined;
}

/** All that a machine may invoke, state by state. */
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
