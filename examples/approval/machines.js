/** The statecharts of the app. Only servers load this file. */
import { activity, replicate, sendToInstance } from 'raftchart';
import { assign, emit, sendParent, sendTo, setup } from 'xstate';

/** Expenses above this amount also need the approval of finance. */
const managerLimitCents = 50_000;

/** The child machine: it asks one role after the other, and reminds whichever it waits for. */
function reviewMachine({ remindMs }) {
  const waitFor = (role, approved) => ({
    entry: sendParent({ type: 'review.asked', role }),
    initial: 'waiting',
    states: {
      waiting: {
        after: {
          [remindMs]: {
            target: 'waiting',
            reenter: true,
            actions: sendParent({ type: 'review.reminded', role }),
          },
        },
      },
    },
    on: {
      approve: approved.map(({ target, when = () => true }) => ({
        guard: ({ context, event }) => event.role === role && when(context),
        target,
        actions: 'report',
      })),
      reject: {
        guard: ({ event }) => event.role === role,
        target: 'decided',
        actions: ['report', assign({ isApproved: false })],
      },
    },
  });
  return setup({
    actions: {
      report: sendParent(({ event }) => ({ type: 'review.decided', by: event.by, as: event.type })),
    },
  }).createMachine({
    context: ({ input }) => ({ cents: input.cents, isApproved: true }),
    initial: 'manager',
    states: {
      manager: waitFor('manager', [
        { target: 'finance', when: ({ cents }) => cents > managerLimitCents },
        { target: 'decided' },
      ]),
      finance: waitFor('finance', [{ target: 'decided' }]),
      decided: { type: 'final' },
    },
    output: ({ context }) => ({ isApproved: context.isApproved }),
  });
}

/** Appends a step to the history. In a replicated machine, `Date.now()` is the time of the log. */
const record = (describe) =>
  assign({
    history: (args) => [...args.context.history, { at: Date.now(), ...describe(args) }],
  });

function expenseMachine({ remindMs, deadlineMs, pay }) {
  // A new leader repeats an interrupted payout. The id stays the same, so the bank pays once.
  const payout = activity(({ input, id, signal }) => pay({ ...input, id, signal }), {
    retry: { attempts: 10 },
    timeoutMs: 60_000,
  });
  return setup({ actors: { review: reviewMachine({ remindMs }), payout } }).createMachine({
    context: ({ input }) => ({ ...input, dueAt: Date.now() + deadlineMs, history: [] }),
    entry: [
      record(({ context }) => ({ step: 'submitted', by: context.by })),
      sendToInstance('board', 'all', ({ context }) => ({ type: 'add', key: context.key })),
    ],
    initial: 'reviewing',
    states: {
      reviewing: {
        invoke: {
          id: 'review',
          src: 'review',
          input: ({ context }) => ({ cents: context.cents }),
          onDone: [
            { guard: ({ event }) => event.output.isApproved, target: 'paying' },
            { target: 'rejected' },
          ],
        },
        after: { [deadlineMs]: 'expired' },
        on: {
          approve: { actions: sendTo('review', ({ event }) => event) },
          reject: { actions: sendTo('review', ({ event }) => event) },
          'review.asked': {
            actions: assign({ waitingFor: ({ event }) => event.role, reminders: 0 }),
          },
          'review.decided': { actions: record(({ event }) => ({ step: event.as, by: event.by })) },
          'review.reminded': {
            actions: [
              assign({ reminders: ({ context }) => context.reminders + 1 }),
              emit(({ event }) => ({ type: 'reminder', role: event.role })),
            ],
          },
        },
      },
      paying: {
        invoke: {
          src: 'payout',
          input: ({ context }) => ({ account: context.account, cents: context.cents }),
          onDone: {
            target: 'paid',
            actions: record(({ event }) => ({ step: 'paid', receipt: event.output.receipt })),
          },
          onError: { target: 'unpaid', actions: record(() => ({ step: 'unpaid' })) },
        },
      },
      paid: { type: 'final' },
      rejected: { type: 'final' },
      expired: { type: 'final', entry: record(() => ({ step: 'expired' })) },
      unpaid: { type: 'final' },
    },
  });
}

/** The keys of the latest expenses. */
const board = setup({}).createMachine({
  context: { keys: [] },
  on: {
    add: {
      actions: assign({ keys: ({ context, event }) => [event.key, ...context.keys].slice(0, 50) }),
    },
  },
});

export function approvalMachines(options) {
  const month = 30 * 24 * 60 * 60_000;
  return replicate({ expense: expenseMachine(options), board }, { finalKeptMs: month });
}
