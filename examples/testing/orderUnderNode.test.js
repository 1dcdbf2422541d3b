/**
 * Tests orders with timers, from their statechart and on a cluster in virtual time, with Node's
 * test runner: `node --test examples/testing/orderUnderNode.test.js`.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replicate } from 'raftchart';
import { createTestCluster } from 'raftchart/testing';
import { testPaths } from 'raftchart/testing/charts';
import { createActor } from 'xstate';
import { orderMachine } from '../order/orderMachine.js';

const order = orderMachine({ remindMs: 30_000, giveUpMs: 60_000, packMs: 10_000 });

void test('an order follows its chart, on every transition', async () => {
  const coverage = await testPaths(order, {
    events: () => [{ type: 'place', item: 'book' }, { type: 'pay' }, { type: 'cancel' }],
    // Ignore the context, whose timestamps differ between runs.
    abstract: ({ value }) => JSON.stringify(value),
    sut() {
      const actor = createActor(order).start();
      return {
        // Timers arrive as their events, so the test does not wait for them.
        send: (event) => actor.send(event),
        check: ({ value }) => assert.deepEqual(actor.getSnapshot().value, value),
        stop: () => actor.stop(),
      };
    },
  });
  assert.equal(Object.keys(coverage.transitions).length, 6);
});

void test('a reminder fires on time, although every server has crashed meanwhile', async () => {
  const machines = replicate({ order });
  const cluster = createTestCluster({ servers: 3, seed: 7, stateMachine: machines });
  const ann = machines.actor(cluster, 'order', 'ann');
  await cluster.settled(ann.start());
  await cluster.settled(ann.execute({ type: 'place', item: 'book' }));
  await cluster.advance(25_000);
  const servers = ['s1', 's2', 's3'];
  for (const id of servers) cluster.crash(id);
  for (const id of servers) cluster.restart(id);
  const view = createActor(ann).start();
  const isReminded = () => view.getSnapshot().matches({ placed: 'reminded' });
  await cluster.eventually(isReminded, 6_000);
  const { context } = await cluster.settled(ann.read());
  const [placed, reminded] = context.journal;
  assert.ok(reminded.atMs - placed.atMs >= 30_000);
  await cluster.stop();
});
