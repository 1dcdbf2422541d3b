/**
 * Leader Append-Only: a leader never overwrites or deletes entries in its log (Figure 3, §5.3).
 *
 * The check keeps a copy of each leader's entries. Comparing all of them at every step would cost
 * O(log length), so each step compares the last entry and a few others in rotation. The whole log
 * is compared when the leader steps down.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { Entry, ServerId } from '../../../machines/state/entry.js';
import type { Log } from '../../../machines/state/log.js';
import type { Law, Watch } from '../../../sim/law.js';
import { sameContent } from './logMatching.js';

/** Each time a leader's log changes, this many entries are compared with the checker's copy. */
const entriesPerStep = 32;

export const leaderAppendOnly: Law = {
  name: 'Leader Append-Only',
  sentence: 'A leader never overwrites or deletes an entry of its own log; it only appends.',
  watch: () => new LeaderAppendOnlyWatch(),
};

/** A copy of a leader's entries by index, and the index to compare next. */
interface LeaderLogCopy {
  readonly entries: (Entry | undefined)[];
  next: number;
}

class LeaderAppendOnlyWatch implements Watch {
  readonly sometimes = { 'a leader appended an entry': 0 };
  readonly #copies = new Map<ServerId, LeaderLogCopy>();

  started(server: ServerId): undefined {
    this.#copies.delete(server);
  }

  step(server: ServerId, { before, after }: ServerStep): string | undefined {
    const previous = before!.context;
    const current = after.context;
    const wasLeader = previous.leadership !== undefined;
    const isLeader = current.leadership !== undefined;
    if (!wasLeader && !isLeader) return undefined;
    if (wasLeader && isLeader && previous.log === current.log) return undefined;
    if (!wasLeader) {
      this.#copyLog(server, current.log);
      return undefined;
    }
    if (isLeader) this.sometimes['a leader appended an entry']++;
    const copy = this.#copies.get(server) ?? this.#copyLog(server, previous.log);
    // The step that deposes a leader may legitimately overwrite entries.
    if (!isLeader) this.#copies.delete(server);
    const isIntact = isLeader
      ? matchesCopy(copy, current.log, entriesPerStep)
      : matchesCopy(copy, previous.log);
    return isIntact
      ? undefined
      : `${server} lost entries while it led term ${previous.currentTerm}`;
  }

  #copyLog(server: ServerId, log: Log): LeaderLogCopy {
    const copy: LeaderLogCopy = { entries: [], next: 0 };
    for (let index = log.firstIndex; index <= log.lastIndex; index++) {
      copy.entries[index] = log.entryAt(index);
    }
    this.#copies.set(server, copy);
    return copy;
  }
}

/**
 * Whether the log still holds the copied entries. Only the copy's last entry and up to `checksMax`
 * others are compared. Entries that the log has gained are added to the copy.
 */
function matchesCopy(copy: LeaderLogCopy, log: Log, checksMax = log.length): boolean {
  const { entries } = copy;
  const lastCopiedIndex = entries.length - 1;
  if (
    log.lastIndex < lastCopiedIndex ||
    !isUnchanged(log, lastCopiedIndex, entries[lastCopiedIndex])
  )
    return false;
  for (let index = entries.length; index <= log.lastIndex; index++) {
    entries[index] = log.entryAt(index);
  }
  for (let checksLeft = Math.min(checksMax, log.length); checksLeft > 0; checksLeft--) {
    if (copy.next < log.firstIndex || copy.next > log.lastIndex) copy.next = log.firstIndex;
    if (!isUnchanged(log, copy.next, entries[copy.next])) return false;
    copy.next++;
  }
  return true;
}

/** Whether the entry at `index` is unchanged, or was removed by compaction (§7). */
function isUnchanged(log: Log, index: number, entry: Entry | undefined): boolean {
  const actual = log.entryAt(index);
  if (actual === entry || entry === undefined) return true;
  if (actual === undefined) return index < log.base.index || log.termAt(index) === entry.term;
  return actual.term === entry.term && sameContent(actual, entry);
}
