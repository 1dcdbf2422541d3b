import { expect, it } from 'vitest';
import { fnvOfBytes, fnvOfText } from './fnv.js';

it.each([
  ['', 0x811c9dc5],
  ['a', 0xe40c292c],
  ['foobar', 0xbf9cf968],
])('gives the published hash of "%s"', (text, hash) => {
  expect(fnvOfText(text)).toBe(hash);
  expect(fnvOfText(text.slice(1), fnvOfText(text.slice(0, 1)))).toBe(hash);
  expect(fnvOfBytes(new TextEncoder().encode(`(${text})`), 1, text.length + 1)).toBe(hash);
});
