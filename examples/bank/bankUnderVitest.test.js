/** Tests the bank under every kind of simulated fault, with vitest. */
import * as fc from 'fast-check';
import { fromReducer } from 'raftchart';
import { assertLaws } from 'raftchart/properties';
import { reducerModel } from 'raftchart/sim';
import { expect, it } from 'vitest';
import { bank } from './bank.js';

const name = fc.constantFrom('ann', 'bob', 'cora');
const command = fc.record(
  { from: name, to: name, amount: fc.integer({ min: 1, max: 9 }) },
  { requiredKeys: ['to', 'amount'] },
);

it('the bank is linearizable under every kind of fault', () => {
  const model = reducerModel(bank);
  const { runs } = assertLaws({ stateMachine: fromReducer(bank), command, model, runs: 10 });
  expect(runs).toBe(10);
});

it('the search finds a bank that reports a wrong balance', () => {
  const apply = (accounts, order) => {
    const { state, result } = bank.apply(accounts, order);
    return { state, result: order.amount === 7 ? result + 1 : result };
  };
  const crooked = fromReducer({ ...bank, apply });
  const search = { stateMachine: crooked, command, model: reducerModel(bank), shrinkRunsMax: 40 };
  expect(() => assertLaws({ ...search, failuresMax: 1 })).toThrow(
    'One order of all operations explains',
  );
});
