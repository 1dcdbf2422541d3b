/** Steps that time out, and operators who retry their instances. */

import { assign, createMachine, raise } from 'xstate';
import { type Replicated, replicate } from '../../../../../../services/replicated/replicate.js';
import { sendToInstance } from '../../../../../../services/replicated/step/messages/sendToInstance.js';
import { burn } from '../../../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { checkEqual, outcomeOf } from '../../../../../../testSupport/runs/programChecks.js';
import { refused, until, type Workload, type World } from '../../world.js';

export function timeoutWorkload(): Workload {
  let costMs = 0;
  const purse = createMachine({
    context: { deposits: 0 },
    on: {
      deposit: {
        actions: assign(({ context }) => (burn(costMs), { deposits: context.deposits + 1 })),
      },
      transfer: { actions: sendToInstance('purse', 'a', { type: 'deposit' }) },
      schedule: { actions: raise({ type: 'deposit' }, { delay: 5 }) },
    },
  });

  const machines: Replicated<any> = replicate({ purse });

  const retryTimeouts = async (world: World): Promise<void> => {
    const [logic, sender] = ['a', 'b'].map((key) => machines.actor(world.connection, 'purse', key));
    let deposits = 0;
    for (const id of ['x', 'y', 'z']) {
      const type = world.dice.pick(['deposit', 'transfer', 'schedule']);
      const call = () =>
        outcomeOf((type === 'transfer' ? sender : logic)!.execute({ type }, { id }));
      costMs = Infinity;
      const outcomes = [await call()];
      await until(
        world,
        async () => (await logic!.read()).status === 'error',
        'the step times out',
      );
      costMs = 0;
      await logic!.retry();
      outcomes.push(await call());
      checkEqual(
        type,
        outcomes,
        outcomes.map(() => (type === 'deposit' ? refused : 'applied')),
      );
      // Only a timer has no sender to whom its event could be returned.
      if (type === 'schedule') deposits++;
      checkEqual(`the context after ${type}`, (await logic!.read()).context, { deposits });
    }
  };
  return { code: () => machines, programs: { 'Rejected Events Stay Rejected': retryTimeouts } };
}
