/**
 * The display names of actions. A named action shows its name; a built-in XState action is spelled
 * out, as in `raise timeout after 100 ms`.
 */
import { type Made, ownActions, ownEvent } from '../machines/xstateInternals.js';
import { accidentalNames, computed, textOf } from './textOf.js';

/** The placeholder for an anonymous inline guard, action or actor. */
export const unnamed = '(unnamed)';

/** Formats each built-in XState action as a list of words. */
const spelledOut: Readonly<Record<string, (made: Made) => readonly string[]>> = {
  [ownActions.assign]: ({ assignment }) => [assignName(assignment)],
  [ownActions.raise]: (made) => ['raise', eventOf(made), ...later(made)],
  [ownActions.sendTo]: (made) => ['send', eventOf(made), 'to', subject(made.to), ...later(made)],
  [ownActions.emit]: (made) => ['emit', eventOf(made)],
  [ownActions.log]: ({ label, value }) => ['log', ...[label, value].flatMap(optional)],
  [ownActions.cancel]: ({ sendId }) => ['cancel', subject(sendId)],
  [ownActions.stopChild]: ({ actorRef }) => ['stop', subject(actorRef)],
  [ownActions.spawnChild]: ({ src, id, input }) => [
    'spawn',
    typeof src === 'string' ? src : unnamed,
    ...(typeof id === 'string' ? ['as', id] : []),
    ...inputWords(input),
  ],
  [ownActions.enqueueActions]: () => ['enqueueActions'],
};

/**
 * Returns the display name of an action, or undefined for XState's internal actions for `after`.
 */
export function actionName(action: unknown): string | undefined {
  if (typeof action === 'string') return action;
  if (isOfDelay(action as Made)) return undefined;
  const spell = spelledOut[String((action as Made).type)];
  return spell === undefined ? partName(action) : spell(action as Made).join(' ');
}

/** Returns the name of a guard or action, with its parameters. */
export function partName(part: unknown): string {
  if (typeof part === 'string') return part;
  if (typeof part === 'function') return accidentalNames.has(part.name) ? unnamed : part.name;
  const { type, params } = part as Made;
  const name = typeof type === 'string' ? type : unnamed;
  if (params === undefined) return name;
  if (typeof params === 'function') return name + computed;
  if (typeof params !== 'object' || params === null) return `${name}(${textOf(params)})`;
  return `${name}(${entriesText(params)})`;
}

/** An event that a machine raises. */
export interface Raised {
  readonly event: string;
  /** The delay, as {@link delayText} formats it. */
  readonly delay: string | undefined;
  readonly id: string | undefined;
}

/** Matches the display name of `raise`: the event, its payload, the delay and the id. */
const raiseName = /^raise (\S+)(?: \{.*\})?(?: after (.+?))?(?: as (\S+))?$/su;

/** Parses the display name of a `raise` action. Returns undefined for any other action. */
export function raisedBy(name: string): Raised | undefined {
  const [, event, delay, id] = raiseName.exec(name) ?? [];
  if (event === undefined || event === computed) return undefined;
  return { event, delay, id };
}

/** Returns the timer id in the display name of a `cancel` action. */
export function cancelledBy(name: string): string | undefined {
  const [, id] = /^cancel (\S+)$/u.exec(name) ?? [];
  return id === computed ? undefined : id;
}

/** Formats a delay in ms or by its name. */
export function delayText(delay: unknown): string {
  if (typeof delay === 'number') return `${delay} ms`;
  return typeof delay === 'string' ? delay : computed;
}

/** Formats the input of an actor, if it has one. */
export function inputWords(input: unknown): readonly string[] {
  return input === undefined ? [] : ['with', textOf(input)];
}

/** Formats an event with its payload: `hurry {by: 3}`. */
function eventOf({ event }: Made): string {
  const { type, ...carried } = (event ?? {}) as Made;
  if (typeof type !== 'string') return computed;
  return Object.keys(carried).length === 0 ? type : `${type} {${entriesText(carried)}}`;
}

/** Formats `assign` with the context keys that it sets, if they are known statically. */
function assignName(assignment: unknown): string {
  const names = typeof assignment === 'object' ? Object.keys(assignment ?? {}) : [];
  return names.length === 0 ? 'assign' : `assign(${names.join(', ')})`;
}

function entriesText(values: object): string {
  return Object.entries(values)
    .map(([key, value]) => `${key}: ${textOf(value)}`)
    .join(', ');
}

function later({ delay, id }: Made): readonly string[] {
  const as = typeof id === 'string' ? ['as', id] : [];
  return delay === undefined ? as : ['after', delayText(delay), ...as];
}

/** Formats the target of an action. */
function subject(value: unknown): string {
  if (value === '#_parent') return 'parent';
  return typeof value === 'string' ? value : computed;
}

function optional(value: unknown): readonly string[] {
  if (value === undefined) return [];
  return [typeof value === 'function' ? computed : textOf(value)];
}

function isOfDelay({ event, sendId }: Made): boolean {
  const { type } = (event ?? {}) as Made;
  return [type, sendId].some((id) => typeof id === 'string' && ownEvent(id)?.kind === 'after');
}
