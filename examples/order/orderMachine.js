/**
 * An order: it is placed, then paid and shipped, or cancelled after a reminder if it stays unpaid.
 * This is an ordinary XState machine that knows nothing about servers. Once it is replicated, its
 * `after` timers survive crashes, restarts and leader changes, and fire once.
 */
import { assign, setup } from 'xstate';

/**
 * @typedef {object} Delays the delays of an order, in ms
 * @property {number} remindMs until the customer is reminded to pay
 * @property {number} giveUpMs until an unpaid order is cancelled
 * @property {number} packMs until a paid order is shipped
 */

/** @param {Delays} delays */
export function orderMachine({ remindMs, giveUpMs, packMs }) {
  return setup({
    delays: { remind: remindMs, giveUp: giveUpMs, pack: packMs },
    actions: {
      keepItem: assign({ item: ({ event }) => event.item }),
      // During a step, `Date.now()` is the time of the step's log entry.
      note: assign({
        journal: ({ context }, step) => [...context.journal, { step, atMs: Date.now() }],
      }),
    },
  }).createMachine({
    id: 'order',
    context: { item: '', journal: [] },
    initial: 'empty',
    states: {
      empty: {
        on: { place: { target: 'placed', actions: ['keepItem', record('placed')] } },
      },
      placed: {
        initial: 'paymentPending',
        on: {
          pay: { target: 'paid', actions: record('paid') },
          cancel: { target: 'cancelled', actions: record('cancelled') },
        },
        after: { giveUp: { target: 'cancelled', actions: record('given up') } },
        states: {
          paymentPending: {
            after: { remind: { target: 'reminded', actions: record('reminded') } },
          },
          reminded: {},
        },
      },
      paid: { after: { pack: { target: 'shipped', actions: record('shipped') } } },
      shipped: { type: 'final' },
      cancelled: { type: 'final' },
    },
  });
}

function record(step) {
  return { type: 'note', params: step };
}
