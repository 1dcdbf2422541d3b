/**
 * Blocking commands: BLPOP and its relatives, and XREAD and XREADGROUP with BLOCK.
 *
 * Waiters are not replicated. The process of a blocked client tries the command, and tries again
 * when one of its keys has elements. So a waiter writes nothing to the log, needs no cleanup when
 * its process dies, and does not move with a slot.
 *
 * 1. `waiter.ts` makes an attempt, which is the command without its wait
 *    (`../../store/commands/collections/blockingPops.ts`). If it finds nothing, the client waits.
 * 2. For each key with waiters, a `KeyQueue` reads the key's state from the leader, and wakes as
 *    many waiters as the key has elements, in order of arrival. Each consumer group of a stream has
 *    its own queue.
 * 3. The queue then watches that state at a server of the group that answered
 *    (`../../service/keyWatches.ts`), and returns to step 2 when the watch ends. A watch is
 *    only a hint: it also ends when the slot moves, or the server loses its leader.
 *
 * Invariants:
 * - A pop runs in a session (`CommandPort.executeOnce`), so its result survives a change of leader.
 * - A wait never ends during an attempt. A timeout takes effect when the attempt has found nothing.
 * - If the client has left during an attempt, the popped elements are put back, with their expiry.
 *
 * Limits: the order of arrival holds within one process. A push and the pop that it causes are
 * separate log entries, so another command may take the element in between.
 */

import type { Clock } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import type { CommandPort, PortSuccess } from '../../../platform/redis/commandPort.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { replyType } from '../../../platform/redis/protocol/reply.js';
import {
  decodeKeyState,
  encodeKeyStateQuery,
  encodeKeyWatch,
  type KeyState,
} from '../../store/commands/keyState.js';
import type { Waiter, WaiterHost } from './waiter.js';

/** The blocked clients of a process, indexed by the keys that they wait for. */
export class Waiters implements WaiterHost {
  readonly port: CommandPort;
  readonly clock: Clock;
  readonly #queues = new Map<string, KeyQueue>();

  constructor(port: CommandPort, clock: Clock) {
    this.port = port;
    this.clock = clock;
  }

  add(waiter: Waiter): void {
    const { keys, group } = waiter.request;
    for (const key of keys) {
      const name = queueNameOf(key, waiter);
      const queue =
        this.#queues.get(name) ?? new KeyQueue(key, group, this, () => this.#queues.delete(name));
      this.#queues.set(name, queue);
      queue.waiters.add(waiter);
    }
  }

  remove(waiter: Waiter): void {
    for (const key of waiter.request.keys)
      this.#queues.get(queueNameOf(key, waiter))?.waiters.delete(waiter);
    this.refresh(waiter);
  }

  refresh(waiter: Waiter): void {
    for (const key of waiter.request.keys) this.#queues.get(queueNameOf(key, waiter))?.refresh();
  }
}

/** Keys and names are Latin-1, so none contains the separator. */
const queueNameOf = (key: string, { request: { group } }: Waiter): string =>
  group === undefined ? key : `${key}\u0100${group}`;

class KeyQueue {
  /** The clients blocked on this key, in order of arrival. Some may have an attempt in flight. */
  readonly waiters = new Set<Waiter>();
  readonly #key: string;
  readonly #consumerGroup: Uint8Array | undefined;
  readonly #host: WaiterHost;
  readonly #onUnused: () => void;
  #isReading = false;
  /** Whether the key must be read again once the current read completes. */
  #isStale = false;
  /** Whether a watch or a retry timer is pending. Either one calls `refresh` when it ends. */
  #isWatching = false;
  /** Set while a watch without a timeout is pending. */
  #cancelWatch: (() => void) | void = undefined;

  constructor(key: string, group: string | undefined, host: WaiterHost, onUnused: () => void) {
    this.#key = key;
    this.#consumerGroup = group === undefined ? undefined : latin1Bytes(group);
    this.#host = host;
    this.#onUnused = onUnused;
  }

  /** Reads the key's state and wakes waiters. Does nothing unless some waiter is idle. */
  refresh(): void {
    this.#isStale = this.#isReading;
    if (this.#isReading) return;
    if (this.waiters.size === 0 && this.#cancelWatch) {
      this.#cancelWatch();
      this.#cancelWatch = undefined;
      return this.#onUnused();
    }
    if (this.waiters.size === 0 && !this.#isWatching) return this.#onUnused();
    if (!this.#hasIdleWaiter()) return;
    this.#isReading = true;
    const query = encodeKeyStateQuery(latin1Bytes(this.#key), this.#consumerGroup);
    this.#host.port.query(query, (outcome) => {
      const isKnown = outcome.type === 'done' && outcome.value[0] === replyType.status;
      if (isKnown) this.#wake(decodeKeyState(outcome.value));
      this.#isReading = false;
      if (!this.#isWatching) this.#watch(isKnown ? outcome : undefined);
      if (this.#isStale) this.#host.clock.defer(() => this.#isStale && this.refresh());
    });
  }

  #hasIdleWaiter(): boolean {
    for (const waiter of this.waiters) if (waiter.isIdle) return true;
    return false;
  }

  #wake(state: KeyState): void {
    // XREAD does not remove entries, and all consumers must learn that their group is gone.
    const isGroupGone = this.#consumerGroup !== undefined && state.type === 0;
    let available = state.newestId > 0n || isGroupGone ? Infinity : state.size;
    for (const waiter of this.waiters) {
      if (available === 0) return;
      if (!waiter.hasBlocked || !waiter.request.isReady(this.#key, state)) continue;
      available--;
      waiter.wake(this.#key);
    }
  }

  /** Waits for the key to change. `seen` is the latest read's result, or undefined if it failed. */
  #watch(seen: PortSuccess | undefined): void {
    const { port, clock } = this.#host;
    const onEnd = (): void => {
      this.#isWatching = false;
      this.refresh();
    };
    if (this.waiters.size === 0) return this.refresh();
    this.#isWatching = true;
    if (seen === undefined || port.groupLogs === undefined)
      return void scheduleRetry(clock, 'proposal', onEnd);
    const key = latin1Bytes(this.#key);
    const watch = { key, group: this.#consumerGroup, seen: seen.value, index: seen.index };
    const group = seen.logName ?? port.groupLogs.names()[0]!;
    let hasEnded = false;
    const cancel = port.groupLogs.watch(group, encodeKeyWatch(watch), (outcome) => {
      hasEnded = true;
      this.#cancelWatch = undefined;
      if (outcome.type === 'done' && outcome.value[0] === replyType.nil) clock.defer(onEnd);
      else scheduleRetry(clock, 'proposal', onEnd);
    });
    if (!hasEnded) this.#cancelWatch = cancel;
  }
}
