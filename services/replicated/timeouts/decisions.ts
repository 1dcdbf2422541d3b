/** Finds the leader's seals and verdicts in the part of the log that is not applied yet. */
import type { LogAhead, UpcomingEntry } from '../../../actors/applying/logAhead.js';
import {
  parseSystemCommand,
  type SealCommand,
  type VerdictCommand,
} from '../activities/systemCommand.js';

/** How many entries one call of `scan` reads. */
const entriesPerScanMax = 4_096;

export interface Logged<C> {
  readonly command: C;
  /** The index of the entry that holds the decision. */
  readonly loggedAt: number;
}

export class Decisions {
  readonly #log: LogAhead<unknown>;
  readonly #onVerdict: () => void;
  /** The verdicts by the index of the entry that they judge, in log order. */
  readonly #verdicts = new Map<number, Logged<VerdictCommand>[]>();
  /** The seals in log order, which is also the order of their first entries. */
  #seals: Logged<SealCommand>[] = [];
  #lastScanned: UpcomingEntry | undefined;

  /** `onVerdict` is called whenever a verdict is found. */
  constructor(log: LogAhead<unknown>, onVerdict: () => void) {
    this.#log = log;
    this.#onVerdict = onVerdict;
  }

  /** Reads the new entries after `nextIndex`. Returns false if it has not reached the end. */
  scan(nextIndex: number): boolean {
    const last = this.#lastScanned;
    let from = nextIndex + 1;
    if (last !== undefined && last.index >= nextIndex) {
      if (this.#log.entryAt(last.index)?.term === last.term) from = last.index + 1;
      else this.clear();
    }
    for (let index = from; index < from + entriesPerScanMax; index++) {
      const entry = this.#log.entryAt(index);
      if (entry === undefined) return true;
      this.#lastScanned = entry;
      this.#read(this.#log.decisionAt(index), index, nextIndex);
    }
    return false;
  }

  clear(): void {
    this.#verdicts.clear();
    this.#seals = [];
    this.#lastScanned = undefined;
  }

  /** Whether the entry has a verdict that is not committed. Its outcome is then unknown. */
  isPending(index: number): boolean {
    return (this.#verdicts.get(index)?.at(-1)?.loggedAt ?? 0) > this.#log.commitIndex();
  }

  verdictsOn(index: number): readonly VerdictCommand[] | undefined {
    return this.#verdicts.get(index)?.map(({ command }) => command);
  }

  /** Returns the first seal that includes the next entry and passes `test`. */
  findSeal(
    nextIndex: number,
    test: (seal: SealCommand, sealedEntry: string) => boolean,
  ): Logged<SealCommand> | undefined {
    for (const seal of this.#seals) {
      const { index, entries } = seal.command;
      if (index > nextIndex) return undefined;
      const sealedEntry = entries[nextIndex - index];
      if (sealedEntry !== undefined && test(seal.command, sealedEntry)) return seal;
    }
    return undefined;
  }

  /** Drops the decisions that concern no entry after the one that is being applied. */
  forget(index: number): void {
    this.#verdicts.delete(index);
    const isUsedUp = ({ command }: Logged<SealCommand>) =>
      command.index + command.entries.length <= index + 1;
    while (this.#seals.length > 0 && isUsedUp(this.#seals[0]!)) this.#seals.shift();
  }

  #read(stored: unknown, loggedAt: number, nextIndex: number): void {
    if (stored === undefined) return;
    let command: ReturnType<typeof parseSystemCommand>;
    try {
      command = parseSystemCommand(stored);
    } catch {
      // Applying the entry rejects the malformed command.
      return;
    }
    if (command?.kind === 'seal') this.#seals.push({ command, loggedAt });
    if (command?.kind !== 'verdict' || command.index < nextIndex || command.index >= loggedAt)
      return;
    const earlier = this.#verdicts.get(command.index) ?? [];
    this.#verdicts.set(command.index, [...earlier, { command, loggedAt }]);
    this.#onVerdict();
  }
}
