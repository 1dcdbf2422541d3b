/**
 * Serves the long polls that wait for a key to change on behalf of blocked clients
 * (`../redis/blocking/waiters.ts`).
 *
 * A key's version is the index of the entry that last wrote it, and a watch names the index at
 * which its client read the key. So a pop and a push between two checks still end the watch.
 *
 * The keyspace reports the hashes that change, and the server checks only their watches. After a
 * shard control command it checks all, so that a watch also ends when its slot moves away.
 *
 * A watch has no timeout. One timer ends all of them if the server cannot follow the log. Only a
 * watch whose connection has no heartbeats, such as one from an earlier release, times out.
 */
import { finalVersion, VersionedWatches } from '../../../actors/applying/versionedWatches.js';
import type { ServerActor } from '../../../actors/serverActor.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import type { GroupHooks } from '../../platform/host/group/groupStateMachine.js';
import { reservedOpcodes } from '../../platform/redis/protocol/commandEncoding.js';
import { keyHash } from '../../platform/redis/protocol/keySlot.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import { nil, type Reply, statusReply } from '../../platform/redis/protocol/reply.js';
import {
  decodeKeyWatch,
  encodeKeyStateQuery,
  type KeyWatch,
  keyStateOpcode,
  keyWatchOpcode,
} from '../store/commands/keyState.js';
import type { KvStateMachine, LimitedStore } from '../store/kvStore.js';
import { regionOf } from '../store/region.js';

/** The timeout of a watch that is not kept open, and the interval of the health check, in ms. */
const watchTimeoutMs = 1_500;
/** A check of many watches waits `count / watchesPerMs` ms, to bound its share of CPU time. */
const watchesPerMs = 100;
/** After this many ms without applying an entry, the leader sends followers its commit index. */
const idleDelayMs = 2;
/** The state of a key that is missing, or of a type on which no command blocks. */
const noElementsState = latin1(statusReply('0'));

export interface KeyWatchesOptions {
  readonly clock: Clock;
  readonly server: () => Pick<ServerActor, 'lastApplied' | 'isLeader' | 'read'>;
}

export interface KeyWatchHooksOptions extends KeyWatchesOptions {
  readonly server: () => Pick<ServerActor, 'lastApplied' | 'isLeader' | 'read' | 'status'>;
  readonly store: Pick<KvStateMachine, 'lastWriteIndexOf'> &
    Pick<LimitedStore, 'whenKeysChange' | 'isAhead'>;
}

/** Runs a query on the sharded store. */
type Read = (query: Uint8Array) => Reply;

interface WatchedKey {
  readonly key: Uint8Array;
  readonly hash: number;
  /** The log index at which the client has read the key. */
  readonly index: number;
  readonly stateQuery: Uint8Array;
  /** The reply to `stateQuery` that the client has seen, as Latin-1 text. */
  readonly seen: string;
}

class KeyWatches {
  /** Whether any client has blocked on a key since this server became leader. */
  hasWaiters = false;
  readonly #read: Read;
  readonly #options: KeyWatchHooksOptions;
  readonly #watches = new VersionedWatches<WatchedKey>();
  /** The same watches, by the region and the hash of their key. */
  readonly #byRegion = new Map<number, Map<number, Set<WatchedKey>>>();
  /** The watches that the next check examines. */
  readonly #changed = new Set<WatchedKey>();
  #haveAllChanged = false;
  #cancelHealthCheck: Cancel | undefined;
  #isCheckScheduled = false;
  #isCommitSendScheduled = false;

  constructor(read: Read, options: KeyWatchHooksOptions) {
    this.#read = read;
    this.#options = options;
  }

  add({ key, seen, index, group }: KeyWatch, answer: () => void, isKeptOpen: boolean): Cancel {
    const hash = keyHash(key, 0, key.length);
    const watched = {
      key,
      hash,
      index,
      stateQuery: encodeKeyStateQuery(key, group),
      seen: latin1(seen),
    };
    const cancel = (): void => {
      cancelWait();
      cancelTimeout?.();
      this.#remove(watched);
    };
    const end = (): void => {
      cancel();
      answer();
    };
    const { clock, store } = this.#options;
    const cancelTimeout = isKeptOpen ? undefined : clock.schedule(watchTimeoutMs, end);
    const cancelWait = this.#watches.wait(watched, index, end);
    const byHash = this.#byRegion.get(regionOf(hash)) ?? new Map<number, Set<WatchedKey>>();
    this.#byRegion.set(regionOf(hash), byHash);
    byHash.set(hash, (byHash.get(hash) ?? new Set<WatchedKey>()).add(watched));
    store.whenKeysChange(this.#markChanged);
    if (isKeptOpen) this.#scheduleHealthCheck();
    this.#check(watched);
    return cancel;
  }

  #remove(watched: WatchedKey): void {
    const { hash } = watched;
    const byHash = this.#byRegion.get(regionOf(hash));
    if (byHash?.get(hash)?.delete(watched) !== true) return;
    this.#changed.delete(watched);
    if (byHash.get(hash)!.size === 0) byHash.delete(hash);
    if (byHash.size === 0) this.#byRegion.delete(regionOf(hash));
    if (this.#byRegion.size > 0) return;
    this.#options.store.whenKeysChange(undefined);
    this.#cancelHealthCheck?.();
    this.#cancelHealthCheck = undefined;
  }

  #scheduleHealthCheck(): void {
    this.#cancelHealthCheck ??= this.#options.clock.schedule(watchTimeoutMs, () => {
      this.#cancelHealthCheck = undefined;
      const { role, leaderId, disk } = this.#options.server().status();
      if (role !== 'stopped' && leaderId !== undefined && disk === 'ok') {
        this.#scheduleHealthCheck();
        this.scheduleCheck(false);
      } else
        for (const watched of this.#watches.topics()) this.#watches.publish(watched, finalVersion);
    });
  }

  /** Marks the watches of the hashes `[begin, end)` for the next check. */
  readonly #markChanged = (begin: number, end: number): void => {
    // Keys also expire in entries that are no commands.
    this.scheduleCheck(regionOf(begin) !== regionOf(end - 1));
    const byHash = this.#byRegion.get(regionOf(begin));
    if (byHash === undefined) return;
    for (const watches of end === begin + 1 ? [byHash.get(begin) ?? []] : byHash.values())
      for (const watched of watches) this.#changed.add(watched);
  };

  onApply(index: number, command: Uint8Array): void {
    if (this.hasWaiters && !this.#isCommitSendScheduled) this.#sendCommitWhenIdle(index);
    this.scheduleCheck(command[0] === reservedOpcodes.shardControl);
  }

  scheduleCheck(checksAll: boolean): void {
    if (this.#watches.topicCount === 0) return;
    this.#haveAllChanged ||= checksAll;
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    const checkDue = (): void => {
      const due = this.#haveAllChanged ? this.#watches.topics() : [...this.#changed];
      this.#isCheckScheduled = this.#haveAllChanged = false;
      this.#changed.clear();
      for (const watched of due) this.#check(watched);
    };
    const { clock } = this.#options;
    clock.defer(() => {
      const count = this.#haveAllChanged ? this.#watches.topicCount : this.#changed.size;
      if (count < watchesPerMs) checkDue();
      else clock.schedule(count / watchesPerMs, checkDue);
    });
  }

  #check(watched: WatchedKey): void {
    const { store, server } = this.#options;
    // A check is not final while this server lags behind the client, or hides prepared changes.
    if (server().lastApplied < watched.index || store.isAhead()) this.#changed.add(watched);
    const version = this.#versionOf(watched);
    if (version > 0) this.#watches.publish(watched, version);
  }

  /** Returns the log index of the key's latest change, or 0 if there is none to report. */
  #versionOf({ key, stateQuery, seen }: WatchedKey): number {
    const { server, store } = this.#options;
    const { lastApplied } = server();
    const state = latin1(this.#read(stateQuery));
    // Some changes leave no newer write: a removal, a move or a lock of the slot, and a write in
    // the same batch as the client's read. They count as newer than every applied entry.
    if (state !== seen) return lastApplied + 1;
    if (state === noElementsState) return 0;
    const index = store.lastWriteIndexOf(key);
    // A key from a restored backup may have a version from another log.
    return index <= lastApplied ? index : 0;
  }

  /**
   * Sends the commit index to the followers once writes pause. Watches on followers would otherwise
   * wait for the next entry or heartbeat.
   */
  #sendCommitWhenIdle(index: number): void {
    this.#isCommitSendScheduled = true;
    this.#options.clock.schedule(idleDelayMs, () => {
      const server = this.#options.server();
      this.#isCommitSendScheduled = false;
      if (!server.isLeader) this.hasWaiters = false;
      else if (server.lastApplied > index) this.#sendCommitWhenIdle(server.lastApplied);
      // Start a read only because it triggers heartbeats, which carry the commit index.
      else server.read(() => {});
    });
  }
}

export interface KeyWatchHooks extends GroupHooks {
  readonly watchLocally: (query: Uint8Array, answer: (reply: Reply) => void) => Cancel | undefined;
}

/** Returns the hooks that serve key watches. A response tells the client to reread. */
export function keyWatchHooks(read: Read, options: KeyWatchHooksOptions): KeyWatchHooks {
  const watches = new KeyWatches(read, options);
  const start = (query: Uint8Array, answer: (reply: Reply) => void, isKeptOpen: boolean) =>
    query[0] === keyWatchOpcode
      ? watches.add(decodeKeyWatch(query), () => answer(nil), isKeptOpen)
      : undefined;
  return {
    beforeApply: (entry, command) => watches.onApply(entry.index, command),
    afterRestore: () => watches.scheduleCheck(true),
    answerQuery(query) {
      if (query[0] === keyStateOpcode) watches.hasWaiters = true;
      // A heartbeat completes a watch with the result of its query.
      return query[0] === keyWatchOpcode ? nil : undefined;
    },
    startWatch: (query, answer, _fail, isKeptOpen = false) => start(query, answer, isKeptOpen),
    watchLocally: (query, answer) => start(query, answer, true),
  };
}
