/** Tests the session table's binary format, with arbitrary chunking and malformed input. */
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { ByteWriter } from '../wire/bytes.js';
import { ByteFeed } from '../wire/incrementalParser.js';
import { type SessionSnapshot, sessionLimits } from './sessions.js';
import { decodeSessions, encodeSessions } from './sessionsFormat.js';

const large = new Uint8Array(66_000).fill(7);

function session(id: number, results: SessionSnapshot['answers'] = new Map()): SessionSnapshot {
  return { id, touchedMs: 1_700_000_000_000, firstUnacknowledged: 5, answers: results };
}

const frozen: readonly SessionSnapshot[] = [
  session(12),
  session(
    3,
    new Map([
      [9, { index: 40, threw: true, bytes: new TextEncoder().encode('no') }],
      [5, { index: 41, threw: false, bytes: large }],
      [6, { index: 42, threw: false, bytes: new Uint8Array(0) }],
    ]),
  ),
];

/** Returns the bytes that `write` produces. */
function toBytes(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter();
  write(writer);
  return writer.finish();
}

function writeSession(writer: ByteWriter, id: number, results: number): void {
  for (const value of [id, 0, 1]) writer.u53(value);
  writer.u32(results);
}

function writeResult(writer: ByteWriter, sequence: number, threw: number, length: number): void {
  writer.u53(sequence);
  writer.u53(1);
  writer.u8(threw);
  writer.u32(length);
}

function read(snapshot: Uint8Array, chunkBytes = snapshot.length): SessionSnapshot[] | undefined {
  const feed = new ByteFeed(decodeSessions());
  for (let offset = 0; offset < snapshot.length; offset += chunkBytes)
    feed.push(snapshot.subarray(offset, offset + chunkBytes));
  return feed.result;
}

function concat(slices: Iterable<Uint8Array>): Uint8Array {
  return toBytes((writer) => {
    for (const slice of slices) writer.bytes(slice);
  });
}

describe('encoded sessions', () => {
  it('round-trip with any chunk size', () => {
    const snapshot = concat(encodeSessions(frozen));
    expect(read(snapshot)).toEqual(frozen);
    for (const chunkBytes of [1, 7, 4_096]) {
      const reencoded = concat(encodeSessions(read(snapshot, chunkBytes)!));
      expect(Buffer.compare(reencoded, snapshot)).toBe(0);
    }
  });

  it('keep the order of sessions and results', () => {
    const [first, second] = read(concat(encodeSessions(frozen)))!;
    expect([first!.id, second!.id]).toEqual([12, 3]);
    expect([...second!.answers.keys()]).toEqual([9, 5, 6]);
  });

  it('come in slices of about 64 KiB, with a larger result as its own slice', () => {
    const result = { index: 1, threw: false, bytes: new Uint8Array(1_000) };
    const results = new Map(Array.from({ length: 256 }, (_, offset) => [5 + offset, result]));
    const slices = [...encodeSessions([session(1, results), session(2, results)])];
    expect(slices.length).toBeGreaterThan(5);
    for (const { length } of slices) expect(length).toBeLessThan(64 * 1024 + 2_000);
    expect([...encodeSessions(frozen)].some((slice) => slice === large)).toBe(true);
  });

  it('are produced lazily', () => {
    let accesses = 0;
    const counting = new Proxy(frozen, {
      get: (target, key) => (accesses++, Reflect.get(target, key)),
    });
    const slices = encodeSessions(counting);
    expect(accesses).toBe(0);
    expect([...slices].length).toBeGreaterThan(1);
  });

  it('yield nothing if truncated, and throw on trailing bytes', () => {
    const snapshot = concat(encodeSessions(frozen));
    expect(read(snapshot.subarray(0, -1))).toBeUndefined();
    expect(() => read(concat([snapshot, Uint8Array.of(0)]))).toThrow('1 bytes after the end');
  });

  it('decode results into their own buffers', () => {
    const snapshot = concat(encodeSessions(frozen));
    const sessions = read(snapshot)!;
    const before = Buffer.from(snapshot);
    snapshot.fill(0);
    expect(Buffer.compare(concat(encodeSessions(sessions)), before)).toBe(0);
  });
});

describe('malformed sessions', () => {
  const { sessionsMax, requestsInFlightMax, answerBytesMax } = sessionLimits;
  const malformed: Readonly<Record<string, (writer: ByteWriter) => void>> = {
    [`${sessionsMax + 1} sessions exceed the limit of ${sessionsMax}`](writer) {
      writer.u32(sessionsMax + 1);
    },
    [`${requestsInFlightMax + 1} results in a session`](writer) {
      writer.u32(1);
      writeSession(writer, 1, requestsInFlightMax + 1);
    },
    [`bytes of results exceed the limit of ${answerBytesMax}`](writer) {
      writer.u32(1);
      writeSession(writer, 1, 1);
      writeResult(writer, 1, 0, answerBytesMax);
    },
    'invalid threw flag 2': (writer) => {
      writer.u32(1);
      writeSession(writer, 1, 1);
      writeResult(writer, 1, 2, 0);
    },
    'duplicate session 1': (writer) => {
      writer.u32(2);
      writeSession(writer, 1, 0);
      writeSession(writer, 1, 0);
    },
    'session 1 has a duplicate or out-of-range sequence 0': (writer) => {
      writer.u32(1);
      writeSession(writer, 1, 1);
      writeResult(writer, 0, 0, 0);
    },
    [`session 1 has a duplicate or out-of-range sequence ${requestsInFlightMax + 1}`](writer) {
      writer.u32(1);
      writeSession(writer, 1, 1);
      writeResult(writer, requestsInFlightMax + 1, 0, 0);
    },
    'session 1 has a duplicate or out-of-range sequence 1': (writer) => {
      writer.u32(1);
      writeSession(writer, 1, 2);
      writeResult(writer, 1, 0, 0);
      writeResult(writer, 1, 0, 0);
    },
  };

  it.each(Object.entries(malformed))('are rejected: %s', (message, write) => {
    expect(() => read(toBytes(write))).toThrow(RangeError);
    expect(() => read(toBytes(write))).toThrow(message);
  });

  it('are rejected if the results exceed the limit only in total', slow, () => {
    const largeLength = answerBytesMax - 128 - 100;
    const feed = new ByteFeed(decodeSessions());
    const push = (write: (writer: ByteWriter) => void) => feed.push(toBytes(write));
    push((writer) => {
      writer.u32(1);
      writeSession(writer, 1, 2);
      writeResult(writer, 1, 0, largeLength);
    });
    feed.push(new Uint8Array(largeLength));
    expect(() => push((writer) => writeResult(writer, 2, 0, 0))).toThrow('exceed the limit of 100');
  });
});

it('divides many sessions without results into slices', slow, () => {
  const sessions = Array.from({ length: 4_000 }, (_, n) => session(n + 1));
  const slices = [...encodeSessions(sessions)];
  const expected = toBytes((writer) => {
    writer.u32(sessions.length);
    for (const one of sessions) writer.bytes([...encodeSessions([one])][0]!.subarray(4));
  });
  expect(slices).toHaveLength(2);
  expect(Buffer.concat(slices).equals(expected)).toBe(true);
});
