/** Counts phrases of three words. Almost every key is distinct, so the keys fill the heap. */
import type { MapReduceApp } from '../../services/mapReduce/job/app.js';
import { wordCountUncombined } from './wordCountUncombined.js';

const phraseCount: MapReduceApp<number> = {
  ...wordCountUncombined,
  reads: 'chunks',
  map(_, contents, emit) {
    for (const [phrase] of contents.matchAll(/[a-z]+ [a-z]+ [a-z]+/gu)) emit(phrase, 1);
  },
};

export default phraseCount;
