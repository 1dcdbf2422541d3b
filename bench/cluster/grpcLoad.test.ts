import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import {
  callFrames,
  encodeFrame,
  FrameScanner,
  firstHeaderBlock,
  frameType,
  repeatedHeaderBlock,
  windowUpdate,
} from './grpcLoad.js';

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

interface ScannedFrame {
  type: number;
  flags: number;
  streamId: number;
  payload: number[];
}

function scanChunks(chunks: readonly Uint8Array[]): ScannedFrame[] {
  const scanner = new FrameScanner();
  const frames: ScannedFrame[] = [];
  for (const chunk of chunks) {
    const reusedBuffer = chunk.slice();
    scanner.scan(reusedBuffer, (type, flags, streamId, bytes, start, end) =>
      frames.push({ type, flags, streamId, payload: [...bytes.subarray(start, end)] }),
    );
    reusedBuffer.fill(0xff);
  }
  return frames;
}

describe('an HTTP/2 frame', () => {
  it('has a length of 24 bits, a type, flags and a stream (RFC 9113, section 4.1)', () => {
    const [length, type, flags, stream, payload] = ['000002', '06', '01', '01020304', '0908'];
    expect(hex(encodeFrame(frameType.ping, 1, 0x01020304, Uint8Array.of(9, 8)))).toBe(
      `${length}${type}${flags}${stream}${payload}`,
    );
  });

  it('may open the window of a connection (section 6.9)', () => {
    expect(hex(windowUpdate(2 ** 30))).toBe('00000408000000000040000000');
  });

  it('carries a call as headers followed by a message that ends the stream', () => {
    const call = callFrames(5, Uint8Array.of(0x83), Uint8Array.of(1, 2));
    expect(scanChunks([call])).toEqual([
      { type: frameType.headers, flags: 0x4, streamId: 5, payload: [0x83] },
      { type: frameType.data, flags: 0x1, streamId: 5, payload: [1, 2] },
    ]);
  });
});

describe('the header block of a call', () => {
  it('takes method and scheme from the static table, and indexes the rest (RFC 7541)', () => {
    const block = firstHeaderBlock('/p', 'h');
    const [post, http, path, authority] = ['83', '86', '44022f70', '410168'];
    expect(hex(block.subarray(0, 9))).toBe(`${post}${http}${path}${authority}`);
    expect(new TextDecoder().decode(block.subarray(9))).toBe(
      '\x5f\x10application/grpc\x40\x02te\x08trailers',
    );
  });

  it('is repeated in six bytes, with index 62 for the last of four entries', () => {
    expect(hex(repeatedHeaderBlock())).toBe('8386c1c0bfbe');
  });
});

describe('the frame scanner', () => {
  const stream = new Uint8Array([
    ...encodeFrame(frameType.settings, 0, 0, new Uint8Array(0)),
    ...encodeFrame(
      frameType.data,
      1,
      3,
      Uint8Array.from({ length: 300 }, (_, i) => i),
    ),
    ...encodeFrame(frameType.headers, 5, 7, Uint8Array.of(0xbe)),
  ]);

  it('finds the same frames wherever the stream is split', slow, () => {
    const expected = scanChunks([stream]);
    expect(expected.map(({ type, streamId }) => [type, streamId])).toEqual([
      [frameType.settings, 0],
      [frameType.data, 3],
      [frameType.headers, 7],
    ]);
    for (let cut = 0; cut <= stream.length; cut++) {
      expect(scanChunks([stream.subarray(0, cut), stream.subarray(cut)])).toEqual(expected);
    }
  });

  it('finds them when they arrive byte by byte', () => {
    expect(scanChunks([...stream].map((byte) => Uint8Array.of(byte)))).toEqual(
      scanChunks([stream]),
    );
  });

  it('rejects an oversized frame before its payload arrives', () => {
    expect(() => scanChunks([Uint8Array.of(0xff, 0xff, 0xff, 0, 0, 0, 0, 0, 1)])).toThrow(
      '16777215 bytes',
    );
  });
});
