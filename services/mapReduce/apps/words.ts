/**
 * Word splitting for the built-in apps. A word is a run of letters and combining marks, normalized
 * to NFC. Scripts without spaces are segmented by Unicode's rules and dictionaries.
 */

/** A letter followed by letters, combining marks, and zero-width joiners or non-joiners. */
const letterRunPattern = /\p{L}[\p{L}\p{M}\u200c\u200d]*/gu;

const asciiWordPattern = /^[a-z]*$/iu;
const unspacedScripts = 'Han|Hiragana|Katakana|Thai|Lao|Khmer|Myanmar'.split('|');
/** Matches the scripts that do not separate words with spaces. */
const unspacedScriptPattern = new RegExp(
  `[${unspacedScripts.map((name) => `\\p{Script=${name}}`).join('')}]`,
  'u',
);

let segmenter: Intl.Segmenter | undefined;

/** Splits a run of letters into words. Most runs are a single word. */
export function splitRun(run: string): readonly string[] {
  if (asciiWordPattern.test(run)) return [run];
  const normalizedRun = run.replace(/[\u200c\u200d]+$/u, '').normalize('NFC');
  if (!unspacedScriptPattern.test(normalizedRun)) return [normalizedRun];
  // Use a fixed locale, so that all workers segment identically.
  segmenter ??= new Intl.Segmenter('en', { granularity: 'word' });
  return Array.from(segmenter.segment(normalizedRun), ({ segment }) => segment);
}

/** Yields each word of a text, with the offset of the run of letters that contains it. */
export function* findWords(
  text: string,
): Generator<{ readonly word: string; readonly at: number }> {
  for (const { 0: run, index: at } of text.matchAll(letterRunPattern)) {
    for (const word of splitRun(run)) yield { word, at };
  }
}
