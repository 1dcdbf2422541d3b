/** A machine that counts calls, messages and finished activities, to show when they pause. */
import { type AnyStateMachine, assign, setup } from 'xstate';
import { type Replicated, replicate } from '../../services/replicated/replicate.js';
import { activity } from '../../services/replicated/step/activity.js';
import { sendToInstance } from '../../services/replicated/step/messages/sendToInstance.js';

export const probe: AnyStateMachine = setup({
  types: { context: {} as { count: number }, events: {} as { type: string; to: string } },
  actions: { count: assign({ count: ({ context }) => context.count + 1 }) },
  actors: { work: activity(() => Promise.resolve(), { workerOnly: true }) },
}).createMachine({
  context: { count: 0 },
  initial: 'idle',
  states: {
    idle: { on: { activity: 'busy' } },
    busy: { invoke: { src: 'work', onDone: { target: 'idle', actions: 'count' } } },
  },
  on: {
    call: { actions: 'count' },
    message: { actions: sendToInstance('probe', ({ event }) => event.to, { type: 'call' }) },
  },
});

export const probeMachines = (): Replicated<any> => replicate({ probe });
