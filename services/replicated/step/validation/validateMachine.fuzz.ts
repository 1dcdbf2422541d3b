/** Fuzzes the check with which `replicate` refuses unsafe charts. */
import { assign, createMachine, fromCallback, fromPromise, log, spawnChild } from 'xstate';
import type { Dice } from '../../../../testSupport/runs/dice.js';
import { checkEqual, outcomeOf } from '../../../../testSupport/runs/programChecks.js';
import { replicate } from '../../replicate.js';
import { activity } from '../activity.js';

const actors = { hang: activity(() => new Promise(() => {})) };

/** Puts a side effect or a name without an implementation at a random place of a chart. */
export async function playUnsafeCharts(dice: Dice): Promise<void> {
  for (let round = 0; round < 20; round++) {
    const [isSound, isEffect, effects] = [
      dice.oneIn(4),
      dice.oneIn(2),
      dice.pick([undefined, 'leader']),
    ];
    const choose = (sound: unknown, effect: unknown): any =>
      isSound ? sound : (isEffect && effect) || 'unimplemented';
    const src = choose('hang', dice.pick([fromPromise(async () => {}), fromCallback(() => {})]));
    const actions = dice.oneIn(4)
      ? spawnChild(src)
      : choose(assign({}), dice.pick([log(), () => {}]));
    const transition = !isEffect && dice.oneIn(3) ? { guard: choose(() => true, 0) } : { actions };
    const state = dice.pick([
      { entry: actions },
      { exit: actions },
      { invoke: { src } },
      { on: { go: transition } },
      { always: transition },
      { after: { 5: transition } },
      { invoke: { src: 'hang', onError: transition } },
      ...(isEffect ? [] : [{ after: { [choose(5, 0)]: {} } }]),
    ]);
    const around = (inner: object) =>
      createMachine({ initial: 'a', states: { a: {}, inner } }, { actors } as never);
    const machine = dice.oneIn(2) ? around(state) : around({ invoke: { src: around(state) } });
    const outcome = await outcomeOf(
      Promise.resolve().then(() => replicate({ machine }, { effects })),
    );
    checkEqual(
      JSON.stringify(state),
      outcome,
      isSound || (isEffect && effects) ? 'applied' : 'RAFT_NOT_REPLICABLE notDone',
      'Unsafe Charts Are Refused',
    );
  }
}
