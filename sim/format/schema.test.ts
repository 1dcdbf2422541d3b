import { describe, expect, it } from 'vitest';
import { pathText, type Schema, validate } from './schema.js';

const shape: Schema = {
  type: 'object',
  required: ['name', 'sizes'],
  additionalProperties: false,
  properties: {
    name: { type: 'string' },
    sizes: { type: 'array', minItems: 1, items: { type: 'integer', minimum: 1, maximum: 7 } },
    who: { anyOf: [{ type: 'integer', minimum: 0 }, { enum: ['leader', 'voter'] }] },
    what: {
      oneOf: [
        { type: 'object', properties: { kind: { const: 'crash' } }, additionalProperties: false },
        {
          type: 'object',
          required: ['percent'],
          properties: { kind: { const: 'loss' }, percent: { type: 'number', maximum: 100 } },
        },
      ],
    },
    isQuick: { type: 'boolean' },
    labels: { type: 'object', additionalProperties: { type: 'string' } },
    level: { type: ['integer', 'string', 'null'], minimum: 1 },
    pair: { type: 'array', maxItems: 2 },
  },
};

function errorFor(value: unknown): string | undefined {
  const error = validate(shape, value);
  return error && `${pathText(error.path)} ${error.message}`;
}

const valid = { name: 'x', sizes: [1, 7] };

describe('a value', () => {
  it('is valid if it matches its schema', () => {
    expect(errorFor(valid)).toBeUndefined();
    const complete = { ...valid, who: 'voter', what: { kind: 'loss', percent: 3 }, isQuick: true };
    expect(errorFor({ ...complete, labels: { a: 'b' } })).toBeUndefined();
    expect(errorFor({ ...valid, who: 3, what: { kind: 'crash' } })).toBeUndefined();
    for (const level of [1, 'high', null]) expect(errorFor({ ...valid, level })).toBeUndefined();
    expect(errorFor({ ...valid, pair: [1, {}] })).toBeUndefined();
  });

  const invalidValues: readonly (readonly [unknown, string])[] = [
    [7, ' is 7, and has to be an object'],
    [[], ' is [], and has to be an object'],
    [null, ' is null, and has to be an object'],
    [{ name: 'x' }, 'sizes is missing, and has to be a list of 1 or more'],
    [{ ...valid, name: 4 }, 'name is 4, and has to be a string'],
    [{ ...valid, sizes: [] }, 'sizes is [], and has to be a list of 1 or more'],
    [{ ...valid, sizes: [1, 8] }, 'sizes[1] is 8, and has to be a whole number from 1 up to 7'],
    [{ ...valid, sizes: [1.5] }, 'sizes[0] is 1.5, and has to be a whole number from 1 up to 7'],
    [
      { ...valid, who: -1 },
      'who is -1, and has to be a whole number from 0, or one of leader, voter',
    ],
    [{ ...valid, what: 3 }, 'what is 3, and has to be an object'],
    [{ ...valid, what: {} }, 'what.kind is missing, and has to be one of crash, loss'],
    [{ ...valid, what: { kind: 'lost' } }, 'what.kind is "lost", and has to be one of crash, loss'],
    [{ ...valid, what: { kind: 'crash', server: 1 } }, 'what.server is unknown; allowed: kind'],
    [
      { ...valid, what: { kind: 'loss', percent: 101 } },
      'what.percent is 101, and has to be a number up to 100',
    ],
    [{ ...valid, isQuick: 'yes' }, 'isQuick is "yes", and has to be true or false'],
    [{ ...valid, labels: { a: 1 } }, 'labels.a is 1, and has to be a string'],
    [
      { ...valid, level: 0 },
      'level is 0, and has to be a whole number from 1, or a string, or null',
    ],
    [{ ...valid, pair: [1, 2, 3] }, 'pair is [1,2,3], and has to be a list of 0 to 2'],
    [{ ...valid, name: Number.POSITIVE_INFINITY }, 'name is Infinity, and has to be a string'],
    [{ ...valid, more: 1 }, 'more is unknown; allowed: name, sizes, who, what, isQuick'],
    [
      { ...valid, name: ['x'.repeat(50)] },
      `name is ["${'x'.repeat(35)}..., and has to be a string`,
    ],
  ];
  for (const [value, text] of invalidValues) {
    it(`is rejected: ${text.trim()}`, () => expect(errorFor(value)).toContain(text));
  }

  it('is reported even if it is nested too deeply to print', () => {
    const deep: unknown = JSON.parse(`${'{"1":'.repeat(100_000)}0${'}'.repeat(100_000)}`);
    expect(errorFor({ ...valid, name: deep })).toBe(
      'name is a deeply nested value, and has to be a string',
    );
  });
});
