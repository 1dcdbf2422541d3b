import { describe, expect, it } from 'vitest';
import { findWords } from './words.js';

const wordsIn = (text: string) => [...findWords(text)].map(({ word }) => word);

describe('the words of a text', () => {
  it.each([
    ['letters only', "Don't panic, 42 towels_", ['Don', 't', 'panic', 'towels']],
    ['with the vowels of Devanagari', 'हिन्दी में', ['हिन्दी', 'में']],
    ['with the points of Hebrew and Arabic', 'שָׁלוֹם مُحَمَّد', ['שָׁלוֹם', 'مُحَمَّد']],
    ['with the zero-width non-joiner of Persian', 'می‌خواهم', ['می‌خواهم']],
    ['segmented in a script without spaces: Thai', 'สวัสดีชาวโลก', ['สวัสดี', 'ชาว', 'โลก']],
    ['segmented in a script without spaces: Japanese', '漢字とかな', ['漢字', 'と', 'かな']],
    ['equal in composed and decomposed form', 'cafe\u0301 caf\u00e9', ['caf\u00e9', 'caf\u00e9']],
  ])('are %s', (_, text, words) => {
    expect(wordsIn(text)).toEqual(words);
  });
});
