/** Mutants of the log store and its crash recovery. */

import type { Mutant } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';
import { replaceIn } from './sourceReplacement.js';

export const storageMutants: readonly Mutant[] = [
  {
    id: 'B58',
    bug: 'A torn batch is read as if it were complete.',
    breaks: ['Recovery'],
    text: replaceIn(
      'actors/store/wal/walRecovery.ts',
      'end <= bytes.length && crc32(bytes, payloadStart, end) === header.payloadCrc',
      'end <= bytes.length',
    ),
    unitTest: 'actors/store/wal/walCrash.all.test.ts',
  },
  {
    id: 'B58b',
    bug: 'Corruption in the middle of the log is truncated, with everything after it.',
    breaks: ['Whole Recovery'],
    pinned: mutantSchedules.B58b!,
    text: replaceIn(
      'actors/store/wal/walRecovery.ts',
      "if (!isTorn) this.#throwDamaged(number, offset, 'batch checksum mismatch');",
      '',
    ),
    unitTest: 'actors/store/wal/walRecovery.test.ts',
  },
  {
    id: 'store-unsynced',
    bug: 'A batch counts as durable before it is fsynced.',
    breaks: ['Whole Recovery', 'Durable Votes', 'Election Safety', 'Leader Completeness'],
    pinned: mutantSchedules.B1!,
    text: replaceIn(
      'actors/store/wal/walSegments.ts',
      'else file.sync((failure) => done(failure));',
      'else { done(undefined); file.sync(() => {}); }',
    ),
    unitTest: 'actors/store/wal/walCrash.all.test.ts',
  },
  {
    id: 'store-tear',
    bug: 'A torn tail is not zeroed before the log continues there.',
    breaks: [],
    text: replaceIn(
      'actors/store/wal/walRecovery.ts',
      'tornRange: this.#tornRange,',
      'tornRange: undefined,',
    ),
    unitTest: 'actors/store/wal/walCrash.all.test.ts',
  },
  {
    id: 'store-replaced',
    bug: 'Recovery keeps entries that were overwritten.',
    breaks: ['Log Matching'],
    pinned: mutantSchedules['store-replaced']!,
    text: replaceIn(
      'actors/store/wal/walReplay.ts',
      `if (index <= lastIndex)
          entries.length = Math.max(0, index - 1 - this.baseIndex);`,
      '',
    ),
    unitTest: 'actors/store/wal/walReplay.test.ts',
  },
  {
    id: 'store-base',
    bug: 'Recovery keeps entries that an installed snapshot has replaced.',
    breaks: ['Recovery'],
    text: replaceIn('actors/store/wal/walReplay.ts', 'this.entries.length = 0;', ''),
    unitTest: 'actors/store/wal/walReplay.test.ts',
  },
  {
    id: 'store-checkpoint',
    bug: 'The checkpoint of a segment omits the vote.',
    breaks: ['Recovery', 'Election Safety'],
    text: replaceIn(
      'actors/store/wal/walRecords.ts',
      'writeVote(writer, checkpoint.currentTerm, checkpoint.votedFor);',
      'writeVote(writer, checkpoint.currentTerm, undefined);',
    ),
    unitTest: 'actors/store/wal/walReplay.test.ts',
  },
  {
    id: 'store-dropped',
    bug: 'A segment is deleted although the snapshot covers only part of it.',
    breaks: ['Recovery', 'Leader Completeness'],
    text: replaceIn(
      'actors/store/wal/walSegments.ts',
      'oldest.indexMax <= index ? oldest : undefined',
      'index > 0 ? oldest : undefined',
    ),
    unitTest: 'actors/store/wal/walCompaction.test.ts',
  },
  {
    id: 'store-begun',
    bug: 'The oldest segment is deleted before a later one has a durable checkpoint.',
    breaks: ['Recovery'],
    pinned: {
      ...mutantSchedules.B56!,
      segmentRecordsMax: 1,
      settings: { snapshotAfterEntries: 1, trailingEntriesMax: 0 },
    },
    text: replaceIn(
      'actors/store/wal/walSegments.ts',
      'return this.#hasDurableBatch && oldest !== undefined',
      'return oldest !== undefined',
    ),
    unitTest: 'actors/store/wal/walCompaction.test.ts',
  },
  {
    id: 'committed-replaced',
    bug: 'A restarted server lets a leader overwrite committed entries.',
    breaks: [],
    text: replaceIn(
      'actors/durability/diskWrites.ts',
      'if (keepsCommittedPrefix && firstWrittenIndex > commitIndex) return;',
      'if (keepsCommittedPrefix || firstWrittenIndex > 0) return;',
    ),
    unitTest: 'actors/durability/diskWrites.test.ts',
  },
  {
    id: 'folder-of-another',
    bug: 'A server starts on the folder of another server.',
    breaks: ['Own Folder'],
    searchSpace: 'sessions',
    text: replaceIn('actors/serverParts/startup.ts', 'if (identity.serverId === id)', 'if (true)'),
  },
  {
    id: 'watch-bytes-leak',
    bug: 'A watch that has ended still counts against the memory for watches.',
    breaks: ['Nothing Lingers'],
    searchSpace: 'sessions',
    text: replaceIn('actors/transport/watches.ts', 'this.#queryByteCount -=', 'void'),
  },
  {
    id: 'folder-unlocked',
    bug: 'A second process gets a folder that is in use.',
    breaks: ['Faithful Disk'],
    searchSpace: 'components',
    text: replaceIn(
      'actors/store/nodeDiskLock.ts',
      "=== 'EADDRINUSE' ? inUse(path)",
      "=== 'EADDRINUSE' ? undefined",
    ),
  },
  {
    id: 'two-foundings',
    bug: 'Two clusters that were bootstrapped with the same name accept each other.',
    breaks: ['Separate Clusters'],
    searchSpace: 'sessions',
    text: replaceIn(
      'actors/transport/handshake.ts',
      'if (hello.clusterId === clusterId) return this.#validateBootstrap(hello);',
      'if (hello.clusterId === clusterId) return undefined;',
    ),
    unitTest: 'actors/serverTests/twoClusters.test.ts',
  },
  {
    id: 'store-connect',
    bug: 'Recovery keeps a log that conflicts with its snapshot.',
    breaks: ['Whole Recovery'],
    pinned: mutantSchedules['store-connect']!,
    text: replaceIn(
      'actors/store/wal/walReplay.ts',
      'if (term !== snapshot.term)',
      'if (term === undefined)',
    ),
    unitTest: 'actors/store/wal/walReplay.test.ts',
  },
  {
    id: 'store-tally',
    bug: 'After a restart, a full segment counts as empty and is deleted too early.',
    breaks: ['Recovery', 'Whole Recovery'],
    text: replaceIn(
      'actors/store/wal/walReplay.ts',
      'const stats = { recordCount: this.#recordCount, indexMax: this.#indexMax };',
      'const stats = { recordCount: this.#recordCount, indexMax: 0 };',
    ),
    unitTest: 'actors/store/wal/walReplay.test.ts',
  },
  {
    id: 'store-full',
    bug: 'After a restart, the active segment can be deleted like a full one.',
    breaks: ['Recovery', 'Whole Recovery'],
    text: replaceIn(
      'actors/store/wal/walStore.ts',
      'fullSegments: usedSegments.slice(0, -1),',
      'fullSegments: usedSegments,',
    ),
  },
  {
    id: 'store-spare',
    bug: 'The next segment is created before anything in the current one is durable.',
    breaks: ['Recovery', 'Whole Recovery'],
    text: replaceIn(
      'actors/store/wal/walSegments.ts',
      'this.#isCreatingSpare || this.#isOutOfSpace || !this.#hasDurableBatch) return;',
      'this.#isCreatingSpare || this.#isOutOfSpace) return;',
    ),
  },
  {
    id: 'store-summary',
    bug: 'The checkpoint of a segment has the state after its first batch, not before it.',
    breaks: ['Recovery', 'Whole Recovery'],
    text: replaceIn(
      'actors/store/wal/walBatches.ts',
      'if (isEmpty(batch)) Object.assign(batch.stateBefore, this.state);',
      'Object.assign(batch.stateBefore, this.state);',
    ),
    unitTest: 'actors/store/wal/walRecovery.test.ts',
  },
];
