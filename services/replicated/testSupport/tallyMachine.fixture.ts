/** The machine for clients and operators: a list of numbers that can end or fail. */
import { type AnyStateMachine, assign, createMachine, emit, raise } from 'xstate';
import { now } from '../sandbox/stepContext.js';
import { reply } from '../step/messages/reply.js';

function refuse(): never {
  throw new Error('secret');
}

const add = [
  assign({ items: ({ context, event }: any) => [...context.items, event.n] }),
  emit(({ event }: any) => ({ type: 'added', n: event.n })),
  reply(({ event }: any) => event.n),
];

/** After `crash`, a timer fails the instance at once. A `retry` succeeds at any later time. */
export const tallyChart: AnyStateMachine = createMachine({
  context: ({ input }: any) => ({ items: input?.items ?? [] }),
  output: ({ context }: any) => context.items.length,
  initial: 'open',
  states: { open: { tags: 'open' }, closed: { type: 'final' } },
  on: {
    add: { actions: add },
    bad: { actions: assign(refuse) },
    close: '.closed',
    crash: { actions: raise(() => ({ type: 'boom', atMs: now() }), { delay: 0 }) },
    boom: { actions: assign(({ event }: any) => (event.atMs === now() ? refuse() : {})) },
  },
} as never);
