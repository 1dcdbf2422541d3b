/** Mutants that inject bugs into taking, sending and restoring snapshots (§7). */
import type { EventOf, RuleResult, ServerContext } from '../../machines/context.js';
import { Log } from '../../machines/log.js';
import { rule } from '../../machines/rule.js';
import * as snapshots from '../../machines/rules/snapshots.js';
import { type Mutant, provide } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';

export const snapshotMutants: readonly Mutant[] = [
  {
    id: 'B51',
    bug: 'Entries that conflict with an installed snapshot are kept.',
    breaks: ['Log Matching', 'Leader Completeness', 'State Machine Safety'],
    machine: provide({ actions: { installSnapshot: rule(keepSuffix) } }),
    pinned: mutantSchedules.B51!,
  },
  {
    id: 'B53',
    bug: 'A snapshot is installed over a newer state.',
    breaks: ['Monotonic Indexes', 'State Machine Safety', 'Leader Completeness', 'Log Matching'],
    machine: provide({
      guards: { isCovered: () => false },
      actions: { installSnapshot: rule(installAnyway) },
    }),
    pinned: mutantSchedules.B53!,
  },
  {
    id: 'B54',
    bug: 'The term of a snapshot becomes the term of the server.',
    breaks: ['Monotonic Term', 'Election Safety'],
    pinned: mutantSchedules.B54!,
    text: [
      {
        file: 'machines/rules/snapshots.ts',
        find: 'patch.commitIndex = base.index;',
        replace: 'patch.commitIndex = base.index; patch.currentTerm = base.term;',
      },
    ],
  },
  {
    id: 'B55',
    bug: 'A follower that needs the last compacted entry gets no snapshot.',
    breaks: ['Progress', 'Recovery'],
    text: [
      {
        file: 'machines/rules/sending.ts',
        find: 'if (before.nextIndex <= log.base.index &&',
        replace: 'if (before.nextIndex < log.base.index &&',
      },
    ],
    unitTest: 'machines/sendingSnapshots.test.ts',
  },
  {
    id: 'B56',
    bug: 'The log is compacted before its snapshot is stored.',
    breaks: ['Recovery'],
    pinned: mutantSchedules.B56!,
    text: [
      {
        file: 'actors/snapshots/localSnapshot.ts',
        find: 'if (frame.done === true) {',
        replace: 'if (frame.done === true) { onTaken({ base, configuration }, bytesWritten);',
      },
      {
        file: 'actors/store/wal/walCompaction.ts',
        find: `const coveredIndex = Math.min(this.#compactIndex,
          this.#snapshots.newest?.index ?? 0);`,
        replace: 'const coveredIndex = this.#compactIndex;',
      },
    ],
    unitTest: 'actors/store/wal/walCompaction.test.ts',
  },
  {
    id: 'B57',
    bug: 'After a restart, the last entry that a snapshot covers is applied again.',
    breaks: ['State Machine Safety', 'Exactly Once'],
    text: [
      {
        file: 'actors/applying/applier.ts',
        find: 'this.#lastApplied = base;',
        replace: 'this.#lastApplied = { ...base, index: Math.max(0, base.index - 1) };',
      },
    ],
  },
  {
    id: 'B60',
    bug: 'Entries applied while a snapshot is written do not count toward the next one.',
    breaks: [],
    text: [
      {
        file: 'actors/applying/applier.ts',
        find: 'this.#entriesSinceSnapshot = Math.max(0, this.#entriesSinceSnapshot - entries);',
        replace: 'this.#entriesSinceSnapshot = 0;',
      },
    ],
    unitTest: 'actors/snapshots/snapshots.test.ts',
  },
  {
    id: 'chunk-order',
    bug: 'A snapshot chunk is accepted at any offset.',
    breaks: ['Pieces In Order'],
    pinned: mutantSchedules['chunk-order']!,
    text: [
      {
        file: 'machines/snapshotInstallation.ts',
        find: "return installation.state === 'waiting' && chunk.offset === installation.offset;",
        replace: "return installation.state === 'waiting';",
      },
    ],
    unitTest: 'machines/snapshotInstallation.test.ts',
  },
  {
    id: 'chunk-older',
    bug: 'An older snapshot replaces a newer one that is being received.',
    breaks: [],
    text: [
      {
        file: 'machines/snapshotInstallation.ts',
        find: '(term === installation.term && base.index > installation.base.index)',
        replace: 'base.index !== installation.base.index',
      },
    ],
    unitTest: 'machines/snapshotInstallation.test.ts',
  },
  {
    id: 'chunk-end',
    bug: 'The second-to-last chunk is marked as the last.',
    breaks: ['Progress'],
    text: [
      {
        file: 'actors/snapshots/snapshotTransfer.ts',
        find: 'offset + bytes.length >= reader.length;',
        replace: 'offset + 2 * bytes.length >= reader.length;',
      },
    ],
    unitTest: 'actors/snapshots/snapshotTransferSender.test.ts',
  },
  {
    id: 'chunk-unchecked',
    bug: 'A truncated snapshot is committed.',
    breaks: [],
    text: [
      {
        file: 'actors/snapshots/snapshotTransfer.ts',
        find: 'if (isLast) transfer.decoder.finish();',
        replace: '',
      },
    ],
    unitTest: 'actors/snapshots/snapshotTransferReceiver.test.ts',
  },
  {
    id: 'chunk-unstored',
    bug: 'The last chunk is acknowledged before the snapshot is committed.',
    breaks: ['Recovery', 'Leader Completeness'],
    text: [
      {
        file: 'actors/snapshots/snapshotTransfer.ts',
        find: 'if (isLast) this.#commit(transfer);',
        replace: `if (isLast) {
          this.#options.onSnapshotStored(transfer.snapshot);
          this.#commit(transfer);
        }`,
      },
    ],
    unitTest: 'actors/snapshots/snapshotTransferReceiver.test.ts',
  },
];

type SnapshotStoredEvent = EventOf<'snapshotStored'>;

function keepSuffix(context: ServerContext, event: SnapshotStoredEvent): RuleResult {
  const outcome = snapshots.installSnapshot(context, event);
  const { base } = event.snapshot;
  if (outcome.patch.log === undefined || context.log.lastIndex <= base.index) return outcome;
  const suffix = context.log.slice(base.index + 1, context.log.length);
  return { ...outcome, patch: { ...outcome.patch, log: Log.empty(base).append(suffix) } };
}

function installAnyway(context: ServerContext, event: SnapshotStoredEvent): RuleResult {
  return snapshots.installSnapshot({ ...context, commitIndex: 0 }, event);
}
