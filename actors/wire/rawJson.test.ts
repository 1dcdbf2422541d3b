/** Tests that a user's text never stands for a part with known JSON. */
import { expect, it } from 'vitest';
import { rawJson, stringifyWithRawJson } from './rawJson.js';

it.each(['text', '\u0000raw', '"\u0000raw'])('encodes %j beside a raw part', (text) => {
  const value = [text, rawJson('{"a":1}', ['a'], {}), { [text]: 2 }];
  expect(JSON.parse(stringifyWithRawJson(value))).toEqual([text, { a: 1 }, { [text]: 2 }]);
});
