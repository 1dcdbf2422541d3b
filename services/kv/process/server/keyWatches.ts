/**
 * Serves the long polls that wait for a key to change on behalf of blocked clients
 * (`../../redis/blocking/waiters.ts`).
 *
 * After each tick in which entries were applied, the server rechecks every watched key. Commands
 * therefore need not report what they change, and a watch also ends when its slot moves away.
 */
import type { ServerActor } from '../../../../actors/serverActor.js';
import type { Clock } from '../../../../actors/time/clock.js';
import { latin1 } from '../../protocol/latin1.js';
import { nil, type Reply } from '../../protocol/reply.js';
import {
  decodeKeyWatch,
  encodeKeyStateQuery,
  keyStateOpcode,
  keyWatchOpcode,
} from '../../store/commands/keyState.js';
import type { GroupHooks } from './groupStateMachine.js';

/** The timeout of a watch, in ms, in case this server is cut off from the leader. */
const watchTimeoutMs = 1_500;
/** The recheck is delayed by `watchCount / watchesPerMs` ms, to bound its share of CPU time. */
const watchesPerMs = 100;
/** After this many ms without applying an entry, the leader sends followers its commit index. */
const idleDelayMs = 2;

export interface KeyWatchesOptions {
  readonly clock: Clock;
  readonly server: () => Pick<ServerActor, 'lastApplied' | 'isLeader' | 'read'>;
}

class KeyWatches {
  /** Whether any client has blocked on a key since this server became leader. */
  hasWaiters = false;
  readonly #options: KeyWatchesOptions;
  /** For each watch, a callback that ends the watch if its key has changed. */
  readonly #checks = new Set<() => void>();
  #isCheckScheduled = false;
  #isCommitSendScheduled = false;

  constructor(options: KeyWatchesOptions) {
    this.#options = options;
  }

  add(hasChanged: () => boolean, answer: () => void): () => void {
    const cancel = (): void => {
      this.#checks.delete(check);
      cancelTimeout();
    };
    const end = (): void => {
      cancel();
      answer();
    };
    const check = (): void => void (hasChanged() && end());
    const cancelTimeout = this.#options.clock.schedule(watchTimeoutMs, end);
    this.#checks.add(check);
    check();
    return cancel;
  }

  onApply(index: number): void {
    if (this.hasWaiters && !this.#isCommitSendScheduled) this.#sendCommitWhenIdle(index);
    if (this.#checks.size === 0 || this.#isCheckScheduled) return;
    const { clock } = this.#options;
    const checkAll = (): void => {
      this.#isCheckScheduled = false;
      for (const check of Array.from(this.#checks)) if (this.#checks.has(check)) check();
    };
    this.#isCheckScheduled = true;
    if (this.#checks.size < watchesPerMs) clock.defer(checkAll);
    else clock.schedule(this.#checks.size / watchesPerMs, checkAll);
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

/**
 * Returns the hooks that serve key watches. A response tells the client to reread. `read` runs a
 * query on the sharded store.
 */
export function keyWatchHooks(
  read: (query: Uint8Array) => Reply,
  options: KeyWatchesOptions,
): GroupHooks {
  const watches = new KeyWatches(options);
  return {
    beforeApply: (entry) => watches.onApply(entry.index),
    answerQuery(query) {
      if (query[0] === keyStateOpcode) watches.hasWaiters = true;
      return undefined;
    },
    startWatch(query, answer) {
      if (query[0] !== keyWatchOpcode) return undefined;
      const { key, seen, index } = decodeKeyWatch(query);
      const [stateQuery, seenText] = [encodeKeyStateQuery(key), latin1(seen)];
      const hasChanged = (): boolean =>
        options.server().lastApplied >= index && latin1(read(stateQuery)) !== seenText;
      return watches.add(hasChanged, () => answer(nil));
    },
  };
}
