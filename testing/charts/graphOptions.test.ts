import { createTestModel as createOldModel } from '@xstate/test';
import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { createTestModel as createGraphModel } from 'xstate/graph';
import { createTestModel } from './createTestModel.js';

const account = createMachine({
  initial: 'open',
  states: {
    open: { on: { save: 'saving', erase: 'erased' } },
    saving: { always: 'saved' },
    saved: { on: { erase: 'erased' } },
    erased: {},
  },
});
const isSaved = ({ value }: { value: unknown }) => value === 'saved';

function outcomeOf(getPaths: () => readonly { description: string }[]): unknown {
  try {
    return getPaths().map(({ description }) => description);
  } catch (error) {
    return String(error);
  }
}

describe('createTestModel', () => {
  it.each<[string, unknown, (...args: any[]) => any]>([
    ['filter', isSaved, createOldModel],
    ['stopCondition', isSaved, createOldModel],
    ['traversalLimit', 1, createOldModel],
    ['filterEvents', (state: never) => !isSaved(state), createGraphModel],
    ['stopWhen', isSaved, createGraphModel],
    ['toState', isSaved, createGraphModel],
    ['limit', 1, createGraphModel],
    ['allowDuplicatePaths', true, createGraphModel],
    ['fromState', account.resolveState({ value: 'saved' }), createGraphModel],
    ['serializeState', (state: never) => String(isSaved(state)), createGraphModel],
  ])('treats %s as its library does, for a model and for a call', (name, value, createOriginal) => {
    const option = { [name]: value };
    const quiet = { waive: ['unreached', 'unchecked', 'no-handler'] };
    for (const getter of ['getShortestPaths', 'getSimplePaths'] as const) {
      const expected = outcomeOf(() => createOriginal(account)[getter](option));
      expect(expected).not.toEqual(outcomeOf(() => createOriginal(account)[getter]()));
      expect(outcomeOf(() => createTestModel(account, quiet)[getter](option))).toEqual(expected);
      expect(outcomeOf(() => createTestModel(account, { ...quiet, ...option })[getter]())).toEqual(
        expected,
      );
    }
  });

  it.each(['pathGenerator', 'serializeTransition', 'filtr'])('refuses %s in a call', (name) => {
    const model = createTestModel(account);
    expect(() => model.getShortestPaths({ [name]: isSaved })).toThrow(name);
    expect(model.getShortestPaths()).toHaveLength(2);
  });

  it('has the methods of @xstate/test', () => {
    const resultsOf = (model: any) =>
      JSON.stringify([
        model.getAllStates(),
        model.getAdjacencyList(),
        model.testPathSync(model.getShortestPaths()[0], {}),
      ]);
    expect(
      resultsOf(createTestModel(account, { waive: ['unreached', 'unchecked', 'no-handler'] })),
    ).toBe(resultsOf(createOldModel(account)));
  });

  it('is undecided by a state without a path, unless the test asks for a part of the chart', () => {
    const pay = { guard: ({ event }: any) => event.amount > 0, target: 'paid' };
    const order = createMachine({ initial: 'open', states: { open: { on: { pay } }, paid: {} } });
    const pathsWith = (options: object) => createTestModel(order, options).getShortestPaths();
    expect(() => pathsWith({})).toThrow('[unreached:paid]');
    expect(pathsWith({ events: [{ type: 'pay', amount: 1 }] })).toHaveLength(1);
    expect(pathsWith({ unreachable: { paid: 'tested elsewhere' } })).toHaveLength(1);
    expect(pathsWith({ stopWhen: () => true })).toHaveLength(1);
  });
});
