/**
 * Load generator for etcd's KV service. It sends pre-encoded gRPC calls over a subset of HTTP/2
 * (RFC 9113, RFC 7541). Using `node:http2` would take several times as much CPU time, and the
 * generator shares the CPUs with the servers.
 */
import { type Load, type LoadGenerator, type LoadProtocol, openClosedLoop } from './closedLoop.js';
import { concatenate, putRequest, rangeRequest } from './grpcMessage.js';
import { benchValue, keyName, type OperationKind, RequestBlock, valueBytes } from './workload.js';

export const frameType = {
  data: 0,
  headers: 1,
  resetStream: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
} as const;

const endStreamFlag = 0x1;
const ackFlag = 0x1;
const endHeadersFlag = 0x4;

const http2HeaderBytes = 9;
/** The largest frame payload: the default of SETTINGS_MAX_FRAME_SIZE (RFC 9113 §6.5.2). */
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
function connectionPreface(): Uint8Array {
  return concatenate([
    encoder.encode('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
    encodeFrame(frameType.settings, 0, 0, new Uint8Array(0)),
  ]);
}

/** Encodes the headers of a connection's first call. Four of them enter HPACK's dynamic table. */
export function firstHeaderBlock(path: string, authority: string): Uint8Array {
  return concatenate([
    postMethodHeader,
    httpSchemeHeader,
    literalHeader(0x40 | pathIndex, path),
    literalHeader(0x40 | authorityIndex, authority),
    literalHeader(0x40 | contentTypeIndex, 'application/grpc'),
    Uint8Array.of(0x40),
    stringLiteral('te'),
    stringLiteral('trailers'),
  ]);
}

/** Encodes the headers of later calls as references to the HPACK dynamic table (index 62 on). */
export function repeatedHeaderBlock(): Uint8Array {
  const references = Uint8Array.of(0x80 | 65, 0x80 | 64, 0x80 | 63, 0x80 | 62);
  return concatenate([postMethodHeader, httpSchemeHeader, references]);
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

  /** Reports each frame that `chunk` completes. Keeps no view of `chunk`. Throws on oversize. */
  scan(chunk: Uint8Array, onFrame: OnFrame): void {
    const bytes =
      this.#partialFrame.length === 0 ? chunk : concatenate([this.#partialFrame, chunk]);
    let offset = 0;
    while (bytes.length - offset >= http2HeaderBytes) {
      const length = (bytes[offset]! << 16) | (bytes[offset + 1]! << 8) | bytes[offset + 2]!;
      if (length > frameBytesMax) throw new RangeError(`an HTTP/2 frame of ${length} bytes`);
      const start = offset + http2HeaderBytes;
      if (bytes.length < start + length) break;
      const streamId = readUint31(bytes, offset + 5);
      onFrame(bytes[offset + 3]!, bytes[offset + 4]!, streamId, bytes, start, start + length);
      offset = start + length;
    }
    this.#partialFrame = bytes.slice(offset);
  }
}

function readUint31(bytes: Uint8Array, offset: number): number {
  return (
    ((bytes[offset]! & 0x7f) << 24) |
    (bytes[offset + 1]! << 16) |
    (bytes[offset + 2]! << 8) |
    bytes[offset + 3]!
  );
}

// Indexes in HPACK's static table (RFC 7541, appendix A).
const postMethodHeader = Uint8Array.of(0x80 | 3);
const httpSchemeHeader = Uint8Array.of(0x80 | 6);
const authorityIndex = 1;
const pathIndex = 4;
const contentTypeIndex = 31;

function literalHeader(nameIndex: number, value: string): Uint8Array {
  return concatenate([Uint8Array.of(nameIndex), stringLiteral(value)]);
}

/** Encodes a string literal of less than 127 bytes, without Huffman coding. */
function stringLiteral(value: string): Uint8Array {
  const bytes = encoder.encode(value);
  if (bytes.length >= 127) throw new RangeError(`a header line of ${bytes.length} bytes`);
  return concatenate([Uint8Array.of(bytes.length), bytes]);
}

export interface GrpcOperation {
  readonly name: string;
  readonly method: 'Put' | 'Range' | 'Txn';
  encode(key: string): Uint8Array;
  /** Minimum response size. A shorter response cannot contain the requested data. */
  readonly responseBytesMin: number;
}

const operations: Readonly<Record<OperationKind, GrpcOperation>> = {
  set: {
    name: 'set',
    method: 'Put',
    encode: (key) => putRequest(key, benchValue),
    responseBytesMin: 0,
  },
  get: { name: 'get', method: 'Range', encode: rangeRequest, responseBytesMin: valueBytes + 1 },
};

/** Returns a generator that divides the calls among up to `connections` TCP connections. */
export function grpcGenerator(connections: number): LoadGenerator {
  return {
    open: (port, kind, outstanding) =>
      openGrpcLoad(operations[kind], port, connections, outstanding),
  };
}

export function openGrpcLoad(
  operation: GrpcOperation,
  port: number,
  connections: number,
  outstanding: number,
): Promise<Load> {
  const block = new RequestBlock((key) =>
    callFrames(0, repeatedHeaderBlock(), operation.encode(key)),
  );
  const createProtocol = () => new GrpcProtocol(port, operation, block);
  return openClosedLoop(port, connections, outstanding, createProtocol);
}

/** The flow-control window granted to the server. It is replenished when half is used. */
const receiveWindowBytes = 2 ** 30;
/** The initial send window (RFC 9113, section 6.9.2). */
const sendWindowBytes = 65_535;
/**
 * Size of the ring buffers that track calls in flight. It must exceed the distance between the
 * oldest and the newest call in flight.
 */
const callSlotCount = 2 ** 16;
const openingStreamId = 1;
const headerBlockBytes = repeatedHeaderBlock().length;
const dataFrameOffset = http2HeaderBytes + headerBlockBytes;

class GrpcProtocol implements LoadProtocol {
  readonly preface: Uint8Array;
  readonly #operation: GrpcOperation;
  readonly #requestBlock: RequestBlock;
  readonly #scanner = new FrameScanner();
  readonly #startTimesMs = new Float64Array(callSlotCount);
  readonly #hasMessage = new Uint8Array(callSlotCount);
  #nextStreamId = openingStreamId + 2;
  #receivedBytes = 0;
  #sendWindow = sendWindowBytes;

  constructor(port: number, operation: GrpcOperation, block: RequestBlock) {
    this.#operation = operation;
    this.#requestBlock = block;
    // The first call adds its headers to the HPACK dynamic table, so that later calls can refer to
    // them. The response to the first call is ignored.
    const path = `/etcdserverpb.KV/${operation.method}`;
    const headers = firstHeaderBlock(path, `127.0.0.1:${port}`);
    const message = operation.encode(keyName(0));
    this.#sendWindow -= message.length;
    this.preface = concatenate([
      connectionPreface(),
      windowUpdate(receiveWindowBytes),
      callFrames(openingStreamId, headers, message),
    ]);
  }

  encodeRequests(count: number, nowMs: number): { bytes: Uint8Array; count: number } {
    const { requestBytes } = this.#requestBlock;
    const bytes = this.#requestBlock.take(count).slice();
    for (let offset = 0; offset < bytes.length; offset += requestBytes) {
      const streamId = this.#nextStreamId;
      this.#nextStreamId += 2;
      storeStreamId(bytes, offset + 5, streamId);
      storeStreamId(bytes, offset + dataFrameOffset + 5, streamId);
      this.#startTimesMs[slotOf(streamId)] = nowMs;
      this.#hasMessage[slotOf(streamId)] = 0;
      this.#sendWindow -= requestBytes - dataFrameOffset - http2HeaderBytes;
    }
    if (this.#sendWindow < 0) throw new Error('more outstanding than the HTTP/2 window admits');
    return { bytes, count: bytes.length / requestBytes };
  }

  receive(chunk: Uint8Array, onResponse: (startMs: number) => void): Uint8Array | undefined {
    const replies: Uint8Array[] = [];
    this.#scanner.scan(chunk, (type, flags, streamId, bytes, start, end) => {
      if (type === frameType.data) this.#onData(streamId, end - start);
      else if (type === frameType.headers && (flags & endStreamFlag) !== 0)
        this.#onStreamEnd(streamId, onResponse);
      else this.#onControlFrame(type, flags, streamId, bytes.subarray(start, end), replies);
    });
    if (this.#receivedBytes > receiveWindowBytes / 2) {
      replies.push(windowUpdate(this.#receivedBytes));
      this.#receivedBytes = 0;
    }
    return replies.length === 0 ? undefined : concatenate(replies);
  }

  #onData(streamId: number, length: number): void {
    this.#receivedBytes += length;
    if (length >= this.#operation.responseBytesMin) this.#hasMessage[slotOf(streamId)] = 1;
  }

  /**
   * Handles the end of a call. A call counts as failed if it returned no message. The gRPC status
   * cannot be checked, because this client does not decode the compressed headers that contain it.
   */
  #onStreamEnd(streamId: number, onResponse: (startMs: number) => void): void {
    if (streamId === openingStreamId) return;
    const slot = slotOf(streamId);
    if (this.#hasMessage[slot] === 0) throw new Error(`etcd rejected a ${this.#operation.name}`);
    onResponse(this.#startTimesMs[slot]!);
  }

  #onControlFrame(
    type: number,
    flags: number,
    streamId: number,
    payload: Uint8Array,
    replies: Uint8Array[],
  ): void {
    if (type === frameType.goAway) throw new Error('etcd ended the connection');
    // A server may reset a stream with the code 0 after its whole response (RFC 9113 §8.1).
    if (type === frameType.resetStream && readUint31(payload, 0) !== 0)
      throw new Error(`etcd ended a call with the HTTP/2 error ${readUint31(payload, 0)}`);
    if (type === frameType.windowUpdate && streamId === 0)
      this.#sendWindow += readUint31(payload, 0);
    if ((flags & ackFlag) !== 0) return;
    if (type === frameType.settings) {
      replies.push(encodeFrame(type, ackFlag, 0, new Uint8Array(0)));
    }
    if (type === frameType.ping) replies.push(encodeFrame(type, ackFlag, 0, payload));
  }
}

function slotOf(streamId: number): number {
  return (streamId >> 1) % callSlotCount;
}

function storeStreamId(bytes: Uint8Array, offset: number, streamId: number): void {
  bytes[offset] = streamId >>> 24;
  bytes[offset + 1] = streamId >>> 16;
  bytes[offset + 2] = streamId >>> 8;
  bytes[offset + 3] = streamId;
}
