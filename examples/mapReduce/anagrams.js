/** A MapReduce app that finds anagrams: `raftchart mapreduce run --app anagrams.js`. */

export const anagrams = {
  map(_, contents, emit) {
    for (const word of new Set(contents.match(/[a-z]+/gu))) {
      emit(word.split('').sort().join(''), word);
    }
  },
  reduce(_, words) {
    const distinct = [...new Set(words)].sort((a, b) => a.localeCompare(b));
    // Returning undefined writes no line. Most words have no anagram.
    return distinct.length > 1 ? distinct.join(' ') : undefined;
  },
};

export default anagrams;
