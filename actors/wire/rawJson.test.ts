/** Tests that a user's text never stands for a part with known JSON. */
import { expect, it } from 'vitest';
import {
  type DeferredBytes,
  encodeDeferred,
  JsonText,
  LongString,
  rawJson,
  stringifyWithRawJson,
} from './rawJson.js';

it.each(['text', '\u0000raw', '"\u0000raw'])('encodes %j beside a raw part', (text) => {
  const value = [text, rawJson('{"a":1}', ['a'], {}), { [text]: 2 }];
  expect(JSON.parse(stringifyWithRawJson(value))).toEqual([text, { a: 1 }, { [text]: 2 }]);
});

it('a raw part is copied unparsed, and its other fields are parsed on demand', () => {
  const raw = rawJson<{ a: number; b: number }>('{"a":1, "b":2}', ['a', 'b'], { a: 1 });
  expect([stringifyWithRawJson([raw]), raw.a, raw.b]).toEqual(['[{"a":1, "b":2}]', 1, 2]);
});

it('a value without JSON has no text, as with JSON.stringify', () => {
  expect(stringifyWithRawJson(() => {})).toBeUndefined();
});

it.each(['plain', 'Müller 漢字 😀'])(
  'a deferred string with %j has the bytes of its JSON',
  (note) => {
    const part = () => new JsonText([new LongString(JSON.stringify({ note }))]);
    const deferred = encodeDeferred(['é', part(), part()]) as DeferredBytes;
    const expected = new TextEncoder().encode(JSON.stringify(['é', { note }, { note }]));
    expect([deferred.length, deferred.read()]).toEqual([expected.length, expected]);
  },
);
