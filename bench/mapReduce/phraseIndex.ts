/**
 * An inverted index of words and of phrases. The words fill a worker's buffer with values, and then
 * the phrases, which are almost all distinct, fill it with keys.
 */
import type { MapReduceApp } from '../../services/mapReduce/job/app.js';

const phraseIndex: MapReduceApp<string> = {
  reads: 'chunks',
  map(name, contents, emit) {
    for (const [word] of contents.matchAll(/[a-z]+/gu)) emit(word, name);
    for (const [phrase] of contents.matchAll(/[a-z]+ [a-z]+ [a-z]+/gu)) emit(phrase, name);
  },
  streamsValues: true,
  reduce: (_, names) => [...new Set(names)],
};

export default phraseIndex;
