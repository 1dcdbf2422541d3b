/**
 * Tests the bank under simulated faults, with Node's test runner: `node --test
 * examples/bank/bankUnderNode.test.js`.
 */
import { test } from 'node:test';
import * as fc from 'fast-check';
import { fromReducer } from 'raftchart';
import { assertLaws } from 'raftchart/properties';
import { reducerModel } from 'raftchart/sim';
import { bank } from './bank.js';

const account = fc.constantFrom('ann', 'bob', 'cora');
const command = fc.record({ from: account, to: account, amount: fc.integer({ min: 1, max: 9 }) });

void test('the bank is linearizable under crashes, partitions and message loss', () => {
  assertLaws({
    stateMachine: fromReducer(bank),
    command,
    model: reducerModel(bank),
    servers: [3],
    faults: ['crash', 'isolate', 'loss'],
    runs: 30,
  });
});
