/** A word count without `combine`. It emits one pair per word, to maximize spilling to disk. */
import type { MapReduceApp } from '../../services/mapReduce/job/app.js';

export const wordCountUncombined: MapReduceApp<number> = {
  reads: 'chunks',
  map(_, contents, emit) {
    for (const [word] of contents.matchAll(/[a-z]+/gu)) emit(word, 1);
  },
  streamsValues: true,
  reduce(_, values) {
    let sum = 0;
    for (const count of values) sum += count;
    return sum;
  },
};

export default wordCountUncombined;
