/** Lists the invocations in the states of a machine. */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { implementationsOf, invokedSources } from '../../../machines/xstateInternals.js';
import { type ActivityWork, activityFunctionOf } from '../activities/activity.js';

export type Work = ActivityWork;

export interface MachineInvocation {
  readonly state: string;
  readonly id: string;
  readonly source: string;
  /** The activity's function; undefined if the actor is not an activity. */
  readonly work: Work | undefined;
  readonly logic: unknown;
  readonly isMissing: boolean;
  readonly systemId: string | undefined;
}

export function invocationsOf(machine: AnyStateMachine): readonly MachineInvocation[] {
  return invocationsUnder(machine.root, implementationsOf(machine).actors);
}

function invocationsUnder(
  node: AnyStateNode,
  actors: Readonly<Record<string, unknown>>,
): MachineInvocation[] {
  const invoked = invokedSources(node);
  const direct = node.invoke.map(({ id, src, systemId }, index): MachineInvocation => {
    const source = src as string;
    const nameOrLogic = invoked[index];
    const logic = typeof nameOrLogic === 'string' ? actors[nameOrLogic] : nameOrLogic;
    const isMissing = logic === undefined;
    return {
      state: node.id,
      id,
      source,
      work: activityFunctionOf(logic),
      logic,
      isMissing,
      systemId,
    };
  });
  return [
    ...direct,
    ...Object.values(node.states).flatMap((child) => invocationsUnder(child, actors)),
  ];
}
