/** Mutants that inject bugs into taking, sending and restoring snapshots (§7). */

import * as snapshots from '../../../machines/rules/snapshots.js';
import type { EventOf, RuleResult, ServerContext } from '../../../machines/state/context.js';
import { Log } from '../../../machines/state/log.js';
import { rule } from '../../../machines/xstate/rule.js';
import { type Mutant, provide } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';
import { replaceIn } from './sourceReplacement.js';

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
    text: replaceIn(
      'machines/rules/snapshots.ts',
      'patch.commitIndex = base.index;',
      'patch.commitIndex = base.index; patch.currentTerm = base.term;',
    ),
  },
  {
    id: 'B55',
    bug: 'A follower that needs the last compacted entry gets no snapshot.',
    breaks: ['Progress', 'Recovery'],
    text: replaceIn(
      'machines/rules/sending.ts',
      'if (before.nextIndex <= log.base.index &&',
      'if (before.nextIndex < log.base.index &&',
    ),
    unitTest: 'machines/rules/sendingSnapshots.test.ts',
  },
  {
    id: 'B56',
    bug: 'The log is compacted before its snapshot is stored.',
    breaks: ['Recovery'],
    pinned: mutantSchedules.B56!,
    text: [
      ...replaceIn(
        'actors/snapshots/localSnapshot.ts',
        'if (part === undefined) {',
        'if (part === undefined) { onTaken({ base, configuration }, bytesWritten);',
      ),
      ...replaceIn(
        'actors/store/wal/walCompaction.ts',
        `const coveredIndex = Math.min(this.#compactIndex,
          this.#snapshots.newest?.index ?? 0);`,
        'const coveredIndex = this.#compactIndex;',
      ),
    ],
    unitTest: 'actors/store/wal/walCompaction.test.ts',
  },
  {
    id: 'B57',
    bug: 'After a restart, the last entry that a snapshot covers is applied again.',
    breaks: ['State Machine Safety', 'Exactly Once'],
    text: replaceIn(
      'actors/applying/applier.ts',
      'this.#lastApplied = base;',
      'this.#lastApplied = { ...base, index: Math.max(0, base.index - 1) };',
    ),
  },
  {
    id: 'B60',
    bug: 'Entries applied while a snapshot is written do not count toward the next one.',
    breaks: [],
    text: replaceIn(
      'actors/applying/applier.ts',
      'this.#entriesSinceSnapshot = Math.max(0, this.#entriesSinceSnapshot - entries);',
      'this.#entriesSinceSnapshot = 0;',
    ),
    unitTest: 'actors/snapshots/snapshots.test.ts',
  },
  {
    id: 'chunk-order',
    bug: 'A snapshot chunk is accepted at any offset.',
    breaks: ['Pieces In Order'],
    pinned: mutantSchedules['chunk-order']!,
    text: replaceIn(
      'machines/state/snapshotInstallation.ts',
      "return installation.state === 'waiting' && chunk.offset === installation.offset;",
      "return installation.state === 'waiting';",
    ),
    unitTest: 'machines/state/snapshotInstallation.test.ts',
  },
  {
    id: 'chunk-older',
    bug: 'An older snapshot replaces a newer one that is being received.',
    breaks: [],
    text: replaceIn(
      'machines/state/snapshotInstallation.ts',
      '(term === installation.term && base.index > installation.base.index)',
      'base.index !== installation.base.index',
    ),
    unitTest: 'machines/state/snapshotInstallation.test.ts',
  },
  {
    id: 'chunk-end',
    bug: 'The second-to-last chunk is marked as the last.',
    breaks: ['Progress'],
    text: replaceIn(
      'actors/snapshots/snapshotTransfer.ts',
      'offset + bytes.length >= reader.length;',
      'offset + 2 * bytes.length >= reader.length;',
    ),
    unitTest: 'actors/snapshots/snapshotTransferSender.test.ts',
  },
  {
    id: 'chunk-unchecked',
    bug: 'A truncated snapshot is committed.',
    breaks: [],
    text: replaceIn(
      'actors/snapshots/snapshotTransfer.ts',
      'if (isLast) transfer.decoder.finish();',
      '',
    ),
    unitTest: 'actors/snapshots/snapshotTransferReceiver.test.ts',
  },
  {
    id: 'chunk-unstored',
    bug: 'The last chunk is acknowledged before the snapshot is committed.',
    breaks: ['Recovery', 'Leader Completeness'],
    text: replaceIn(
      'actors/snapshots/snapshotTransfer.ts',
      'if (isLast) this.#commit(transfer);',
      `if (isLast) {
          this.#options.onSnapshotStored(transfer.snapshot);
          this.#commit(transfer);
        }`,
    ),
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
