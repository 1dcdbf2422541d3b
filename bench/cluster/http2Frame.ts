/**
 * The subset of HTTP/2 that unary gRPC calls need (RFC 9113, RFC 7541). The load generator shares
 * CPUs with the servers, and `node:http2` costs several times as much per call.
 */
import { concatenate } from './grpcMessage.js';

export const frameType = {
  data: 0,
  headers: 1,
  resetStream: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
} as const;

export const endStreamFlag = 0x1;
export const ackFlag = 0x1;
const endHeadersFlag = 0x4;

export const http2HeaderBytes = 9;
/** The default SETTINGS_MAX_FRAME_SIZE (RFC 9113, section 6.5.2), which this client keeps. */
const frameBytesMax = 16_384;
const encoder = new TextEncoder();

/** Encodes a frame: 24-bit length, type, flags, stream id, payload. */
export function encodeFrame(
  type: number,
  flags: number,
  streamId: number,
  payload: Uint8Array,
): Uint8Array {
  const header = new Uint8Array(http2HeaderBytes);
  const view = new DataView(header.buffer);
  view.setUint32(0, (payload.length << 8) | type);
  view.setUint8(4, flags);
  view.setUint32(5, streamId);
  return concatenate([header, payload]);
}

/** Encodes a call: a HEADERS frame, then a DATA frame that half-closes the stream. */
export function callFrames(streamId: number, block: Uint8Array, message: Uint8Array): Uint8Array {
  return concatenate([
    encodeFrame(frameType.headers, endHeadersFlag, streamId, block),
    encodeFrame(frameType.data, endStreamFlag, streamId, message),
  ]);
}

/** Encodes a WINDOW_UPDATE that lets the peer send `bytes` more on the connection. */
export function windowUpdate(bytes: number): Uint8Array {
  const payload = new Uint8Array(4);
  new DataView(payload.buffer).setUint32(0, bytes);
  return encodeFrame(frameType.windowUpdate, 0, 0, payload);
}

/** Encodes the client connection preface, with empty settings. */
export function connectionPreface(): Uint8Array {
  return concatenate([
    encoder.encode('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
    encodeFrame(frameType.settings, 0, 0, new Uint8Array(0)),
  ]);
}

/** Encodes the headers of a connection's first call, adding four to the HPACK dynamic table. */
export function firstHeaderBlock(path: string, authority: string): Uint8Array {
  return concatenate([
    methodPost,
    schemeHttp,
    literalHeader(0x40 | staticPath, path),
    literalHeader(0x40 | staticAuthority, authority),
    literalHeader(0x40 | staticContentType, 'application/grpc'),
    Uint8Array.of(0x40),
    stringLiteral('te'),
    stringLiteral('trailers'),
  ]);
}

/** Encodes the same headers as references to the dynamic table, whose newest entry has index 62. */
export function repeatedHeaderBlock(): Uint8Array {
  const references = Uint8Array.of(0x80 | 65, 0x80 | 64, 0x80 | 63, 0x80 | 62);
  return concatenate([methodPost, schemeHttp, references]);
}

/** Receives a frame whose payload is `bytes[start, end)`. */
export type OnFrame = (
  type: number,
  flags: number,
  streamId: number,
  bytes: Uint8Array,
  start: number,
  end: number,
) => void;

/** Splits a byte stream into frames, and buffers an incomplete frame until the rest arrives. */
export class FrameScanner {
  #partialFrame = new Uint8Array(0);

  /** `chunk` may be overwritten afterwards. Throws if a frame exceeds the maximum size. */
  scan(chunk: Uint8Array, onFrame: OnFrame): void {
    const bytes =
      this.#partialFrame.length === 0 ? chunk : concatenate([this.#partialFrame, chunk]);
    let offset = 0;
    while (bytes.length - offset >= http2HeaderBytes) {
      const length = (bytes[offset]! << 16) | (bytes[offset + 1]! << 8) | bytes[offset + 2]!;
      if (length > frameBytesMax) throw new RangeError(`an HTTP/2 frame of ${length} bytes`);
      const start = offset + http2HeaderBytes;
      if (bytes.length < start + length) break;
      const streamId = streamIdAt(bytes, offset + 5);
      onFrame(bytes[offset + 3]!, bytes[offset + 4]!, streamId, bytes, start, start + length);
      offset = start + length;
    }
    this.#partialFrame = bytes.slice(offset);
  }
}

/** Reads a 31-bit big-endian integer. */
export function streamIdAt(bytes: Uint8Array, offset: number): number {
  return (
    ((bytes[offset]! & 0x7f) << 24) |
    (bytes[offset + 1]! << 16) |
    (bytes[offset + 2]! << 8) |
    bytes[offset + 3]!
  );
}

// Indexes in HPACK's static table (RFC 7541, appendix A).
const methodPost = Uint8Array.of(0x80 | 3);
const schemeHttp = Uint8Array.of(0x80 | 6);
const staticAuthority = 1;
const staticPath = 4;
const staticContentType = 31;

function literalHeader(name: number, value: string): Uint8Array {
  return concatenate([Uint8Array.of(name), stringLiteral(value)]);
}

/** Encodes a string literal of less than 127 bytes, without Huffman coding. */
function stringLiteral(value: string): Uint8Array {
  const bytes = encoder.encode(value);
  if (bytes.length >= 127) throw new RangeError(`a header line of ${bytes.length} bytes`);
  return concatenate([Uint8Array.of(bytes.length), bytes]);
}
