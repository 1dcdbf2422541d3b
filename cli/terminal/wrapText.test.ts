import { expect, it } from 'vitest';
import { wrapText } from './wrapText.js';

it('breaks between words, and indents the following lines', () => {
  expect(wrapText('- one two three four', '  ', 9)).toEqual(['- one two', '  three', '  four']);
  expect(wrapText('short')).toEqual(['short']);
});

it('does not split a word that is longer than a line', () => {
  expect(wrapText('a 0123456789 b', '', 5)).toEqual(['a', '0123456789', 'b']);
});
