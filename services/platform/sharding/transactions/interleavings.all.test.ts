/** Model-checks cross-group transactions over every interleaving of events. */
import { describe, expect, it } from 'vitest';
import { explore, type Scenario } from '../testSupport/interleavings.fixture.js';

const scenarios: Readonly<Record<string, Scenario>> = {
  'one transaction over three groups, with writes': { transactions: [[0, 1, 2]], writes: [2, 0] },
  'two transactions over two groups, with writes': {
    transactions: [
      [0, 1],
      [0, 1],
    ],
    writes: [1, 0],
  },
  'one transaction over three groups, one over two of them': {
    transactions: [
      [0, 1, 2],
      [0, 2],
    ],
  },
  'two groups, while a shard of the first participant moves': {
    transactions: [[0, 1]],
    writes: [0, 1],
    moves: [[0, 2]],
  },
  'two groups, while a shard of the last participant moves': {
    transactions: [[0, 1]],
    writes: [0, 1],
    moves: [[1, 2]],
  },
  'three groups, while a shard moves between two of them': {
    transactions: [[0, 1, 2]],
    writes: [1],
    moves: [[1, 0]],
  },
};

describe('cross-group transactions', () => {
  it.each(Object.entries(scenarios))('are atomic and terminate: %s', (_, scenario) => {
    const { stateCount, violation } = explore(scenario);
    expect(violation).toBeUndefined();
    expect(stateCount).toBeGreaterThan(100);
  });
});
