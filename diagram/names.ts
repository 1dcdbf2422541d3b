/**
 * The display names of a machine's events, guards, actions, actors and values. They follow the
 * source and hide XState's internal names. Built-in actions are spelled out, as in `raise timeout
 * after 100 ms`.
 */
import { type Made, ownEvent } from '../machines/xstateInternals.js';
import { delayText, nameWithParams } from './actionName.js';
import { formatValue } from './textOf.js';

/** What triggers a transition. */
export type Trigger = 'event' | 'always' | 'after' | 'done' | 'error' | 'snapshot';

/** Classifies an XState event type. */
export function triggerOf(type: string): Trigger {
  if (type === '') return 'always';
  return ownEvent(type)?.kind ?? 'event';
}

/**
 * Returns the display name for an XState event type in the state `stateId`. `actorName` maps an
 * actor's id to its display name.
 */
export function eventName(
  type: string,
  stateId: string,
  actorName: (id: string) => string = (id) => id,
): string {
  if (type === '') return 'always';
  const builtin = ownEvent(type);
  if (builtin === undefined) return type;
  const { kind, about } = builtin;
  if (about === stateId) return kind;
  if (kind !== 'after') return `${kind} ${actorName(about)}`;
  const delay = about.endsWith(`.${stateId}`) ? about.slice(0, -stateId.length - 1) : about;
  return `after ${delayText(/^\d+$/.test(delay) ? Number(delay) : delay)}`;
}

/** A guard as an expression tree: a named guard, a state test, or a combination. */
export type GuardCondition =
  | { readonly name: string }
  | { readonly in: string }
  | { readonly and: readonly GuardCondition[] }
  | { readonly or: readonly GuardCondition[] }
  | { readonly not: GuardCondition };

/** Converts an XState guard to an expression tree. */
export function conditionOf(guard: unknown): GuardCondition {
  if (typeof guard === 'string') return { name: guard };
  const { name, guards, stateValue } = guard as Made;
  if (stateValue !== undefined) {
    return { in: typeof stateValue === 'string' ? stateValue : formatValue(stateValue) };
  }
  if (guards === undefined) return { name: nameWithParams(guard) };
  const parts = guards.map(conditionOf);
  if (name === 'not') return { not: parts[0]! };
  return name === 'or' ? { or: parts } : { and: parts };
}

/** Formats a condition: `isUp and not isStale`. */
export function conditionText(condition: GuardCondition): string {
  if ('name' in condition) return condition.name;
  if ('in' in condition) return `in ${condition.in}`;
  if ('not' in condition) return `not ${operandText(condition.not)}`;
  const [operator, parts] =
    'or' in condition ? (['or', condition.or] as const) : (['and', condition.and] as const);
  return parts.map(operandText).join(` ${operator} `);
}

function operandText(part: GuardCondition): string {
  const text = conditionText(part);
  return 'and' in part || 'or' in part ? `(${text})` : text;
}
