/** Builds the snapshots of web actors, with or without a statechart in the browser. */
import {
  type AnyMachineSnapshot,
  type AnyStateMachine,
  type EventFromLogic,
  getInitialSnapshot,
  matchesState,
  type OutputFrom,
  type SnapshotFrom,
  type StateValue,
} from 'xstate';
import { copyValue } from '../../../../actors/basics/copyValue.js';
import { RaftError } from '../../../../actors/raftError.js';
import { pack, unpack } from '../../model/packing/pack.js';
import type { VisibleState } from '../protocol.js';

/** A machine's context as a client sees it. The server's `view` function may omit any field. */
export type PartialContext<M extends AnyStateMachine> = Partial<SnapshotFrom<M>['context']>;

/** What a client sees of an instance. */
export type WebSnapshot<M extends AnyStateMachine, Context = PartialContext<M>> = Pick<
  SnapshotFrom<M>,
  'value' | 'tags' | 'matches' | 'hasTag'
> & {
  /** Whether the instance exists. Undefined until the first response of a server. */
  readonly exists: boolean | undefined;
  /** The error of a failed instance, while an actor waits for `retry` (see `whenFailed`). */
  readonly failure?: Error | undefined;
  /** The part of the context that the server's `view` function exposes to this client. */
  readonly context: Context;
  /** Whether the event would trigger a transition. Throws unless the `chart` option was given. */
  can(event: EventFromLogic<M>): boolean;
} & (
    | { readonly status: 'active' | 'stopped'; output: undefined; error: undefined }
    | { readonly status: 'done'; output: OutputFrom<M>; error: undefined }
    | { readonly status: 'error'; output: undefined; error: unknown }
  );

export type AnyWebSnapshot = AnyMachineSnapshot & { readonly exists: boolean | undefined };

/** Returns the snapshot of an instance that exists. Throws if the chart lacks its state. */
export function snapshotOf(
  state: VisibleState,
  chart: AnyStateMachine | undefined,
): AnyWebSnapshot {
  const fields = {
    exists: true,
    status: state.status,
    value: state.value,
    tags: new Set(state.tags),
    context: unpack(state.context, 'context'),
    output: unpack(state.output, 'output'),
    error: state.error === undefined ? undefined : new Error(state.error),
  };
  if (chart === undefined) return { ...chartlessMethods, ...fields } as never;
  try {
    const { value, context } = fields;
    return { ...chart.resolveState({ value, context: context as never }), ...fields } as never;
  } catch (cause) {
    const message = `the chart of this page has no state ${JSON.stringify(state.value)}`;
    throw new RaftError('RAFT_VERSION', 'done', message, { cause });
  }
}

/** Shows a failed instance as active, with its error in `failure`, so that the actor lives on. */
export function withFailure(snapshot: AnyWebSnapshot): AnyWebSnapshot {
  if (snapshot.status !== 'error') return snapshot;
  return { ...snapshot, status: 'active', error: undefined, failure: snapshot.error } as never;
}

/** The inverse of `snapshotOf`. Returns undefined unless the instance exists. */
export function stateOf(snapshot: AnyWebSnapshot): VisibleState | undefined {
  const { exists, status, value, tags, context, output } = snapshot;
  if (exists !== true) return undefined;
  return {
    // An actor that is restored from a stopped actor's snapshot becomes active again.
    status: status === 'stopped' ? 'active' : status,
    value: value as StateValue,
    tags: [...tags],
    context: pack(context, 'context'),
    ...(output === undefined ? {} : { output: pack(output, 'output') }),
  };
}

/** Returns a snapshot that matches no state and takes no event. */
export function emptySnapshot(
  exists: false | undefined,
  chart: AnyStateMachine | undefined,
): AnyWebSnapshot {
  const empty = snapshotOf({ status: 'active', value: {}, tags: [], context: {} }, undefined);
  return { ...empty, exists, ...(chart && { can: () => false }) };
}

/** Returns the state in which an event would create the instance, if this page can compute it. */
export function snapshotBeforeStart(
  chart: AnyStateMachine | undefined,
  key: string,
): AnyWebSnapshot {
  if (chart === undefined) return emptySnapshot(false, chart);
  try {
    const { value, context } = getInitialSnapshot(chart, { key }) as AnyMachineSnapshot;
    const initial = chart.resolveState({ value, context: copyValue(context) });
    return { ...initial, status: 'active', exists: false } as never;
  } catch {
    // The initial state needs input or code that only the servers have.
    return emptySnapshot(false, chart);
  }
}

const chartlessMethods = {
  children: {},
  matches(this: AnyMachineSnapshot, parent: StateValue): boolean {
    return matchesState(parent, this.value as StateValue);
  },
  hasTag(this: AnyMachineSnapshot, tag: string): boolean {
    return this.tags.has(tag);
  },
  can(): never {
    throw new Error('snapshot.can needs the statechart: client.actor(machine, key, { chart })');
  },
  toJSON(this: AnyWebSnapshot): object {
    const { exists, status, value, tags, context, output } = this;
    return { exists, status, value, tags: [...tags], context, output };
  },
};
