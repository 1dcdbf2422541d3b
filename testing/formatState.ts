/** Formats states and events, both as keys for comparison and for error messages. */
import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { historyStateIds } from '../machines/xstateInternals.js';

/** Returns a state's value and context as JSON. */
export function stateText({ value, context }: AnyMachineSnapshot): string {
  return JSON.stringify({ value, context }, jsonReplacer);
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
  const text = JSON.stringify(payload, jsonReplacer);
  return `${type} ${text.length > eventTextMax ? `${text.slice(0, eventTextMax)}…` : text}`;
}

/** A JSON replacer for values that `JSON.stringify` would drop or reject. */
function jsonReplacer(_key: string, value: unknown): unknown {
  if (value instanceof Map || value instanceof Set) return [...value];
  if (typeof value === 'bigint') return `${value}n`;
  return value === undefined ? null : value;
}
