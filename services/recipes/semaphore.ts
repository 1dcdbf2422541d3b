/**
 * The semaphore as a machine: so many may hold it at once, the others wait their turn. A lock is a
 * semaphore of one.
 *
 * Every grant has a token, and each token is larger than all before it, for ever: a resource that
 * remembers the largest one it has seen, and refuses smaller ones, is safe from whoever believes
 * for too long that it holds.
 */
import { assign, setup } from 'xstate';
import { type Claim, checkedName, claimed, isLapsed, renewed, untilFirstLapse } from './claim.js';

/** One that waits. */
export interface Waiter extends Claim {
  /** A name that people read. */
  readonly holder: string;
}

/** One that holds. */
export interface Holder extends Waiter {
  readonly token: number;
}

export interface SemaphoreContext {
  /** That of the last grant; 0 before the first. */
  readonly lastToken: number;
  readonly holders: readonly Holder[];
  /** First come, first served. There are none while a permit is free. */
  readonly waiters: readonly Waiter[];
}

export type SemaphoreEvent =
  /** Asks, or says again that it waits or holds. Who may not wait is not put in the queue. */
  | {
      readonly type: 'acquire';
      readonly claim: string;
      readonly holder: string;
      readonly leaseMs: number;
      readonly mayWait: boolean;
    }
  /** Says again that it holds; a grant that is over stays over. */
  | {
      readonly type: 'renew';
      readonly claim: string;
      readonly token: number;
      readonly leaseMs: number;
    }
  /**
   * Gives back what it was granted under this token, if it still has that; without a token it gives
   * up whatever it has or waits for.
   */
  | { readonly type: 'release'; readonly claim: string; readonly token?: number };

/** How many may wait; more are refused. */
export const waitersMax = 100;

/** So many may hold at once: 1 to 1,000. */
export function semaphore(permits: number) {
  if (!(Number.isSafeInteger(permits) && permits >= 1 && permits <= 1_000)) {
    throw new RangeError(`permits: ${permits} is no whole number from 1 to 1000`);
  }
  return setup({
    types: { context: {} as SemaphoreContext, events: {} as SemaphoreEvent },
    guards: { nobodyHolds: ({ context }) => context.holders.length === 0 },
    delays: {
      firstLapse: ({ context }) => untilFirstLapse([...context.holders, ...context.waiters]),
    },
    actions: {
      admit: assign(({ context, event }) =>
        served(admitted(context, event as EventOf<'acquire'>, permits), permits),
      ),
      renew: assign(({ context, event }) => kept(context, event as EventOf<'renew'>)),
      release: assign(({ context, event }) =>
        served(released(context, event as EventOf<'release'>), permits),
      ),
      dropLapsed: assign(({ context }) => served(stillThere(context), permits)),
    },
  }).createMachine({
    id: permits === 1 ? 'lock' : 'semaphore',
    context: { lastToken: 0, holders: [], waiters: [] },
    initial: 'free',
    states: {
      free: {
        on: { acquire: { target: 'held', actions: 'admit' } },
      },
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

/** One holds at a time. */
export const lock = semaphore(1);

export type Semaphore = ReturnType<typeof semaphore>;

type EventOf<T extends SemaphoreEvent['type']> = Extract<SemaphoreEvent, { type: T }>;

function admitted(
  context: SemaphoreContext,
  { holder, mayWait, ...event }: EventOf<'acquire'>,
  permits: number,
): SemaphoreContext {
  const { holders, waiters } = context;
  const waiter: Waiter = { ...claimed(event), holder: checkedName('holder', holder) };
  if ([...holders, ...waiters].some(({ claim }) => claim === waiter.claim)) {
    const extended = <T extends Waiter>(one: T): T =>
      one.claim === waiter.claim ? renewed(one, waiter) : one;
    return { ...context, holders: holders.map(extended), waiters: waiters.map(extended) };
  }
  const isFree = holders.length < permits;
  if (!isFree && !mayWait) return context;
  if (waiters.length >= waitersMax) {
    throw new Error(`${waitersMax} wait already: try again later, or use more locks`);
  }
  return { ...context, waiters: [...waiters, waiter] };
}

function kept(
  context: SemaphoreContext,
  { token, ...event }: EventOf<'renew'>,
): Partial<SemaphoreContext> {
  const claim = claimed(event);
  const isIt = (one: Holder) => one.claim === claim.claim && one.token === token;
  return { holders: context.holders.map((one) => (isIt(one) ? renewed(one, claim) : one)) };
}

function released(
  context: SemaphoreContext,
  { claim, token }: EventOf<'release'>,
): SemaphoreContext {
  return {
    ...context,
    holders: context.holders.filter(
      (one) => one.claim !== claim || (token !== undefined && one.token !== token),
    ),
    waiters: context.waiters.filter((one) => one.claim !== claim),
  };
}

function stillThere(context: SemaphoreContext): SemaphoreContext {
  return {
    ...context,
    holders: context.holders.filter((one) => !isLapsed(one)),
    waiters: context.waiters.filter((one) => !isLapsed(one)),
  };
}

/** What is free goes to those who have waited longest. */
function served(context: SemaphoreContext, permits: number): SemaphoreContext {
  const free = Math.max(0, permits - context.holders.length);
  const granted = context.waiters
    .slice(0, free)
    .map((one, place) => ({ ...one, token: context.lastToken + 1 + place }));
  return {
    lastToken: context.lastToken + granted.length,
    holders: [...context.holders, ...granted],
    waiters: context.waiters.slice(granted.length),
  };
}
