/** Encodings of the two-phase-commit protocol, for JSON and for binary state machines. */
import type { TransactionOrder, TransactionVerdict } from './transactionOrder.js';

/**
 * Embeds the two-phase-commit protocol in a state machine's command and result types. `order`
 * encodes a protocol command and `answer` encodes its response.
 */
export interface TransactionCodec<C, R> {
  order(order: TransactionOrder<C, R>): C;
  /** Decodes a protocol command. Returns undefined for any other command. */
  readOrder(command: C): TransactionOrder<C, R> | undefined;
  answer(verdict: TransactionVerdict<R>): R;
  /** Decodes a protocol response. Returns undefined for any other result. */
  readAnswer(answer: unknown): TransactionVerdict<R> | undefined;
}

interface Marked {
  readonly '@transactions'?: unknown;
}

/** The codec for JSON commands and results. */
export const jsonTransactionCodec: TransactionCodec<unknown, unknown> = {
  order: (order) => ({ '@transactions': order }),
  readOrder: (command) =>
    (command as Marked | null | undefined)?.['@transactions'] as
      | TransactionOrder<unknown, unknown>
      | undefined,
  answer: (verdict) => ({ '@transactions': verdict }),
  readAnswer: (answer) =>
    (answer as Marked | null | undefined)?.['@transactions'] as
      | TransactionVerdict<unknown>
      | undefined,
};

/** The codec for binary commands and results. No other command may start with `commandOpcode`. */
export function bytesTransactionCodec(
  orderCode: number,
  answerCode: number,
): TransactionCodec<Uint8Array, Uint8Array> {
  return {
    order: (order) => encodeWithBytes(orderCode, order),
    readOrder: (command) =>
      command[0] === orderCode
        ? (decodeWithBytes(command) as TransactionOrder<Uint8Array, Uint8Array>)
        : undefined,
    answer: (verdict) => encodeWithBytes(answerCode, verdict),
    readAnswer: (answer) =>
      (answer as Uint8Array)[0] === answerCode
        ? (decodeWithBytes(answer as Uint8Array) as TransactionVerdict<Uint8Array>)
        : undefined,
  };
}

/** Stands in for a byte array in the JSON text: its range in the payload after that text. */
interface Place {
  readonly bytes: readonly [start: number, end: number];
}

const headBytes = 1 + 4;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Layout: opcode, JSON length (u32, big-endian), JSON text, then the value's byte arrays. */
function encodeWithBytes(code: number, value: object): Uint8Array {
  const parts: Uint8Array[] = [];
  let length = 0;
  const json = replaced(value, (one) => {
    if (!(one instanceof Uint8Array)) return undefined;
    parts.push(one);
    length += one.length;
    return { bytes: [length - one.length, length] } satisfies Place;
  });
  const text = encoder.encode(JSON.stringify(json));
  const whole = new Uint8Array(headBytes + text.length + length);
  whole[0] = code;
  new DataView(whole.buffer).setUint32(1, text.length);
  whole.set(text, headBytes);
  let at = headBytes + text.length;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** The inverse of {@link encodeWithBytes}. Copies byte arrays, so the entry is not retained. */
function decodeWithBytes(whole: Uint8Array): unknown {
  const view = new DataView(whole.buffer, whole.byteOffset, whole.length);
  const begin = headBytes + view.getUint32(1);
  const json = JSON.parse(decoder.decode(whole.subarray(headBytes, begin))) as object;
  return replaced(json, ({ bytes }: Partial<Place>) =>
    Array.isArray(bytes) ? whole.slice(begin + bytes[0]!, begin + bytes[1]!) : undefined,
  );
}

/**
 * Deep-copies a JSON value, substituting the objects for which `replace` returns a value. A
 * `JSON.stringify` replacer or `JSON.parse` reviver is about 50 % slower.
 */
function replaced(value: object, replace: (one: object) => object | undefined): object {
  const other = replace(value);
  if (other !== undefined) return other;
  const copy = (Array.isArray(value) ? value.slice() : { ...value }) as Record<string, unknown>;
  for (const key of Object.keys(copy)) {
    const one = copy[key];
    if (typeof one === 'object' && one !== null) copy[key] = replaced(one, replace);
  }
  return copy;
}
