/** A machine with an event for each kind of trouble that an application can cause. */
import { activity, replicate } from 'raftchart';
import { assign, setup } from 'xstate';

const leaked = [];
const refuse = () => Promise.reject(new Error('refused'));
const actors = {
  fail: activity(refuse),
  retry: activity(refuse, { retry: { attempts: 100, delayMs: 1, factor: 2 } }),
  delegate: activity(refuse, { workerOnly: true }),
  leak: activity(async ({ input }) => leaked.push(Buffer.alloc(input.bytes, 1))),
};
const names = Object.keys(actors);

const job = setup({ actors }).createMachine({
  context: { text: '' },
  initial: 'idle',
  on: {
    ...Object.fromEntries(names.map((name) => [name, `.${name}`])),
    wait: '.waiting',
    fill: { actions: assign({ text: ({ event }) => 'x'.repeat(event.length) }) },
    loop: {
      actions: assign(() => {
        for (;;);
      }),
    },
  },
  states: {
    ...Object.fromEntries(
      names.map((src) => [src, { invoke: { src, input: ({ event }) => event } }]),
    ),
    idle: {},
    waiting: { after: { 600000: 'idle' } },
  },
});

export const machines = replicate({ job });
