/** Tests a turnstile, from its statechart and on a cluster in virtual time, with vitest. */
import * as fc from 'fast-check';
import { replicate } from 'raftchart';
import { createTestCluster } from 'raftchart/testing';
import { paths, propertyTest } from 'raftchart/testing/charts';
import { expect, it, test } from 'vitest';
import { createActor, setup } from 'xstate';

const turnstile = setup({}).createMachine({
  id: 'turnstile',
  initial: 'locked',
  states: {
    locked: { on: { coin: 'unlocked' } },
    unlocked: { on: { push: 'locked' } },
  },
});

/** The system under test: a hand-written class that should behave like the chart. */
class Turnstile {
  isOpen = false;

  insertCoin() {
    this.isOpen = true;
  }

  push() {
    this.isOpen = false;
  }
}

/** The adapter: sends the chart's events to the class, and compares their states. */
function sut(program = new Turnstile()) {
  return {
    send: ({ type }) => (type === 'coin' ? program.insertCoin() : program.push()),
    check: ({ value }) => expect(program.isOpen).toBe(value === 'unlocked'),
  };
}

const events = () => [{ type: 'coin' }, { type: 'push' }];

it.each(paths(turnstile, { events }))('a turnstile, after $description', async (path) => {
  await path.test(sut());
});

test('random tests find a turnstile that sticks open, and shrink the counterexample', async () => {
  class WornTurnstile extends Turnstile {
    coins = 0;

    insertCoin() {
      super.insertCoin();
      this.coins++;
    }

    push() {
      if (this.coins < 3) super.push();
    }
  }
  const event = fc.constantFrom(...events());
  const result = propertyTest(turnstile, { event, sut: () => sut(new WornTurnstile()) });
  await expect(result).rejects.toThrow(
    'after coin → coin → coin → push: expected true to be false',
  );
});

test('a coin survives the leader that accepted it', async () => {
  const machines = replicate({ turnstile });
  const cluster = createTestCluster({ servers: 3, seed: 1, stateMachine: machines });
  const gate = machines.actor(cluster, 'turnstile', 'north');
  const view = createActor(gate).start(); // an XState actor: subscribe, useSelector, waitFor
  const leader = await cluster.eventually(() => cluster.leader());
  const paid = gate.execute({ type: 'coin' });
  cluster.crash(leader);
  await cluster.eventually(() => view.getSnapshot().matches('unlocked'));
  expect((await paid).snapshot.value).toBe('unlocked');
  await cluster.stop();
});
