/** Finds the leader's decisions in the part of the log that is not applied yet, and awaits them. */
import type { LogAhead, UpcomingEntry } from '../../../../actors/applying/logAhead.js';
import { storedKindOf } from '../../model/state/commandCodec.js';
import { type Decision, parseSystemCommand } from '../../model/systemCommand.js';

export const decisionLimits = {
  /** How many entries one call of `scan` reads. */
  entriesPerScanMax: 4_096,
} as const;
/** How often a server that waits for a decision looks at its log and its role, in ms. */
const pollMs = 50;

export interface Logged<D> {
  readonly command: D;
  /** The index and the term of the entry that holds the decision. */
  readonly loggedAt: number;
  readonly term: number;
}

export class Decisions<D extends Decision> {
  readonly #log: LogAhead<unknown>;
  readonly #kinds: readonly unknown[];
  /** The decisions in log order, which is also the order of the first entries that they concern. */
  #found: Logged<D>[] = [];
  #lastScanned: UpcomingEntry | undefined;
  #isPolling = false;

  constructor(log: LogAhead<unknown>, kinds: readonly D['kind'][]) {
    this.#log = log;
    this.#kinds = kinds;
  }

  /**
   * Returns the decisions on the next entry, or undefined if it has to read more of the log.
   * `isOrdered` is false if the entry may have been decided again after later ones.
   */
  on(nextIndex: number, isOrdered = true): readonly Logged<D>[] | undefined {
    if (!this.#scan(nextIndex, isOrdered)) return undefined;
    const found = this.#found;
    while (found.length > 0 && endOf(found[0]!.command) <= nextIndex) found.shift();
    const decisions: Logged<D>[] = [];
    for (const logged of found) {
      const isLater = logged.command.index > nextIndex;
      if (isLater && isOrdered) break;
      if (!isLater && endOf(logged.command) > nextIndex) decisions.push(logged);
    }
    return decisions;
  }

  #clear(): void {
    this.#found = [];
    this.#lastScanned = undefined;
  }

  /** Postpones the next entry until the next tick of the event loop. */
  yield(): false {
    this.#log.clock.defer(() => this.#log.resume());
    return false;
  }

  /** Postpones the next entry until the commit index rises, or until the next poll. */
  poll(): false {
    if (this.#isPolling) return false;
    this.#isPolling = true;
    this.#log.clock.schedule(pollMs, () => {
      this.#isPolling = false;
      this.#log.resume();
    });
    return false;
  }

  #scan(nextIndex: number, isOrdered: boolean): boolean {
    const last = this.#lastScanned;
    let from = nextIndex + 1;
    // A truncation may have removed decisions that were found.
    const isIntact =
      last !== undefined &&
      last.index >= nextIndex &&
      this.#log.entryAt(last.index)?.term === last.term;
    if (isIntact) from = last.index + 1;
    else this.#clear();
    for (let index = from; index < from + decisionLimits.entriesPerScanMax; index++) {
      const entry = this.#log.entryAt(index);
      // All decisions on an entry precede those that begin at later ones.
      const isPast = isOrdered && (this.#found.at(-1)?.command.index ?? 0) > nextIndex;
      if (entry === undefined || isPast) return true;
      this.#lastScanned = entry;
      this.#read(this.#log.decisionAt(index), entry);
    }
    return false;
  }

  #read(stored: unknown, { index: loggedAt, term }: UpcomingEntry): void {
    if (!this.#kinds.includes(storedKindOf(stored))) return;
    try {
      this.#found.push({ command: parseSystemCommand(stored) as D, loggedAt, term });
    } catch {
      // Applying the entry rejects the malformed command.
    }
  }
}

/** Returns the index after the last entry that a decision concerns. */
function endOf(decision: Decision): number {
  return decision.index + ('entries' in decision ? decision.entries.length : 1);
}
