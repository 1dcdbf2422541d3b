/** Mutants of replication and commitment (§5.3, §5.4.2). */

import * as following from '../../../machines/rules/following.js';
import type { EventOf, RuleResult, ServerContext } from '../../../machines/state/context.js';
import { rule } from '../../../machines/xstate/rule.js';
import { buggyMachines } from '../../search/playground/buggyMachines.js';
import { type Mutant, provide } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';
import { replaceIn } from './sourceReplacement.js';

export const replicationMutants: readonly Mutant[] = [
  {
    id: 'B9b',
    bug: 'An entry is committed although fewer than a majority have it.',
    breaks: ['Durable Commits', 'Leader Completeness', 'State Machine Safety'],
    pinned: mutantSchedules.B9b!,
    text: replaceIn(
      'machines/state/quorum.ts',
      'values[Math.floor(voters.length / 2)]',
      'values[Math.floor(voters.length / 2) - 1]',
    ),
  },
  {
    id: 'B16',
    bug: 'A leader commits an entry of an older term because a majority holds it (Figure 8).',
    breaks: ['Leader Completeness', 'State Machine Safety'],
    pinned: mutantSchedules.B16!,
    machine: buggyMachines.B16!,
  },
  {
    id: 'B18',
    bug: 'A follower adopts any commit index that it receives, even a lower one.',
    breaks: ['Monotonic Indexes', 'State Machine Safety'],
    machine: provide({ actions: { acceptEntries: rule(adoptAnyCommit) } }),
  },
  {
    id: 'B19',
    bug: 'A follower truncates its log after the received entries, even if they match.',
    breaks: [
      'Durable Commits',
      'Leader Completeness',
      'True Progress',
      'Log Matching',
      'State Machine Safety',
    ],
    machine: buggyMachines.B19!,
  },
  {
    id: 'B21',
    bug: 'matchIndex is taken from the last response to arrive, even a stale one.',
    breaks: ['True Progress'],
    unitTest: 'machines/state/progress.test.ts',
    text: replaceIn(
      'machines/state/progress.ts',
      'const newMatchIndex = Math.max(progress.matchIndex, matchIndex);',
      'const newMatchIndex = matchIndex;',
    ),
  },
  {
    id: 'B22',
    bug: 'A stale rejection moves nextIndex back below matchIndex.',
    breaks: ['True Progress'],
    unitTest: 'machines/state/progress.test.ts',
    text: [
      ...replaceIn(
        'machines/state/progress.ts',
        ': prevLogIndex > progress.matchIndex;',
        ': true;',
      ),
      ...replaceIn(
        'machines/state/progress.ts',
        'nextIndex: Math.max(nextIndex, progress.matchIndex + 1),',
        'nextIndex,',
      ),
    ],
  },
  {
    id: 'B24',
    bug: 'A leader counts its own copy of an entry before it is durable.',
    breaks: ['True Progress', 'Durable Commits', 'Leader Completeness', 'State Machine Safety'],
    pinned: mutantSchedules.B24!,
    machine: buggyMachines.B24!,
  },
  {
    id: 'B26',
    bug: 'If several writes become durable at once, only the first is counted.',
    breaks: ['True Progress'],
    unitTest: 'actors/durability/durabilityGate.test.ts',
    text: replaceIn(
      'actors/durability/durabilityGate.ts',
      'return completedWrites[completedWrites.length - 1]?.lastIndex',
      'return completedWrites[0]?.lastIndex',
    ),
  },
  {
    id: 'B26b',
    bug: 'A leader counts a write of an earlier term that a truncation has undone.',
    breaks: [],
    unitTest: 'machines/rules/commitment.test.ts',
    text: replaceIn('machines/raft.ts', '.noOpWrite', '.noOpWrite || true'),
  },
  {
    id: 'B27',
    bug: 'A heartbeat is accepted regardless of its term.',
    breaks: ['Election Safety'],
    text: replaceIn(
      'machines/raft.ts',
      'event.term < context.currentTerm',
      `event.term < context.currentTerm &&
          !(event.type === 'AppendEntriesRequest' && event.entries.length === 0)`,
    ),
  },
  {
    id: 'B28',
    bug: 'A follower commits up to leaderCommit, even where its log may differ.',
    breaks: ['Leader Completeness', 'State Machine Safety'],
    pinned: mutantSchedules.B28!,
    text: replaceIn(
      'machines/rules/following.ts',
      'const commitIndex = Math.min(event.leaderCommit, matchIndex);',
      'const commitIndex = Math.min(event.leaderCommit, context.log.lastIndex);',
    ),
  },
  {
    id: 'B29',
    bug: 'Entries that a snapshot covers are treated as a conflict.',
    breaks: ['Committed Entries Match'],
    unitTest: 'machines/rules/following.test.ts',
    text: replaceIn(
      'machines/rules/following.ts',
      `event.prevLogIndex < log.base.index ||
          log.termAt(event.prevLogIndex) === event.prevLogTerm`,
      'log.termAt(event.prevLogIndex) === event.prevLogTerm',
    ),
  },
  {
    id: 'B30',
    bug: 'Entries after a compacted prefix are sent as if they started the log.',
    breaks: ['Readable Messages'],
    unitTest: 'machines/rules/sendingSnapshots.test.ts',
    text: [
      ...replaceIn(
        'machines/rules/sending.ts',
        "if (before.nextIndex <= log.base.index && before.state !== 'snapshotting') {",
        'if (false) {',
      ),
      ...replaceIn(
        'machines/rules/sending.ts',
        'let next = progress.nextIndex;',
        'let next = Math.max(progress.nextIndex, log.firstIndex);',
      ),
      ...replaceIn(
        'machines/rules/sending.ts',
        'effects.push(appendEntries(context, to, next - 1, entries, nowMs));',
        `const before = progress.nextIndex < log.firstIndex ? 0 : next - 1;
          effects.push(appendEntries(context, to, before, entries, nowMs));`,
      ),
    ],
  },
  {
    id: 'B32',
    bug: 'The budget of uncommitted bytes is never released.',
    breaks: ['Progress'],
    unitTest: 'actors/serverTests/serverActorLeadership.test.ts',
    text: replaceIn(
      'actors/serverParts/admissionControl.ts',
      'this.#uncommittedBytes = Math.max(0, this.#uncommittedBytes - bytes);',
      '',
    ),
  },
  {
    id: 'B33',
    bug: 'A new leader appends no no-op entry.',
    breaks: ['Progress'],
    unitTest: 'machines/rules/commitment.test.ts',
    text: [
      ...replaceIn(
        'machines/rules/leading.ts',
        'appendAndReplicate({ ...context, leadership: initialLeadership },',
        '(() => ({ patch: { leadership: initialLeadership }, effects: [] }))(context,',
      ),
      ...replaceIn(
        'machines/rules/leading.ts',
        'noOpIndex: log.lastIndex + 1,',
        'noOpIndex: log.lastIndex,',
      ),
    ],
  },
];

type AppendEntries = EventOf<'AppendEntriesRequest'>;

function adoptAnyCommit(context: ServerContext, event: AppendEntries): RuleResult {
  const { patch, effects } = following.acceptEntries(context, event);
  const matchIndex = event.prevLogIndex + event.entries.length;
  return { patch: { ...patch, commitIndex: Math.min(event.leaderCommit, matchIndex) }, effects };
}
