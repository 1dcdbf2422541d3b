/**
 * An ordinary XState turnstile on three servers: `node examples/turnstile.js`. It is first tested
 * on simulated clusters with every kind of fault. Then a real cluster loses its leader just as a
 * coin is inserted.
 */
import * as fc from 'fast-check';
import { createCluster, replicate } from 'raftchart';
import { assertActorLaws } from 'raftchart/properties';
import { createActor, setup, waitFor } from 'xstate';

const turnstile = setup({}).createMachine({
  initial: 'locked',
  states: {
    locked: { on: { coin: 'unlocked' } },
    unlocked: { on: { push: 'locked' } },
  },
});

const machines = replicate({ turnstile });

// Under any fault, the servers must agree on the turnstile's state, and no instance may fail.
const { runs } = assertActorLaws({
  machines,
  servers: [3, 5],
  runs: 10,
  command: fc.record({
    machine: fc.constant('turnstile'),
    key: fc.constant('north'),
    event: fc.constantFrom({ type: 'coin' }, { type: 'push' }),
  }),
});
console.log(`${runs} simulated clusters passed`);

// An inserted coin still counts after the leader that accepted it has failed.
const cluster = await createCluster({ servers: 3, stateMachine: machines });
try {
  const leader = cluster.leader();
  const follower = [...cluster.servers.values()].find((server) => server !== leader);
  const gate = machines.actor(follower, 'turnstile', 'north');
  const view = createActor(gate).start(); //  an XState actor: subscribe, send, waitFor, useSelector
  const paid = gate.execute({ type: 'coin' });
  await leader?.stop();
  await waitFor(view, (snapshot) => snapshot.matches('unlocked'));
  console.log((await paid).snapshot.value); // unlocked
  view.stop();
} finally {
  await cluster.stop();
}
