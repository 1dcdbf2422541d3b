/**
 * Refuses a delay that is not a number. XState takes such a value for no delay, so a grace period
 * that is `undefined` would end at once. An action without the option `delay`, or with
 * `delay: undefined`, has no delay, as in XState.
 */
import type { AnyStateMachine } from 'xstate';
import { deadlineOf } from '../../../../machines/xstate/replicatedParts.js';
import {
  type BuiltInFunction,
  builtInActionTypes,
  observedAction,
  replaceActions,
} from '../../../../machines/xstate/xstateInternals.js';
import { Rejection } from '../../model/rejection.js';
import { running } from '../../sandbox/stepContext.js';
import { RealDate } from '../../sandbox/virtualDate.js';

const isNumber = (value: unknown): boolean => typeof value === 'number' && !Number.isNaN(value);

/** Throws unless `value` is a number, or the running step is one of an earlier feature level. */
export function assertDelay(subject: string, value: unknown): void {
  if (isNumber(value) || running.step?.context.checksDelays !== true) return;
  const remedy = 'it must be a number of milliseconds';
  throw new Rejection('invalid', `the delay ${subject} is ${kindOf(value)}; ${remedy}`);
}

/** A delayed event belongs to no state, so its timer could not follow a deadline. */
export function misplacedDeadlineError(subject: string): Rejection {
  const remedy = 'use it in `after`, or give the event a number of milliseconds';
  return new Rejection('invalid', `the delay ${subject} comes from at(); ${remedy}`);
}

export function kindOf(value: unknown): string {
  if (value === undefined || value === null || typeof value === 'number') return String(value);
  if (value instanceof RealDate) return 'a Date';
  if (typeof value === 'object') return 'an object';
  return typeof value === 'string' ? 'text' : `a ${typeof value}`;
}

/** Returns an action that behaves like the given one, but throws if its delay is not a number. */
export function withCheckedDelay(action: unknown): unknown {
  if (typeof action !== 'function') return action;
  const { type, delay } = action as BuiltInFunction;
  if (type === builtInActionTypes.enqueueActions)
    return observedAction(action, () => {}, withCheckedDelay);
  const mayWait = type === builtInActionTypes.raise || type === builtInActionTypes.sendTo;
  if (!mayWait || delay === undefined || isNumber(delay)) return action;
  return observedAction(action, (resolved) => {
    const subject = typeof delay === 'string' ? `'${delay}'` : `of ${resolved.event.type}`;
    if (deadlineOf(delay) !== undefined) throw misplacedDeadlineError(subject);
    assertDelay(subject, resolved.delay);
  });
}

/** Changes a machine in place, so it must be a private copy. */
export function checkDelaysOf(machine: AnyStateMachine): void {
  replaceActions(machine, withCheckedDelay);
}
