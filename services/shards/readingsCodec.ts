/**
 * Encodes the validation query of read-only transactions as a state machine query. One query
 * carries many readings, and its result has one boolean for each.
 */
import type { ShardReading } from './shardChanges.js';

export interface ReadingsCodec<Q, A> {
  query(readings: readonly ShardReading[]): Q;
  /** Decodes a validation query. Returns undefined for any other query. */
  readQuery(query: unknown): readonly ShardReading[] | undefined;
  answer(same: readonly boolean[]): A;
  /** Decodes a validation result. Returns undefined for any other, as from earlier releases. */
  readAnswer(answer: unknown): readonly boolean[] | undefined;
}

interface Marked {
  readonly '@readings'?: unknown;
}

/** The codec for JSON queries and results. */
export const jsonReadingsCodec: ReadingsCodec<unknown, unknown> = {
  query: (readings) => ({ '@readings': readings }),
  readQuery: (query) =>
    (query as Marked | null | undefined)?.['@readings'] as readonly ShardReading[] | undefined,
  answer: (same) => ({ '@readings': same }),
  readAnswer: (answer) =>
    (answer as Marked | null | undefined)?.['@readings'] as readonly boolean[] | undefined,
};

/** The binary codec. Both opcodes must be below 128 and unused by the state machine. */
export function bytesReadingsCodec(
  queryCode: number,
  answerCode: number,
): ReadingsCodec<Uint8Array, Uint8Array> {
  return {
    query: (readings) =>
      encode(
        queryCode,
        readings.map(({ index, shards }) => [index, ...shards]),
      ),
    readQuery(query) {
      const readings = decode(queryCode, query as Uint8Array) as
        | [number, ...number[]][]
        | undefined;
      return readings?.map(([index, ...shards]) => ({ index, shards }));
    },
    answer: (same) => Uint8Array.of(answerCode, ...same.map(Number)),
    readAnswer: (answer) => {
      const [code, ...same] = answer as Uint8Array;
      return code === answerCode ? same.map(Boolean) : undefined;
    },
  };
}

function encode(code: number, value: unknown): Uint8Array {
  return new TextEncoder().encode(String.fromCharCode(code) + JSON.stringify(value));
}

function decode(code: number, bytes: Uint8Array): unknown {
  if (bytes[0] !== code) return undefined;
  return JSON.parse(new TextDecoder().decode(bytes.subarray(1)));
}
