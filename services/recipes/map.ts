/**
 * A map from texts to values, as one instance: whoever changes an entry may say which version of it
 * they have seen, and changes nothing where somebody else was faster.
 */
import { assign, setup } from 'xstate';
import { RaftError } from '../../actors/raftError.js';
import type { ReplicatedLogic } from '../replicated/replicatedLogic.js';

/** A value, and the number of the change that put it there: later ones have higher numbers. */
export interface MapEntry<V = unknown> {
  readonly value: V;
  readonly version: number;
}

export type MapEvent =
  /** `version`: that of the entry that it replaces, 0 for none; without it, whatever is there. */
  | {
      readonly type: 'set';
      readonly key: string;
      readonly value: unknown;
      readonly version?: number | undefined;
    }
  | { readonly type: 'delete'; readonly key: string; readonly version?: number | undefined };

export interface MapContext {
  /** That of the last change. */
  readonly version: number;
  readonly entries: ReadonlyMap<string, MapEntry>;
}

const conflict = 'conflict: ';

/** All entries together are at most 1 MiB as JSON. */
export const map = setup({
  types: { context: {} as MapContext, events: {} as MapEvent },
  actions: {
    set: assign(({ context, event }) => {
      const { key, value } = checked(context, event) as Extract<MapEvent, { type: 'set' }>;
      const version = context.version + 1;
      return { version, entries: new Map(context.entries).set(key, { value, version }) };
    }),
    delete: assign(({ context, event }) => {
      const entries = new Map(context.entries);
      if (!entries.delete(checked(context, event).key)) return context;
      return { version: context.version + 1, entries };
    }),
  },
}).createMachine({
  id: 'map',
  context: { version: 0, entries: new Map() },
  on: { set: { actions: 'set' }, delete: { actions: 'delete' } },
});

/** Throws where it is not the version that was meant, alike on every server. */
function checked({ entries }: MapContext, event: MapEvent): MapEvent {
  const { key, version } = event;
  if (typeof key !== 'string') throw new TypeError('the key of an entry is a text');
  const present = entries.get(key)?.version ?? 0;
  if (version === undefined || version === present) return event;
  throw new Error(`${conflict}${key} has version ${present}, not ${version}`);
}

/** A map as a program has it. All reject with a `RaftError`; reads are linearizable. */
export interface ReplicatedMap<V> {
  get(key: string): Promise<V | undefined>;
  entry(key: string): Promise<MapEntry<V> | undefined>;
  /** All there are, at one point. */
  entries(): Promise<ReadonlyMap<string, MapEntry<V>>>;
  set(key: string, value: V): Promise<void>;
  delete(key: string): Promise<void>;
  /** False: the entry no longer has this version (0: there is one), and nothing was changed. */
  setIf(key: string, value: V, version: number): Promise<boolean>;
  /**
   * Puts in the place of a value what `change` makes of it, and answers with that; calls it again
   * where somebody else was faster. Undefined takes the entry away.
   */
  update(key: string, change: (value: V | undefined) => V | undefined): Promise<V | undefined>;
}

/** The map with this key. */
export function mapOf<V>(logic: ReplicatedLogic<typeof map>): ReplicatedMap<V> {
  const entries = async () =>
    (await logic.read()).context.entries as ReadonlyMap<string, MapEntry<V>>;
  const entry = async (key: string) => (await entries()).get(key);
  const send = async (event: MapEvent) => void (await logic.execute(event));
  return {
    entries,
    entry,
    get: async (key) => (await entry(key))?.value,
    set: (key, value) => send({ type: 'set', key, value }),
    delete: (key) => send({ type: 'delete', key }),
    setIf: (key, value, version) => wasFirst(send({ type: 'set', key, value, version })),
    async update(key, change) {
      for (;;) {
        const { value: before, version = 0 } = (await entry(key)) ?? {};
        const value = change(before);
        const event: MapEvent =
          value === undefined
            ? { type: 'delete', key, version }
            : { type: 'set', key, value, version };
        if (await wasFirst(send(event))) return value;
      }
    },
  };
}

async function wasFirst(sent: Promise<void>): Promise<boolean> {
  try {
    await sent;
    return true;
  } catch (error) {
    const isConflict = error instanceof RaftError && error.code === 'RAFT_APPLY_THREW';
    if (isConflict && error.message.startsWith(conflict)) return false;
    throw error;
  }
}
