/**
 * The display names of actions. A named action shows its name; a built-in XState action is spelled
 * out, as in `raise timeout after 100 ms`.
 */
import { type Made, ownActions, ownEvent } from '../machines/xstateInternals.js';
import { computedPlaceholder, formatValue, inferredNames } from './textOf.js';

/** The placeholder for an anonymous inline guard, action or actor. */
export const unnamed = '(unnamed)';

/** Formats each built-in XState action as a list of words. */
const builtinFormatters: Readonly<Record<string, (action: Made) => readonly string[]>> = {
  [ownActions.assign]: ({ assignment }) => [assignName(assignment)],
  [ownActions.raise]: (action) => ['raise', formatEvent(action), ...formatDelayAndId(action)],
  [ownActions.sendTo]: (action) => [
    'send',
    formatEvent(action),
    'to',
    formatTarget(action.to),
    ...formatDelayAndId(action),
  ],
  [ownActions.emit]: (action) => ['emit', formatEvent(action)],
  [ownActions.log]: ({ label, value }) => ['log', ...[label, value].flatMap(formatOptional)],
  [ownActions.cancel]: ({ sendId }) => ['cancel', formatTarget(sendId)],
  [ownActions.stopChild]: ({ actorRef }) => ['stop', formatTarget(actorRef)],
  [ownActions.spawnChild]: ({ src, id, input }) => [
    'spawn',
    typeof src === 'string' ? src : unnamed,
    ...(typeof id === 'string' ? ['as', id] : []),
    ...formatInput(input),
  ],
  [ownActions.enqueueActions]: () => ['enqueueActions'],
};

/**
 * Returns the display name of an action, or undefined for XState's internal actions for `after`.
 */
export function actionName(action: unknown): string | undefined {
  if (typeof action === 'string') return action;
  if (isInternalDelayAction(action as Made)) return undefined;
  const format = builtinFormatters[String((action as Made).type)];
  return format === undefined ? nameWithParams(action) : format(action as Made).join(' ');
}

/** Returns the name of a guard or action, with its parameters. */
export function nameWithParams(guardOrAction: unknown): string {
  if (typeof guardOrAction === 'string') return guardOrAction;
  if (typeof guardOrAction === 'function')
    return inferredNames.has(guardOrAction.name) ? unnamed : guardOrAction.name;
  const { type, params } = guardOrAction as Made;
  const name = typeof type === 'string' ? type : unnamed;
  if (params === undefined) return name;
  if (typeof params === 'function') return name + computedPlaceholder;
  if (typeof params !== 'object' || params === null) return `${name}(${formatValue(params)})`;
  return `${name}(${formatEntries(params)})`;
}

/** An event that a machine raises. */
export interface RaisedEvent {
  readonly event: string;
  /** The delay, as {@link delayText} formats it. */
  readonly delay: string | undefined;
  readonly id: string | undefined;
}

/** Matches the display name of `raise`: the event, its payload, the delay and the id. */
const raisePattern = /^raise (\S+)(?: \{.*\})?(?: after (.+?))?(?: as (\S+))?$/su;

/** Parses the display name of a `raise` action. Returns undefined for any other action. */
export function parseRaise(name: string): RaisedEvent | undefined {
  const [, event, delay, id] = raisePattern.exec(name) ?? [];
  if (event === undefined || event === computedPlaceholder) return undefined;
  return { event, delay, id };
}

/** Returns the timer id in the display name of a `cancel` action. */
export function parseCancel(name: string): string | undefined {
  const [, id] = /^cancel (\S+)$/u.exec(name) ?? [];
  return id === computedPlaceholder ? undefined : id;
}

/** Formats a delay in ms or by its name. */
export function delayText(delay: unknown): string {
  if (typeof delay === 'number') return `${delay} ms`;
  return typeof delay === 'string' ? delay : computedPlaceholder;
}

/** Formats the input of an actor, if it has one. */
export function formatInput(input: unknown): readonly string[] {
  return input === undefined ? [] : ['with', formatValue(input)];
}

/** Formats an event with its payload: `hurry {by: 3}`. */
function formatEvent({ event }: Made): string {
  const { type, ...payload } = (event ?? {}) as Made;
  if (typeof type !== 'string') return computedPlaceholder;
  return Object.keys(payload).length === 0 ? type : `${type} {${formatEntries(payload)}}`;
}

/** Formats `assign` with the context keys that it sets, if they are known statically. */
function assignName(assignment: unknown): string {
  const names = typeof assignment === 'object' ? Object.keys(assignment ?? {}) : [];
  return names.length === 0 ? 'assign' : `assign(${names.join(', ')})`;
}

function formatEntries(values: object): string {
  return Object.entries(values)
    .map(([key, value]) => `${key}: ${formatValue(value)}`)
    .join(', ');
}

function formatDelayAndId({ delay, id }: Made): readonly string[] {
  const idWords = typeof id === 'string' ? ['as', id] : [];
  return delay === undefined ? idWords : ['after', delayText(delay), ...idWords];
}

/** Formats the target of an action. */
function formatTarget(value: unknown): string {
  if (value === '#_parent') return 'parent';
  return typeof value === 'string' ? value : computedPlaceholder;
}

function formatOptional(value: unknown): readonly string[] {
  if (value === undefined) return [];
  return [typeof value === 'function' ? computedPlaceholder : formatValue(value)];
}

function isInternalDelayAction({ event, sendId }: Made): boolean {
  const { type } = (event ?? {}) as Made;
  return [type, sendId].some((id) => typeof id === 'string' && ownEvent(id)?.kind === 'after');
}
