/** Persisted snapshots of replicated actors. */
import type { AnyMachineSnapshot, Snapshot } from 'xstate';
import { remembered } from '../../machines/xstateInternals.js';
import { type Packed, pack } from './packing/pack.js';
import type { PackedState } from './packing/packedState.js';

/** The shape of XState's persisted snapshots. */
interface PersistedSnapshot extends Omit<PackedState, 'context' | 'output' | 'history'> {
  readonly context: unknown;
  readonly output: unknown;
  readonly children: object;
  readonly historyValue: Readonly<Record<string, readonly { readonly id: string }[]>>;
}

/**
 * Implements `getPersistedSnapshot` in XState's format, so `createActor` accepts the result with
 * either the replicated logic or the plain machine. Its `toJSON` packs the context losslessly.
 */
export function toPersistedSnapshot(snapshot: AnyMachineSnapshot): Snapshot<unknown> {
  const { status, value, context, output } = snapshot;
  const { error } = snapshot as { readonly error?: unknown };
  const history = Object.entries(remembered(snapshot));
  const fields = {
    status,
    value: value as Packed,
    context: context as unknown,
    output: output as unknown,
    error: (error instanceof Error ? error.message : error) as Packed,
    children: {},
    historyValue: Object.fromEntries(
      history.map(([id, states]) => [id, states.map((stateId) => ({ id: stateId }))]),
    ),
  } satisfies PersistedSnapshot;
  const toJSON = () => ({ ...fields, ...packedValues(fields) });
  return Object.defineProperty(fields, 'toJSON', { value: toJSON }) as unknown as Snapshot<unknown>;
}

/** Converts a persisted snapshot of this release or the first, live or parsed from JSON. */
export function fromPersistedSnapshot(state: object): PackedState {
  const { children: _, historyValue, ...rest } = state as PersistedSnapshot;
  if (historyValue === undefined) return state as PackedState;
  const history = remembered({ historyValue });
  // Only a snapshot that never went through JSON has `toJSON`, and its values are unpacked.
  const values = Object.hasOwn(state, 'toJSON') ? packedValues(rest) : rest;
  return { ...rest, ...values, history } as PackedState;
}

function packedValues({ context, output }: Pick<PersistedSnapshot, 'context' | 'output'>) {
  const packed = { context: pack(context, 'context') };
  return output === undefined ? packed : { ...packed, output: pack(output, 'output') };
}
