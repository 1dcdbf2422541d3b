import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { BadInput, lineLimits, parseJson, parseJsonLines } from './parseJson.js';
import type { Schema } from './schema.js';

const shape: Schema = {
  type: 'object',
  required: ['name'],
  additionalProperties: false,
  properties: {
    name: { type: 'string' },
    sizes: { type: 'array', items: { type: 'integer', maximum: 7 } },
  },
};
const item: Schema = { type: 'object', required: ['at'], properties: { at: { type: 'number' } } };

describe('a JSON file', () => {
  it('is parsed, or rejected in one line with the location', () => {
    const value = { name: 'x', sizes: [3] };
    expect(parseJson(JSON.stringify(value), shape, 'f.json')).toEqual(value);
    const bad = '{\n  "name": "x",\n  "sizes": [\n    3,\n    9\n  ]\n}';
    expect(() => parseJson(bad, shape, 'f.json')).toThrow(
      new BadInput('f.json, line 5: sizes[1] is 9, and has to be a whole number up to 7'),
    );
    expect(() => parseJson('{"name"\n 1', shape, 'f.json')).toThrow(
      new BadInput('f.json, line 2: invalid JSON: colon expected, found 1'),
    );
    expect(() => parseJson('[]', shape, 'f.json')).toThrow('f.json, line 1: the file is []');
  });

  it('is rejected in one line even if a property name contains newlines', () => {
    const forged = JSON.stringify({ name: 'x', ['\nf, line 9: all is well'.repeat(100)]: 1 });
    expect(() => parseJson(forged, shape, 'f')).toThrow(
      /^f, line 1: \?f, line 9: all is well\P{C}+\.\.\. is unknown; allowed: name, sizes$/u,
    );
  });
});

describe('a file of JSON lines', () => {
  it('is parsed line by line, and may end with empty lines', () => {
    for (const end of ['', '\n', '\r\n\n \n']) {
      const values = parseJsonLines(`{"at":1}\r\n{"at":2}${end}`, item, 'h');
      expect(values).toEqual([{ at: 1 }, { at: 2 }]);
    }
    expect(parseJsonLines(' \n', item, 'h')).toEqual([]);
  });

  const invalidFiles: readonly (readonly [string, string])[] = [
    ['{"at":1}\n{"at":"2"}', 'h, line 2: at is "2", and has to be a number'],
    ['{"at":1}\n4', 'h, line 2: the line is 4, and has to be an object'],
    ['{"at":1}\n{\n', 'h, line 2: invalid JSON: close brace expected, found the end'],
    ['{"at":1}\n \n{"at":2}', 'h, line 2: the line is empty; remove it'],
    [
      `{"at":1}\n${'4'.repeat(lineLimits.length + 1)}`,
      'h, line 2: the line has 1048577 characters, and may have at most 1048576',
    ],
  ];
  for (const [text, message] of invalidFiles) {
    it(`is rejected in one line: ${message}`, () => {
      expect(() => parseJsonLines(text, item, 'h')).toThrow(new BadInput(message));
    });
  }

  it('is accepted up to the line limit, and rejected beyond it', slow, () => {
    const longest = '1\n'.repeat(lineLimits.lines);
    expect(parseJsonLines(longest, {}, 'h')).toHaveLength(lineLimits.lines);
    expect(() => parseJsonLines(`${longest}1`, {}, 'h')).toThrow(
      'h, line 1000001: there may be at most 1000000 lines; split the file',
    );
  });

  it('can be checked by an extra validator', () => {
    const validateEven = (value: unknown) =>
      (value as { at: number }).at % 2 === 0 ? undefined : { path: ['at'], message: 'is odd' };
    expect(parseJsonLines('{"at":2}', item, 'h', validateEven)).toHaveLength(1);
    expect(() => parseJsonLines('{"at":2}\n{"at":3}', item, 'h', validateEven)).toThrow(
      new BadInput('h, line 2: at is odd'),
    );
  });
});
