/** A naive four-line word count. */
import type { MapReduceApp } from '../../services/mapReduce/job/app.js';

export const wordCountInFourLines: MapReduceApp<number> = {
  reads: 'chunks',
  map: (_, contents, emit) => {
    for (const [word] of contents.matchAll(/[a-z]+/giu)) emit(word, 1);
  },
  combine: (a, b) => a + b,
  reduce: (_, counts) => counts.reduce((sum, count) => sum + count),
};

export default wordCountInFourLines;
