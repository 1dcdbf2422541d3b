/** Formats states and events, both as keys for comparison and for error messages. */

import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { historyStateIds } from '../../machines/xstate/xstateInternals.js';
import { valueKey } from '../../sim/valueKey.js';

/** Returns a state's value and context as JSON. */
export function stateText({ value, context }: AnyMachineSnapshot): string {
  return jsonText({ value, context });
}

/** Returns the key by which tests tell values apart. A class's `toJSON` says what counts of it. */
export function keyText(root: unknown): string {
  return valueKey(root, (value: { toJSON?: unknown }) =>
    typeof value.toJSON === 'function' ? jsonText(value) : undefined,
  ).text;
}

/** Returns the key of a state's value and context. */
export function stateKeyText({ value, context }: AnyMachineSnapshot): string {
  return JSON.stringify(value) + keyText(context);
}

/** Formats the values of a machine's history states. Empty if there are none. */
export function historyText(snapshot: AnyMachineSnapshot): string {
  const entries = Object.entries(historyStateIds(snapshot));
  return entries.map(([id, states]) => `${id}=${states.join()}`).join(' ');
}

export function eventsText(events: readonly EventObject[]): string {
  return events.map(eventText).join(' → ');
}

/** Event payloads are truncated to this many characters. */
const eventTextMax = 80;

function eventText({ type, ...payload }: EventObject): string {
  if (Object.keys(payload).length === 0) return type;
  const text = jsonText(payload);
  return `${type} ${text.length > eventTextMax ? `${text.slice(0, eventTextMax)}…` : text}`;
}

/** Returns a value as JSON. It also accepts maps, sets, errors, big integers and cycles. */
export function jsonText(root: unknown): string {
  try {
    return JSON.stringify(root, (_key, value) => jsonValue(value));
  } catch {
    // Tracking objects is slower, so only a value with a cycle pays for it.
    const numbers = new Map<unknown, number>();
    return JSON.stringify(root, (_key, value: unknown) => {
      if (numbers.has(value)) return `[object ${numbers.get(value)}]`;
      if (typeof value === 'object' && value !== null) numbers.set(value, numbers.size);
      return jsonValue(value);
    });
  }
}

/** Converts the values that `JSON.stringify` would drop or reject. */
function jsonValue(value: unknown): unknown {
  if (value instanceof Map || value instanceof Set) return [...value];
  if (value instanceof Error) return Object.assign({ message: value.message }, value);
  if (typeof value === 'bigint') return `${value}n`;
  return value === undefined ? null : value;
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
