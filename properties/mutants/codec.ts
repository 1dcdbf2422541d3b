/** Mutants of the wire format: messages, entries and frames. */
import type { Mutant } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';

export const codecMutants: readonly Mutant[] = [
  {
    id: 'wire-vote',
    bug: 'Every vote is decoded as granted.',
    breaks: ['Faithful Messages', 'Durable Votes', 'Election Safety', 'Leader Completeness'],
    text: [
      {
        file: 'actors/wire/wire.ts',
        find: 'term, voteGranted: readFlag(reader) };',
        replace: 'term, voteGranted: readFlag(reader) || true };',
      },
    ],
    unitTest: 'actors/wire/wire.test.ts',
  },
  {
    id: 'wire-commit',
    bug: 'The round and the commit index of AppendEntries are swapped.',
    breaks: ['Faithful Messages'],
    text: [
      {
        file: 'actors/wire/wire.ts',
        find: 'writer.u53(message.leaderCommit); writer.u53(message.round);',
        replace: 'writer.u53(message.round); writer.u53(message.leaderCommit);',
      },
    ],
    unitTest: 'actors/wire/wire.test.ts',
  },
  {
    id: 'wire-transfer',
    bug: 'A vote request loses its leadership transfer flag.',
    breaks: ['Faithful Messages'],
    pinned: mutantSchedules.B64!,
    text: [
      {
        file: 'actors/wire/wire.ts',
        find: 'const isTransfer = readFlag(reader);',
        replace: 'const isTransfer = readFlag(reader) && false;',
      },
    ],
    unitTest: 'actors/wire/wire.test.ts',
  },
  {
    id: 'wire-count',
    bug: 'The entry count of a message is trusted without validation.',
    breaks: [],
    text: [
      {
        file: 'actors/wire/wire.ts',
        find: 'if (count * entryHeaderBytes > reader.remaining)',
        replace: 'if (false)',
      },
    ],
    unitTest: 'actors/wire/wire.test.ts',
  },
  {
    id: 'entry-stamp',
    bug: 'The timestamp of an entry is lost in encoding.',
    breaks: ['State Machine Safety', 'Snapshots Agree', 'Log Matching'],
    text: [
      {
        file: 'actors/wire/entryFormat.ts',
        find: 'writer.u53(entry.stampMs);',
        replace: 'writer.u53(0);',
      },
    ],
    unitTest: 'actors/wire/entryFormat.test.ts',
  },
  {
    id: 'entry-session',
    bug: 'The session id and the sequence of an entry are swapped.',
    breaks: ['Log Matching', 'Exactly Once'],
    text: [
      {
        file: 'actors/wire/entryFormat.ts',
        find: 'writer.u53(entry.sessionId); writer.u53(entry.sequence);',
        replace: 'writer.u53(entry.sequence); writer.u53(entry.sessionId);',
      },
    ],
    unitTest: 'actors/wire/entryFormat.test.ts',
  },
  {
    id: 'frame-header',
    bug: 'A frame header that spans two chunks loses its first byte.',
    breaks: [],
    text: [
      {
        file: 'actors/wire/frame.ts',
        find: 'this.#header[this.#headerBytesRead++] =',
        replace: 'this.#header[++this.#headerBytesRead] =',
      },
    ],
    unitTest: 'actors/wire/frame.test.ts',
  },
];
