/** An inverted index: for each word and file, a count and a snippet of the first occurrence. */
import type { MapReduceApp } from '../job/app.js';
import { findWords } from './words.js';

/** The number of characters in a snippet on each side of the word. */
const contextLength = 24;

/** The occurrences of a word in one file. */
interface Posting {
  readonly [field: string]: string | number;
  readonly name: string;
  readonly count: number;
  readonly snippet: string;
}

export const invertedIndex: MapReduceApp<Posting> = {
  reads: 'chunks',
  map(name, contents, emit) {
    const occurrences = new Map<string, { count: number; at: number }>();
    for (const { word: originalWord, at } of findWords(contents)) {
      const word = originalWord.toLowerCase();
      const posting = occurrences.get(word);
      if (posting === undefined) occurrences.set(word, { count: 1, at });
      else posting.count++;
    }
    for (const [word, { count, at }] of occurrences) {
      const snippet = contents.slice(
        Math.max(0, at - contextLength),
        at + word.length + contextLength,
      );
      emit(word, { name, count, snippet: snippet.replaceAll(/\s+/gu, ' ').trim() });
    }
  },
  streamsValues: true,
  reduce(_, values) {
    const files = new Map<string, Posting>();
    for (const posting of values) {
      const total = files.get(posting.name) ?? { ...posting, count: 0 };
      files.set(posting.name, { ...total, count: total.count + posting.count });
    }
    const sorted = [...files.values()].sort((a, b) => b.count - a.count);
    return sorted.map(({ name, count, snippet }) => `${name}:${count} … ${snippet} …`);
  },
};

export default invertedIndex;
