/** Tests of transactions over several groups in every order of events. */
import { describe, expect, it } from 'vitest';
import { explore, type Story } from './everyOrder.fixture.js';

const stories: Readonly<Record<string, Story>> = {
  'one over three groups, and writes': { transactions: [[0, 1, 2]], writes: [2, 0] },
  'two over two groups, and writes': {
    transactions: [
      [0, 1],
      [0, 1],
    ],
    writes: [1, 0],
  },
  'one over three, one over two of them': {
    transactions: [
      [0, 1, 2],
      [0, 2],
    ],
  },
  'one over two, while a shard of the lowest moves': {
    transactions: [[0, 1]],
    writes: [0, 1],
    moves: [[0, 2]],
  },
  'one over two, while a shard of the highest moves': {
    transactions: [[0, 1]],
    writes: [0, 1],
    moves: [[1, 2]],
  },
  'one over three, while a shard moves between two of them': {
    transactions: [[0, 1, 2]],
    writes: [1],
    moves: [[1, 0]],
  },
};

describe('transactions over several groups', () => {
  it.each(Object.entries(stories))('happen at once or not at all, and end: %s', (_, story) => {
    const { worlds, wrong } = explore(story);
    expect(wrong).toBeUndefined();
    expect(worlds).toBeGreaterThan(100);
  });
});
