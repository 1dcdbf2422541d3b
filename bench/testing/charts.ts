/** The charts that the benchmark of model-based tests mutates, as plain data. */
import { type AnyEventObject, type AnyStateMachine, assign, fromPromise, setup } from 'xstate';

/** Holds if the event's `amount`, or else the context's `count`, is at least `value`. */
interface Guard {
  type: 'amountReaches' | 'countReaches';
  params: { value: number; isNegated?: boolean };
}

export interface Transition {
  target?: string;
  guard?: Guard;
  actions?: 'increment' | 'decrement' | 'reset';
  reenter?: boolean;
}

export interface State {
  type?: 'final' | 'parallel' | 'history';
  initial?: string;
  states?: Record<string, State>;
  on?: Record<string, Transition[]>;
  /** Delays are multiples of 2 s, and at most one timer runs at a time. */
  after?: Record<string, Transition[]>;
  invoke?: { id: string; src: 'request' };
}

export interface Chart {
  readonly name: string;
  readonly root: State;
  /** The events that a test lists. An `amount` can be any integer from 0 to `amountMax`. */
  readonly events: readonly AnyEventObject[];
}

export const amountMax = 20;

const base = setup({
  types: { context: {} as { count: number } },
  actors: { request: fromPromise(() => new Promise(() => {})) },
  guards: {
    amountReaches: ({ event }, { value, isNegated = false }: Guard['params']) =>
      (event as { amount?: number }).amount! >= value !== isNegated,
    countReaches: ({ context }, { value, isNegated = false }: Guard['params']) =>
      context.count >= value !== isNegated,
  },
  actions: {
    increment: assign({ count: ({ context }) => context.count + 1 }),
    decrement: assign({ count: ({ context }) => context.count - 1 }),
    reset: assign({ count: 0 }),
  },
});

export function machineOf(root: State): AnyStateMachine {
  const config = { id: 'chart', context: { count: 0 }, ...root };
  return base.createMachine(config as never) as unknown as AnyStateMachine;
}

const to = (target: string, more: Transition = {}): Transition[] => [{ target, ...more }];
const count = (value: number): Guard => ({ type: 'countReaches', params: { value } });
const countBelow = (value: number): Guard => ({
  type: 'countReaches',
  params: { value, isNegated: true },
});
const amount = (value: number): Guard => ({ type: 'amountReaches', params: { value } });
const plain = (...types: string[]) => types.map((type) => ({ type }));
const amounts = (type: string) => [1, amountMax].map((value) => ({ type, amount: value }));
const invoke = { id: 'request', src: 'request' } as const;
const [done, failed] = ['xstate.done.actor.request', 'xstate.error.actor.request'];

export const charts: readonly Chart[] = [
  {
    name: 'turnstile',
    events: [...amounts('coin'), ...plain('push', 'service')],
    root: {
      initial: 'locked',
      states: {
        locked: { on: { coin: to('open', { guard: amount(5) }), service: to('serviced') } },
        open: { on: { push: to('locked') }, after: { 6_000: to('locked') } },
        serviced: { on: { service: to('locked') } },
      },
    },
  },
  {
    name: 'checkout',
    events: [...amounts('pay'), ...plain('add', 'remove', 'next', 'back', done, failed)],
    root: {
      initial: 'cart',
      states: {
        cart: {
          on: {
            add: [{ guard: countBelow(3), actions: 'increment' }],
            remove: [{ guard: count(1), actions: 'decrement' }],
            next: to('payment', { guard: count(1) }),
          },
        },
        payment: {
          on: { pay: to('charging', { guard: amount(12) }), back: to('cart') },
          after: { 8_000: to('cart', { actions: 'reset' }) },
        },
        charging: { invoke, on: { [done]: to('paid'), [failed]: to('payment'), back: to('cart') } },
        paid: { type: 'final' },
      },
    },
  },
  {
    name: 'login',
    events: plain('right', 'wrong', 'touch', 'logout'),
    root: {
      initial: 'out',
      states: {
        out: {
          on: {
            right: to('in', { actions: 'reset' }),
            wrong: [{ guard: count(2), target: 'blocked' }, { actions: 'increment' }],
          },
        },
        in: {
          on: { touch: to('in', { reenter: true }), logout: to('out') },
          after: { 4_000: to('out') },
        },
        blocked: { after: { 8_000: to('out', { actions: 'reset' }) } },
      },
    },
  },
  {
    name: 'retries',
    events: plain('load', 'cancel', done, failed),
    root: {
      initial: 'idle',
      states: {
        idle: { on: { load: to('loading', { actions: 'reset' }) } },
        loading: {
          invoke,
          on: {
            [done]: to('shown'),
            [failed]: [
              { guard: count(2), target: 'broken' },
              { target: 'waiting', actions: 'increment' },
            ],
            cancel: to('idle'),
          },
        },
        waiting: { on: { cancel: to('idle') }, after: { 2_000: to('loading') } },
        shown: { on: { load: to('loading', { actions: 'reset' }) } },
        broken: { on: { cancel: to('idle') } },
      },
    },
  },
  {
    name: 'player',
    events: plain('play', 'pause', 'skip', 'stop'),
    root: {
      initial: 'stopped',
      states: {
        stopped: { on: { play: to('playing') } },
        playing: {
          initial: 'intro',
          on: { pause: to('paused'), stop: to('stopped') },
          states: {
            intro: { on: { skip: to('song') } },
            song: { on: { skip: to('credits') } },
            credits: { on: { skip: to('intro') } },
            last: { type: 'history' },
          },
        },
        paused: { on: { play: to('playing.last'), stop: to('stopped') } },
      },
    },
  },
  {
    name: 'editor',
    events: plain('bold', 'edit', 'save', 'clear', done, failed),
    root: {
      type: 'parallel',
      states: {
        weight: {
          initial: 'normal',
          states: {
            normal: { on: { bold: to('bold') } },
            bold: { on: { bold: to('normal'), clear: to('normal') } },
          },
        },
        file: {
          initial: 'clean',
          states: {
            clean: { on: { edit: to('dirty') } },
            dirty: { on: { save: to('saving') }, after: { 4_000: to('saving') } },
            saving: {
              invoke,
              on: { [done]: to('clean'), [failed]: to('dirty'), edit: to('dirty') },
            },
          },
        },
      },
    },
  },
  {
    name: 'approval',
    events: [...amounts('submit'), ...plain('approve', 'reject', 'withdraw')],
    root: {
      initial: 'draft',
      states: {
        draft: {
          on: {
            submit: [
              { guard: amount(15), target: 'board' },
              { guard: amount(6), target: 'manager' },
              { target: 'approved' },
            ],
          },
        },
        board: {
          on: {
            approve: [
              { guard: count(1), target: 'manager', actions: 'reset' },
              { actions: 'increment' },
            ],
            reject: to('draft', { actions: 'reset' }),
          },
        },
        manager: {
          on: { approve: to('approved'), reject: to('rejected'), withdraw: to('draft') },
          after: { 6_000: to('rejected') },
        },
        approved: { on: { withdraw: to('draft') } },
        rejected: { type: 'final' },
      },
    },
  },
  {
    name: 'circuit breaker',
    events: plain('success', 'failure', 'trip'),
    root: {
      initial: 'closed',
      states: {
        closed: {
          on: {
            success: [{ actions: 'reset' }],
            failure: [
              { guard: count(3), target: 'open', actions: 'reset' },
              { actions: 'increment' },
            ],
            trip: to('open', { actions: 'reset' }),
          },
        },
        open: { after: { 4_000: to('trial') } },
        trial: {
          on: {
            success: [
              { guard: count(1), target: 'closed', actions: 'reset' },
              { actions: 'increment' },
            ],
            failure: to('open', { actions: 'reset' }),
          },
        },
      },
    },
  },
];
