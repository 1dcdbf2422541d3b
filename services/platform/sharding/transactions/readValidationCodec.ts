/**
 * Encodes the validation of read-only transactions as a state machine query. The query lists sets
 * of shards that were read, and the result says for each set whether it is unchanged.
 */
import { decoder, encoder } from '../../../../actors/wire/utf8.js';
import type { ShardReading } from './shardChanges.js';

export interface ReadingsCodec<Q, A> {
  query(readings: readonly ShardReading[]): Q;
  /** Decodes a validation query. Returns undefined for any other query. */
  readQuery(query: unknown): readonly ShardReading[] | undefined;
  answer(unchanged: readonly boolean[]): A;
  /** Decodes a validation result. Returns undefined for other results, e.g. from older releases. */
  readAnswer(result: unknown): readonly boolean[] | undefined;
  /**
   * The codec for reads that also return a log index. Clients that cannot otherwise see log indexes
   * need it to read across groups.
   */
  readonly indexed?: IndexedReadCodec<Q, A> | undefined;
}

export interface IndexedAnswers {
  /** The log index of the state that was read, or 0 if the server does not know it yet. */
  readonly index: number;
  readonly answers: readonly unknown[];
}

/** Encodes the read phase of a read-only transaction as one query for each group. */
export interface IndexedReadCodec<Q, A> {
  query(queries: readonly unknown[]): Q;
  /** Decodes an indexed read. Returns undefined for any other query. */
  readQuery(query: unknown): readonly unknown[] | undefined;
  answer(answers: IndexedAnswers): A;
  /** Decodes the result. Returns undefined for other results, e.g. from older releases. */
  readAnswer(result: unknown): IndexedAnswers | undefined;
}

type Envelope<T> = { readonly '@readings'?: T; readonly '@read'?: T } | null | undefined;

/** A list of values, each wrapped in an object because JSON turns undefined elements into null. */
type WrappedValues = readonly { readonly value?: unknown }[];
const wrap = (values: readonly unknown[]): WrappedValues => values.map((value) => ({ value }));
const unwrap = (values: WrappedValues) => values.map(({ value }) => value);

const jsonIndexedReadCodec: IndexedReadCodec<unknown, unknown> = {
  // Release 0.2.0 decodes this as an empty validation, so old state machines never see the query.
  query: (queries) => ({ '@readings': [], '@read': wrap(queries) }),
  readQuery(query) {
    const queries = (query as Envelope<WrappedValues>)?.['@read'];
    return queries === undefined ? undefined : unwrap(queries);
  },
  answer: ({ index, answers }) => ({ '@read': { index, answers: wrap(answers) } }),
  readAnswer(result) {
    const read = (result as Envelope<IndexedAnswers>)?.['@read'];
    return read && { index: read.index, answers: unwrap(read.answers as WrappedValues) };
  },
};

export const jsonReadingsCodec: ReadingsCodec<unknown, unknown> = {
  query: (readings) => ({ '@readings': readings }),
  readQuery: (query) => (query as Envelope<readonly ShardReading[]>)?.['@readings'],
  answer: (unchanged) => ({ '@readings': unchanged }),
  readAnswer: (result) => (result as Envelope<readonly boolean[]>)?.['@readings'],
  indexed: jsonIndexedReadCodec,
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
  return encoder.encode(String.fromCharCode(opcode) + JSON.stringify(value));
}

function decode(opcode: number, bytes: Uint8Array): unknown {
  if (bytes[0] !== opcode) return undefined;
  return JSON.parse(decoder.decode(bytes.subarray(1)));
}
