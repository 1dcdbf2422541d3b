/** The machines of the hostile benchmark: each misbehaves in one way, except for `bystander`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { assign, createMachine, enqueueActions, setup } from 'xstate';
import { replicate } from '../../services/replicated/replicate.js';
import { activity } from '../../services/replicated/step/activity.js';
import { sendToInstance } from '../../services/replicated/step/messages/sendToInstance.js';

export const actorCluster = 'hostile';

/** Never returns for instalments of 0 cents. */
function instalmentCount(cents: number): number {
  let count = 0;
  for (let rest = 1_000; rest > 0; rest -= cents) count++;
  return count;
}

const loan = createMachine({
  context: { count: 0 },
  on: { plan: { actions: assign({ count: ({ event }) => instalmentCount(event.cents) }) } },
});

const mail = activity(({ signal }) => sleep(600_000, undefined, { signal }));

const newsletter = setup({ actors: { mail } }).createMachine({
  on: {
    send: {
      actions: enqueueActions(({ enqueue, event }) => {
        for (let to = 0; to < 200; to++)
          enqueue.spawnChild('mail', { id: `to ${to}`, input: { to, html: event.html } });
      }),
    },
  },
});

/** Replies to each message twice, so that two players flood each other without end. */
const returnTo = (key: string, back: string) =>
  sendToInstance('player', key, { type: `from ${back}` });
const player = createMachine({
  on: {
    'from ann': { actions: [returnTo('ann', 'bob'), returnTo('ann', 'bob')] },
    'from bob': { actions: [returnTo('bob', 'ann'), returnTo('bob', 'ann')] },
  },
});

const bystander = createMachine({ on: { ping: {} } });

export const hostileMachines = replicate({ loan, newsletter, player, bystander });
