/** An inverted index: for each word and file, the count and a snippet of the first occurrence. */
import type { MapReduceApp } from '../app.js';
import { wordsOf } from './words.js';

/** The number of characters in a snippet on each side of the word. */
const aroundMax = 24;

/** The occurrences of a word in one file. */
interface Place {
  readonly [field: string]: string | number;
  readonly name: string;
  readonly count: number;
  readonly snippet: string;
}

export const invertedIndex: MapReduceApp<Place> = {
  map(name, contents, emit) {
    const places = new Map<string, { count: number; at: number }>();
    for (const { word: written, at } of wordsOf(contents)) {
      const word = written.toLowerCase();
      const place = places.get(word);
      if (place === undefined) places.set(word, { count: 1, at });
      else place.count++;
    }
    for (const [word, { count, at }] of places) {
      const around = contents.slice(Math.max(0, at - aroundMax), at + word.length + aroundMax);
      emit(word, { name, count, snippet: around.replaceAll(/\s+/gu, ' ').trim() });
    }
  },
  reduce(_, values) {
    const files = new Map<string, Place>();
    for (const place of values) {
      const before = files.get(place.name) ?? { ...place, count: 0 };
      files.set(place.name, { ...before, count: before.count + place.count });
    }
    const sorted = [...files.values()].sort((one, other) => other.count - one.count);
    return sorted.map(({ name, count, snippet }) => `${name}:${count} … ${snippet} …`);
  },
};

export default invertedIndex;
