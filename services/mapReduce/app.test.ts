import { describe, expect, it } from 'vitest';
import { appFlaw, linesOf } from './app.js';

const whole = { map: () => {}, reduce: () => 1 };

describe('an app', () => {
  it.each([
    [undefined, 'function named map'],
    [{ ...whole, reduce: 1 }, 'function named reduce'],
    [{ ...whole, combine: 1 }, 'combine is not a function'],
    [{ ...whole, reads: 'words' }, "must be 'contents' or 'lines'"],
  ])('%o is invalid', (candidate, flaw) => {
    expect(appFlaw(candidate)).toContain(flaw);
  });

  it.each([whole, { ...whole, reads: 'contents' }, { ...whole, reads: 'lines' }])(
    '%o is valid',
    (candidate) => {
      expect(appFlaw(candidate)).toBeUndefined();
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
