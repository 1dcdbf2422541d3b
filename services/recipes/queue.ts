/**
 * A queue of work as a machine: items go out in the order in which they came in, each to one
 * consumer at a time, until one says that it is done with it.
 *
 * Who takes an item has it for as long as its lease lasts. An item whose consumer is silent for
 * longer goes out again, before those that came in after it, under a larger token.
 */
import { assign, setup } from 'xstate';
import { type Claim, claimed, isLapsed, renewed, untilFirstLapse } from './claim.js';

/** One that waits to be taken. */
export interface QueueItem {
  /** The place in which it came in, from 1 on. */
  readonly number: number;
  readonly value: unknown;
  /** How often it was taken before. */
  readonly attempts: number;
}

/** One that was taken. */
export interface TakenItem extends QueueItem, Claim {
  /** Larger than that of everything that was taken before. */
  readonly token: number;
}

export interface QueueContext {
  /** That of the last item that came in; 0 before the first. */
  readonly lastNumber: number;
  /** That of the last item that was taken; 0 before the first. */
  readonly lastToken: number;
  /** By number. */
  readonly ready: readonly QueueItem[];
  readonly taken: readonly TakenItem[];
}

export type QueueEvent =
  | { readonly type: 'push'; readonly value: unknown }
  /** Whoever has something under this claim keeps that, for as long again. */
  | { readonly type: 'take'; readonly claim: string; readonly leaseMs: number }
  | {
      readonly type: 'renew';
      readonly claim: string;
      readonly token: number;
      readonly leaseMs: number;
    }
  /** It is done, and goes; refused if it has gone out again. */
  | { readonly type: 'acknowledge'; readonly token: number }
  /** It goes out again now; nothing happens if it has. */
  | { readonly type: 'giveBack'; readonly token: number }
  /** What was taken under this claim, if anything was, goes out again. */
  | { readonly type: 'leave'; readonly claim: string };

type EventOf<T extends QueueEvent['type']> = Extract<QueueEvent, { type: T }>;

/** How many items there may be; more are refused. All together are at most 1 MiB as JSON. */
export const itemsMax = 1_000;

/** Items by number, each with one consumer at a time. */
export const queue = setup({
  types: { context: {} as QueueContext, events: {} as QueueEvent },
  guards: { nothingIsTaken: ({ context }) => context.taken.length === 0 },
  delays: { firstLapse: ({ context }) => untilFirstLapse(context.taken) },
  actions: {
    push: assign(({ context, event }) => pushed(context, event as EventOf<'push'>)),
    take: assign(({ context, event }) => took(context, event as EventOf<'take'>)),
    renew: assign(({ context, event }) => kept(context, event as EventOf<'renew'>)),
    acknowledge: assign(({ context, event }) =>
      acknowledged(context, event as EventOf<'acknowledge'>),
    ),
    giveBack: assign(({ context, event }) => {
      const { token } = event as EventOf<'giveBack'>;
      return returned(context, (item) => item.token === token);
    }),
    leave: assign(({ context, event }) => {
      const { claim } = event as EventOf<'leave'>;
      return returned(context, (item) => item.claim === claim);
    }),
    returnLapsed: assign(({ context }) => returned(context, isLapsed)),
  },
}).createMachine({
  id: 'queue',
  context: { lastNumber: 0, lastToken: 0, ready: [], taken: [] },
  initial: 'idle',
  on: {
    push: { actions: 'push' },
    // What is not there cannot be done: this refuses it.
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

function pushed(context: QueueContext, { value }: EventOf<'push'>): Partial<QueueContext> {
  const { lastNumber, ready, taken } = context;
  if (ready.length + taken.length >= itemsMax) {
    throw new Error(`the queue has ${itemsMax} items already: try again later, or use more queues`);
  }
  const number = lastNumber + 1;
  return { lastNumber: number, ready: [...ready, { number, value, attempts: 0 }] };
}

function took(context: QueueContext, event: EventOf<'take'>): Partial<QueueContext> {
  const { ready, taken, lastToken } = context;
  const claim = claimed(event);
  const isIts = (item: TakenItem) => item.claim === claim.claim;
  if (taken.some(isIts)) {
    return { taken: taken.map((item) => (isIts(item) ? renewed(item, claim) : item)) };
  }
  const [first, ...rest] = ready;
  if (first === undefined) return context;
  const token = lastToken + 1;
  return { lastToken: token, ready: rest, taken: [...taken, { ...first, ...claim, token }] };
}

function kept(context: QueueContext, { token, ...event }: EventOf<'renew'>) {
  const claim = claimed(event);
  const isIt = (item: TakenItem) => item.claim === claim.claim && item.token === token;
  return { taken: context.taken.map((item) => (isIt(item) ? renewed(item, claim) : item)) };
}

function acknowledged(context: QueueContext, { token }: EventOf<'acknowledge'>) {
  const taken = context.taken.filter((item) => item.token !== token);
  if (taken.length < context.taken.length) return { taken };
  throw new Error(`nothing is taken under token ${token}: it has gone out again, or is done`);
}

/** Those that nobody is at any more wait again, in their places. */
function returned(context: QueueContext, isFree: (item: TakenItem) => boolean) {
  const free = context.taken
    .filter(isFree)
    .map(({ number, value, attempts }) => ({ number, value, attempts: attempts + 1 }));
  return {
    taken: context.taken.filter((item) => !isFree(item)),
    ready: [...context.ready, ...free].toSorted((one, other) => one.number - other.number),
  };
}
