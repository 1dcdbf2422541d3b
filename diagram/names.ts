/**
 * Builds the display names of a machine's events, guards, actions, actors and values. The names
 * match the source code, and XState's internal names are hidden. Built-in actions are spelled out,
 * as in `raise timeout after 100 ms`.
 */

import { fieldsOf } from '../machines/xstate/computedEvent.js';
import { creatorOf, linkDefinitionOf, replyType } from '../machines/xstate/replicatedParts.js';
import {
  type BuiltInFunction,
  builtInActionTypes,
  defaultInvokeId,
  guardOperator,
  isInline,
  parseBuiltInEvent,
} from '../machines/xstate/xstateInternals.js';
import { returnedEventType, shortSourceOf } from './functionSource.js';

/** What triggers a transition. */
export type Trigger = 'event' | 'always' | 'after' | 'done' | 'error' | 'snapshot';

export function triggerOf(type: string): Trigger {
  if (type === '') return 'always';
  return parseBuiltInEvent(type)?.kind ?? 'event';
}

/** Returns the display name of an event in state `stateId`. `actorName` maps actor ids to names. */
export function eventName(
  type: string,
  stateId: string,
  actorName: (id: string) => string = (id) => id,
): string {
  if (type === '') return 'always';
  const builtin = parseBuiltInEvent(type);
  if (builtin === undefined) return type;
  const { kind, about } = builtin;
  if (about === stateId) return kind;
  if (kind !== 'after') return `${kind} ${actorName(about)}`;
  const delay = about.endsWith(`.${stateId}`) ? about.slice(0, -stateId.length - 1) : about;
  return `after ${delayText(/^\d+(?:\.\d+)?$/.test(delay) ? Number(delay) : delay)}`;
}

/** A guard as an expression tree: a named guard, a state test, or a combination. */
export type GuardCondition =
  /** For an inline function, `name` is a short form of its source. */
  | { readonly name: string; readonly isInline?: true }
  | { readonly in: string }
  | { readonly and: readonly GuardCondition[] }
  | { readonly or: readonly GuardCondition[] }
  | { readonly not: GuardCondition };

/**
 * Converts an XState guard to an expression tree. `rivals` collects the inline functions of one
 * event by their labels. Different functions with the same label get a number, as in `n > max #2`.
 */
export function conditionOf(guard: unknown, rivals: Map<string, unknown[]>): GuardCondition {
  if (typeof guard === 'string') return { name: guard };
  const { guards, stateValue } = guard as BuiltInFunction;
  if (stateValue !== undefined) {
    return { in: typeof stateValue === 'string' ? stateValue : formatValue(stateValue) };
  }
  if (guards === undefined || typeof guard !== 'function') return simpleConditionOf(guard, rivals);
  const parts = guards.map((part) => conditionOf(part, rivals));
  const operator = guardOperator(guard);
  if (operator === 'not') return { not: parts[0]! };
  return operator === 'or' ? { or: parts } : { and: parts };
}

function simpleConditionOf(guard: unknown, rivals: Map<string, unknown[]>): GuardCondition {
  const isInlineGuard = typeof guard === 'function' && inferredNames.has(guard.name);
  const label = (isInlineGuard ? shortSourceOf(guard) : undefined) ?? nameWithParams(guard);
  if (typeof guard !== 'function' && !label.includes(computedPlaceholder)) return { name: label };
  const guards = rivals.get(label) ?? [];
  if (!guards.includes(guard)) rivals.set(label, [...guards, guard]);
  const position = rivals.get(label)!.indexOf(guard) + 1;
  const name = position === 1 ? label : `${label} #${position}`;
  return isInlineGuard ? { name, isInline: true } : { name };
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
  const hasOperators =
    'and' in part || 'or' in part || ('isInline' in part && /[^\w$.]/u.test(text));
  return hasOperators ? `(${text})` : text;
}

/** The placeholder for a value that is known only at run time. */
export const computedPlaceholder = '…';

/** Function names to hide: JavaScript derives them from the property key of an inline function. */
const inferredNames: ReadonlySet<string> = new Set([
  '',
  'guard',
  'cond',
  'actions',
  'entry',
  'exit',
  'output',
  'params',
  'input',
  'expr',
]);

/** Formats any value as JSON. Functions show their name, and unserializable values their type. */
export function formatValue(value: unknown): string {
  if (typeof value === 'function')
    return inferredNames.has(value.name) ? computedPlaceholder : value.name;
  try {
    return JSON.stringify(value) ?? String(value);
  } catch {
    // The value is circular or contains a bigint.
    return `(${typeof value})`;
  }
}

/** The placeholder for an anonymous inline action or actor. */
const unnamedPlaceholder = '(unnamed)';

/** For each type of built-in XState action, a function that formats it as a list of words. */
const builtinFormatters: Readonly<Record<string, (action: BuiltInFunction) => readonly string[]>> =
  {
    [builtInActionTypes.assign]: ({ assignment }) => [assignName(assignment)],
    [builtInActionTypes.raise]: (action) => [
      'raise',
      formatEvent(action),
      ...formatDelayAndId(action),
    ],
    [builtInActionTypes.sendTo]: (action) => [
      'send',
      formatEvent(action),
      'to',
      formatTarget(action.to),
      ...formatDelayAndId(action),
    ],
    [builtInActionTypes.emit]: (action) => {
      const fields = fieldsOf(action.event);
      return fields?.type === replyType
        ? ['reply', ...formatOptional(fields['value'])]
        : ['emit', formatEvent(action)];
    },
    [builtInActionTypes.log]: ({ label, value }) => [
      'log',
      ...[label, value].flatMap(formatOptional),
    ],
    [builtInActionTypes.cancel]: ({ sendId }) => ['cancel', formatTarget(sendId)],
    [builtInActionTypes.stopChild]: ({ actorRef }) => ['stop', formatTarget(actorRef)],
    [builtInActionTypes.spawnChild]: ({ src, id, input }) => [
      'spawn',
      typeof src === 'string' ? src : (instanceName(src) ?? unnamedPlaceholder),
      ...(typeof id === 'string' ? ['as', id] : []),
      ...formatInput(input),
    ],
    [builtInActionTypes.enqueueActions]: () => ['enqueueActions'],
  };

/** Returns an action's display name, or undefined if XState added it to implement `after`. */
export function actionName(action: unknown): string | undefined {
  if (typeof action === 'string') return action;
  if (isInternalDelayAction(action as BuiltInFunction)) return undefined;
  const format = builtinFormatters[String((action as BuiltInFunction).type)];
  return format === undefined
    ? nameWithParams(action)
    : format(action as BuiltInFunction).join(' ');
}

function nameWithParams(guardOrAction: unknown): string {
  if (typeof guardOrAction === 'string') return guardOrAction;
  if (typeof guardOrAction === 'function')
    return inferredNames.has(guardOrAction.name) ? unnamedPlaceholder : guardOrAction.name;
  const { type, params } = guardOrAction as BuiltInFunction;
  const name = typeof type === 'string' ? type : unnamedPlaceholder;
  if (params === undefined) return name;
  if (typeof params === 'function') return `${name}(${computedPlaceholder})`;
  if (typeof params !== 'object' || params === null) return `${name}(${formatValue(params)})`;
  return `${name}(${formatEntries(params)})`;
}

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

/** Formats a delay: a number as `100 ms`, and a named delay as its name. */
function delayText(delay: unknown): string {
  // A failed computation, such as `Number(undefined)`, leaves one of these as the key of `after`.
  if (/^(?:NaN|undefined|null|\[object Object\])$/u.test(String(delay))) return computedPlaceholder;
  if (typeof delay === 'number') return `${delay} ms`;
  return typeof delay === 'string' ? delay : computedPlaceholder;
}

function formatInput(input: unknown): readonly string[] {
  return input === undefined || formatValue(input) === computedPlaceholder
    ? []
    : ['with', formatValue(input)];
}

/** Formats an event with its payload: `hurry {by: 3}`. */
function formatEvent({ event }: BuiltInFunction): string {
  if (typeof event === 'function') return returnedEventType(event) ?? computedPlaceholder;
  const { type, ...payload } = (event ?? {}) as BuiltInFunction;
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

function formatDelayAndId({ delay, id }: BuiltInFunction): readonly string[] {
  const idWords = typeof id === 'string' ? ['as', id] : [];
  return delay === undefined ? idWords : ['after', delayText(delay), ...idWords];
}

function formatTarget(value: unknown): string {
  if (value === '#_parent') return 'parent';
  return typeof value === 'string' ? value : computedPlaceholder;
}

function formatOptional(value: unknown): readonly string[] {
  return value === undefined || typeof value === 'function' ? [] : [formatValue(value)];
}

function isInternalDelayAction({ event, sendId }: BuiltInFunction): boolean {
  const { type } = (event ?? {}) as BuiltInFunction;
  return [type, sendId].some(
    (id) => typeof id === 'string' && parseBuiltInEvent(id)?.kind === 'after',
  );
}

function instanceName(logic: unknown): string | undefined {
  const link = linkDefinitionOf(logic);
  return link && `${creatorOf(link)} ${link.machine}`;
}

interface InvokeDefinition {
  readonly id: string;
  readonly src: unknown;
  readonly input?: unknown;
}

/** An invoked actor: its full display name, the short name used in its events, and its id. */
export interface Invocation {
  readonly name: string;
  readonly actor: string;
  readonly id: string;
}

/** Describes the invocation at position `index` of the state `stateId`. */
export function invocationOf(
  stateId: string,
  { id, src, input }: InvokeDefinition,
  index: number,
  implementation: unknown,
): Invocation {
  const instance = instanceName(implementation);
  const position = index === 0 ? '' : ` #${index + 1}`;
  const logic = isInline(src) ? (instance ?? unnamedPlaceholder) + position : String(src);
  const note = instance === undefined || isInline(src) ? [] : [`(${instance})`];
  // If the source gives an invocation no id, XState generates one from its position in the state.
  const hasExplicitId = id !== defaultInvokeId(stateId, index);
  const name = hasExplicitId && id !== logic ? `${logic} as ${id}` : logic;
  return {
    name: [name, ...note, ...formatInput(input)].join(' '),
    actor: hasExplicitId ? id : logic,
    id,
  };
}
