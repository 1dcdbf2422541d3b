import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ByteFeed, type ByteParser } from './incrementalParser.js';

/** A parser that reads the given lengths, in order. */
function* parseLengths(lengths: readonly number[]): ByteParser<number[][]> {
  const reads: number[][] = [];
  for (const length of lengths) reads.push([...(yield length)]);
  return reads;
}

const lengths = fc.array(fc.nat(9), { maxLength: 8 });

describe('ByteFeed', () => {
  it('gives the parser exactly the requested lengths, however the input is chunked', async () => {
    await fc.assert(
      fc.property(lengths, lengths, (readLengths, chunkLengths) => {
        const total = readLengths.reduce((sum, length) => sum + length, 0);
        const bytes = Uint8Array.from({ length: total }, (_, index) => index);
        const feed = new ByteFeed(parseLengths(readLengths));
        let from = 0;
        for (const chunkLength of chunkLengths) {
          feed.push(bytes.subarray(from, from + chunkLength));
          from = Math.min(total, from + chunkLength);
          expect(feed.offset).toBeLessThanOrEqual(from);
        }
        feed.push(bytes.subarray(from));
        expect(feed.result?.map(({ length }) => length)).toEqual(readLengths);
        expect(feed.result?.flat()).toEqual([...bytes]);
        expect(feed.offset).toBe(total);
      }),
      { seed: 1, numRuns: 300 },
    );
  });

  it('has no result until the parser has finished', () => {
    const feed = new ByteFeed(parseLengths([2]));
    feed.push(Uint8Array.of(1));
    expect(feed.result).toBeUndefined();
  });

  it('copies partial reads, since the caller may reuse its chunk', () => {
    const feed = new ByteFeed(parseLengths([3]));
    const chunk = Uint8Array.of(1, 2);
    feed.push(chunk);
    chunk.fill(9);
    feed.push(Uint8Array.of(3));
    expect(feed.result).toEqual([[1, 2, 3]]);
  });

  it('rejects bytes after the end', () => {
    const feed = new ByteFeed(parseLengths([1]));
    expect(() => feed.push(Uint8Array.of(1, 2, 3))).toThrow(/^2 bytes after the end$/);
    expect(() => feed.push(Uint8Array.of(4))).toThrow(RangeError);
  });

  it('propagates errors of the parser from push', () => {
    function* failingParser(): ByteParser<void> {
      yield 1;
      throw new Error('not this');
    }
    expect(() => new ByteFeed(failingParser()).push(Uint8Array.of(1))).toThrow('not this');
  });
});

it('a read that starts with a chunk and fits in it is not copied', () => {
  function* parseBody(): ByteParser<Uint8Array> {
    yield 1;
    return yield 2;
  }
  const [feed, body] = [new ByteFeed(parseBody()), Uint8Array.of(2, 3)];
  feed.push(Uint8Array.of(1));
  feed.push(body);
  expect(feed.result!.buffer).toBe(body.buffer);
});
