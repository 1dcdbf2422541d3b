/** Counts the occurrences of each word. */
import type { MapReduceApp } from '../job/app.js';
import { WordTable } from './wordTable.js';

/** The word counter that all map calls share, so that V8 keeps its optimized code. */
const table = new WordTable();

export const wordCount: MapReduceApp<number> = {
  // Takes the split as one string, because reading it line by line is about 50 % slower.
  map(_, contents, emit) {
    table.clear();
    table.addAll(contents);
    table.forEach(emit);
  },
  combine: (a, b) => a + b,
  reduce(_, values) {
    let sum = 0;
    for (const count of values) sum += count;
    return sum;
  },
};

export default wordCount;
