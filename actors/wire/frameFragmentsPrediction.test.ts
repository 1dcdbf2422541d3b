import { expect, it } from 'vitest';
import { proposal } from '../../machines/entry.js';
import type { AppendEntriesRequest } from '../../machines/messages.js';
import { ByteWriter } from './bytes.js';
import { predictMessageBytes } from './frameFragments.js';
import { encodeMessage } from './wire.js';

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
