/** The module of the servers and the workers. The API tier and the page import only its types. */
import { activity, replicate, sendToInstance } from 'raftchart';
import type { WebHandlerOptions } from 'raftchart/web';
import { assign, setup } from 'xstate';
import { customerOf } from './customers.ts';

export interface Bill {
  readonly customer: string;
  readonly title: string;
  readonly cents: number;
}

const charge = activity<{ receipt: string }, Bill>(
  async ({ input: { customer, cents }, id, signal }) => {
    const response = await fetch(process.env.BANK_URL!, {
      method: 'POST',
      // Every attempt has the same id, so the bank charges once.
      headers: { 'idempotency-key': id },
      body: JSON.stringify({ customer, cents }),
      signal,
    });
    const text = await response.text();
    if (response.ok) return JSON.parse(text);
    const retryAfterMs = 1_000 * Number(response.headers.get('retry-after') ?? Number.NaN);
    throw Object.assign(new Error(text), { status: response.status, retryAfterMs });
  },
  {
    // Any other error leaves the charge in doubt, so only a refusal ends the attempts.
    retry: { attempts: Number.POSITIVE_INFINITY, when: (error) => error.status !== 402 },
    timeoutMs: 60_000,
    workerOnly: true,
  },
);

type InvoiceContext = Bill & { readonly note: string };

const invoice = setup({
  types: {
    input: {} as Bill,
    context: {} as InvoiceContext,
    events: {} as { type: 'pay' | 'cancel' },
  },
  actors: { charge },
  guards: { isDeclined: ({ event }) => Object(event).error.status === 402 },
}).createMachine({
  context: ({ input }) => ({ ...input, note: '' }),
  initial: 'unpaid',
  states: {
    unpaid: {
      initial: 'due',
      states: { due: { after: { 60000: 'overdue' } }, overdue: {} },
      on: { pay: 'charging', cancel: 'cancelled' },
    },
    charging: {
      invoke: {
        src: 'charge',
        input: ({ context }) => context,
        onDone: {
          target: 'paid',
          actions: assign({ note: ({ event }) => `Receipt ${event.output.receipt}` }),
        },
        onError: {
          guard: 'isDeclined',
          target: 'unpaid',
          actions: assign({ note: 'The bank declined' }),
        },
      },
    },
    paid: {
      entry: sendToInstance(
        'account',
        ({ context }) => context.customer,
        ({ context }) => ({ type: 'paid', cents: context.cents }),
      ),
    },
    cancelled: { type: 'final' },
  },
});

const account = setup({
  types: { context: {} as { paidCents: number }, events: {} as { type: 'paid'; cents: number } },
}).createMachine({
  context: { paidCents: 0 },
  on: {
    paid: {
      actions: assign({ paidCents: ({ context, event }) => context.paidCents + event.cents }),
    },
  },
});

const charts = { invoice, account };

export const machines = replicate(charts, { indexes: { invoice: ['customer'] } });

/** What pages may do at `--web`: they follow their own instances, and change nothing. */
export const access: WebHandlerOptions<typeof charts, string> = {
  origins: [process.env.APP_ORIGIN ?? 'http://127.0.0.1:8000'],
  identify: (request) => customerOf(request.header('authorization')),
  async authorize(request) {
    if (request.action !== 'read') return false;
    if (request.machine === 'account') return request.key === request.user;
    return (await request.find())?.context.customer === request.user;
  },
  view: ({ snapshot }) => ({ context: snapshot.context }),
};
