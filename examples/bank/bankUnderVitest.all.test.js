/** Tests the bank under every kind of simulated fault, with vitest. */
import * as fc from 'fast-check';
import { fromReducer } from 'raftchart';
import { assertLaws } from 'raftchart/properties';
import { reducerModel } from 'raftchart/sim';
import { expect, it } from 'vitest';
import { bank } from './bank.js';

const account = fc.constantFrom('ann', 'bob', 'cora');
const command = fc.record(
  { from: account, to: account, amount: fc.integer({ min: 1, max: 9 }) },
  { requiredKeys: ['to', 'amount'] },
);

it('the bank is linearizable under every kind of fault', () => {
  const model = reducerModel(bank);
  const { runs } = assertLaws({ stateMachine: fromReducer(bank), command, model, runs: 10 });
  expect(runs).toBe(10);
});

it('the search finds a bank that reports a wrong balance', () => {
  const apply = (accounts, transfer) => {
    const { state, result } = bank.apply(accounts, transfer);
    return { state, result: transfer.amount === 7 ? result + 1 : result };
  };
  const buggyBank = fromReducer({ ...bank, apply });
  const search = { stateMachine: buggyBank, command, model: reducerModel(bank), shrinkRunsMax: 40 };
  expect(() => assertLaws({ ...search, failuresMax: 1 })).toThrow('Linearizability');
});
