/**
 * Server side of watches: long-polling queries that complete when their result changes. Any server
 * serves them from its local state, without the log or a session.
 *
 * After `holdMs` a watch completes with the current result, which shows the client that the server
 * is alive and how far it has applied.
 *
 * One such response is enough for a whole connection. So of the watches that a connection asks to
 * keep open, only the oldest completes in each interval, as a heartbeat. The others cost nothing.
 */

import type { BytesStateMachine } from '../applying/bytesStateMachine.js';
import { ShortLivedMap } from '../basics/shortLivedMap.js';
import { errorMessageOf } from '../raftError.js';
import type { Cancel, Clock } from '../time/clock.js';
import type { ForwardAnswer } from './transport.js';

/** Limits on the watches of one server. */
export interface WatchLimits {
  /** How long a watch waits before it returns an unchanged result, in ms (default 25,000). */
  readonly holdMs: number;
  /** Maximum number of pending watches (default 65,536). Further ones are rejected as `notDone`. */
  readonly watchesMax: number;
  /** Maximum total size of the pending watches' queries, in bytes (default 64 MiB). */
  readonly bytesMax: number;
}

export const watchLimits: WatchLimits = {
  holdMs: 25_000,
  watchesMax: 65_536,
  bytesMax: 64 * 1024 * 1024,
};

export interface WatchesOptions {
  readonly stateMachine: Pick<BytesStateMachine, 'query' | 'watch'>;
  readonly clock: Clock;
  readonly lastApplied: () => number;
  readonly encodeValue: (value: unknown) => Uint8Array;
  readonly limits?: Partial<WatchLimits> | undefined;
}

/** Asks to keep a watch open, while some watch of `link` completes every `heartbeatMs`. */
export interface KeepOpen {
  readonly link: object;
  readonly heartbeatMs: number;
}

interface LinkWatches {
  /** The ids in arrival order. */
  readonly ids: Set<number>;
  cancelHeartbeat: Cancel;
}

interface PendingWatch {
  readonly query: Uint8Array;
  readonly respond: (response: ForwardAnswer) => void;
  readonly link: object | undefined;
  readonly isRemote: boolean;
  cancel: Cancel;
}

export class Watches {
  readonly #options: WatchesOptions;
  readonly #limits: WatchLimits;
  readonly #pendingWatches = new ShortLivedMap<number, PendingWatch>();
  /** The deadlines of the watches that are not kept open, by id, earliest first. */
  readonly #deadlinesMs = new Map<number, number>();
  readonly #links = new Map<object, LinkWatches>();
  #lastId = 0;
  #queryByteCount = 0;
  #cancelTimeoutCheck: Cancel | undefined;
  #isStopped = false;

  constructor(options: WatchesOptions) {
    this.#options = options;
    this.#limits = { ...watchLimits, ...options.limits };
  }

  get size(): number {
    return this.#pendingWatches.size;
  }

  /**
   * Registers a watch and returns an idempotent cancel function. Calls `respond` at most once:
   * synchronously or later, possibly while an entry is being applied.
   */
  add(
    query: Uint8Array,
    respond: (response: ForwardAnswer) => void,
    keepOpen?: KeepOpen,
    isRemote = false,
  ): Cancel {
    const reason = this.#rejectionReason(query);
    if (reason !== undefined) {
      respond({ type: 'notDone', reason });
      return () => {};
    }
    const id = ++this.#lastId;
    const watch: PendingWatch = {
      query,
      respond,
      link: keepOpen?.link,
      isRemote,
      cancel: () => {},
    };
    this.#pendingWatches.set(id, watch);
    this.#queryByteCount += query.length;
    if (keepOpen === undefined) this.#setDeadline(id);
    else (this.#links.get(keepOpen.link) ?? this.#addLink(keepOpen)).ids.add(id);
    this.#startWatch(id, watch);
    return () => this.#finish(id);
  }

  #setDeadline(id: number): void {
    const [{ clock }, { holdMs }] = [this.#options, this.#limits];
    this.#deadlinesMs.set(id, clock.monotonicMs() + holdMs);
    this.#cancelTimeoutCheck ??= clock.schedule(holdMs, () => this.#completeTimedOut());
  }

  #addLink({ link, heartbeatMs }: KeepOpen): LinkWatches {
    const scheduleHeartbeat = (): Cancel =>
      this.#options.clock.schedule(Math.min(heartbeatMs, this.#limits.holdMs), () => {
        watches.cancelHeartbeat = scheduleHeartbeat();
        const [oldest] = watches.ids;
        this.#finish(oldest!, this.#queryNow(oldest!));
      });
    const watches: LinkWatches = { ids: new Set(), cancelHeartbeat: scheduleHeartbeat() };
    this.#links.set(link, watches);
    return watches;
  }

  /** Ends the watches of other processes as `notDone`. Returns whether there were any. */
  rejectRemote(reason: string): boolean {
    const remote = [...this.#pendingWatches.all].filter(([, { isRemote }]) => isRemote);
    for (const [id] of remote) this.#finish(id, { type: 'notDone', reason });
    return remote.length > 0;
  }

  stop(): void {
    this.#isStopped = true;
    for (const id of this.#pendingWatches.all.keys()) this.#finish(id, stoppedResponse);
  }

  #rejectionReason(query: Uint8Array): string | undefined {
    const { watchesMax, bytesMax } = this.#limits;
    if (this.#isStopped) return stoppedResponse.reason;
    const advice = 'ask another server, or try again later';
    if (this.#pendingWatches.size >= watchesMax) {
      return `${watchesMax} watches are pending at this server, its limit (watchesMax); ${advice}`;
    }
    if (this.#queryByteCount + query.length > bytesMax) {
      return `a watch of ${query.length} bytes is beyond bytesMax, ${bytesMax}; ${advice}`;
    }
    return undefined;
  }

  #startWatch(id: number, watch: PendingWatch): void {
    const { stateMachine } = this.#options;
    if (stateMachine.watch === undefined) {
      return this.#finish(id, { type: 'threw', message: 'the state machine has no watches' });
    }
    const answer = (value: unknown) => this.#finish(id, this.#toResponse(value));
    const fail = (error: unknown) =>
      this.#finish(id, { type: 'threw', message: errorMessageOf(error) });
    try {
      watch.cancel = stateMachine.watch(watch.query, answer, fail, watch.link !== undefined);
    } catch (error) {
      fail(error);
    }
  }

  #toResponse(value: unknown): ForwardAnswer {
    try {
      const bytes = this.#options.encodeValue(value);
      return { type: 'done', index: this.#options.lastApplied(), bytes };
    } catch (error) {
      return { type: 'threw', message: errorMessageOf(error) };
    }
  }

  #finish(id: number, response?: ForwardAnswer): void {
    const watch = this.#pendingWatches.get(id);
    if (watch === undefined) return;
    this.#pendingWatches.delete(id);
    this.#queryByteCount -= watch.query.length;
    const siblings = watch.link && this.#links.get(watch.link);
    if (siblings?.ids.delete(id) && siblings.ids.size === 0) {
      siblings.cancelHeartbeat();
      this.#links.delete(watch.link!);
    }
    if (this.#deadlinesMs.delete(id) && this.#deadlinesMs.size === 0) {
      this.#cancelTimeoutCheck?.();
      this.#cancelTimeoutCheck = undefined;
    }
    watch.cancel();
    if (response !== undefined) watch.respond(response);
  }

  /** Completes the watches that have timed out, and schedules the next timeout check. */
  #completeTimedOut(): void {
    this.#cancelTimeoutCheck = undefined;
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const [id, deadlineMs] of this.#deadlinesMs) {
      if (deadlineMs > nowMs) break;
      this.#finish(id, this.#queryNow(id));
    }
    const [nextMs] = this.#deadlinesMs.values();
    if (nextMs === undefined) return;
    this.#cancelTimeoutCheck ??= clock.schedule(nextMs - nowMs, () => this.#completeTimedOut());
  }

  #queryNow(id: number): ForwardAnswer {
    const { query } = this.#pendingWatches.get(id)!;
    try {
      return this.#toResponse(this.#options.stateMachine.query?.(query));
    } catch (error) {
      return { type: 'threw', message: errorMessageOf(error) };
    }
  }
}

const stoppedResponse = { type: 'notDone', reason: 'the server stopped' } as const;
