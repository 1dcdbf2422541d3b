/**
 * Serves the watches of keys on which clients are blocked (`../redis/blocking/waiters.ts`).
 *
 * After a tick in which entries were applied, the server evaluates each watched key again. So no
 * command has to report what it changes, and a slot that leaves ends its watches too.
 */
import type { AppliedEntry } from '../../../actors/applying/stateMachine.js';
import type { ServerActor } from '../../../actors/serverActor.js';
import type { Clock } from '../../../actors/time/clock.js';
import { latin1 } from '../protocol/latin1.js';
import { nil, type Reply } from '../protocol/reply.js';
import {
  decodeKeyWatch,
  encodeKeyStateQuery,
  keyStateOpcode,
  keyWatchOpcode,
} from '../store/commands/keyState.js';
import type { GroupStateMachine } from './creationTracking.js';

/** A watch ends after this long, in ms, because this server may be cut off from the leader. */
const holdMs = 1_500;
/** Checks are delayed by 1 ms for this many watches, which bounds their share of the processor. */
const watchesPerMs = 100;
/** A leader that has applied nothing for this long announces its commit index, in ms. */
const quietMs = 2;

export interface KeyWatchesOptions {
  readonly clock: Clock;
  readonly server: () => Pick<ServerActor, 'lastApplied' | 'isLeader' | 'read'>;
}

class KeyWatches {
  /** Whether a client has waited for a key while this server led. */
  hasWaiters = false;
  readonly #options: KeyWatchesOptions;
  /** Each function ends its watch if the key has changed. */
  readonly #checks = new Set<() => void>();
  #isCheckScheduled = false;
  #isAnnouncementScheduled = false;

  constructor(options: KeyWatchesOptions) {
    this.#options = options;
  }

  add(hasChanged: () => boolean, answer: () => void): () => void {
    const cancel = (): void => {
      this.#checks.delete(check);
      cancelHold();
    };
    const end = (): void => {
      cancel();
      answer();
    };
    const check = (): void => void (hasChanged() && end());
    const cancelHold = this.#options.clock.schedule(holdMs, end);
    this.#checks.add(check);
    check();
    return cancel;
  }

  onApply(index: number): void {
    if (this.hasWaiters && !this.#isAnnouncementScheduled) this.#announceWhenQuiet(index);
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

  /** Without this, the watches of followers would wait for the next entry or heartbeat. */
  #announceWhenQuiet(index: number): void {
    this.#isAnnouncementScheduled = true;
    this.#options.clock.schedule(quietMs, () => {
      const server = this.#options.server();
      this.#isAnnouncementScheduled = false;
      if (!server.isLeader) this.hasWaiters = false;
      else if (server.lastApplied > index) this.#announceWhenQuiet(server.lastApplied);
      // A read sends heartbeats at once.
      else server.read(() => {});
    });
  }
}

/** Wraps a group's state machine so that it answers watches of keys. An answer has no content. */
export function withKeyWatches<M extends GroupStateMachine>(
  machine: M,
  options: KeyWatchesOptions,
): M {
  const watches = new KeyWatches(options);
  return {
    ...machine,
    apply(command: Uint8Array, entry: AppliedEntry): Reply {
      watches.onApply(entry.index);
      return machine.apply(command, entry);
    },
    query(query: Uint8Array): Reply {
      if (query[0] === keyStateOpcode) watches.hasWaiters = true;
      return machine.query!(query);
    },
    watch(query: Uint8Array, answer: (reply: Reply) => void) {
      if (query[0] !== keyWatchOpcode) throw new Error('this query cannot be watched');
      const { key, seen, index } = decodeKeyWatch(query);
      const [stateQuery, seenText] = [encodeKeyStateQuery(key), latin1(seen)];
      const hasChanged = (): boolean =>
        options.server().lastApplied >= index && latin1(machine.query!(stateQuery)) !== seenText;
      return watches.add(hasChanged, () => answer(nil));
    },
  };
}
