/** Calls with and without `until: 'reply'` compete for one instance. Each reply names its call. */

import { assign, createMachine, raise } from 'xstate';
import type { RaftError } from '../../../../../../actors/raftError.js';
import type { Replicated } from '../../../../../../services/replicated/replicate.js';
import { activity } from '../../../../../../services/replicated/step/activity.js';
import { reply } from '../../../../../../services/replicated/step/messages/reply.js';
import { checkEqual } from '../../../../../../testSupport/runs/programChecks.js';
import type { World } from '../../world.js';

type Types = { context: { token: string; answered: readonly string[] } };

/** A `move` replaces the previous one, and `ring` and `mute` run beside all others. */
export const teller = createMachine({
  types: {} as Types,
  context: { token: '', answered: [] },
  initial: 'idle',
  on: {
    move: { target: '.moving', actions: assign({ token: ({ event }) => event.token }) },
    ring: { actions: raise(({ event }) => ({ ...event, type: 'answer' }), { delay: 400 }) },
    mute: { actions: raise({ type: 'nothing' }, { delay: 100 }) },
    answer: {
      actions: [
        assign({ answered: ({ context, event }) => [...context.answered, event.token] }),
        reply(({ event }) => event.token),
      ],
    },
  },
  states: {
    idle: {},
    moving: { invoke: { src: activity(async () => {}), onDone: 'settling' } },
    settling: {
      after: {
        100: {
          target: 'idle',
          actions: raise(({ context }) => ({ type: 'answer', token: context.token })),
        },
      },
    },
  },
});

export async function awaitTeller(
  { connection, dice, reach, sleep, below }: World,
  machines: Replicated<any>,
): Promise<void> {
  const logic = machines.actor(connection, 'teller', 't');
  const call = (event: { readonly type: string; readonly token: string }): Promise<unknown> =>
    logic.execute(event, { id: event.token, until: 'reply', timeoutMs: Infinity }).then(
      (result) => result.reply,
      (error: RaftError) => {
        if (error.reason !== 'noReply') throw error;
        return error.reason;
      },
    );
  const types = dice.list(12, 12, () => dice.pick(['move', 'move', 'ring', 'mute', 'answer']));
  const calls = types.map(async (type, n) => {
    const event = { type, token: `call ${n}` };
    await sleep(below(2_500));
    if (dice.oneIn(4)) {
      const { reply: own } = await logic.execute(event);
      checkEqual('the reply to a plain call', own, type === 'answer' ? event.token : undefined);
      return [];
    }
    const [outcome, repeated] = await Promise.all([
      call(event),
      sleep(below(300)).then(() => call(event)),
    ]);
    checkEqual('the outcome of a repetition', repeated, outcome);
    return [{ event, outcome }];
  });
  const results = (await Promise.all(calls)).flat();
  const { answered } = (await logic.read()).context;
  await logic.forget();
  for (const { event, outcome } of results) {
    const count = answered.filter((token: string) => token === event.token).length;
    checkEqual(`the outcome of ${event.type}`, outcome, count === 0 ? 'noReply' : event.token);
    if (event.type === 'ring') checkEqual('how often a timer has answered', count, 1);
    if (event.type === 'move') reach(`a waiting call ${count ? 'got its reply' : 'was replaced'}`);
    checkEqual('the outcome after the removal', await call(event), outcome);
  }
}
