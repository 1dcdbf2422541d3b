import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import { decodeBase64, encodeBase64 } from '../../../../actors/wire/base64.js';
import { slow } from '../../../../testSupport/sampling.js';
import { unicodeText } from '../../../../testSupport/unicodeText.js';
import {
  copierOf,
  copyJson,
  copyPacked,
  currentEncoding,
  depthMax,
  NotPackable,
  pack,
  setEncoding,
  unpack,
} from './pack.js';
import { withErrors } from './packExtensions.js';
import { snapshotTemplateOf } from './packedState.js';
import {
  withBarePaths,
  withBareTags,
  withBufferPaths,
  withBuffers,
  withoutBareTags,
  withoutBuffers,
} from './tagPaths.js';

function throughJson(value: unknown): unknown {
  return unpack(JSON.parse(JSON.stringify(pack(value, 'context'))), 'context');
}

const values = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(undefined, null, true, Number.NaN, -0, Number.POSITIVE_INFINITY, ''),
    fc.double(),
    unicodeText,
    fc.bigInt(),
    fc.date({ noInvalidDate: false }),
    fc.uint8Array(),
    fc.array(tie('value')),
    fc.array(tie('value')).map((items) => new Set(items)),
    fc.array(fc.tuple(tie('value'), tie('value'))).map((pairs) => new Map(pairs)),
    fc.dictionary(
      fc
        .oneof(fc.string(), fc.constantFrom('$map', '$object', '$x'))
        .filter((name) => name !== '__proto__'),
      tie('value'),
      { noNullPrototype: true },
    ),
  ),
})).value;

describe('packing', () => {
  it('round-trips every supported value', slow, async () => {
    await fc.assert(
      fc.property(values, (value) => {
        expect(throughJson(value)).toStrictEqual(value);
      }),
      { seed: 1, numRuns: 500 },
    );
  });

  it('produces the same text after a round trip', slow, async () => {
    await fc.assert(
      fc.property(values, (value) => {
        const text = JSON.stringify(pack(value, 'context'));
        expect(JSON.stringify(pack(unpack(JSON.parse(text), ''), ''))).toBe(text);
      }),
      { seed: 2, numRuns: 500 },
    );
  });

  it('does not copy plain values', () => {
    const value = { a: [1, { b: 'x' }], c: null };
    expect(pack(value, 'context')).toBe(value);
    expect(unpack(value, 'context')).toBe(value);
  });

  it.each([
    [{ a: { run: () => 1 } }, 'context.a.run: a function'],
    [{ list: [1, Symbol('s')] }, 'context.list[1]: a symbol'],
    [new Map([['k', { e: new Error('x') }]]), 'context.$map[0][1].e: an object of Error'],
    [{ [Symbol('s')]: 1 }, 'context: a symbol key'],
    [{ id: JSON.rawJSON('1') }, 'context.id: JSON.rawJSON cannot be replicated'],
    [{ list: Array(2) }, 'context.list: an array with holes'],
    ['abc'.match(/b/u), 'context: an array with holes or named properties'],
    [JSON.parse('{"__proto__":1}'), 'context: rename'],
    [{ n: 10n ** 10_000n }, 'context.n: a bigint of more than'],
    [new Int16Array(2), 'context: an object of Int16Array'],
  ])('rejects %s with its path', (value, message) => {
    expect(() => pack(value, 'context')).toThrow(NotPackable);
    expect(() => pack(value, 'context')).toThrow(message);
  });

  it('rejects circular and too deeply nested values, in both directions', () => {
    const circular: unknown[] = [];
    circular.push(circular);
    expect(() => pack(circular, 'context')).toThrow(`deeper than ${depthMax}`);
    const nested = (levels: number, wrap: (value: unknown) => unknown) => {
      let value: unknown = 7n;
      for (let level = 0; level < levels; level++) value = wrap(value);
      return value;
    };
    const wrappers = [
      (value: unknown) => [value],
      (value: unknown) => ({ $map: value }),
      (value: unknown) => new Map([[1, value]]),
      (value: unknown) => new Set([value]),
    ];
    for (const wrap of wrappers) {
      const deepest = nested(depthMax, wrap);
      expect(throughJson(deepest)).toStrictEqual(deepest);
      expect(() => pack(nested(depthMax + 1, wrap), 'context')).toThrow(NotPackable);
    }
    expect(() =>
      unpack(
        nested(500, (value) => [value]),
        'event',
      ),
    ).toThrow(NotPackable);
    expect(() =>
      unpack(
        nested(500, (value) => ({ $set: [value] })),
        'event',
      ),
    ).toThrow(NotPackable);
  });
});

describe('unpacking', () => {
  it.each([
    [{ $map: [1] }],
    [{ $map: [[1, 2, 3]] }],
    [{ $set: {} }],
    [{ $date: 'x' }],
    [{ $bytes: 'A' }],
    [{ $bytes: 7 }],
    [{ $bigint: '1x' }],
    [{ $bigint: 7 }],
    [{ $number: '12' }],
    [{ $object: 1 }],
    [{ $function: 'x' }],
    [JSON.parse('{"a":[{"__proto__":1}]}')],
  ])('rejects the malformed %j', (packed) => {
    expect(() => unpack(packed, 'event')).toThrow(NotPackable);
  });
});

describe('base64', () => {
  it('matches Buffer in both directions', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 4_000, size: 'max' }), (bytes) => {
        const text = encodeBase64(bytes);
        expect(text).toBe(Buffer.from(bytes).toString('base64'));
        expect(decodeBase64(text)).toEqual(bytes);
      }),
      { seed: 1, numRuns: 60 },
    );
  });

  it.each(['A', 'AA', 'AAA', '=AAA', 'AA=A', 'A===', 'AA A', 'AA-_'])('rejects %j', (text) => {
    expect(decodeBase64(text)).toBeUndefined();
  });
});

it('the longest bigint and an invalid date are packed as JSON', () => {
  expect(throughJson(10n ** 9_999n)).toBe(10n ** 9_999n);
  expect(pack([new Date(Number.NaN), new Date(1), -0], '')).toEqual([
    { $date: null },
    { $date: 1 },
    { $number: '-0' },
  ]);
});

it('a copy of packed data shares no object with it', () => {
  const packed = { lines: [{ sizes: [1] }], none: null };
  const copy = copyPacked(packed);
  expect(copy).toEqual(packed);
  expect(copy.lines[0]!.sizes).not.toBe(packed.lines[0]!.sizes);
});

it.each([pack, unpack])('a getter that calls %o leaves the extension in force', (inner) => {
  const value = {
    get first() {
      return inner(1, '');
    },
    error: new Error('no'),
  };
  expect(pack(value, '', withErrors)).toMatchObject({ error: { $error: { message: 'no' } } });
});

describe('a command in the form that earlier releases read', () => {
  const bare = (fields: object) => Object.assign(Object.create(null), fields);

  it.each<[string, unknown, unknown]>([
    ['plain data', { a: [null] }, { a: [null] }],
    ['a Buffer in a list', [Buffer.of(1)], [{ $bytes: 'AQ==' }]],
    ['nested bare objects', bare({ a: [bare({ b: null })] }), { a: [{ b: null }] }],
    ['a Buffer in a bare object', bare({ a: Buffer.of(1) }), { a: { $bytes: 'AQ==' } }],
    ['a bare object in a Set', new Set([bare({ a: 1 })]), { $set: [{ a: 1 }] }],
    ['a field like a tag', { $object: { a: 1 } }, { $object: { $object: { a: 1 } } }],
    ['a bare object in such a field', { $x: bare({ a: 1 }) }, { $object: { $x: { a: 1 } } }],
  ])('carries %s', (_, value, readable) => {
    const event = pack(value, '');
    const sent = copyJson(withBufferPaths(withBarePaths({ event })));
    expect([sent.event, withoutBuffers(withoutBareTags(event))]).toEqual([readable, readable]);
    expect(withBareTags(withBuffers(sent)).event).toEqual(event);
  });

  it('ignores a bare path that leads to no plain object', () => {
    const command = {
      n: 1,
      list: [],
      date: { $date: 1 },
      bare: [7, ['n'], ['list'], ['date'], ['x', 'y'], ['__proto__']],
    };
    expect(withBareTags(command)).toEqual(command);
  });

  it('keeps the tag of a bare object with a type, except for the event itself', () => {
    expect(pack(bare({ type: 'a', inner: bare({ type: 'b' }) }), '')).toEqual({
      type: 'a',
      inner: { $object: { type: 'b' } },
    });
  });
});

it.each([{}, { other: 1 }])(
  'a field with the name of the escape tag hides no Buffer, beside %j',
  (rest) => {
    const packed = withoutBuffers(pack({ ...rest, $object: Buffer.of(1) }, 'value'));
    expect(unpack(packed, 'value')).toStrictEqual({ ...rest, $object: Uint8Array.of(1) });
  },
);

it('copying an initial context leaves the encoding of the entry in place', () => {
  const outer = setEncoding({ ...currentEncoding, isBare: () => false });
  onTestFinished(() => void setEncoding(outer));
  copierOf({}, 'context', withErrors);
  expect(JSON.stringify(pack(Object.create(null), ''))).toBe('{}');
});

it('a machine keeps the templates of at most 1,000 state values', () => {
  const template = createMachine({}).resolveState({ value: {} });
  const machine = { resolveState: () => ({ ...template }) } as never;
  const isKept = (value: string) =>
    snapshotTemplateOf(machine, value) === snapshotTemplateOf(machine, value);
  expect(Array.from({ length: 1_001 }, (_, n) => isKept(`${n}`)).indexOf(false)).toBe(1_000);
});
