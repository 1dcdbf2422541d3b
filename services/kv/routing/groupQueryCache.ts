/** Caches each group's answer to one fixed query, and refreshes it on demand. */
import type { Reply } from '../../platform/redis/protocol/reply.js';
import type { RoutingEnvironment } from './routingSupervisor.js';

/** How long a caller waits for a group's answer, in ms. */
const timeoutMs = 1_000;
/** How long a cached answer stays fresh, in ms. The group is not queried again in that time. */
const freshMs = 1_000;

interface CachedAnswer<T> {
  value: T | undefined;
  receivedMs: number;
  /** The callbacks that wait for the query in flight. Undefined if there is none. */
  waiters: (() => void)[] | undefined;
}

export class GroupQueryCache<T> {
  readonly #options: RoutingEnvironment;
  readonly #query: Uint8Array;
  readonly #decode: (reply: Reply, group: string) => T | undefined;
  readonly #answers = new Map<string, CachedAnswer<T>>();

  constructor(
    options: RoutingEnvironment,
    query: Uint8Array,
    decode: (reply: Reply, group: string) => T | undefined,
  ) {
    this.#options = options;
    this.#query = query;
    this.#decode = decode;
  }

  /** Returns the group's latest answer, however old it is. */
  latest(group: string): T | undefined {
    return this.#answers.get(group)?.value;
  }

  /** Returns the group's latest answer, unless it is so old that a refresh is overdue. */
  recent(group: string): T | undefined {
    return this.#ageMs(group) < freshMs + timeoutMs ? this.latest(group) : undefined;
  }

  /** Queries the group unless its answer is fresh. Calls `done` within about a second. */
  refresh(group: string, done?: () => void): void {
    if (this.#ageMs(group) < freshMs) return done?.();
    const { access, clock } = this.#options;
    const cached = this.#answers.get(group) ?? {
      value: undefined,
      receivedMs: Number.NEGATIVE_INFINITY,
      waiters: undefined,
    };
    this.#answers.set(group, cached);
    const isInFlight = cached.waiters !== undefined;
    const waiters = (cached.waiters ??= []);
    if (done !== undefined) waiters.push(done);
    if (isInFlight) return;
    const notifyWaiters = () => {
      if (cached.waiters === waiters) cached.waiters = undefined;
      for (const waiter of waiters.splice(0)) waiter();
    };
    const cancel = clock.schedule(timeoutMs, notifyWaiters);
    access(group).query(this.#query, (outcome) => {
      const value = outcome.type === 'done' ? this.#decode(outcome.value, group) : undefined;
      if (value !== undefined) {
        cached.value = value;
        cached.receivedMs = clock.monotonicMs();
      }
      cancel();
      notifyWaiters();
    });
  }

  #ageMs(group: string): number {
    const receivedMs = this.#answers.get(group)?.receivedMs ?? Number.NEGATIVE_INFINITY;
    return this.#options.clock.monotonicMs() - receivedMs;
  }
}
