/**
 * Crash consistency: a server recovers a prefix of its writes, and that prefix includes every write
 * that was reported durable. There are no gaps, and nothing appears that was never written.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { Recovered } from '../../../actors/store/logStore.js';
import type { ServerContext } from '../../../machines/state/context.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { Log, type LogBase, logStart } from '../../../machines/state/log.js';
import type { Law, Watch } from '../../../sim/law.js';
import { DurableDisk, DurableDisks } from './diskModel.js';

export const wholeRecovery: Law = {
  name: 'Whole Recovery',
  sentence: 'A server restarts from a prefix of its writes that includes all durable ones.',
  watch: () => new CrashConsistencyWatch(),
};

/** The part of a server's starting state that comes from its disk. */
interface RecoveredState extends Pick<ServerContext, 'currentTerm' | 'votedFor' | 'log'> {
  readonly snapshot: { readonly base: LogBase };
}

class CrashConsistencyWatch implements Watch {
  readonly sometimes = {
    'a crash lost unsynced writes': 0,
    'an unconfirmed write survived a crash': 0,
    'recovery removed a torn write': 0,
    'recovery was checked after a log segment was added or removed': 0,
  };
  readonly #disks = new DurableDisks();

  started(server: ServerId, step: ServerStep): string | undefined {
    const expected = this.#disks.started(server, step);
    if (expected === undefined) return undefined;
    const { pending } = expected;
    const survivedCount = countSurvivingWrites(expected, step.after.context);
    if (survivedCount === undefined)
      return this.#describeMismatch(server, expected, step.after.context);
    if (survivedCount < pending.length) this.sometimes['a crash lost unsynced writes']++;
    if (survivedCount > 0) this.sometimes['an unconfirmed write survived a crash']++;
    return undefined;
  }

  step(server: ServerId, step: ServerStep): undefined {
    this.#disks.step(server, step);
  }

  folderCopied(server: ServerId, recovered: Recovered): string | undefined {
    const expected = this.#disks.of(server);
    if (expected === undefined) return undefined;
    const { currentTerm, votedFor, base, entries, snapshot = logStart } = recovered;
    const log = Log.empty(base).append(entries);
    const startingState = { currentTerm, votedFor, log, snapshot: { base: snapshot } };
    this.sometimes['recovery was checked after a log segment was added or removed']++;
    return countSurvivingWrites(expected, startingState) === undefined
      ? this.#describeMismatch(server, expected, startingState)
      : undefined;
  }

  folderReplaced(server: ServerId): void {
    this.#disks.markDamaged(server);
  }

  tornTailCut(): void {
    this.sometimes['recovery removed a torn write']++;
  }

  #describeMismatch(server: ServerId, expected: DurableDisk, state: RecoveredState): string {
    const savedText = `term ${expected.currentTerm} and the log up to ${expected.lastIndex}`;
    const recoveredText = `in term ${state.currentTerm} with the log up to ${state.log.lastIndex}`;
    return `${server} had saved ${savedText}, but restarts ${recoveredText}, which it never wrote`;
  }
}

/**
 * Returns how many pending writes survived completely. A part of the next write may have survived
 * too. If several counts match the recovered state, returns the largest. If no count matches,
 * returns undefined.
 */
function countSurvivingWrites(expected: DurableDisk, state: RecoveredState): number | undefined {
  const disk = expected.copy();
  let survivedCount = recoversTo(disk, state) ? 0 : undefined;
  for (const [i, write] of expected.pending.entries()) {
    const parts = DurableDisk.partsOf(write);
    for (const part of parts) {
      disk.apply(part);
      if (recoversTo(disk, state)) survivedCount = part === parts.at(-1) ? i + 1 : i;
    }
  }
  return survivedCount;
}

/** Whether a restart from `disk`, plus the server's snapshot, would produce the recovered state. */
function recoversTo(disk: DurableDisk, { currentTerm, votedFor, log, snapshot }: RecoveredState) {
  const { base } = snapshot;
  // A server can crash after storing a snapshot but before saving the snapshot's term as its
  // current term. It then has not voted in that term.
  const isOfLaterTerm = base.term > disk.currentTerm;
  const term = isOfLaterTerm ? base.term : disk.currentTerm;
  if (currentTerm !== term) return false;
  if (votedFor !== (isOfLaterTerm ? undefined : disk.votedFor)) return false;
  // A log that does not match the snapshot is discarded (Figure 13, step 7).
  if (!disk.holds(base.index, base.term)) return log.length === 0 && log.lastIndex === base.index;
  if (log.lastIndex !== Math.max(disk.lastIndex, base.index)) return false;
  for (let index = Math.max(disk.baseIndex, log.base.index); index <= disk.lastIndex; index++) {
    if (log.termAt(index) !== disk.termAt(index)) return false;
  }
  return true;
}
