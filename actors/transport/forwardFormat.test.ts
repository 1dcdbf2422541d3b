import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { ByteWriter } from '../wire/bytes.js';
import { predictMessageBytes } from '../wire/frameFragments.js';
import { WireError } from '../wire/wireError.js';
import {
  decodeForwardRequest,
  decodeForwardResponse,
  decodeWatchCancellation,
  encodeForwardRequest,
  encodeForwardResponse,
  encodeWatchCancellation,
  isLongLivedRequest,
  omittedResultAt,
} from './forwardFormat.js';
import type { ForwardAnswer, ForwardRequest } from './transport.js';

const id = fc.maxSafeNat();
const bytes = fc.uint8Array({ maxLength: 100 });
const request: fc.Arbitrary<ForwardRequest> = fc.oneof(
  fc.record({
    kind: fc.constantFrom(
      'command',
      'newerCommand',
      'level4Command',
      'level5Command',
      'openSession',
      'closeSession',
      'watch',
      'members',
      'changeMembers',
    ),
    sessionId: id,
    sequence: id,
    firstUnacknowledged: id,
    bytes,
  }),
  fc.record(
    {
      kind: fc.constant('query' as const),
      sessionId: fc.constant(0),
      sequence: fc.constant(0),
      firstUnacknowledged: fc.constant(0),
      answerBytesMax: fc.integer({ min: 1 }),
      bytes,
    },
    { requiredKeys: ['kind', 'sessionId', 'sequence', 'firstUnacknowledged', 'bytes'] },
  ),
);
const text = fc.string({ unit: 'grapheme' });

const responses: fc.Arbitrary<ForwardAnswer> = fc.oneof(
  fc.record({ type: fc.constant('done' as const), index: id, bytes }),
  id.map((index) => omittedResultAt(index)),
  fc.record({ type: fc.constant('threw' as const), message: text }),
  fc.record({
    type: fc.constantFrom('notDone' as const, 'unknown' as const, 'expired' as const),
    reason: text,
  }),
);

function bytesOf(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter();
  write(writer);
  return writer.finish();
}

describe('forwarded requests and responses on the wire', () => {
  it('announce the length of a large command without a session', () => {
    const noSession = { sessionId: 0, sequence: 7, firstUnacknowledged: 0 };
    const original = { kind: 'command', ...noSession, bytes: new Uint8Array(300_000) } as const;
    const encode = (request: ForwardRequest) =>
      bytesOf((writer) => {
        encodeForwardRequest(writer, 1, 2, request, false);
        writer.bytes(request.bytes);
      });
    expect(predictMessageBytes(encode(original).subarray(0, 200))).toBe(encode(original).length);
    expect(decodeForwardRequest(encode(original))).toEqual({ id: 1, term: 2, ...original });
    const withSession = { ...original, sessionId: 9, firstUnacknowledged: 5 };
    expect(predictMessageBytes(encode(withSession))).toBe(0);
    expect(decodeForwardRequest(encode(withSession))).toEqual({ id: 1, term: 2, ...withSession });
  });

  it('round-trip', async () => {
    await fc.assert(
      fc.property(id, id, request, responses, (number, term, original, response) => {
        const sent = bytesOf((writer) => encodeForwardRequest(writer, number, term, original));
        expect(decodeForwardRequest(sent)).toEqual({ id: number, term, ...original });
        expect(isLongLivedRequest(sent)).toBe(['watch', 'members'].includes(original.kind));
        const encodedResponse = bytesOf((writer) =>
          encodeForwardResponse(writer, number, response),
        );
        expect(decodeForwardResponse(encodedResponse)).toEqual({ id: number, answer: response });
      }),
      { seed: 1, numRuns: 300 },
    );
  });

  it('have the documented layout', () => {
    const watch: ForwardRequest = {
      kind: 'watch',
      sessionId: 0,
      sequence: 0,
      firstUnacknowledged: 0,
      bytes: Uint8Array.of(0xaa, 0xbb),
    };
    const sent = bytesOf((writer) => encodeForwardRequest(writer, 258, 0, watch));
    const zero = [0, 0, 0, 0, 0, 0, 0, 0];
    const number = [2, 1, 0, 0, 0, 0, 0, 0];
    expect([...sent]).toEqual([[1, 16], number, zero, zero, zero, zero, [0xaa, 0xbb]].flat());
    for (const code of [0, 5, 6, 9, 15, 31, 255]) {
      const unknown = sent.with(1, code);
      expect(() => decodeForwardRequest(unknown)).toThrow(`unknown request kind ${code}`);
      expect(isLongLivedRequest(unknown)).toBe(false);
    }
    expect(isLongLivedRequest(Uint8Array.of())).toBe(false);
  });

  it('cause only WireError when they are truncated, corrupted or random', slow, async () => {
    const onlyWireErrors = (read: () => unknown) => {
      try {
        read();
      } catch (error) {
        expect(error).toBeInstanceOf(WireError);
      }
    };
    await fc.assert(
      fc.property(
        bytes,
        responses,
        request,
        fc.nat(),
        fc.nat(255),
        (random, response, original, offset, value) => {
          onlyWireErrors(() => decodeForwardRequest(random));
          onlyWireErrors(() => decodeForwardResponse(random));
          const encodedResponse = bytesOf((writer) => encodeForwardResponse(writer, 5, response));
          onlyWireErrors(() =>
            decodeForwardResponse(encodedResponse.with(offset % encodedResponse.length, value)),
          );
          expect(() => decodeForwardResponse(encodedResponse.subarray(0, offset % 14))).toThrow(
            WireError,
          );
          const sent = bytesOf((writer) => encodeForwardRequest(writer, 5, 3, original));
          onlyWireErrors(() => decodeForwardRequest(sent.with(offset % sent.length, value)));
          expect(() => decodeForwardRequest(sent.subarray(0, offset % 42))).toThrow(WireError);
        },
      ),
      { seed: 1, numRuns: 300 },
    );
  });
});

it('decodes the cancellation of a watch', () => {
  for (const watchId of [0, 300, Number.MAX_SAFE_INTEGER]) {
    const body = bytesOf((writer) => encodeWatchCancellation(writer, watchId));
    expect(decodeWatchCancellation(body)).toBe(watchId);
    expect(() => decodeWatchCancellation(Uint8Array.of(...body, 0))).toThrow(WireError);
  }
});

it.each([
  ['command', 1.6, 2],
  ['command', -5, 0],
  ['command', Number.POSITIVE_INFINITY, 2 ** 32 - 1],
  ['query', 5, undefined],
] as const)('a %s with a timeout of %d ms has %s', (kind, ms, expected) => {
  const writer = new ByteWriter();
  const sent = { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes: Uint8Array.of(7) };
  encodeForwardRequest(writer, 1, 1, { ...sent, timeoutMs: ms });
  expect(decodeForwardRequest(writer.finish())).toMatchObject({ ...sent, timeoutMs: expected });
});

it.each([
  [0, 'wire version 99'],
  [1, 'unknown response type 99'],
  [14, 'after the response'],
])('a response with a wrong byte %i is refused: %s', (position, message) => {
  const writer = new ByteWriter();
  encodeForwardResponse(writer, 1, { type: 'notDone', reason: '' });
  const body = Uint8Array.from([...writer.finish()].toSpliced(position, 1, 99));
  expect(() => decodeForwardResponse(body)).toThrow(message);
});
