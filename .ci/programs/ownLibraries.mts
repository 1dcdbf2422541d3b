/** Passes generators of the application's fast-check, and operators of its RxJS, to the package. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { activity, fromReducer, replicate } from 'raftchart';
import { assertActorLaws, assertLaws, schedules } from 'raftchart/properties';
import { createTestCluster, loseRpcs } from 'raftchart/testing';
import { propertyTest } from 'raftchart/testing/charts';
import { delay, filter } from 'rxjs';
import { setup } from 'xstate';

const stateMachine = fromReducer({
  initial: 0,
  apply: (total: number, addend: number) => ({ state: total + addend, result: total + addend }),
});
assertLaws({ stateMachine, command: fc.nat(3), query: fc.constant(undefined), runs: 3 });
await fc.assert(fc.property(schedules(), (schedule) => schedule.servers > 0));

const order = setup({ actors: { charge: activity(async () => 'receipt') } }).createMachine({
  initial: 'open',
  states: {
    open: { on: { pay: 'charging' } },
    charging: { invoke: { id: 'charge', src: 'charge', onDone: 'paid', onError: 'open' } },
    paid: { type: 'final' },
  },
});
const event = fc.record({ type: fc.constant('pay'), amount: fc.nat(1_000) });
const start = fc.constant({});
const { unreached } = assertActorLaws({
  machines: replicate({ order }),
  command: fc.record({
    machine: fc.constant('order'),
    key: fc.constantFrom('a', 'b', 'c'),
    start,
    event,
  }),
  activities: { charge: { output: fc.string() } },
  runs: 5,
  waive: ['unreached:order.charging: xstate.error.actor.charge line 1'],
});
assert.deepEqual(unreached.states, []);

// The failure must shrink to the smallest amount that causes it.
await assert.rejects(
  propertyTest(order, {
    event,
    sut: () => ({
      send: (sent) => assert.ok(!('amount' in sent) || sent.amount < 123, JSON.stringify(sent)),
      check() {},
    }),
  }),
  /"amount":123\b/u,
);

const cluster = createTestCluster({
  stateMachine,
  link: (rpcs$) => rpcs$.pipe(delay(20), loseRpcs(0.1)),
});
let arrivedCount = 0;
cluster.rpcs$
  .pipe(filter(({ direction }) => direction === 'inbound'))
  .subscribe(() => arrivedCount++);
await cluster.advance(2_000);
await cluster.stop();
assert.ok(arrivedCount > 0);
