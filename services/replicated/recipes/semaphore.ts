/**
 * The semaphore machine: up to `permits` clients hold it, and the others wait in FIFO order. A lock
 * is a semaphore with one permit.
 *
 * Each granted permit has a fencing token, higher than all earlier tokens. A resource should reject
 * tokens lower than the highest it has seen. That protects the resource from a holder that has not
 * noticed the expiry of its lease.
 */
import { assign, setup } from 'xstate';
import {
  type Claim,
  createClaim,
  extendClaim,
  isExpired,
  msUntilFirstExpiry,
  tokenAfter,
  validateName,
} from './claim.js';

/** A client that is waiting in the queue for a permit. */
export interface Waiter extends Claim {
  /** The client's display name. */
  readonly holder: string;
}

/** A client that holds a permit. */
export interface Holder extends Waiter {
  readonly token: number;
}

export interface SemaphoreContext {
  /** The fencing token of the most recently granted permit, or 0 if there was none. */
  readonly lastToken: number;
  readonly holders: readonly Holder[];
  /** The waiting clients, in FIFO order. The queue is empty while a permit is free. */
  readonly waiters: readonly Waiter[];
}

export type SemaphoreEvent =
  /** Requests a permit, or renews an earlier request. Joins the queue only if `mayWait` is set. */
  | {
      readonly type: 'acquire';
      readonly claim: string;
      readonly holder: string;
      readonly leaseMs: number;
      readonly mayWait: boolean;
    }
  /**
   * Renews the lease on a granted permit. A lease that has expired cannot be renewed. While nobody
   * holds a permit, `execute` rejects the event as `unhandled`.
   */
  | {
      readonly type: 'renew';
      readonly claim: string;
      readonly token: number;
      readonly leaseMs: number;
    }
  /**
   * Releases the permit with this token, if the client (`claim`) still holds it. Without a
   * token, releases any permit that the client holds. Also removes the client from the queue. While
   * nobody holds a permit, `execute` rejects the event as `unhandled`.
   */
  | { readonly type: 'release'; readonly claim: string; readonly token?: number };

/** The maximum number of clients that may wait for a permit. */
export const waitersMax = 100;

/**
 * Creates a semaphore machine with 1 to 1,000 permits.
 *
 * @example
 * ```ts
 * import { createCluster, replicate } from 'raftchart';
 * import { acquire, semaphore } from 'raftchart/recipes';
 *
 * const machines = replicate({ pool: semaphore(2) });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const pool = machines.actor(cluster, 'pool', 'database');
 * const grants = [await acquire(pool), await acquire(pool)]; // A third caller would wait.
 * for (const grant of grants) await grant.release();
 * await cluster.stop();
 * ```
 */
export function semaphore(permits: number) {
  if (!(Number.isSafeInteger(permits) && permits >= 1 && permits <= 1_000)) {
    throw new RangeError(`permits: ${permits} is not an integer from 1 to 1000`);
  }
  return setup({
    types: { context: {} as SemaphoreContext, events: {} as SemaphoreEvent },
    guards: { nobodyHolds: ({ context }) => context.holders.length === 0 },
    delays: {
      firstLapse: ({ context }) => msUntilFirstExpiry([...context.holders, ...context.waiters]),
    },
    actions: {
      admit: assign(({ context, event }) =>
        grantFreePermits(enqueueClaim(context, event as EventOf<'acquire'>, permits), permits),
      ),
      renew: assign(({ context, event }) => renewGrant(context, event as EventOf<'renew'>)),
      release: assign(({ context, event }) =>
        grantFreePermits(release(context, event as EventOf<'release'>), permits),
      ),
      dropLapsed: assign(({ context }) => grantFreePermits(dropExpired(context), permits)),
    },
  }).createMachine({
    id: permits === 1 ? 'lock' : 'semaphore',
    context: { lastToken: 0, holders: [], waiters: [] },
    initial: 'free',
    states: {
      free: { on: { acquire: { target: 'held', actions: 'admit' } } },
      held: {
        always: { guard: 'nobodyHolds', target: 'free' },
        after: { firstLapse: { target: 'held', reenter: true, actions: 'dropLapsed' } },
        on: {
          acquire: { target: 'held', reenter: true, actions: 'admit' },
          renew: { target: 'held', reenter: true, actions: 'renew' },
          release: { target: 'held', reenter: true, actions: 'release' },
        },
      },
    },
  });
}

/** The lock machine: a semaphore with one permit. */
export const lock = semaphore(1);

export type Semaphore = ReturnType<typeof semaphore>;

type EventOf<T extends SemaphoreEvent['type']> = Extract<SemaphoreEvent, { type: T }>;

function enqueueClaim(
  context: SemaphoreContext,
  { holder, mayWait, ...event }: EventOf<'acquire'>,
  permits: number,
): SemaphoreContext {
  const { holders, waiters } = context;
  const waiter: Waiter = { ...createClaim(event), holder: validateName('holder', holder) };
  if ([...holders, ...waiters].some(({ claim }) => claim === waiter.claim)) {
    const extend = <T extends Waiter>(client: T): T =>
      client.claim === waiter.claim ? extendClaim(client, waiter) : client;
    return { ...context, holders: holders.map(extend), waiters: waiters.map(extend) };
  }
  const hasFreePermit = holders.length < permits;
  if (!hasFreePermit && !mayWait) return context;
  if (waiters.length >= waitersMax) {
    throw new Error(`${waitersMax} clients are waiting: try again later, or use more locks`);
  }
  return { ...context, waiters: [...waiters, waiter] };
}

function renewGrant(
  context: SemaphoreContext,
  { token, ...event }: EventOf<'renew'>,
): Partial<SemaphoreContext> {
  const claim = createClaim(event);
  const matchesRenewal = (client: Holder) => client.claim === claim.claim && client.token === token;
  const extend = (held: Holder) => (matchesRenewal(held) ? extendClaim(held, claim) : held);
  return { holders: context.holders.map(extend) };
}

function release(
  context: SemaphoreContext,
  { claim, token }: EventOf<'release'>,
): SemaphoreContext {
  return {
    ...context,
    holders: context.holders.filter(
      (client) => client.claim !== claim || (token !== undefined && client.token !== token),
    ),
    waiters: context.waiters.filter((client) => client.claim !== claim),
  };
}

function dropExpired(context: SemaphoreContext): SemaphoreContext {
  return {
    ...context,
    holders: context.holders.filter((client) => !isExpired(client)),
    waiters: context.waiters.filter((client) => !isExpired(client)),
  };
}

function grantFreePermits(context: SemaphoreContext, permits: number): SemaphoreContext {
  const freePermitCount = Math.max(0, permits - context.holders.length);
  const firstToken = tokenAfter(context.lastToken);
  const newHolders = context.waiters
    .slice(0, freePermitCount)
    .map((client, index) => ({ ...client, token: firstToken + index }));
  return {
    lastToken: newHolders.at(-1)?.token ?? context.lastToken,
    holders: [...context.holders, ...newHolders],
    waiters: context.waiters.slice(newHolders.length),
  };
}
