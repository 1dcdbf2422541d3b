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

import type { WantingBytes } from '../wire/byteFeed.js';
import { ByteReader, ByteWriter } from '../wire/bytes.js';
import {
  answerOverheadBytes,
  type Session,
  type SessionAnswer,
  type SessionLimits,
  sessionLimits,
} from './sessions.js';

/** Target size of an output slice. A larger result becomes a separate slice. */
const sliceBytes = 64 * 1024;
const sessionHeadBytes = 3 * 8 + 4;
const answerHeadBytes = 2 * 8 + 1 + 4;

/** Lazily encodes a frozen table as slices. Callers must not modify the slices. */
export function encodeSessions(sessions: readonly Session[]): Iterable<Uint8Array> {
  return { [Symbol.iterator]: () => slicesOf(sessions) };
}

function* slicesOf(sessions: readonly Session[]): Generator<Uint8Array> {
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
      if (isLarge || writer.length >= sliceBytes) yield taken(writer);
      if (isLarge) yield bytes;
    }
    if (writer.length >= sliceBytes) yield taken(writer);
  }
  yield taken(writer);
}

function taken(writer: ByteWriter): Uint8Array {
  const slice = writer.finish().slice();
  writer.reset();
  return slice;
}

/**
 * Decodes a table from a `ByteFeed`, copying each result into its own buffer. Throws a RangeError
 * if the input is malformed or exceeds `limits`; sizes are checked before allocating.
 */
export function* decodeSessions(limits: SessionLimits = sessionLimits): WantingBytes<Session[]> {
  const count = new ByteReader(yield 4).u32();
  refuseAbove('sessions', count, limits.sessionsMax);
  const sessions: Session[] = [];
  const ids = new Set<number>();
  let bytesLeft = limits.answerBytesMax;
  while (sessions.length < count) {
    const head = new ByteReader(yield sessionHeadBytes);
    const id = head.u53();
    if (ids.has(id)) throw new RangeError(`duplicate session ${id}`);
    ids.add(id);
    const touchedMs = head.u53();
    const firstUnacknowledged = head.u53();
    const answerCount = head.u32();
    refuseAbove('results in a session', answerCount, limits.requestsInFlightMax);
    const answers = new Map<number, SessionAnswer>();
    for (let left = answerCount; left > 0; left--) {
      const [sequence, answer] = yield* decodeAnswer(bytesLeft);
      const offset = sequence - firstUnacknowledged;
      if (!(offset >= 0 && offset < limits.requestsInFlightMax) || answers.has(sequence))
        throw new RangeError(`session ${id} has a duplicate or out-of-range sequence ${sequence}`);
      bytesLeft -= answer.bytes.length + answerOverheadBytes;
      answers.set(sequence, answer);
    }
    sessions.push({ id, touchedMs, firstUnacknowledged, answers });
  }
  return sessions;
}

function* decodeAnswer(bytesLeft: number): WantingBytes<[number, SessionAnswer]> {
  const head = new ByteReader(yield answerHeadBytes);
  const sequence = head.u53();
  const index = head.u53();
  const threw = head.u8();
  if (threw > 1) throw new RangeError(`invalid threw flag ${threw}; expected 0 or 1`);
  const length = head.u32();
  refuseAbove('bytes of results', length + answerOverheadBytes, bytesLeft);
  const bytes = new Uint8Array(yield length);
  return [sequence, { index, threw: threw === 1, bytes }];
}

function refuseAbove(what: string, count: number, max: number): void {
  if (count > max) throw new RangeError(`${count} ${what} exceed the limit of ${max}`);
}
