import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { findSyntaxError, lineOfPath } from './jsonLocation.js';

describe('the line of a value', () => {
  it('is where the value or its deepest ancestor begins', () => {
    const text = '{\n "a": [1, {"b \\" ]": "}"},\n  "x,"],\n "c": {"d":\r\n -2.5e3}\n}';
    expect(lineOfPath(text, ['a', 1, 'b " ]'])).toBe(2);
    expect(lineOfPath(text, ['a', 2])).toBe(3);
    expect(lineOfPath(text, ['c', 'd'])).toBe(5);
    expect(lineOfPath(text, ['c', 'missing'])).toBe(4);
    expect(lineOfPath(text, ['a', 9])).toBe(2);
  });

  it('is found in front of a value that is nested too deeply for the parser', slow, () => {
    expect(lineOfPath(`{\n"a": ${'['.repeat(50_000)}${']'.repeat(50_000)}}`, ['a'])).toBe(2);
  });
});

describe('a syntax error', () => {
  it.each([
    ['', 1, 'value expected, found the end'],
    ['{"a": 1,\n\n}', 3, 'property name expected, found }'],
    ['[1,\n2,]', 2, 'value expected, found ]'],
    ['[1\n2]', 2, 'comma expected, found 2'],
    ["{\n'a': 1}", 2, "invalid symbol, found 'a'"],
    ['{"a": 1}\n{', 2, 'end of file expected, found {'],
    ['[true,\nTrue]', 2, 'invalid symbol, found True'],
    ['[\n"a\nb"]', 2, 'unexpected end of string, found "a'],
    ['\n // a comment', 2, 'invalid comment token, found // a comment'],
    ['[1,\n\u00a02]', 2, 'invalid symbol, found \u00a02'],
  ])('is located and described in %j', (text, line, message) => {
    expect(() => JSON.parse(text) as unknown).toThrow(SyntaxError);
    expect(findSyntaxError(text)).toEqual({ line, message: `invalid JSON: ${message}` });
  });

  it('in a text that is nested too deeply says so', () => {
    expect(findSyntaxError('['.repeat(50_000)).message).toContain('nested too deeply');
  });

  it('is found in every text that JSON.parse rejects', slow, async () => {
    const tokens = fc.constantFrom(
      ...'{}[],:"\\01.eE+-tfn \n\t\v'.split(''),
      'true',
      'null',
      '"a"',
    );
    const texts = fc.array(tokens, { maxLength: 12 }).map((parts) => parts.join(''));
    const property = fc.property(texts, (text) => {
      try {
        JSON.parse(text);
      } catch {
        expect(findSyntaxError(text).message).toContain(', found ');
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 3_000 });
  });
});
