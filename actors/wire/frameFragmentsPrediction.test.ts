import { expect, it } from 'vitest';
import { proposal } from '../../machines/state/entry.js';
import type { AppendEntriesRequest } from '../../machines/state/messages.js';
import { encodeForwardRequest } from '../transport/forwardFormat.js';
import { ByteWriter } from './bytes.js';
import { FragmentAssembler, predictMessageBytes } from './frameFragments.js';
import { encodeMessage, entryMessageBytesMin } from './wire.js';

it('predicts the length of a message with one entry, and returns 0 for others', () => {
  const entry = { ...proposal('command', new Uint8Array(700)), index: 1, term: 1, stampMs: 0 };
  const encoded = (entries: AppendEntriesRequest['entries']) => {
    const writer = new ByteWriter();
    const logPosition = { term: 1, prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0 };
    const otherFields = { from: 's1', atMs: 0, round: 0, sentMs: 0, entries };
    encodeMessage(writer, { type: 'AppendEntriesRequest', ...logPosition, ...otherFields });
    return writer.finish();
  };
  const singleEntryMessage = encoded([entry]);
  expect(predictMessageBytes(singleEntryMessage.subarray(0, 200))).toBe(singleEntryMessage.length);
  expect(predictMessageBytes(encoded([entry, { ...entry, index: 2 }]))).toBe(0);
  expect(predictMessageBytes(encoded([]))).toBe(0);
  expect(predictMessageBytes(new Uint8Array(200))).toBe(0);
});

/** Encodes a forwarded command as one whose payload is sent without a copy. */
function forwarded(length: number, fields: object = {}): Uint8Array {
  const [writer, bytes] = [new ByteWriter(), new Uint8Array(length)];
  const request = { sessionId: 0, sequence: 1, firstUnacknowledged: 1, bytes, ...fields };
  encodeForwardRequest(writer, 1, 1, { kind: 'command', ...request }, false);
  writer.bytes(bytes);
  return writer.finish();
}

it('predicts the length of a command from a whole prefix, unless it has a session', () => {
  for (const message of [forwarded(700), forwarded(700, { timeoutMs: 5 })]) {
    expect(predictMessageBytes(message.subarray(0, entryMessageBytesMin))).toBe(message.length);
    expect(predictMessageBytes(message.subarray(0, entryMessageBytesMin - 1))).toBe(0);
  }
  expect(predictMessageBytes(forwarded(700, { sessionId: 256 }))).toBe(0);
});

it.each([30, entryMessageBytesMin])(
  'a long message that is cut at %i gets its buffer early, within the limit',
  (cut) => {
    const [message, assembler] = [forwarded(2 ** 20), new FragmentAssembler(2 ** 20)];
    assembler.add(message.subarray(0, cut));
    expect(assembler.end(message.subarray(cut, 2 ** 18)).buffer.byteLength).toBe(2 ** 20);
  },
);
