/** The indexer app: for each word, lists how many files contain it, and their names. */
import type { MapReduceApp } from '../job/app.js';
import { findWords } from './words.js';

export const indexer: MapReduceApp<string> = {
  reads: 'chunks',
  map(name, contents, emit) {
    const words = new Set<string>();
    for (const { word } of findWords(contents)) words.add(word);
    for (const word of words) emit(word, name);
  },
  streamsValues: true,
  reduce(_, values) {
    const names = new Set(values);
    return `${names.size} ${[...names].sort().join(',')}`;
  },
};

export default indexer;
