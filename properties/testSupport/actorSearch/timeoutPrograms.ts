/** Steps that time out, and operators who retry their instances. */
import { assign, createMachine, raise } from 'xstate';
import { sendToInstance } from '../../../services/replicated/messages/sendToInstance.js';
import {
  interrupterOption,
  type Replicated,
  replicate,
} from '../../../services/replicated/replicate.js';
import { atLevel } from '../../../services/replicated/testSupport/atLevel.fixture.js';
import type { Dice } from '../runs/dice.js';
import {
  type ClientScenario,
  checkEqual,
  outcomeOf,
  refused,
  until,
  type World,
} from './clientWorld.js';
import { burn, SimulatedInterrupter } from './simulatedInterrupter.js';

export function timeoutScenario(dice: Dice): ClientScenario {
  const level = dice.pick([undefined, 5, 6]);
  let costMs = 0;
  const account = createMachine({
    context: { deposits: 0 },
    on: {
      deposit: {
        actions: assign(({ context }) => (burn(costMs), { deposits: context.deposits + 1 })),
      },
      transfer: { actions: sendToInstance('account', 'a', { type: 'deposit' }) },
      schedule: { actions: raise({ type: 'deposit' }, { delay: 5 }) },
    },
  });
  const options = { [interrupterOption]: () => new SimulatedInterrupter() };
  const machines: Replicated<any> = replicate({ account }, options as never);

  const retryTimeouts = async (world: World): Promise<void> => {
    const [logic, sender] = ['a', 'b'].map((key) =>
      machines.actor(world.connection, 'account', key),
    );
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
      // Earlier feature levels repeat any event.
      if (type === 'schedule' || level !== undefined) deposits++;
      checkEqual(`the context after ${type}`, (await logic!.read()).context, { deposits });
    }
  };
  // With peers, an interrupted leader would hand over, which no fault explains.
  const programs = { 'Rejected Events Stay Rejected': retryTimeouts };
  return {
    stateMachine: level === undefined ? machines : atLevel(level, machines),
    servers: 1,
    programs,
  };
}
