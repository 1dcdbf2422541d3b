import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Entry, entryKinds, proposal } from '../../machines/state/entry.js';
import type { AppendEntriesRequest, Message } from '../../machines/state/messages.js';
import { withReport } from '../../machines/state/messages.js';
import { sample } from '../../properties/search/fastCheckRuns.js';
import { slow } from '../../testSupport/sampling.js';
import { ByteReader, ByteWriter } from './bytes.js';
import { decodeMessage, encodeMessage, largePayloadOf, mayCarryEntries } from './wire.js';
import { WireError } from './wireError.js';

const number = fc.maxSafeNat();

const entries = fc.array(
  fc.record({
    index: fc.constant(0),
    term: number,
    kind: fc.constantFrom(...entryKinds),
    stampMs: number,
    sessionId: number,
    sequence: number,
    firstUnacknowledged: number,
    bytes: fc.uint8Array({ maxLength: 200 }),
  }),
  { maxLength: 8 },
);

const envelope = { from: fc.constant('s1'), atMs: fc.constant(0), term: number };

const appendEntriesRequest = fc
  .record({
    ...envelope,
    type: fc.constant('AppendEntriesRequest' as const),
    prevLogIndex: fc.nat(),
    prevLogTerm: number,
    entries,
    leaderCommit: number,
    round: number,
    sentMs: number,
  })
  .map((message) => ({
    ...message,
    entries: withIndexes(message.entries, message.prevLogIndex + 1),
  }));

/** Gives the entries consecutive indexes, starting at `first`. */
function withIndexes(entries: readonly Entry[], first: number): Entry[] {
  return entries.map((entry, i) => ({ ...entry, index: first + i }));
}

const messages: fc.Arbitrary<Message> = fc.oneof(
  appendEntriesRequest,
  fc
    .record({
      ...envelope,
      type: fc.constant('AppendEntriesResponse' as const),
      success: fc.boolean(),
      matchIndex: number,
      conflictTerm: number,
      conflictIndex: number,
      round: number,
      sentMs: number,
      configurationIndex: number,
    })
    .map((it) => (it.success ? withReport(it, it.conflictTerm, it.conflictIndex) : it)),
  fc.record({
    ...envelope,
    type: fc.constant('InstallSnapshotRequest' as const),
    base: fc.record({ index: number, term: number, stampMs: number }),
    offset: number,
    bytes: fc.uint8Array({ maxLength: 300, size: 'max' }),
    isLast: fc.boolean(),
    sentMs: number,
  }),
  fc.record({
    ...envelope,
    type: fc.constant('InstallSnapshotResponse' as const),
    baseIndex: number,
    offset: number,
    isInstalled: fc.boolean(),
    sentMs: number,
  }),
  fc.record({ ...envelope, type: fc.constant('TimeoutNowRequest' as const) }),
  fc.record({
    ...envelope,
    type: fc.constant('PreVoteRequest' as const),
    lastLogIndex: number,
    lastLogTerm: number,
  }),
  fc.record({
    ...envelope,
    type: fc.constant('PreVoteResponse' as const),
    forTerm: number,
    voteGranted: fc.boolean(),
  }),
  fc.record({
    ...envelope,
    type: fc.constant('RequestVoteRequest' as const),
    lastLogIndex: number,
    lastLogTerm: number,
    isTransfer: fc.boolean(),
  }),
  fc.record({
    ...envelope,
    type: fc.constant('RequestVoteResponse' as const),
    voteGranted: fc.boolean(),
  }),
);

function encoded(message: Message): Uint8Array {
  const writer = new ByteWriter();
  encodeMessage(writer, message);
  return writer.finish();
}

function decoded(bytes: Uint8Array): Message {
  return decodeMessage(new ByteReader(bytes), 's1');
}

/** Returns the decoded message, or undefined if decoding threw a WireError. */
function tryDecode(bytes: Uint8Array): Message | undefined {
  try {
    return decoded(bytes);
  } catch (error) {
    expect(error).toBeInstanceOf(WireError);
    return undefined;
  }
}

const heartbeat: AppendEntriesRequest = {
  type: 'AppendEntriesRequest',
  from: 's1',
  atMs: 0,
  term: 3,
  prevLogIndex: 2 ** 40,
  prevLogTerm: 2,
  entries: [],
  leaderCommit: 258,
  round: 1,
  sentMs: 1_027,
};

const entry: Entry = {
  index: 2 ** 40 + 1,
  term: 3,
  kind: 'command',
  stampMs: 1,
  sessionId: 0,
  sequence: 0,
  firstUnacknowledged: 0,
  bytes: Uint8Array.of(1, 2, 3),
};

describe('messages on the wire', () => {
  it('round-trip, except for the sender and the arrival time', async () => {
    await fc.assert(
      fc.property(messages, (message) => {
        expect(decoded(encoded(message))).toEqual(message);
      }),
      { seed: 1, numRuns: 500 },
    );
    const withOtherEnvelope = { ...heartbeat, from: 'someone else', atMs: 99 };
    expect(decoded(encoded(withOtherEnvelope))).toEqual(heartbeat);
  });

  it('have the documented layout', () => {
    const bytes = encoded(heartbeat);
    const u53Bytes = (low: number, high = 0) => [
      low & 255,
      low >> 8,
      0,
      0,
      high & 255,
      high >> 8,
      0,
      0,
    ];
    const zeroU32 = [0, 0, 0, 0];
    expect([...bytes]).toEqual([
      1, //                    version
      5, //                    type
      ...zeroU32, //              group
      ...u53Bytes(3), //          term
      ...u53Bytes(0, 256), //     prevLogIndex
      ...u53Bytes(2), //          prevLogTerm
      ...u53Bytes(258), //        leaderCommit
      ...u53Bytes(1), //          round
      ...u53Bytes(1_027), //      sentMs
      ...zeroU32, //              number of entries
    ]);
  });

  it('decode a snapshot chunk as a view of the received bytes', () => {
    const chunkMessage: Message = {
      type: 'InstallSnapshotRequest',
      from: 's1',
      atMs: 0,
      term: 3,
      base: { index: 2 ** 40, term: 2, stampMs: 7 },
      offset: 65_536,
      bytes: Uint8Array.of(7, 8, 9),
      isLast: true,
      sentMs: 11,
    };
    const bytes = encoded(chunkMessage);
    const message = decoded(bytes);
    expect(message).toEqual(chunkMessage);
    expect('bytes' in message && message.bytes.buffer).toBe(bytes.buffer);
    const tooLong = bytes.with(bytes.length - 4, 255); // 4 GiB announced, 3 bytes there
    expect(() => decoded(tooLong)).toThrow(WireError);
  });

  it('end with their entries, which are decoded as views', () => {
    const bytes = encoded({ ...heartbeat, entries: [entry] });
    const message = decoded(bytes);
    expect(message.type === 'AppendEntriesRequest' && message.entries[0]!.bytes.buffer).toBe(
      bytes.buffer,
    );
    expect([...bytes.subarray(-3)]).toEqual([1, 2, 3]);
  });

  it('are recognized by their length as possibly carrying entries', async () => {
    const empty = { ...entry, bytes: new Uint8Array(0) };
    expect(mayCarryEntries(encoded({ ...heartbeat, entries: [empty] }))).toBe(true);
    await fc.assert(
      fc.property(messages, (message) => {
        const carriesEntries = 'entries' in message && message.entries.length > 0;
        if (carriesEntries) expect(mayCarryEntries(encoded(message))).toBe(true);
        // Only a snapshot chunk can be as long as a message with entries.
        else if (message.type !== 'InstallSnapshotRequest') {
          expect(mayCarryEntries(encoded(message))).toBe(false);
        }
      }),
      { seed: 1, numRuns: 500 },
    );
  });
});

describe('malformed bytes on the wire', () => {
  it('are rejected wherever a message is truncated', slow, async () => {
    await fc.assert(
      fc.property(
        messages,
        fc.double({ min: 0, max: 1, maxExcluded: true }),
        (message, fraction) => {
          const bytes = encoded(message);
          const cut = bytes.subarray(0, Math.floor(bytes.length * fraction));
          expect(tryDecode(cut)).toBeUndefined();
        },
      ),
      { seed: 1, numRuns: 500 },
    );
  });

  it('are rejected or decoded faithfully when a message is corrupted', slow, async () => {
    const change = fc.tuple(fc.nat(), fc.integer({ min: 1, max: 255 }));
    await fc.assert(
      fc.property(
        messages,
        fc.array(change, { minLength: 1, maxLength: 4 }),
        (message, changes) => {
          const bytes = encoded(message);
          for (const [offset, mask] of changes) bytes[offset % bytes.length]! ^= mask;
          const accepted = tryDecode(bytes);
          // An accepted message must re-encode to the same bytes, so nothing was ignored.
          if (accepted !== undefined) expect(encoded(accepted)).toEqual(bytes);
        },
      ),
      { seed: 1, numRuns: 1_000 },
    );
  });

  it('cause no error other than WireError when they are random', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => void tryDecode(bytes)),
      { seed: 1, numRuns: 500 },
    );
  });

  const invalidCases: readonly [string, (bytes: Uint8Array) => Uint8Array, RegExp][] = [
    ['another version', (bytes) => bytes.with(0, 2), /version 2/],
    ['an unknown type', (bytes) => bytes.with(1, 10), /type 10/],
    ['a nonzero group', (bytes) => bytes.with(2, 9), /group 9/],
    ['more entries than its bytes can hold', (bytes) => bytes.with(57, 255), /entries announced/],
    ['a number above 2^53', (bytes) => bytes.with(13, 255), /2\^53/],
    ['trailing bytes', (bytes) => Uint8Array.of(...bytes, 0), /1 bytes after/],
    ['an entry with the wrong index', (bytes) => bytes.with(58, 9), /index 1099511627785/],
  ];
  it.each(invalidCases)('are rejected when a message has %s', (_, change, pattern) => {
    const bytes = change(encoded({ ...heartbeat, entries: [entry] }));
    expect(() => decoded(bytes)).toThrow(WireError);
    expect(() => decoded(bytes)).toThrow(pattern);
  });
});

it.each([
  [[], false],
  [[0], false],
  [[65_535], false],
  [[65_536], true],
  [[65_536, 1], false],
])('entries of %j bytes arrive, with a separate payload: %s', (lengths, isSeparate) => {
  const [header] = sample(appendEntriesRequest, { seed: 1, numRuns: 1 });
  const sized = lengths.map((length, n) => ({
    ...proposal('command', new Uint8Array(length).fill(7)),
    index: n + 1,
    term: 1,
    stampMs: 0,
  }));
  const message = { ...header!, prevLogIndex: 0, entries: sized };
  const [writer, payload] = [new ByteWriter(), largePayloadOf(message)];
  encodeMessage(writer, message, payload === undefined);
  if (payload !== undefined) writer.bytes(payload);
  expect(decodeMessage(new ByteReader(writer.finish()), 's1')).toEqual(message);
  expect(payload !== undefined).toBe(isSeparate);
});
