/** The specification of a search box, and the events that its tests try. */
import { createMachine, fromPromise } from 'xstate';

export const searchChart = createMachine({
  initial: 'idle',
  states: {
    idle: { on: { search: 'loading' } },
    loading: {
      invoke: { id: 'load', src: fromPromise(async () => {}), onDone: 'shown', onError: 'failed' },
      on: { cancel: 'idle' },
    },
    shown: { on: { search: 'loading' } },
    failed: { on: { search: 'loading' } },
  },
});

export const loaded = 'xstate.done.actor.load';
export const loadFailed = 'xstate.error.actor.load';

export const events = () => ['search', 'cancel', loaded, loadFailed].map((type) => ({ type }));
