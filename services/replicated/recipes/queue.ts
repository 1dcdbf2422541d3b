/**
 * A work queue with at-least-once delivery. Items are delivered in order, each to one consumer at a
 * time, until a consumer acknowledges them.
 *
 * A consumer holds an item under a lease. If the lease expires, the item is redelivered ahead of
 * later items, with a higher token.
 */
import { assign, setup } from 'xstate';
import {
  type Claim,
  createClaim,
  extendClaim,
  isExpired,
  msUntilFirstExpiry,
  tokenAfter,
} from './claim.js';

/** An item that is ready for delivery. */
export interface QueueItem {
  /** The item's sequence number: 1 for the first item pushed, 2 for the second, and so on. */
  readonly number: number;
  readonly value: unknown;
  /** How many times this item has been delivered before. */
  readonly attempts: number;
}

/** An item that a consumer holds. */
export interface TakenItem extends QueueItem, Claim {
  /** A fencing token, higher than that of every earlier delivery. */
  readonly token: number;
}

export interface QueueContext {
  /** The number of the most recently pushed item; 0 if there has been none. */
  readonly lastNumber: number;
  /** The token of the latest delivery; 0 if there has been none. */
  readonly lastToken: number;
  /** The items that are waiting for delivery, sorted by `number`. */
  readonly ready: readonly QueueItem[];
  readonly taken: readonly TakenItem[];
}

/** While no item is taken, `execute` rejects `renew`, `giveBack` and `leave` as `unhandled`. */
export type QueueEvent =
  | { readonly type: 'push'; readonly value: unknown }
  /** Takes the next item. If this consumer (`claim`) already holds an item, renews its lease. */
  | { readonly type: 'take'; readonly claim: string; readonly leaseMs: number }
  | {
      readonly type: 'renew';
      readonly claim: string;
      readonly token: number;
      readonly leaseMs: number;
    }
  /** Removes a finished item. Throws if the item is no longer held under this token. */
  | { readonly type: 'acknowledge'; readonly token: number }
  /** Requeues an item. Does nothing if it is no longer held under this token. */
  | { readonly type: 'giveBack'; readonly token: number }
  /** Requeues the item that this consumer (`claim`) holds, if any. */
  | { readonly type: 'leave'; readonly claim: string };

type EventOf<T extends QueueEvent['type']> = Extract<QueueEvent, { type: T }>;

/** The maximum number of items in a queue. Their total size is also limited, to 1 MiB of JSON. */
export const itemsMax = 1_000;

/** The queue machine: delivers items in order, each to one consumer at a time. */
export const queue = setup({
  types: { context: {} as QueueContext, events: {} as QueueEvent },
  guards: { nothingIsTaken: ({ context }) => context.taken.length === 0 },
  delays: { firstLapse: ({ context }) => msUntilFirstExpiry(context.taken) },
  actions: {
    push: assign(({ context, event }) => pushItem(context, event as EventOf<'push'>)),
    take: assign(({ context, event }) => takeItem(context, event as EventOf<'take'>)),
    renew: assign(({ context, event }) => renewItem(context, event as EventOf<'renew'>)),
    acknowledge: assign(({ context, event }) =>
      acknowledgeItem(context, event as EventOf<'acknowledge'>),
    ),
    giveBack: assign(({ context, event }) => {
      const { token } = event as EventOf<'giveBack'>;
      return requeueItems(context, (item) => item.token === token);
    }),
    leave: assign(({ context, event }) => {
      const { claim } = event as EventOf<'leave'>;
      return requeueItems(context, (item) => item.claim === claim);
    }),
    returnLapsed: assign(({ context }) => requeueItems(context, isExpired)),
  },
}).createMachine({
  id: 'queue',
  context: { lastNumber: 0, lastToken: 0, ready: [], taken: [] },
  initial: 'idle',
  on: {
    push: { actions: 'push' },
    // In the `idle` state no consumer holds an item, so acknowledging one throws an error.
    acknowledge: { actions: 'acknowledge' },
  },
  states: {
    idle: { on: { take: { target: 'busy', actions: 'take' } } },
    busy: {
      always: { guard: 'nothingIsTaken', target: 'idle' },
      after: { firstLapse: { target: 'busy', reenter: true, actions: 'returnLapsed' } },
      on: {
        take: { target: 'busy', reenter: true, actions: 'take' },
        renew: { target: 'busy', reenter: true, actions: 'renew' },
        acknowledge: { target: 'busy', reenter: true, actions: 'acknowledge' },
        giveBack: { target: 'busy', reenter: true, actions: 'giveBack' },
        leave: { target: 'busy', reenter: true, actions: 'leave' },
      },
    },
  },
});

export type Queue = typeof queue;

function pushItem(context: QueueContext, { value }: EventOf<'push'>): Partial<QueueContext> {
  const { lastNumber, ready, taken } = context;
  if (ready.length + taken.length >= itemsMax) {
    throw new Error(`the queue has ${itemsMax} items already: try again later, or use more queues`);
  }
  const itemNumber = lastNumber + 1;
  return { lastNumber: itemNumber, ready: [...ready, { number: itemNumber, value, attempts: 0 }] };
}

function takeItem(context: QueueContext, event: EventOf<'take'>): Partial<QueueContext> {
  const { ready, taken, lastToken } = context;
  const claim = createClaim(event);
  const hasClaim = (item: TakenItem) => item.claim === claim.claim;
  if (taken.some(hasClaim)) {
    return { taken: taken.map((item) => (hasClaim(item) ? extendClaim(item, claim) : item)) };
  }
  const [first, ...remainingItems] = ready;
  if (first === undefined) return context;
  const token = tokenAfter(lastToken);
  return {
    lastToken: token,
    ready: remainingItems,
    taken: [...taken, { ...first, ...claim, token }],
  };
}

function renewItem(context: QueueContext, { token, ...event }: EventOf<'renew'>) {
  const claim = createClaim(event);
  const matchesRenewal = (item: TakenItem) => item.claim === claim.claim && item.token === token;
  return {
    taken: context.taken.map((item) => (matchesRenewal(item) ? extendClaim(item, claim) : item)),
  };
}

function acknowledgeItem(context: QueueContext, { token }: EventOf<'acknowledge'>) {
  const taken = context.taken.filter((item) => item.token !== token);
  if (taken.length < context.taken.length) return { taken };
  throw new Error(`no item is held under token ${token}: it was requeued or acknowledged`);
}

/** Moves the taken items that satisfy `shouldRequeue` back to their original queue positions. */
function requeueItems(context: QueueContext, shouldRequeue: (item: TakenItem) => boolean) {
  const requeuedItems = context.taken
    .filter(shouldRequeue)
    .map(({ number, value, attempts }) => ({ number, value, attempts: attempts + 1 }));
  return {
    taken: context.taken.filter((item) => !shouldRequeue(item)),
    ready: [...context.ready, ...requeuedItems].toSorted((a, b) => a.number - b.number),
  };
}
