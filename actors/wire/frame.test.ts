import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { ByteWriter } from './bytes.js';
import { beginFrame, endFrame, FrameReader } from './frame.js';
import { WireError } from './wireError.js';

function streamOf(bodies: readonly Uint8Array[]): Uint8Array {
  const writer = new ByteWriter();
  for (const body of bodies) {
    const start = beginFrame(writer);
    writer.bytes(body);
    expect(endFrame(writer, start)).toBe(body.length);
  }
  return writer.finish().slice();
}

function framesOf(reader: FrameReader, chunks: Iterable<Uint8Array>): Uint8Array[] {
  const bodies: Uint8Array[] = [];
  for (const chunk of chunks) reader.push(chunk, (body) => bodies.push(body));
  return bodies;
}

function* chunksOf(stream: Uint8Array, bytes: number): Generator<Uint8Array> {
  for (let offset = 0; offset < stream.length; offset += bytes)
    yield stream.subarray(offset, offset + bytes);
}

describe('FrameReader', () => {
  it('returns the frames of a stream, however it is chunked', async () => {
    const bodies = fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 8 });
    const chunkLengths = fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1, maxLength: 10 });
    await fc.assert(
      fc.property(bodies, chunkLengths, (sent, lengths) => {
        const stream = streamOf(sent);
        const chunks: Uint8Array[] = [];
        for (let offset = 0, i = 0; offset < stream.length; i++) {
          const end = offset + lengths[i % lengths.length]!;
          chunks.push(stream.slice(offset, end));
          offset = end;
        }
        expect(framesOf(new FrameReader(), chunks)).toEqual(sent);
      }),
      { seed: 1, numRuns: 500 },
    );
  });

  it('delivers a view for a frame within one chunk, and a copy otherwise', () => {
    const stream = streamOf([Uint8Array.of(1), Uint8Array.of(2, 3, 4), Uint8Array.of(5)]);
    const chunks = [stream.slice(0, 11), stream.slice(11)];
    const [first, second, third] = framesOf(new FrameReader(), chunks);
    expect(first!.buffer).toBe(chunks[0]!.buffer);
    expect(second).toEqual(Uint8Array.of(2, 3, 4));
    expect(chunks.map(({ buffer }) => buffer)).not.toContain(second!.buffer);
    expect(third!.buffer).toBe(chunks[1]!.buffer);
  });

  it('does not overwrite a frame that it has delivered', () => {
    const reader = new FrameReader();
    const bodies = framesOf(
      reader,
      chunksOf(streamOf([Uint8Array.of(1, 2), Uint8Array.of(3, 4)]), 3),
    );
    expect(bodies).toEqual([Uint8Array.of(1, 2), Uint8Array.of(3, 4)]);
  });

  it('accepts a body of the maximum size and rejects a larger one', () => {
    const reader = new FrameReader(3);
    expect(framesOf(reader, [streamOf([Uint8Array.of(1, 2, 3)])])).toHaveLength(1);
    const tooLong = streamOf([Uint8Array.of(1, 2, 3, 4)]);
    expect(() => framesOf(reader, [tooLong])).toThrow(WireError);
    expect(() => framesOf(new FrameReader(3), chunksOf(tooLong, 1))).toThrow(
      /4 bytes, above the 3/,
    );
    const longestHeader = Uint8Array.of(255, 255, 255, 0);
    expect(() => framesOf(new FrameReader(), [longestHeader])).toThrow(/16777215 bytes/);
  });

  it('applies a new limit from the next frame on, even within one chunk', () => {
    const reader = new FrameReader(2);
    const stream = streamOf([Uint8Array.of(1, 2), Uint8Array.of(1, 2, 3)]);
    let count = 0;
    reader.push(stream, () => {
      count++;
      reader.bodyBytesMax = 3;
    });
    expect(count).toBe(2);
  });

  it('reports the kind of each frame, and rejects an unknown kind', () => {
    const parts: string[] = [];
    const bytes = [0, 1, 2].flatMap((code) => [1, 0, 0, code, 7]);
    new FrameReader().push(Uint8Array.from(bytes), (_, part) => parts.push(part));
    expect(parts).toEqual(['whole', 'fragment', 'lastFragment']);
    const unknownKind = Uint8Array.of(1, 0, 0, 3, 7);
    expect(() => framesOf(new FrameReader(), [unknownKind])).toThrow(/unknown frame kind 3/);
    expect(() => framesOf(new FrameReader(), chunksOf(unknownKind, 1))).toThrow(WireError);
  });

  it('delivers a partial fragment as soon as it arrives', () => {
    const reader = new FrameReader();
    const received: [number[], string][] = [];
    const stream = Uint8Array.of(3, 0, 0, 1, 1, 2, 3, 3, 0, 0, 2, 4, 5, 6, 1, 0, 0, 0, 7);
    for (const chunk of chunksOf(stream, 6))
      reader.push(chunk, (body, part) => received.push([[...body], part]));
    expect(received).toEqual([
      [[1, 2], 'fragment'],
      [[3], 'fragment'],
      [[4], 'fragment'],
      [[5, 6], 'lastFragment'],
      [[7], 'whole'],
    ]);
  });

  it('takes linear time even if bytes arrive one by one', slow, () => {
    // A reader that recopied its buffer for every chunk would move 10^11 bytes here.
    const body = new Uint8Array(250_000).map((_, i) => i);
    const [read] = framesOf(new FrameReader(), chunksOf(streamOf([body]), 1));
    expect(read!.length).toBe(body.length);
    expect(read!.every((byte, i) => byte === body[i])).toBe(true);
  });
});
