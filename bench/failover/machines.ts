/** The module for `serve --machines`: the probe, and the machines that hold a backlog. */
import { createMachine, setup } from 'xstate';
import { type Replicated, replicate } from '../../services/replicated/replicate.js';
import { activity } from '../../services/replicated/step/activity.js';
import { sendToInstance } from '../../services/replicated/step/messages/sendToInstance.js';
import { probe } from '../../testSupport/actorProbes/failoverProbe.js';

/** How many waiting items the event `fill` adds. */
export const itemsPerInstance = 50;
/** The keys of the instances of `receiver`, which the benchmark pauses. */
export const receiverKeys: readonly string[] = Array.from({ length: itemsPerInstance }, (_, n) =>
  String(n),
);

const dayMs = 24 * 60 * 60 * 1_000;
const mail = activity(() => Promise.resolve(), { rate: { limit: 10, periodMs: 1_000 } });

/** Returns a machine that enters the state `full` on the event `fill`. */
const filledWith = (full: object) =>
  setup({ actors: { mail } }).createMachine({
    initial: 'empty',
    states: { empty: { on: { fill: 'full' } }, full },
  });

export const machines: Replicated<any> = replicate({
  probe,
  activities: filledWith({ invoke: receiverKeys.map((id) => ({ id, src: 'mail' })) }),
  timers: filledWith({
    after: Object.fromEntries(receiverKeys.map((_, n) => [dayMs + n, 'empty'])),
  }),
  messages: filledWith({
    entry: receiverKeys.map((key) => sendToInstance('receiver', key, { type: 'note' })),
  }),
  receiver: createMachine({ on: { note: {} } }),
});
