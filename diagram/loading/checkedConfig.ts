/**
 * Decides what a placeholder means for a machine's configuration. As an action, guard, actor or
 * delay, it is drawn by its name. As a state, event or target, it makes the chart unknown.
 */

import { isRecord } from '../../machines/basics/arrays.js';
import { stateDepthMax, tooDeepText } from '../../machines/xstate/stateNodes.js';
import { isBuiltInAction } from '../../machines/xstate/xstateInternals.js';
import { isPlaceholder, markUnknown, unknownIn, withoutMarks } from './placeholder.js';

export type Config = Readonly<Record<string, unknown>>;

export const versionsText = 'only XState 4 and 5 are supported';

/** Values that nest deeper, such as circular ones in `meta`, are not copied. */
const depthMax = 8;

/** Returns a copy without placeholders. Throws if a state, event or target depends on one. */
export function checkedConfig(config: unknown): Config {
  if (typeof config !== 'object' && !isPlaceholder(config))
    throw new Error('its configuration is not an object');
  return checkedState(config, []);
}

/** Replaces the placeholders in a value with their names. */
export function withNames(value: unknown, depth = 0): unknown {
  if (isPlaceholder(value)) return markUnknown(unknownIn(value)!.name);
  if (typeof value === 'string') return unknownIn(value) ? markUnknown(withoutMarks(value)) : value;
  if (depth > depthMax) return value;
  if (Array.isArray(value)) return value.map((item) => withNames(item, depth + 1));
  if (!isRecord(value) || Object.getPrototypeOf(value) !== Object.prototype) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [withNames(key), withNames(item, depth + 1)]),
  );
}

function checkedState(state: unknown, keys: readonly string[]): Config {
  if (keys.length > stateDepthMax) throw new Error(tooDeepText);
  const place = keys.length === 0 ? 'the machine' : keys.join('.');
  const assertKnown = (value: unknown, what: string): void => {
    const parts = isRecord(value) ? Object.keys(value) : [value].flat();
    const unknown = parts.map(unknownIn).find(Boolean);
    if (unknown !== undefined)
      throw new Error(`${what} of ${place} depends on ${unknown.name}, and ${unknown.reason}`);
  };
  const checkTransitions = (transitions: unknown): void => {
    for (const transition of [transitions].flat()) {
      assertKnown(transition, 'a target');
      if (typeof transition === 'function' && isBuiltInAction(transition))
        throw new Error(`a transition of ${place} is an action; write { actions: … }`);
      if (typeof transition === 'function')
        throw new Error(`a transition of ${place} is a function, as in XState 6; ${versionsText}`);
      if (!isRecord(transition)) continue;
      assertKnown(transition['target'], 'a target');
      assertKnown(transition['event'], 'an event');
    }
  };
  assertKnown(state, 'the definition');
  const { states, context: _context, ...fields } = (state ?? {}) as Config;
  const { on, after, always, onDone, initial, invoke } = fields;
  assertKnown(states, 'a state');
  assertKnown(on, 'an event');
  for (const key of ['type', 'history', 'target']) assertKnown(fields[key], `the ${key}`);
  assertKnown(initial, 'the initial state');
  if (isPlaceholder(after)) assertKnown(after, 'a delayed transition');
  const byEvent = [on, after].flatMap((map) => Object.values(map ?? {}) as unknown[]);
  for (const transitions of [...byEvent, always, onDone, initial]) checkTransitions(transitions);
  for (const invocation of [invoke].flat()) {
    assertKnown(invocation, 'an invocation');
    if (!isRecord(invocation)) continue;
    for (const key of ['onDone', 'onError', 'onSnapshot']) checkTransitions(invocation[key]);
  }
  const children = Object.entries(states ?? {}).map(
    ([key, child]) => [key, checkedState(child, [...keys, key])] as const,
  );
  return {
    ...(withNames(fields) as Config),
    ...(states !== undefined && { states: Object.fromEntries(children) }),
  };
}
