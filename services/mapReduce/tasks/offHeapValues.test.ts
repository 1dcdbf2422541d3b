import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { unicodeText } from '../../../testSupport/unicodeText.js';
import { ValueChains } from './offHeapValues.js';

/** Keys and values in insertion order. */
type Pairs = readonly (readonly [key: string, value: fc.JsonValue])[];

function appendAll(chains: ValueChains, pairs: Pairs): Map<string, number> {
  const heads = new Map<string, number>();
  for (const [key, value] of pairs) {
    heads.set(key, chains.append(heads.get(key), JSON.stringify(value)));
  }
  return heads;
}

const textsOf = (chains: ValueChains, chain: number) => [...chains.jsonBatches(chain)];
const parsed = (texts: readonly string[]): unknown[] =>
  texts.flatMap((text) => JSON.parse(`[${text}]`) as unknown[]);

function assertRoundTrip(chains: ValueChains, pairs: Pairs): void {
  const heads = appendAll(chains, pairs);
  for (const [key, chain] of heads) {
    const expected = pairs.filter(([pairKey]) => pairKey === key).map(([, value]) => value);
    expect(parsed(textsOf(chains, chain))).toEqual(JSON.parse(JSON.stringify(expected)));
  }
}

describe('chains of values', () => {
  it('return all appended values in order', async () => {
    const text = fc.tuple(unicodeText, fc.nat(70)).map(([one, n]) => one.repeat(n));
    const pair = fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.oneof(fc.jsonValue(), text));
    const chains = new ValueChains();
    await fc.assert(
      fc.property(fc.array(pair, { maxLength: 30 }), (pairs) => {
        chains.clear();
        assertRoundTrip(chains, pairs);
      }),
      { seed: 1, numRuns: 100 },
    );
  });

  it.each(['x', 'ä', '漢', '😀', '\ud800'])(
    'hold values longer than a chunk, made of %j',
    slow,
    (unit) => {
      const lengths = [1, 262_130, 5, 300_000, 0];
      assertRoundTrip(
        new ValueChains(),
        lengths.map((length, index) => [`k${index % 2}`, unit.repeat(length)]),
      );
    },
  );

  it('yield batches of about 32 KiB', slow, () => {
    const chains = new ValueChains();
    const count = 100_000;
    const chain = appendAll(
      chains,
      Array.from({ length: count }, (_, value) => ['k', value]),
    ).get('k')!;
    const texts = textsOf(chains, chain);
    expect(texts.length).toBeGreaterThan(10);
    for (const text of texts) expect(text.length).toBeLessThan(33_000);
    expect(parsed(texts)).toEqual(Array.from({ length: count }, (_, value) => value));
  });

  it('report their size, which is little more than their text', () => {
    const chains = new ValueChains();
    const value = 'x'.repeat(1_000);
    appendAll(
      chains,
      Array.from({ length: 1_000 }, (_, index) => [`k${index % 50}`, value]),
    );
    expect(chains.bytes).toBeGreaterThan(1_002_000);
    expect(chains.bytes).toBeLessThan(1_050_000);
    chains.clear();
    expect(chains.bytes).toBe(0);
  });

  it('can be read concurrently', () => {
    const chains = new ValueChains();
    const pairs: Pairs = Array.from({ length: 20_000 }, (_, index) => [`k${index % 2}`, index]);
    const [one, other] = [...appendAll(chains, pairs).values()].map((chain) =>
      chains.jsonBatches(chain),
    );
    const texts: string[] = [];
    for (const text of one!) texts.push(text, other!.next().value ?? '');
    const odd = texts.filter((_, index) => index % 2 === 1);
    expect(parsed(odd)).toEqual(pairs.filter(([key]) => key === 'k1').map(([, value]) => value));
  });
});
