/** Load generator for etcd's KV service: pre-encoded gRPC calls, multiplexed on each connection. */

import type { Load, LoadGenerator } from './closedLoop.js';
import { type LoadProtocol, openClosedLoop } from './closedLoop.js';
import { concatenate, putRequest, rangeRequest } from './grpcMessage.js';
import {
  ackFlag,
  callFrames,
  connectionPreface,
  encodeFrame,
  endStreamFlag,
  FrameScanner,
  firstHeaderBlock,
  frameType,
  http2HeaderBytes,
  repeatedHeaderBlock,
  streamIdAt,
  windowUpdate,
} from './http2Frame.js';
import { benchValue, keyName, type OperationKind, RequestBlock, valueBytes } from './workload.js';

/** One kind of call on etcd's KV service. */
export interface GrpcOperation {
  readonly name: string;
  readonly method: 'Put' | 'Range' | 'Txn';
  encode(key: string): Uint8Array;
  /** A shorter response does not contain the requested data. */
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
/** Size of the per-call ring buffers: an upper bound on the span of calls in flight. */
const callsMax = 2 ** 16;
const openingStreamId = 1;
const headerBlockBytes = repeatedHeaderBlock().length;
const dataFrameOffset = http2HeaderBytes + headerBlockBytes;

class GrpcProtocol implements LoadProtocol {
  readonly preface: Uint8Array;
  readonly #operation: GrpcOperation;
  readonly #block: RequestBlock;
  readonly #scanner = new FrameScanner();
  readonly #startMs = new Float64Array(callsMax);
  readonly #hasMessage = new Uint8Array(callsMax);
  #nextStreamId = openingStreamId + 2;
  #receivedBytes = 0;
  #sendWindow = sendWindowBytes;

  constructor(port: number, operation: GrpcOperation, block: RequestBlock) {
    this.#operation = operation;
    this.#block = block;
    // The first call adds its headers to the HPACK dynamic table, which later calls refer to. Its
    // response is ignored.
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
    const { requestBytes } = this.#block;
    const bytes = this.#block.take(count).slice();
    for (let offset = 0; offset < bytes.length; offset += requestBytes) {
      const streamId = this.#nextStreamId;
      this.#nextStreamId += 2;
      storeStreamId(bytes, offset + 5, streamId);
      storeStreamId(bytes, offset + dataFrameOffset + 5, streamId);
      this.#startMs[slotOf(streamId)] = nowMs;
      this.#hasMessage[slotOf(streamId)] = 0;
      this.#sendWindow -= requestBytes - dataFrameOffset - http2HeaderBytes;
    }
    if (this.#sendWindow < 0) throw new Error('more outstanding than the HTTP/2 window admits');
    return { bytes, count: bytes.length / requestBytes };
  }

  receive(chunk: Uint8Array, onResponse: (beganMs: number) => void): Uint8Array | undefined {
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

  /** A failed call has no message. Its status is in compressed headers, which are not decoded. */
  #onStreamEnd(streamId: number, onResponse: (beganMs: number) => void): void {
    if (streamId === openingStreamId) return;
    const slot = slotOf(streamId);
    if (this.#hasMessage[slot] === 0) throw new Error(`etcd rejected a ${this.#operation.name}`);
    onResponse(this.#startMs[slot]!);
  }

  #onControlFrame(
    type: number,
    flags: number,
    streamId: number,
    payload: Uint8Array,
    replies: Uint8Array[],
  ): void {
    if (type === frameType.resetStream || type === frameType.goAway) {
      throw new Error(`etcd ended ${type === frameType.goAway ? 'the connection' : 'a call'}`);
    }
    if (type === frameType.windowUpdate && streamId === 0)
      this.#sendWindow += streamIdAt(payload, 0);
    if ((flags & ackFlag) !== 0) return;
    if (type === frameType.settings) {
      replies.push(encodeFrame(type, ackFlag, 0, new Uint8Array(0)));
    }
    if (type === frameType.ping) replies.push(encodeFrame(type, ackFlag, 0, payload));
  }
}

function slotOf(streamId: number): number {
  return (streamId >> 1) % callsMax;
}

function storeStreamId(bytes: Uint8Array, offset: number, streamId: number): void {
  bytes[offset] = streamId >>> 24;
  bytes[offset + 1] = streamId >>> 16;
  bytes[offset + 2] = streamId >>> 8;
  bytes[offset + 3] = streamId;
}
