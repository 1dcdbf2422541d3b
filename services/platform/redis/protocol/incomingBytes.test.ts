import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../../testSupport/sampling.js';
import { IncomingBytes } from './incomingBytes.js';

describe('IncomingBytes', () => {
  it('adopts a chunk without copying if the buffer is empty', () => {
    const incoming = new IncomingBytes();
    const chunk = new Uint8Array([1, 2, 3]);
    incoming.push(chunk, 0);
    expect(incoming.bytes).toBe(chunk);
    expect(incoming.push(new Uint8Array([4]), 3)).toBe(3);
    expect(incoming.end).toBe(1);
  });

  it('keeps unread bytes in order, for any chunks and read positions', slow, async () => {
    const steps = fc.array(fc.tuple(fc.uint8Array({ maxLength: 20 }), fc.nat(30)), {
      maxLength: 40,
      size: 'max',
    });
    await fc.assert(
      fc.property(steps, (chunks) => {
        const incoming = new IncomingBytes();
        let expected: number[] = [];
        let offset = 0;
        for (const [chunk, bytesToRead] of chunks) {
          offset -= incoming.push(chunk, offset);
          expected.push(...chunk);
          expect([...incoming.bytes.subarray(offset, incoming.end)]).toEqual(expected);
          const bytesRead = Math.min(bytesToRead, expected.length);
          offset += bytesRead;
          expected = expected.slice(bytesRead);
        }
      }),
      { seed: 1, numRuns: 300 },
    );
  });

  it('allocates at most twice the buffered bytes plus one chunk', slow, () => {
    const incoming = new IncomingBytes();
    for (let n = 0; n < 5000; n++) {
      incoming.push(new Uint8Array(7), 0);
      expect(incoming.bytes.length).toBeLessThanOrEqual(2 * incoming.end + 7);
    }
  });

  it('collects the chunks of a long message until it is complete', () => {
    const incoming = new IncomingBytes();
    incoming.push(new Uint8Array([9, 1, 2]), 0);
    const first = incoming.bytes;
    expect(incoming.push(new Uint8Array([3]), 1, 6)).toBe(0);
    expect(incoming.push(new Uint8Array([4]), 1, 6)).toBe(0);
    expect([incoming.bytes, incoming.end, incoming.receivedEnd]).toEqual([first, 3, 5]);
    expect(incoming.push(new Uint8Array([5, 6]), 1, 6)).toBe(1);
    expect([...incoming.bytes]).toEqual([1, 2, 3, 4, 5, 6]);
    expect([incoming.end, incoming.receivedEnd]).toEqual([6, 6]);
    incoming.push(new Uint8Array([7]), 0, 9);
    incoming.clear();
    expect(incoming.receivedEnd).toBe(0);
  });

  it('releases its buffer when cleared', () => {
    const incoming = new IncomingBytes();
    incoming.push(new Uint8Array(100), 0);
    incoming.clear();
    expect(incoming.bytes.length).toBe(0);
  });
});
