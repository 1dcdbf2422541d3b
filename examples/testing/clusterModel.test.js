/**
 * An `@xstate/test` model drives the test cluster through leader crashes. Each path checks that no
 * addition is lost or applied twice: `node --test examples/testing/clusterModel.test.js`.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTestModel } from '@xstate/test'; // 1.0.0-beta.5; `xstate/graph` works as well
import { fromReducer } from 'raftchart';
import { createTestCluster } from 'raftchart/testing';
import { assign, createMachine } from 'xstate';

const counter = fromReducer({
  initial: 0,
  apply: (total, amount) => ({ state: total + amount, result: total + amount }),
});

/** Counts up to 3, so that the number of states is finite. */
const add = {
  guard: ({ context }) => context.total < 3,
  actions: assign({ total: ({ context }) => context.total + 1 }),
};

const machine = createMachine({
  context: { total: 0 },
  initial: 'healthy',
  states: {
    healthy: {
      on: { crashLeader: 'oneDown', addWhileLeaderCrashes: { ...add, target: 'oneDown' } },
    },
    oneDown: { on: { add, crashLeader: 'noQuorum', restart: 'healthy' } },
    noQuorum: { on: { restart: 'oneDown' } },
  },
});

// The model also sends events whose guard is false. Leave those paths out.
const paths = createTestModel(machine)
  .getShortestPaths()
  .filter(({ steps }) => steps.filter(({ event }) => event.type.startsWith('add')).length <= 3);

for (const [seed, path] of paths.entries()) {
  void test(path.description, async () => {
    const cluster = createTestCluster({ servers: 3, seed, stateMachine: counter });
    const crashed = [];
    const crashLeader = async () => {
      crashed.push(await cluster.eventually(() => cluster.leader()));
      cluster.crash(crashed.at(-1));
    };
    const hasTotal = async ({ context }) =>
      assert.equal(await cluster.settled(cluster.query()), context.total);
    await path.test({
      events: {
        add: () => cluster.settled(cluster.execute(1)),
        crashLeader,
        async addWhileLeaderCrashes() {
          const added = cluster.execute(1);
          await cluster.advance(2); // the command is in flight
          await crashLeader();
          await cluster.settled(added);
        },
        restart: () => cluster.restart(crashed.shift()),
      },
      states: {
        healthy: hasTotal,
        oneDown: hasTotal,
        noQuorum: () => assert.rejects(cluster.settled(cluster.query())),
      },
    });
    await cluster.stop();
  });
}
