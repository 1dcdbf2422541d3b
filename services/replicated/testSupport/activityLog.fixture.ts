/** Test fixture: a machine with activities, and a log whose activities the test completes. */
import { assign, emit, setup } from 'xstate';
import type { ActivityOutcome } from '../leader/activities/activityRunner.js';
import { type ActivityCall, activity } from '../step/activity.js';
import { InstancesLog as Log } from './instancesLog.fixture.js';

export const charge = activity<string, { amount: number }>(() => Promise.resolve('never asked'));

const inline = activity(() => Promise.resolve('never asked either'));

/** Charges one card, or two concurrently on the event `both`. */
const order = setup({
  types: {
    context: {} as { amount: number; receipts: string[]; failures: unknown[] },
    events: {} as { type: 'pay' | 'cancel' | 'again' | 'both' | 'look' | 'blink' },
    emitted: {} as { type: 'charged' },
  },
  actors: { charge },
  actions: {
    note: assign({
      receipts: ({ context, event }) => [
        ...context.receipts,
        (event as unknown as { output: string }).output,
      ],
    }),
    regret: assign({
      failures: ({ context, event }) => [
        ...context.failures,
        (event as unknown as { error: unknown }).error,
      ],
    }),
  },
}).createMachine({
  context: { amount: 5, receipts: [], failures: [] },
  initial: 'open',
  states: {
    open: { on: { pay: 'charging', both: 'both', blink: 'blinking', look: {} } },
    charging: {
      invoke: {
        id: 'card',
        src: 'charge',
        input: ({ context }) => ({ amount: context.amount }),
        onDone: { target: 'open', actions: ['note', emit({ type: 'charged' })] },
        onError: { target: 'open', actions: 'regret' },
      },
      on: { cancel: 'open', again: { target: 'charging', reenter: true }, look: {} },
    },
    both: {
      invoke: [
        { id: 'one', src: 'charge', input: { amount: 1 }, onDone: { actions: 'note' } },
        { id: 'two', src: inline, onDone: { actions: 'note' } } as never,
      ],
      on: { cancel: 'open' },
    },
    blinking: { invoke: { id: 'blink', src: 'charge', input: { amount: 0 } }, always: 'open' },
  },
});

/** A running activity, which the test completes with `done`. */
export interface ActivityRun extends ActivityCall {
  readonly done: (outcome: ActivityOutcome) => void;
}

/** Returns a log, the activities that its leader has started, and a getter for the context. */
export function createActivityLog(machine: object = order, options: object = {}) {
  const runs: ActivityRun[] = [];
  const log = new Log(machine, options).onAttempt((call, done) => runs.push({ ...call, done }));
  const context = () => log.state()!.context as { receipts: string[]; failures: unknown[] };
  return { log, runs, context };
}
