/** Encodings of the two-phase-commit protocol, for JSON and for binary state machines. */
import { decoder, encoder } from '../../../../actors/wire/utf8.js';
import type { ParticipantResult, TransactionCommand } from './transactionCommand.js';

/**
 * Embeds the two-phase-commit protocol in a state machine's command and result types. `order`
 * encodes a protocol command and `answer` encodes its response.
 */
export interface TransactionCodec<C, R> {
  order(protocolCommand: TransactionCommand<C, R>): C;
  /** Decodes a protocol command. Returns undefined for any other command. */
  readOrder(command: C): TransactionCommand<C, R> | undefined;
  answer(verdict: ParticipantResult<R>): R;
  /** Decodes a protocol response. Returns undefined for any other result. */
  readAnswer(result: unknown): ParticipantResult<R> | undefined;
}

type Envelope<T> = { readonly '@transactions'?: T } | null | undefined;

export const jsonTransactionCodec: TransactionCodec<unknown, unknown> = {
  order: (protocolCommand) => ({ '@transactions': protocolCommand }),
  readOrder: (command) =>
    (command as Envelope<TransactionCommand<unknown, unknown>>)?.['@transactions'],
  answer: (verdict) => ({ '@transactions': verdict }),
  readAnswer: (result) => (result as Envelope<ParticipantResult<unknown>>)?.['@transactions'],
};

/** The codec for binary commands and results. No other command may start with `commandOpcode`. */
export function bytesTransactionCodec(
  commandOpcode: number,
  responseOpcode: number,
): TransactionCodec<Uint8Array, Uint8Array> {
  return {
    order: (protocolCommand) => encodeWithBytes(commandOpcode, protocolCommand),
    readOrder: (command) =>
      command[0] === commandOpcode
        ? (decodeWithBytes(command) as TransactionCommand<Uint8Array, Uint8Array>)
        : undefined,
    answer: (verdict) => encodeWithBytes(responseOpcode, verdict),
    readAnswer: (result) =>
      (result as Uint8Array)[0] === responseOpcode
        ? (decodeWithBytes(result as Uint8Array) as ParticipantResult<Uint8Array>)
        : undefined,
  };
}

/** A placeholder for a byte array in the JSON text. It locates the bytes, which follow the text. */
interface BytesReference {
  readonly bytes: readonly [start: number, end: number];
}

const headerBytes = 1 + 4;

/** The layout is: opcode, JSON length (u32, big-endian), JSON text, then the byte arrays. */
function encodeWithBytes(opcode: number, value: object): Uint8Array {
  const parts: Uint8Array[] = [];
  let length = 0;
  const json = deepReplace(value, (child) => {
    if (!(child instanceof Uint8Array)) return undefined;
    parts.push(child);
    length += child.length;
    return { bytes: [length - child.length, length] } satisfies BytesReference;
  });
  const text = encoder.encode(JSON.stringify(json));
  const encoded = new Uint8Array(headerBytes + text.length + length);
  encoded[0] = opcode;
  new DataView(encoded.buffer).setUint32(1, text.length);
  encoded.set(text, headerBytes);
  let offset = headerBytes + text.length;
  for (const part of parts) {
    encoded.set(part, offset);
    offset += part.length;
  }
  return encoded;
}

/** The byte arrays are copied, so that they do not keep the whole log entry in memory. */
function decodeWithBytes(encoded: Uint8Array): unknown {
  const view = new DataView(encoded.buffer, encoded.byteOffset, encoded.length);
  const payloadStart = headerBytes + view.getUint32(1);
  const json = JSON.parse(decoder.decode(encoded.subarray(headerBytes, payloadStart))) as object;
  return deepReplace(json, ({ bytes }: Partial<BytesReference>) =>
    Array.isArray(bytes)
      ? encoded.slice(payloadStart + bytes[0]!, payloadStart + bytes[1]!)
      : undefined,
  );
}

/**
 * Deep-copies a JSON value. Wherever `replace` returns an object, the copy has that object instead.
 * A `JSON.stringify` replacer or `JSON.parse` reviver would be about 50 % slower.
 */
function deepReplace(value: object, replace: (child: object) => object | undefined): object {
  const replacement = replace(value);
  if (replacement !== undefined) return replacement;
  const copy = (Array.isArray(value) ? value.slice() : { ...value }) as Record<string, unknown>;
  for (const key of Object.keys(copy)) {
    const child = copy[key];
    if (typeof child === 'object' && child !== null) copy[key] = deepReplace(child, replace);
  }
  return copy;
}
