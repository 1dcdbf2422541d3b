/** Round-trip and streaming tests of the snapshot format. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  decodeInChunks,
  encodedSnapshot,
  head,
  snapshotContent,
} from '../../testSupport/snapshots/writtenSnapshot.js';
import { SnapshotDecoder } from './snapshotDecoder.js';
import { encodeSnapshot, snapshotFormat } from './snapshotFormat.js';

describe('a snapshot', () => {
  it('round-trips, however the stream is chunked', async () => {
    const chunks = fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 6 });
    await fc.assert(
      fc.property(chunks, fc.integer({ min: 1, max: 200 }), (state, chunkBytes) => {
        const { heads, state: restored } = decodeInChunks(
          encodedSnapshot(snapshotContent(...state)),
          chunkBytes,
        );
        expect(heads).toEqual([head]);
        expect(Buffer.concat(state).equals(restored)).toBe(true);
      }),
      { seed: 1, numRuns: 100 },
    );
  });

  it('can be decoded from a buffer that is reused for each chunk', () => {
    const state = new Uint8Array(70_000).map((_, index) => index % 251);
    const bytes = encodedSnapshot(snapshotContent(state));
    const chunks: Uint8Array[] = [];
    const decoder = new SnapshotDecoder({
      head: (decodedHead) => expect(decodedHead).toEqual(head),
      state: (chunk) => chunks.push(new Uint8Array(chunk)),
    });
    const buffer = Buffer.alloc(50);
    for (let index = 0; index < bytes.length; index += buffer.length) {
      const length = buffer.fill(0xff) && Buffer.from(bytes.buffer).copy(buffer, 0, index);
      decoder.push(buffer.subarray(0, length));
    }
    decoder.finish();
    expect(Buffer.concat(chunks).equals(state)).toBe(true);
  });

  it('may have neither sessions nor a state', () => {
    const empty = { ...head, sessions: [], state: [] };
    expect(decodeInChunks(encodedSnapshot(empty))).toMatchObject({
      heads: [{ ...head, sessions: [] }],
      chunks: [],
    });
  });

  it('delivers its head before its state', () => {
    const calls: string[] = [];
    const decoder = new SnapshotDecoder({
      head: () => calls.push('head'),
      state: () => calls.push('state'),
    });
    decoder.push(encodedSnapshot(snapshotContent(new Uint8Array(100_000))));
    expect(calls).toEqual(['head', 'state', 'state']);
  });

  it('encodes identically however the state machine chunks its state', () => {
    const state = Uint8Array.from({ length: 1_000 }, (_, index) => index);
    const cut = [state.subarray(0, 1), state.subarray(1, 1), state.subarray(1)];
    expect(encodedSnapshot(snapshotContent(...cut))).toEqual(
      encodedSnapshot(snapshotContent(state)),
    );
  });

  it('is encoded in frames of at most 64 KiB plus the header', () => {
    const state = new Uint8Array(1_000_000).map((_, index) => index % 251);
    const frames = [...encodeSnapshot(snapshotContent(state))];
    const bound = snapshotFormat.bodyBytesMax + snapshotFormat.frameHeaderBytes;
    expect(Math.max(...frames.map(({ length }) => length))).toBe(bound);
    expect(decodeInChunks(Buffer.concat(frames)).state.equals(state)).toBe(true);
  });

  it('coalesces small chunks', () => {
    const chunks = Array.from({ length: 10_000 }, () => Uint8Array.of(1, 2, 3));
    expect([...encodeSnapshot(snapshotContent(...chunks))].length).toBeLessThan(8);
  });

  it('pulls the state lazily, and closes its iterator when encoding is abandoned', () => {
    let pulledCount = 0;
    let isReleased = false;
    function* state(): Generator<Uint8Array> {
      try {
        for (;;) {
          pulledCount++;
          yield new Uint8Array(snapshotFormat.bodyBytesMax);
        }
      } finally {
        isReleased = true;
      }
    }
    const frames = encodeSnapshot({ ...head, state: state() });
    for (let count = 0; count < 6; count++) frames.next();
    expect(pulledCount).toBe(2);
    frames.return(undefined);
    expect(isReleased).toBe(true);
  });

  it('is encoded into separate buffers, which can be queued for writing', () => {
    const frames = encodeSnapshot(snapshotContent(new Uint8Array(200_000).fill(1)));
    const collected = [...frames];
    expect(decodeInChunks(Buffer.concat(collected)).state.length).toBe(200_000);
    expect(new Set(collected.map(({ buffer }) => buffer)).size).toBe(collected.length);
  });
});
