/** Records the instances that the invariants of replicated actors check. */
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import type { HistoryEntry } from '../../../services/platform/operations/admin/actorAdmin.js';
import { boundMembers } from '../../../services/platform/sharding/shardable/delegateMembers.js';
import type { Shardable } from '../../../services/platform/sharding/shardable/shardable.js';
import { rangeContaining } from '../../../services/platform/sharding/shardable/shardRanges.js';
import type { ShardedStateMachine } from '../../../services/platform/sharding/shards/sharded.js';
import { attachSearch, type Searchable } from '../../../services/replicated/leader/searchHooks.js';
import { instanceLine } from '../../../services/replicated/log/instancesSnapshot.js';
import { shardOf } from '../../../services/replicated/log/sharding/shardsOfRequest.js';
import {
  type PackedState,
  parseState,
} from '../../../services/replicated/model/packing/packedState.js';
import type { Instance, Message } from '../../../services/replicated/model/state/instance.js';
import type { InstanceChanges } from '../../../services/replicated/model/state/instanceCommand.js';
import type { InstanceStore } from '../../../services/replicated/model/state/instanceStore.js';
import type {
  StoredChart,
  StoredCharts,
} from '../../../services/replicated/model/state/storedCharts.js';
import type { AppliedInGroup } from '../../../sim/groups/groupsLaw.js';
import { addedState, idleKeys, type PeerContext, peerKeys } from './messagingMachines.js';

type AnyShardable = Shardable<any, any, any, any>;

/** The stored form of one `peer` instance, with the group that serves it. */
export interface Peer extends Omit<Instance, 'digest'> {
  readonly key: string;
  readonly group: string;
  readonly state: PackedState;
  readonly context: PeerContext;
  readonly history: readonly HistoryEntry[];
  readonly inbox: readonly Message[];
  /** Whether the peer follows the edition with the longer delays. */
  readonly isEdited: boolean;
}

/** The accessors that the observer adds to a server's state machine. */
interface Inspectable {
  readonly inspect: {
    store(): InstanceStore;
    historyOf(key: string): readonly HistoryEntry[];
    changesOf(key: string, after: number | undefined, base: string): InstanceChanges;
    logTimeMs(): number;
  };
}

export function hasEdit(chart: StoredChart | undefined): boolean {
  return chart !== undefined && addedState in Reflect.get(chart.skeleton.config, 'states');
}

export class PeerObserver {
  readonly peers = new Map<string, Peer>();
  /** The log time of each group's latest entry, in ms. */
  readonly logTimesMs = new Map<string, number>();
  /** The version of the machines in each group's log. */
  readonly releases = new Map<string, number>();
  /** The charts in each group's log. */
  readonly charts = new Map<string, StoredCharts | undefined>();
  /** The number of chunks that shard moves have sent, not counting the last chunk of each move. */
  partialChunks = 0;
  /** The peers that changed in the latest call of `record`, each with its previous state. */
  changes: readonly (readonly [peer: Peer, previous: Peer | undefined])[] = [];
  /** The peers that the group of the latest call of `record` serves. */
  servedKeys: readonly string[] = [];
  #inspect: Inspectable['inspect'] | undefined;
  readonly #lastIndexes = new Map<string, number>();
  readonly #keysByGroup = new Map<string, readonly string[]>();
  readonly #lines = new Map<string, string>();

  /**
   * Makes a state machine inspectable, and limits the chunks of its moves to `chunkBytesMax`.
   * Calls `onPartialChunk` for each chunk that is not the last of its move.
   */
  wrap(
    machine: AnyShardable,
    chunkBytesMax: number,
    onPartialChunk: () => void,
  ): AnyShardable & Inspectable {
    let logTimeMs = 0;
    const views = (machine as unknown as Searchable)[attachSearch]();
    return {
      ...boundMembers(machine),
      apply(command, entry) {
        logTimeMs = entry.at;
        return machine.apply(command, entry);
      },
      tick(atMs, index) {
        logTimeMs = atMs;
        machine.tick!(atMs, index);
      },
      give: (shards, from, bytesMax) => {
        const chunk = machine.give(shards, from, Math.min(bytesMax, chunkBytesMax));
        if (chunk.next === undefined) return chunk;
        this.partialChunks++;
        onPartialChunk();
        return chunk;
      },
      inspect: {
        logTimeMs: () => logTimeMs,
        historyOf: (key) =>
          machine.query!({ inspect: 'history', machine: 'peer', key }).inspected.entries,
        changesOf: (key, after, base) =>
          machine.query!({ watch: true, machine: 'peer', key, after, base }),
        store: () => views.store,
      },
    };
  }

  /** Polls the changes of one of `servedKeys`, as a remote watcher does. */
  changesOf(key: string, after: number | undefined, base: string): InstanceChanges {
    const changes = this.#inspect!.changesOf(key, after, base);
    return jsonCodec.decode(jsonCodec.encode(changes)) as InstanceChanges;
  }

  /** Updates a group's recorded peers. Does nothing if another server applied the entry first. */
  record({ group, index, machine }: AppliedInGroup): void {
    this.changes = [];
    this.servedKeys = [];
    if (index <= (this.#lastIndexes.get(group) ?? 0)) return;
    this.#lastIndexes.set(group, index);
    const { inspect } = machine as unknown as Inspectable;
    const { owned, open } = (machine as ShardedStateMachine<any, any, any, any>).shardStatus();
    this.logTimesMs.set(group, inspect.logTimeMs());
    this.#inspect = inspect;
    this.servedKeys = [...peerKeys, ...idleKeys].filter((key) => {
      const shard = shardOf('peer', key);
      return rangeContaining(owned, shard) && !rangeContaining(open, shard);
    });
    // The entry that begins a move can still fire the timers of its peers, or adapt them.
    const changeableKeys = new Set([...this.servedKeys, ...(this.#keysByGroup.get(group) ?? [])]);
    this.#keysByGroup.set(group, this.servedKeys);
    this.changes = [...changeableKeys].flatMap((key) => {
      const { machinesVersion, charts } = inspect.store();
      const instance = inspect.store().get(`peer/${key}`);
      const line = instance && instanceLine(instance);
      this.releases.set(group, machinesVersion);
      this.charts.set(group, charts);
      if (instance === undefined) return [];
      const parked = inspect.store().outbox.inboxes.of(instance.address);
      const inbox = [...parked, ...(instance.pause?.inbox ?? [])];
      if (`${group} ${line}` === this.#lines.get(key)) {
        this.peers.set(key, { ...this.peers.get(key)!, inbox });
        return [];
      }
      const state = parseState(instance.text);
      const context = state.context as unknown as PeerContext;
      const [history, isEdited] = [inspect.historyOf(key), hasEdit(charts?.chartOf(instance))];
      const peer = { ...instance, key, group, state, context, history, inbox, isEdited };
      const previous = this.peers.get(key);
      this.#lines.set(key, `${group} ${line}`);
      this.peers.set(key, peer);
      return [[peer, previous] as const];
    });
  }
}
