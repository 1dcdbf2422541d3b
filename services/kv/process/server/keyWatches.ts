/**
 * Serves the long polls that wait for a key to change on behalf of blocked clients
 * (`../../redis/blocking/waiters.ts`).
 *
 * A key's version is the index of the entry that last wrote it, and a watch names the index at
 * which its client read the key. So a pop and a push between two checks still end the watch.
 *
 * After each tick in which entries were applied, the server rechecks every watched key. Commands
 * therefore need not report what they change, and a watch also ends when its slot moves away.
 */
import { VersionedWatches } from '../../../../actors/applying/versionedWatches.js';
import type { ServerActor } from '../../../../actors/serverActor.js';
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import { latin1 } from '../../protocol/latin1.js';
import { nil, type Reply, statusReply } from '../../protocol/reply.js';
import {
  decodeKeyWatch,
  encodeKeyStateQuery,
  type KeyWatch,
  keyStateOpcode,
  keyWatchOpcode,
} from '../../store/commands/keyState.js';
import type { KvStateMachine } from '../../store/kvStore.js';
import type { GroupHooks } from './groupStateMachine.js';

/** The timeout of a watch, in ms, in case this server is cut off from the leader. */
const watchTimeoutMs = 1_500;
/** The recheck is delayed by `watchCount / watchesPerMs` ms, to bound its share of CPU time. */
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
  readonly store: Pick<KvStateMachine, 'lastWriteIndexOf'>;
}

/** Runs a query on the sharded store. */
type Read = (query: Uint8Array) => Reply;

interface WatchedKey {
  readonly key: Uint8Array;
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
  #isCheckScheduled = false;
  #isCommitSendScheduled = false;

  constructor(read: Read, options: KeyWatchHooksOptions) {
    this.#read = read;
    this.#options = options;
  }

  add({ key, seen, index, group }: KeyWatch, answer: () => void): Cancel {
    const watched = { key, stateQuery: encodeKeyStateQuery(key, group), seen: latin1(seen) };
    const cancel = (): void => {
      cancelWait();
      cancelTimeout();
    };
    const end = (): void => {
      cancel();
      answer();
    };
    const cancelTimeout = this.#options.clock.schedule(watchTimeoutMs, end);
    const cancelWait = this.#watches.wait(watched, index, end);
    this.#check(watched);
    return cancel;
  }

  onApply(index: number): void {
    if (this.hasWaiters && !this.#isCommitSendScheduled) this.#sendCommitWhenIdle(index);
    this.scheduleCheck();
  }

  scheduleCheck(): void {
    const watchCount = this.#watches.topicCount;
    if (watchCount === 0 || this.#isCheckScheduled) return;
    const { clock } = this.#options;
    const checkAll = (): void => {
      this.#isCheckScheduled = false;
      for (const watched of this.#watches.topics()) this.#check(watched);
    };
    this.#isCheckScheduled = true;
    if (watchCount < watchesPerMs) clock.defer(checkAll);
    else clock.schedule(watchCount / watchesPerMs, checkAll);
  }

  #check(watched: WatchedKey): void {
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

/** Returns the hooks that serve key watches. A response tells the client to reread. */
export function keyWatchHooks(read: Read, options: KeyWatchHooksOptions): GroupHooks {
  const watches = new KeyWatches(read, options);
  return {
    beforeApply: (entry) => watches.onApply(entry.index),
    afterRestore: () => watches.scheduleCheck(),
    answerQuery(query) {
      if (query[0] === keyStateOpcode) watches.hasWaiters = true;
      return undefined;
    },
    startWatch: (query, answer) =>
      query[0] === keyWatchOpcode
        ? watches.add(decodeKeyWatch(query), () => answer(nil))
        : undefined,
  };
}
