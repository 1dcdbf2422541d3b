/** Converts XState snapshots and errors to and from the JSON that instances store. */

import type { AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import { historyStateIds } from '../../../machines/xstateInternals.js';
import { limits } from '../sandbox/limits.js';
import { type Packed, pack, unpack } from './pack.js';

/** The complete state of an instance, as it is stored and sent to clients. */
export interface PackedState {
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  readonly value: Packed;
  readonly context: Packed;
  readonly output?: Packed;
  readonly error?: Packed;
  /** For each history state, the ids of the states to return to. */
  readonly history?: { readonly [id: string]: readonly string[] };
}

/** Builds an XState snapshot from a packed state. Throws if the machine lacks that state. */
export function resolveSnapshot(machine: AnyStateMachine, state: PackedState): AnyMachineSnapshot {
  const history = Object.entries(state.history ?? {}).map(([id, targets]) => [
    id,
    targets.map((target) => machine.getStateNodeById(target)),
  ]);
  return machine.resolveState({
    status: state.status,
    value: state.value as never,
    context: unpack(state.context, 'context') as never,
    output: unpack(state.output, 'output') as never,
    error: unpack(state.error, 'error'),
    historyValue: Object.fromEntries(history) as never,
  });
}

/**
 * Converts an XState snapshot to its stored JSON form. Throws if it has an unserializable value, or
 * a child actor that is not an activity.
 */
export function packSnapshot(
  snapshot: AnyMachineSnapshot,
  isActivity: (id: string) => boolean = () => false,
): PackedState {
  const { status, value, context, output, error, children } = snapshot;
  for (const id of Object.keys(children)) {
    if (isActivity(id)) continue;
    throw new Error(`child actor ${id} would run on every server; do its work outside the machine`);
  }
  const history = historyStateIds(snapshot);
  return {
    status,
    value: value as Packed,
    context: pack(context, 'context'),
    ...(output === undefined ? {} : { output: pack(output, 'output') }),
    ...(error === undefined ? {} : { error: pack(error, 'error') }),
    ...(Object.keys(history).length === 0 ? {} : { history }),
  };
}

/** Serializes a state. Throws if the result exceeds `stateLengthMax`. */
export function stringifyState(state: PackedState): string {
  const text = JSON.stringify(state);
  const { stateLengthMax } = limits;
  if (text.length <= stateLengthMax) return text;
  throw new Error(`a state of ${text.length} characters: stateLengthMax is ${stateLengthMax}`);
}

export function parseState(text: string): PackedState {
  return JSON.parse(text) as PackedState;
}

/** Converts a thrown value to JSON: its name, its message, and its code if that is a string. */
export function packError(error: unknown): Packed {
  if (!(error instanceof Error)) {
    const message = typeof error === 'string' ? error : `rejected with ${String(error)}`;
    return { name: 'Error', message };
  }
  const { name, message, code } = error as Error & { readonly code?: unknown };
  return { name, message, ...(typeof code === 'string' ? { code } : {}) };
}

export function unpackError(packed: unknown): Error {
  if (packed instanceof Error) return packed;
  if (typeof packed === 'string') return new Error(packed);
  const { name = 'Error', message = 'unknown', code } = Object(packed) as Partial<NodeError>;
  return Object.assign(new Error(message), { name }, code === undefined ? {} : { code });
}

type NodeError = Error & { readonly code: string };

/** Unpacks a stored event for a report to clients. */
export function describeEvent(event: Packed): EventObject {
  return unpack(event, 'event') as EventObject;
}
