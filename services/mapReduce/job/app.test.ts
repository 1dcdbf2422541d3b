import { describe, expect, it } from 'vitest';
import { linesOf, validateApp } from './app.js';

const validApp = { map: () => {}, reduce: () => 1 };

describe('an app', () => {
  it.each([
    [undefined, 'function named map'],
    [{ ...validApp, reduce: 1 }, 'function named reduce'],
    [{ ...validApp, combine: 1 }, 'combine is not a function'],
    [{ ...validApp, reads: 'words' }, "must be 'contents', 'chunks' or 'lines'"],
    [{ ...validApp, streamsValues: 'yes' }, 'must be true or false'],
  ])('%o is invalid', (candidate, message) => {
    expect(validateApp(candidate)).toContain(message);
  });

  it.each([validApp, { ...validApp, reads: 'contents' }, { ...validApp, reads: 'lines' }])(
    '%o is valid',
    (candidate) => {
      expect(validateApp(candidate)).toBeUndefined();
    },
  );
});

describe('the lines of a text', () => {
  it('exclude line terminators, and the last one needs none', () => {
    expect([...linesOf('one\ntwo\r\n\nth\rree')]).toEqual(['one', 'two', '', 'th\rree']);
    expect([...linesOf('')]).toEqual([]);
    expect([...linesOf('\n')]).toEqual(['']);
  });
});
