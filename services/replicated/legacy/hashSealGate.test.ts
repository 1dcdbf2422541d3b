/** Tests that all servers of a level-5 log follow the leader's verdicts, in any slices. */

import { expect, it, onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import {
  burn,
  SimulatedInterrupter,
} from '../../../properties/testSupport/actorSearch/simulatedInterrupter.js';
import { interrupterOption, replicate } from '../replicate.js';
import { decisionLimits } from '../results/decisions.js';
import { atLevel } from '../testSupport/atLevel.fixture.js';
import { Deployment } from '../testSupport/deployment.fixture.js';

const worker = createMachine({
  context: { count: 0 },
  on: {
    work: {
      actions: assign(({ context, event }) => {
        burn(event['ms']);
        return { count: context.count + 1 };
      }),
    },
  },
});

it('only the endless step of a slow entry fails, also in a replay', async () => {
  const { entriesPerScanMax } = decisionLimits;
  Object.assign(decisionLimits, { entriesPerScanMax: 1 });
  onTestFinished(() => void Object.assign(decisionLimits, { entriesPerScanMax }));
  const interrupters: SimulatedInterrupter[] = [];
  const options = {
    traps: false,
    [interrupterOption]: () => interrupters[interrupters.push(new SimulatedInterrupter({})) - 1],
  };
  const machines = atLevel(5, replicate({ worker }, options));
  const deployment = new Deployment(machines, 2);
  const actors = ['a', 'b', 'c', 'd'].map((key) =>
    machines.actor(deployment.connection, 'worker', key),
  );
  await deployment.wait(1_000);
  await deployment.settle(Promise.all(actors.map((actor) => actor.start())));
  const outcomes = await deployment.settle(
    Promise.allSettled(
      actors.map((actor, n) => actor.execute({ type: 'work', ms: n === 2 ? 1e12 : 30 })),
    ),
  );
  expect(outcomes.map(({ status }) => status)).toEqual([
    'fulfilled',
    'fulfilled',
    'rejected',
    'fulfilled',
  ]);
  await deployment.deploy(machines);
  const snapshots = await deployment.settle(Promise.all(actors.map((actor) => actor.read())));
  expect(snapshots.map(({ status, context }) => `${status} ${context.count}`)).toEqual([
    'active 1',
    'active 1',
    'error 0',
    'active 1',
  ]);
  expect([deployment.violations, interrupters.flatMap((it) => it.interruptionCount || [])]).toEqual(
    [[], [1]],
  );
});
