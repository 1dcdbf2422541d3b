/**
 * Binary format of the session table. Servers that applied the same entries write the same bytes.
 *
 * | field                                                       | length        |
 * | ----------------------------------------------------------- | ------------- |
 * | number of sessions                                          | u32           |
 * | _per session, least recently used first:_                   |               |
 * | id, touchedMs, firstUnacknowledged                          | u53 each      |
 * | number of results                                           | u32           |
 * | _per result, in the order of application:_                  |               |
 * | sequence, index of its entry                                | u53, u53      |
 * | threw: 1 or 0                                               | u8            |
 * | length of bytes                                             | u32           |
 * | bytes                                                       | variable      |
 */

import { ByteReader, ByteWriter } from '../wire/bytes.js';
import type { ByteParser } from '../wire/incrementalParser.js';
import {
  type CachedResult,
  resultOverheadBytes,
  type SessionLimits,
  type SessionSnapshot,
  sessionLimits,
} from './sessions.js';

/** Target size of each output chunk. A larger cached result gets a chunk of its own. */
const sliceBytes = 64 * 1024;
const sessionHeaderBytes = 3 * 8 + 4;
const resultHeaderBytes = 2 * 8 + 1 + 4;

/** Lazily encodes a snapshot of the session table. Callers must not modify the chunks. */
export function encodeSessions(sessions: readonly SessionSnapshot[]): Iterable<Uint8Array> {
  return { [Symbol.iterator]: () => encodeSlices(sessions) };
}

function* encodeSlices(sessions: readonly SessionSnapshot[]): Generator<Uint8Array> {
  const writer = new ByteWriter(sliceBytes);
  writer.u32(sessions.length);
  for (const session of sessions) {
    writer.u53(session.id);
    writer.u53(session.touchedMs);
    writer.u53(session.firstUnacknowledged);
    writer.u32(session.answers.size);
    for (const [sequence, { index, threw, bytes }] of session.answers) {
      writer.u53(sequence);
      writer.u53(index);
      writer.u8(threw ? 1 : 0);
      writer.u32(bytes.length);
      const isLarge = bytes.length >= sliceBytes;
      if (!isLarge) writer.bytes(bytes);
      if (isLarge || writer.length >= sliceBytes) yield takeSlice(writer);
      if (isLarge) yield bytes;
    }
    if (writer.length >= sliceBytes) yield takeSlice(writer);
  }
  yield takeSlice(writer);
}

function takeSlice(writer: ByteWriter): Uint8Array {
  const slice = writer.finish().slice();
  writer.reset();
  return slice;
}

/**
 * Decodes a table from a `ByteFeed`, copying each result into its own buffer. Throws a RangeError
 * if the input is malformed or exceeds `limits`; sizes are checked before allocating.
 */
export function* decodeSessions(
  limits: SessionLimits = sessionLimits,
): ByteParser<SessionSnapshot[]> {
  const sessionCount = new ByteReader(yield 4).u32();
  checkLimit('sessions', sessionCount, limits.sessionsMax);
  const sessions: SessionSnapshot[] = [];
  const ids = new Set<number>();
  let bytesLeft = limits.answerBytesMax;
  while (sessions.length < sessionCount) {
    const head = new ByteReader(yield sessionHeaderBytes);
    const id = head.u53();
    if (ids.has(id)) throw new RangeError(`duplicate session ${id}`);
    ids.add(id);
    const touchedMs = head.u53();
    const firstUnacknowledged = head.u53();
    const resultCount = head.u32();
    checkLimit('results in a session', resultCount, limits.requestsInFlightMax);
    const results = new Map<number, CachedResult>();
    for (let remaining = resultCount; remaining > 0; remaining--) {
      const [sequence, result] = yield* decodeResult(bytesLeft);
      const offset = sequence - firstUnacknowledged;
      if (!(offset >= 0 && offset < limits.requestsInFlightMax) || results.has(sequence))
        throw new RangeError(`session ${id} has a duplicate or out-of-range sequence ${sequence}`);
      bytesLeft -= result.bytes.length + resultOverheadBytes;
      results.set(sequence, result);
    }
    sessions.push({ id, touchedMs, firstUnacknowledged, answers: results });
  }
  return sessions;
}

function* decodeResult(bytesLeft: number): ByteParser<[number, CachedResult]> {
  const head = new ByteReader(yield resultHeaderBytes);
  const sequence = head.u53();
  const index = head.u53();
  const threw = head.u8();
  if (threw > 1) throw new RangeError(`invalid threw flag ${threw}; expected 0 or 1`);
  const length = head.u32();
  checkLimit('bytes of results', length + resultOverheadBytes, bytesLeft);
  const bytes = new Uint8Array(yield length);
  return [sequence, { index, threw: threw === 1, bytes }];
}

function checkLimit(itemName: string, count: number, max: number): void {
  if (count > max) throw new RangeError(`${count} ${itemName} exceed the limit of ${max}`);
}
