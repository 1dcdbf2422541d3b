/**
 * Encodes the validation of read-only transactions as a state machine query. The query lists sets
 * of shards that were read, and the result says for each set whether it is unchanged.
 */
import type { ShardReading } from './shardChanges.js';

export interface ReadingsCodec<Q, A> {
  query(readings: readonly ShardReading[]): Q;
  /** Decodes a validation query. Returns undefined for any other query. */
  readQuery(query: unknown): readonly ShardReading[] | undefined;
  answer(unchanged: readonly boolean[]): A;
  /** Decodes a validation result. Returns undefined for other results, e.g. from older releases. */
  readAnswer(result: unknown): readonly boolean[] | undefined;
}

interface ReadingsEnvelope {
  readonly '@readings'?: unknown;
}

export const jsonReadingsCodec: ReadingsCodec<unknown, unknown> = {
  query: (readings) => ({ '@readings': readings }),
  readQuery: (query) =>
    (query as ReadingsEnvelope | null | undefined)?.['@readings'] as
      | readonly ShardReading[]
      | undefined,
  answer: (unchanged) => ({ '@readings': unchanged }),
  readAnswer: (result) =>
    (result as ReadingsEnvelope | null | undefined)?.['@readings'] as
      | readonly boolean[]
      | undefined,
};

/** The binary codec. Both opcodes must be below 128 and unused by the state machine. */
export function bytesReadingsCodec(
  queryOpcode: number,
  resultOpcode: number,
): ReadingsCodec<Uint8Array, Uint8Array> {
  return {
    query: (readings) =>
      encode(
        queryOpcode,
        readings.map(({ index, shards }) => [index, ...shards]),
      ),
    readQuery(query) {
      const readings = decode(queryOpcode, query as Uint8Array) as
        | [number, ...number[]][]
        | undefined;
      return readings?.map(([index, ...shards]) => ({ index, shards }));
    },
    answer: (unchanged) => Uint8Array.from([resultOpcode, ...unchanged.map(Number)]),
    readAnswer: (result) => {
      const [opcode, ...unchanged] = result as Uint8Array;
      return opcode === resultOpcode ? unchanged.map(Boolean) : undefined;
    },
  };
}

function encode(opcode: number, value: unknown): Uint8Array {
  return new TextEncoder().encode(String.fromCharCode(opcode) + JSON.stringify(value));
}

function decode(opcode: number, bytes: Uint8Array): unknown {
  if (bytes[0] !== opcode) return undefined;
  return JSON.parse(new TextDecoder().decode(bytes.subarray(1)));
}
