import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { unicodeText } from '../../../testSupport/unicodeText.js';
import type { Json, MapReduceApp } from '../job/app.js';
import { hashPartition, PairBuffer, type Runs } from './pairBuffer.js';
import { type KeyValues, valuesOf } from './pairLine.js';

const plain: MapReduceApp = { map: () => {}, reduce: () => undefined };
const counting = { ...plain, combine: (item: number, other: number) => item + other };

/** Runs that were read into arrays while they were valid. */
type ReadRuns = readonly (readonly KeyValues[])[];
const readAll = (runs: Runs): ReadRuns => runs.map((run) => [...run]);

function fillBuffer(
  app: MapReduceApp,
  pairs: readonly (readonly [string, Json])[],
  bytesMax = 1e9,
) {
  const spills: ReadRuns[] = [];
  const spill = (runs: Runs) => spills.push(readAll(runs));
  const buffer = new PairBuffer({ app, parts: 2, bytesMax, spill });
  for (const [key, value] of pairs) buffer.add(key, value);
  return { spills, last: readAll(buffer.take()) };
}

const allValues = (runs: ReadRuns) => runs.flat().flatMap(valuesOf);
const sum = (values: readonly unknown[]) =>
  values.reduce<number>((all, item) => all + Number(item), 0);

const pairs = Array.from({ length: 1_000 }, (_, index) => [`key ${(index * 7) % 300}`, 1] as const);

describe('buffered pairs', () => {
  it('are returned sorted, each in the partition of its key', () => {
    const { last } = fillBuffer(plain, pairs);
    expect(last).toHaveLength(2);
    for (const run of last) {
      const keys = run.map(({ key }) => key);
      expect(keys).toEqual(keys.toSorted());
    }
    const [first, second] = last.map((run) => new Set(run.map(({ key }) => key)));
    expect([...first!].filter((key) => second!.has(key))).toEqual([]);
    expect(allValues(last)).toHaveLength(pairs.length);
  });

  it('are reduced to one per key by a combiner', () => {
    const { last } = fillBuffer(counting, pairs);
    expect(last.flat()).toHaveLength(300);
    expect(sum(allValues(last))).toBe(pairs.length);
  });

  it.each([plain, counting])('are spilled before they exceed the limit', (app) => {
    const { spills, last } = fillBuffer(app, pairs, 4_096);
    expect(spills.length).toBeGreaterThan(3);
    expect(spills.length).toBeLessThan(100);
    for (const runs of [...spills, last]) expect(runs.flat().length).toBeLessThan(80);
    expect(sum([...spills, last].flatMap(allValues))).toBe(pairs.length);
  });

  it('count the size of combined values', () => {
    const joining = { ...plain, combine: (item: string, other: string) => item + other };
    const many = Array.from({ length: 300 }, () => ['one', 'x'.repeat(100)] as const);
    const { spills, last } = fillBuffer(joining, many, 10_000);
    expect(spills.length).toBeGreaterThanOrEqual(2);
    const texts = [...spills, last].flatMap(allValues) as string[];
    expect(texts.join('')).toHaveLength(30_000);
  });

  it('are unaffected by mutation after they were emitted', () => {
    const mutable = { at: 1 };
    const app: MapReduceApp<{ at: number }[]> = {
      ...plain,
      combine: (item, other) => [...item, ...other],
    };
    const buffer = new PairBuffer({ app, parts: 1, bytesMax: 1e6, spill: () => {} });
    for (let index = 0; index < 3; index++) {
      mutable.at = index;
      buffer.add('k', [mutable]);
    }
    expect(allValues(readAll(buffer.take()))).toEqual([[{ at: 0 }, { at: 1 }, { at: 2 }]]);
  });

  it.each([1, 10_000])(
    'survive for any keys and values, with %i bytes of memory',
    slow,
    async (bytesMax) => {
      const item = fc.tuple(unicodeText, fc.jsonValue());
      const app = { ...plain, partition: (key: string) => key.length % 2 };
      await fc.assert(
        fc.property(fc.array(item, { maxLength: 20 }), (generated) => {
          const json = generated as readonly (readonly [string, Json])[];
          const { spills, last } = fillBuffer(app, json, bytesMax);
          const read = [...spills, last].flat(2);
          for (const key of new Set(json.map(([name]) => name))) {
            const expected = json.filter(([name]) => name === key).map(([, value]) => value);
            const values = read.filter((entry) => entry.key === key).flatMap(valuesOf);
            expect(values).toEqual(JSON.parse(JSON.stringify(expected)));
          }
        }),
        { seed: 1, numRuns: 200 },
      );
    },
  );

  it.each([undefined, Number.NaN, () => 1, 1n])('are rejected with the value %s', (value) => {
    const buffer = new PairBuffer({ app: plain, parts: 1, bytesMax: 1, spill: () => {} });
    expect(() => buffer.add('a', value as never)).toThrow('the value of "a" is not JSON');
    expect(() => buffer.add(1 as never, 1)).toThrow('a key must be a string, not number');
  });

  it.each([undefined, Number.NaN])('are rejected if they are combined to %s', (invalidValue) => {
    const app = { ...plain, combine: () => invalidValue };
    const twice = [
      ['a', 1],
      ['a', 2],
    ] as const;
    expect(() => fillBuffer(app, twice)).toThrow('the value of "a" is not JSON');
  });

  it.each([
    ['an instance of Set', new Set([1])],
    ['an instance of Map', { totals: new Map() }],
    ['an instance of Date', [{ at: new Date(0) }]],
    ['an instance of Buffer', Buffer.from('a')],
    ['an instance of RangeError', new RangeError('a')],
    ['Infinity', { min: Number.POSITIVE_INFINITY }],
    ['undefined', [undefined]],
    ['a function', { run() {} }],
    ['a value of JSON.rawJSON', { id: JSON.rawJSON('12345678901234567891') }],
    ['an array with holes or named properties', /(?<first>a)/u.exec('a')],
  ])('are rejected if JSON would alter %s in them', (part, value) => {
    const combining = { ...plain, combine: () => value };
    const message = `the value of "a" is not JSON: ${part}; emit only`;
    expect(() => fillBuffer(plain, [['a', value as never]])).toThrow(message);
    expect(() =>
      fillBuffer(combining, [
        ['a', 1],
        ['a', 2],
      ]),
    ).toThrow(message);
  });

  it('may have an undefined property, or no prototype', () => {
    const value = { none: undefined, groups: /(?<first>a)/u.exec('a')!.groups };
    const { last } = fillBuffer(plain, [['a', value as never]]);
    expect(allValues(last)).toEqual([{ groups: { first: 'a' } }]);
  });

  it('are rejected with a value whose toJSON returns undefined', () => {
    const unserializable = { toJSON: () => undefined } as unknown as Json;
    expect(() => fillBuffer(plain, [['a', unserializable]])).toThrow(
      'the value of "a" is not JSON',
    );
  });

  it('are rejected if the partition is out of range', () => {
    const badApp = { ...plain, partition: () => 2 };
    expect(() => fillBuffer(badApp, [['a', 1]])).toThrow(
      'partition("a", 2) is not an integer from 0 to 1',
    );
  });
});

describe('the partition of a key', () => {
  it('uses FNV-1a', () => {
    // The published 32-bit test vectors.
    const published = { '': 0x811c9dc5, a: 0xe40c292c, foobar: 0xbf9cf968 };
    for (const [key, hash] of Object.entries(published))
      expect(hashPartition(key, 2 ** 32)).toBe(hash);
  });

  it('spreads keys over all partitions', () => {
    const counts = [0, 0, 0, 0, 0];
    for (let index = 0; index < 10_000; index++) counts[hashPartition(`k${index}`, 5)]!++;
    for (const count of counts) expect(count).toBeGreaterThan(1_700);
  });
});
