/** Counts the occurrences of each word. */
import type { MapReduceApp } from '../job/app.js';
import { WordTable } from './wordTable.js';

/** One table is shared by all map calls, so that V8 does not discard the class's optimized code. */
const table = new WordTable();

export const wordCount: MapReduceApp<number> = {
  // Reading line by line is about 50 % slower.
  reads: 'chunks',
  map(_, contents, emit) {
    table.clear();
    table.addAll(contents);
    table.forEach(emit);
  },
  combine: (a, b) => a + b,
  streamsValues: true,
  reduce(_, values) {
    let sum = 0;
    for (const count of values) sum += count;
    return sum;
  },
};

export default wordCount;
