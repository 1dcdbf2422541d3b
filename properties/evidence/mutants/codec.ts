/** Mutants of the wire format: messages, entries and frames. */
import type { Mutant } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';
import { replaceIn } from './sourceReplacement.js';

export const codecMutants: readonly Mutant[] = [
  {
    id: 'wire-vote',
    bug: 'Every vote is decoded as granted.',
    breaks: ['Faithful Messages', 'Durable Votes', 'Election Safety', 'Leader Completeness'],
    text: replaceIn(
      'actors/wire/wire.ts',
      'term, voteGranted: readFlag(reader) };',
      'term, voteGranted: readFlag(reader) || true };',
    ),
    unitTest: 'actors/wire/wire.test.ts',
  },
  {
    id: 'wire-commit',
    bug: 'The round and the commit index of AppendEntries are swapped.',
    breaks: ['Faithful Messages'],
    text: replaceIn(
      'actors/wire/wire.ts',
      'writer.u53(message.leaderCommit); writer.u53(message.round);',
      'writer.u53(message.round); writer.u53(message.leaderCommit);',
    ),
    unitTest: 'actors/wire/wire.test.ts',
  },
  {
    id: 'wire-transfer',
    bug: 'A vote request loses its leadership transfer flag.',
    breaks: ['Faithful Messages'],
    pinned: mutantSchedules.B64!,
    text: replaceIn(
      'actors/wire/wire.ts',
      'const isTransfer = readFlag(reader);',
      'const isTransfer = readFlag(reader) && false;',
    ),
    unitTest: 'actors/wire/wire.test.ts',
  },
  {
    id: 'wire-count',
    bug: 'The entry count of a message is trusted without validation.',
    breaks: [],
    text: replaceIn(
      'actors/wire/wire.ts',
      'if (count * entryHeaderBytes > reader.remaining)',
      'if (false)',
    ),
    unitTest: 'actors/wire/wire.test.ts',
  },
  {
    id: 'entry-stamp',
    bug: 'The timestamp of an entry is lost in encoding.',
    breaks: ['State Machine Safety', 'Snapshots Agree', 'Log Matching'],
    text: replaceIn('actors/wire/entryFormat.ts', 'writer.u53(entry.stampMs);', 'writer.u53(0);'),
    unitTest: 'actors/wire/entryFormat.test.ts',
  },
  {
    id: 'entry-session',
    bug: 'The session id and the sequence of an entry are swapped.',
    breaks: ['Log Matching', 'Exactly Once'],
    text: replaceIn(
      'actors/wire/entryFormat.ts',
      'writer.u53(entry.sessionId); writer.u53(entry.sequence);',
      'writer.u53(entry.sequence); writer.u53(entry.sessionId);',
    ),
    unitTest: 'actors/wire/entryFormat.test.ts',
  },
  {
    id: 'frame-header',
    bug: 'A frame header that spans two chunks loses its first byte.',
    breaks: [],
    text: replaceIn(
      'actors/wire/frame.ts',
      'this.#header[this.#headerBytesRead++] =',
      'this.#header[++this.#headerBytesRead] =',
    ),
    unitTest: 'actors/wire/frame.test.ts',
  },
];
