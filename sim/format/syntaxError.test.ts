import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { findSyntaxError } from './syntaxError.js';

describe('a JSON syntax error', () => {
  const invalidTexts: readonly (readonly [string, number, string])[] = [
    ['', 1, 'expected a value, found the end'],
    ['{"a": 1,\n\n}', 3, 'expected a name in quotes, found }'],
    ['[1,\n2,]', 2, 'expected a value, found ]'],
    ['[1\n2]', 2, 'expected a comma or the end of the list or object, found 2'],
    ['{"a"\n= 1}', 2, 'expected a colon, found ='],
    ["{\n'a': 1}", 2, "expected a name in quotes or }, found 'a'"],
    ['{"a": [1, {"b": 2}\n}', 2, 'end of the list or object, found }'],
    ['{"a": 1}\n{', 2, 'expected the end, found {'],
    ['[\n01]', 2, 'expected a value or ], found 01'],
    ['[true,\nTrue]', 2, 'expected a value, found True'],
    ['[\n"a\nb"]', 2, 'found an unterminated string or an invalid escape'],
    ['["\\x"]', 1, 'found an unterminated string or an invalid escape'],
    ['\n // a comment', 2, 'expected a value, found //'],
    ['[1,\n\u00a02]', 2, 'expected a value, found \u00a0'],
  ];
  for (const [text, line, message] of invalidTexts) {
    it(`is located and described: ${JSON.stringify(text)}`, () => {
      expect(() => JSON.parse(text) as unknown).toThrow(SyntaxError);
      expect(findSyntaxError(text)).toMatchObject({ line });
      expect(findSyntaxError(text).message).toContain(message);
    });
  }

  it('is reported on the line that was corrupted', () => {
    const property = fc.property(fc.jsonValue({ maxDepth: 4 }), fc.nat(), (value, position) => {
      const lines = JSON.stringify([value, value], undefined, 1).split('\n');
      const corrupted = position % lines.length;
      lines[corrupted] = `# ${lines[corrupted]}`;
      expect(findSyntaxError(lines.join('\n'))).toMatchObject({ line: corrupted + 1 });
    });
    fc.assert(property, { seed: 1, numRuns: 300 });
  });

  it('is found in every text that JSON.parse rejects', slow, () => {
    const tokens = fc.constantFrom(...'{}[],:"\\01.eE+-tfn \n'.split(''), 'true', 'null', '"a"');
    const texts = fc.array(tokens, { maxLength: 12 }).map((parts) => parts.join(''));
    const property = fc.property(texts, (text) => {
      let isJson = true;
      try {
        JSON.parse(text);
      } catch {
        isJson = false;
      }
      if (!isJson)
        expect(findSyntaxError(text).message).not.toContain('expected the end, found the end');
    });
    fc.assert(property, { seed: 1, numRuns: 3_000 });
  });
});
