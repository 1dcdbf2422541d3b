/** The example that users copy: a statechart under random faults, and under one chosen fault. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createActor, type EventFromLogic, setup } from 'xstate';
import { clientLaws } from '../../properties/laws/clients/clientLaws.js';
import { assertLaws } from '../../properties/search/assertLaws.js';
import { replicate } from '../../services/replicated/replicate.js';
import { createTestCluster } from './createTestCluster.js';

const turnstile = setup({}).createMachine({
  initial: 'locked',
  states: {
    locked: { on: { coin: 'unlocked' } },
    unlocked: { on: { push: 'locked' } },
  },
});
const machines = replicate({ turnstile });

test('no fault violates a client guarantee', () => {
  assertLaws({
    stateMachine: machines,
    servers: [3, 5],
    runs: 5,
    seed: 1,
    laws: clientLaws,
    command: fc.record({
      machine: fc.constant('turnstile' as const),
      key: fc.constant('north'),
      event: fc.constantFrom<EventFromLogic<typeof turnstile>>({ type: 'coin' }, { type: 'push' }),
    }),
  });
});

test('a paid coin survives the crash of the leader', async () => {
  const cluster = createTestCluster({ servers: 3, seed: 1, stateMachine: machines });
  const gate = machines.actor(cluster, 'turnstile', 'north');
  const view = createActor(gate).start();
  const leader = await cluster.eventually(() => cluster.leader());
  const paid = gate.execute({ type: 'coin' });
  cluster.crash(leader);
  await cluster.eventually(() => view.getSnapshot().matches('unlocked'));
  expect((await paid).snapshot.value).toBe('unlocked');
});
