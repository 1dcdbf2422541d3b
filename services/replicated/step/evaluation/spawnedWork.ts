/**
 * The rules for activities that a machine spawns, where an instance could otherwise give a wrong
 * result in silence.
 *
 * A state holds the outcome of an activity or a child instance only while a value refers to that
 * actor. Other outcomes may be many, large or secret, and clients see the state. A step that reads
 * one of those is rejected.
 */
import type { AnyActorRef } from 'xstate';
import { isPromiseLogic } from '../../../../machines/xstate/xstateInternals.js';
import type { PackedActor } from '../../model/packing/packedState.js';
import { Rejection } from '../../model/rejection.js';
import { type HostedLogic, mayInvoke } from './hostedLogic.js';

const fieldByStatus: Readonly<Record<string, string>> = { done: 'output', error: 'error' };

const refusalKey = '_refuseOutcome';
/** All snapshots share this getter, for the reason that `actors/wire/lazyFields.ts` gives. */
const lostOutcome: PropertyDescriptor = {
  get(this: { readonly [refusalKey]: () => never }): never {
    return this[refusalKey]();
  },
};

/** Returns the status of an actor, with its output or error if that is known. */
export function outcomeOf(actor: AnyActorRef): object {
  const snapshot = actor.getSnapshot();
  const { status } = snapshot;
  const field = fieldByStatus[status];
  return field !== undefined && Object.keys(snapshot).includes(field)
    ? { status, [field]: snapshot[field] }
    : { status };
}

/** Lets a restored snapshot reject the step that reads an outcome which was not stored. */
export function refuseLostOutcome(
  restored: { readonly status: string },
  { id, snapshot }: PackedActor,
  rejectStep: (message: string) => void,
): void {
  const field = fieldByStatus[restored.status];
  if (field === undefined || field in Object(snapshot)) return;
  const refuse = (): never => {
    const remedy = 'take it from its event, or keep the reference from `spawn` in the context';
    const message = `the ${field} of child ${id} was not stored; ${remedy}`;
    rejectStep(message);
    throw new Error(message);
  };
  Object.defineProperty(restored, refusalKey, { value: refuse });
  Object.defineProperty(restored, field, lostOutcome);
}

/** Throws for work that the last step of a machine has spawned, since XState never starts that. */
export function assertRunnable(id: string, logic: HostedLogic): void {
  const { kind, original } = logic;
  const hasWork = kind === 'effect' ? isPromiseLogic(original) : mayInvoke(logic);
  if (!hasWork) return;
  const problem = `the child ${id} would never run, because its machine ends in the same step`;
  throw new Rejection('invalid', `${problem}; spawn an instance() that does its work`);
}
