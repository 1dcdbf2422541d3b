import { describe, expect, it } from 'vitest';
import type { Model } from './model.js';
import type { Operation } from './operation.js';
import { firstInvalidStep, orderByWitness } from './witness.js';

type Input = 'add' | 'double' | 'clear' | 'read';

const model: Model<number, Input, number> = {
  initial: 0,
  step(value, input, output) {
    if (input === 'read') return output === value && value;
    return { add: value + 1, double: 2 * value, clear: 0 }[input];
  },
};

function operation(input: Input, called: number, returned?: number, output = 0) {
  const result = returned === undefined ? {} : { returned, output, outcome: 'done' as const };
  return { client: 0, input, called, outcome: 'unknown' as const, ...result };
}

/** `values` maps times to the values that the log has given to the counter. */
function orderOf(
  history: readonly Operation<Input, number>[],
  values: Record<number, number>,
  predecessors = new Map<number, number[]>(),
) {
  const changeTo = (value: number) => [{ part: 'n', label: String(value) }];
  return orderByWitness(history, model, {
    commits: Object.entries(values).map(([ms, value]) => ({ atMs: +ms, changes: changeTo(value) })),
    predecessors,
    partsOf: () => ['n'],
    changesOf: (_, before, after) => (before === after ? [] : changeTo(after)),
  });
}

describe('the order of a witness', () => {
  it('puts a read where its result holds, and leaves out writes that no log shows', () => {
    const history = [operation('read', 0, 9, 1), operation('add', 0), operation('add', 0, 9)];
    expect(orderOf(history, { 5: 1 })).toEqual({ order: [2, 0] });
  });

  it('has no place for a stale read, or for a value that nobody wrote', () => {
    for (const value of [0, 7]) {
      const history = [operation('add', 0, 2), operation('read', 3, 4, value)];
      expect(orderOf(history, { 1: 1 }).stuckAt).toBe(1);
    }
  });

  it('delays a write that would change nothing at first', () => {
    const history = [operation('clear', 0, 8), operation('add', 1, 3), operation('read', 9, 9)];
    expect(orderOf(history, { 2: 1, 5: 0 })).toEqual({ order: [1, 0, 2] });
  });

  it('delays another such write if the first choice must run early', () => {
    const history = [operation('clear', 0, 8), operation('clear', 0, 8), operation('add', 1, 3)];
    const predecessors = new Map([[2, [1]]]);
    expect(orderOf(history, { 2: 1, 5: 0 }, predecessors)).toEqual({ order: [1, 2, 0] });
  });

  it('revises a choice between writes with the same effect', () => {
    const history = [operation('add', 0, 1), operation('add', 2, 8), operation('double', 2, 9)];
    expect(orderOf(history, { 1: 1, 4: 2, 5: 3 })).toEqual({ order: [0, 2, 1] });
  });
});

it('verifies an order against real time, results, repetitions and omissions', () => {
  const history = [operation('add', 0, 1), operation('add', 2, 5), operation('read', 3, 6, 2)];
  const orders = [
    [0, 1, 2],
    [1, 0, 2],
    [0, 2, 1],
    [0, 0, 2],
    [0, 1],
  ];
  const failures = orders.map((order) => firstInvalidStep(history, model, order));
  expect(failures).toEqual([undefined, 0, 2, 0, 2]);
});
