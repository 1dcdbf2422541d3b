/** Encodes the few etcd KV requests that the benchmarks send, as protobuf in gRPC framing. */

const encoder = new TextEncoder();
/** Protobuf wire type 2: a length followed by that many bytes. */
const lengthDelimitedType = 2;

/** Encodes an etcd PutRequest, in which field 1 is the key and field 2 is the value. */
export function putRequest(key: string, value: string): Uint8Array {
  return grpcMessage(putFields(key, value));
}

/** Encodes an etcd TxnRequest that writes all `keys`. Its field 2 repeats once for each write. */
export function putAllRequest(keys: readonly string[], value: string): Uint8Array {
  const puts = keys.map((key) => messageField(2, messageField(2, putFields(key, value))));
  return grpcMessage(concatenate(puts));
}

/** Encodes an etcd RangeRequest for the keys in [key, end). */
export function rangeToRequest(key: string, end: string): Uint8Array {
  return grpcMessage(concatenate([bytesField(1, key), bytesField(2, end)]));
}

/** Encodes an etcd RangeRequest for one key. The read is linearizable, which is etcd's default. */
export function rangeRequest(key: string): Uint8Array {
  return grpcMessage(bytesField(1, key));
}

/** Encodes an unsigned integer below 2^31, seven bits per byte, least significant first. */
export function varint(value: number): Uint8Array {
  const bytes: number[] = [];
  let rest = value;
  for (; rest > 127; rest >>>= 7) bytes.push((rest & 127) | 128);
  bytes.push(rest);
  return Uint8Array.from(bytes);
}

export function concatenate(parts: readonly Uint8Array[]): Uint8Array {
  const result = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    result.set(part, offset);
    offset += part.length;
  }
  return result;
}

function putFields(key: string, value: string): Uint8Array {
  return concatenate([bytesField(1, key), bytesField(2, value)]);
}

function bytesField(fieldNumber: number, text: string): Uint8Array {
  return messageField(fieldNumber, encoder.encode(text));
}

function messageField(fieldNumber: number, bytes: Uint8Array): Uint8Array {
  return concatenate([
    varint((fieldNumber << 3) | lengthDelimitedType),
    varint(bytes.length),
    bytes,
  ]);
}

/** Adds gRPC's five-byte prefix: the compression flag (0) and the big-endian length. */
function grpcMessage(message: Uint8Array): Uint8Array {
  const prefix = new Uint8Array(5);
  new DataView(prefix.buffer).setUint32(1, message.length);
  return concatenate([prefix, message]);
}
