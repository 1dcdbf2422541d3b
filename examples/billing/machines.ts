/** The module of the servers and the workers. The API tier and the page import only its types. */
import { activity, ask, at, replicate, reply, type WithReply } from 'raftchart';
import type { WebHandlerOptions } from 'raftchart/web';
import { assign, setup } from 'xstate';
import { z } from 'zod';
import { customerOf } from './customers.ts';

const bill = z.object({
  customer: z.string(),
  title: z.string().min(1).max(80),
  cents: z.int().min(1).max(100_000_000),
  dueAt: z.int().default(() => Date.now() + 60_000),
});
export type Bill = z.infer<typeof bill>;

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

const account = setup({
  types: {
    context: {} as { paidCents: number; paymentCount: number },
    events: {} as { type: 'paid'; cents: number } & WithReply<number>,
  },
}).createMachine({
  context: { paidCents: 0, paymentCount: 0 },
  on: {
    paid: {
      actions: [
        assign(({ context, event }) => ({
          paidCents: context.paidCents + event.cents,
          paymentCount: context.paymentCount + 1,
        })),
        reply(({ context }) => context.paymentCount),
      ],
    },
  },
});

const invoice = setup({
  types: {
    input: {} as Bill,
    context: {} as Bill & { note: string; paymentNumber?: number },
    events: {} as { type: 'pay' | 'cancel' } | { type: 'postpone'; dueAt: number },
  },
  schemas: { input: bill, events: { postpone: z.object({ dueAt: z.int() }) } },
  actors: {
    charge,
    book: ask<typeof account, 'paid'>(
      'account',
      ({ context }) => context.customer,
      ({ context }) => ({ type: 'paid', cents: context.cents }),
    ),
  },
  delays: { dueDate: at(({ context }) => context.dueAt) },
  guards: { isDeclined: ({ event }) => Object(event).error.status === 402 },
}).createMachine({
  context: ({ input }) => ({ ...input, note: '' }),
  initial: 'unpaid',
  states: {
    unpaid: {
      initial: 'due',
      states: {
        due: {
          after: { dueDate: 'overdue' },
          on: { postpone: { actions: assign({ dueAt: ({ event }) => event.dueAt }) } },
        },
        overdue: {},
      },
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
      // raftchart-ignore unhandled-error: the invoice fails, and an operator's retry asks again
      invoke: {
        src: 'book',
        onDone: { actions: assign({ paymentNumber: ({ event }) => event.output }) },
      },
    },
    cancelled: { type: 'final' },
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
