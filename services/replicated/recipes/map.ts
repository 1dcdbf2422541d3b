/**
 * A replicated map from strings to values, stored in one instance. A write may name the version
 * that it expects (compare-and-swap), and then fails if the entry has changed.
 */
import { assign, setup } from 'xstate';
import { RaftError } from '../../../actors/raftError.js';
import type { ReplicatedLogic } from '../client/replicatedLogic.js';

/** A value and its version: the sequence number of the write that stored it. */
export interface MapEntry<V = unknown> {
  readonly value: V;
  readonly version: number;
}

export type MapEvent =
  /** Sets a key. If `version` is given, the entry must have that version (0: must be absent). */
  | {
      readonly type: 'set';
      readonly key: string;
      readonly value: unknown;
      readonly version?: number | undefined;
    }
  | { readonly type: 'delete'; readonly key: string; readonly version?: number | undefined };

export interface MapContext {
  /** The version of the last write. */
  readonly version: number;
  readonly entries: ReadonlyMap<string, MapEntry>;
}

const conflictPrefix = 'conflict: ';
const conflictCode = 'MAP_CONFLICT';

/** The state machine of the replicated map. Its entries may total up to 1 MiB of JSON. */
export const map = setup({
  types: { context: {} as MapContext, events: {} as MapEvent },
  actions: {
    set: assign(({ context, event }) => {
      const { key, value } = checkVersion(context, event) as Extract<MapEvent, { type: 'set' }>;
      const version = context.version + 1;
      return { version, entries: new Map(context.entries).set(key, { value, version }) };
    }),
    delete: assign(({ context, event }) => {
      const entries = new Map(context.entries);
      if (!entries.delete(checkVersion(context, event).key)) return context;
      return { version: context.version + 1, entries };
    }),
  },
}).createMachine({
  id: 'map',
  context: { version: 0, entries: new Map() },
  on: { set: { actions: 'set' }, delete: { actions: 'delete' } },
});

/** Throws if the key is invalid or the entry does not have the expected version. */
function checkVersion({ entries }: MapContext, event: MapEvent): MapEvent {
  const { key, version } = event;
  if (typeof key !== 'string') throw new TypeError('the key of an entry must be a string');
  const currentVersion = entries.get(key)?.version ?? 0;
  if (version === undefined || version === currentVersion) return event;
  const message = `${conflictPrefix}${key} has version ${currentVersion}, not ${version}`;
  throw Object.assign(new Error(message), { code: conflictCode });
}

/** The client of a map. Reads are linearizable. Its methods reject with a `RaftError`. */
export interface ReplicatedMap<V> {
  get(key: string): Promise<V | undefined>;
  entry(key: string): Promise<MapEntry<V> | undefined>;
  /** Reads all entries atomically. */
  entries(): Promise<ReadonlyMap<string, MapEntry<V>>>;
  set(key: string, value: V): Promise<void>;
  delete(key: string): Promise<void>;
  /**
   * Compare-and-swap: sets the value only if the entry has this version, where 0 means absent.
   * Resolves with true if the value was set.
   */
  setIf(key: string, value: V, version: number): Promise<boolean>;
  /**
   * Replaces a value with the result of `change`, and resolves with that result. Calls `change`
   * again after a conflicting write. A result of undefined deletes the entry.
   */
  update(key: string, change: (value: V | undefined) => V | undefined): Promise<V | undefined>;
}

/**
 * Creates a client for a replicated map, given the map's actor logic.
 *
 * @example
 * ```ts
 * import { createCluster, replicate } from 'raftchart';
 * import { map, mapOf } from 'raftchart/recipes';
 *
 * const machines = replicate({ map });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const prices = mapOf<number>(machines.actor(cluster, 'map', 'prices'));
 * await prices.set('tea', 3);
 * await prices.update('tea', (price = 0) => price + 1);
 * await cluster.stop();
 * ```
 */
export function mapOf<V>(logic: ReplicatedLogic<typeof map>): ReplicatedMap<V> {
  const entries = async () =>
    (await logic.read()).context.entries as ReadonlyMap<string, MapEntry<V>>;
  const entry = async (key: string) => (await entries()).get(key);
  const send = async (event: MapEvent) => {
    await logic.execute(event);
  };
  return {
    entries,
    entry,
    get: async (key) => (await entry(key))?.value,
    set: (key, value) => send({ type: 'set', key, value }),
    delete: (key) => send({ type: 'delete', key }),
    setIf: (key, value, version) =>
      succeedsWithoutConflict(send({ type: 'set', key, value, version })),
    async update(key, change) {
      for (;;) {
        const { value: currentValue, version = 0 } = (await entry(key)) ?? {};
        const value = change(currentValue);
        const event: MapEvent =
          value === undefined
            ? { type: 'delete', key, version }
            : { type: 'set', key, value, version };
        if (await succeedsWithoutConflict(send(event))) return value;
      }
    },
  };
}

async function succeedsWithoutConflict(write: Promise<void>): Promise<boolean> {
  try {
    await write;
    return true;
  } catch (error) {
    if (!(error instanceof RaftError) || error.code !== 'RAFT_APPLY_THREW') throw error;
    if (Object(error.cause).code === conflictCode) return false;
    // Below feature level 7, an error has only its text.
    if (error.message.startsWith(conflictPrefix)) return false;
    throw error;
  }
}
