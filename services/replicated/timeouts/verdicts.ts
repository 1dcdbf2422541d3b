/** Finds the leader's verdicts on slow steps in the part of the log that is not applied yet. */
import type { LogAhead, UpcomingEntry } from '../../../actors/applying/logAhead.js';
import { parseSystemCommand, type VerdictCommand } from '../activities/systemCommand.js';
import { fromStored } from '../state/commandCodec.js';

/** How many entries one call of `scan` reads. */
const entriesPerScanMax = 4_096;

interface LoggedVerdict {
  readonly command: VerdictCommand;
  /** The index of the entry that holds the verdict. */
  readonly loggedAt: number;
}

export class Verdicts {
  readonly #log: LogAhead<unknown>;
  readonly #onTimeout: () => void;
  /** The verdicts by the index of the entry that they judge, in log order. */
  readonly #byIndex = new Map<number, LoggedVerdict[]>();
  #lastScanned: UpcomingEntry | undefined;
  /** The latest digest check. It proves that a leader has applied the entries up to `index`. */
  #check = { index: 0, loggedAt: 0 };

  /** `onTimeout` is called whenever a verdict is found that says that a step has timed out. */
  constructor(log: LogAhead<unknown>, onTimeout: () => void) {
    this.#log = log;
    this.#onTimeout = onTimeout;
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
    this.#byIndex.clear();
    this.#lastScanned = undefined;
    this.#check = { index: 0, loggedAt: 0 };
  }

  /** Whether the entry has a verdict that is not committed. Its outcome is then unknown. */
  isPending(index: number): boolean {
    return (this.#byIndex.get(index)?.at(-1)?.loggedAt ?? 0) > this.#log.commitIndex();
  }

  /** Returns the verdicts on an entry. */
  on(index: number): readonly VerdictCommand[] | undefined {
    return this.#byIndex.get(index)?.map(({ command }) => command);
  }

  /** Whether the log proves that a leader has finished a step, unless it holds a timeout for it. */
  hasFinished(index: number, step: number): boolean {
    const check = this.#check;
    if (index <= check.index && check.loggedAt <= this.#log.commitIndex()) return true;
    return this.on(index)?.some((verdict) => verdict.step === step) === true;
  }

  /** Drops the verdicts on an entry that is being applied. */
  forget(index: number): void {
    this.#byIndex.delete(index);
  }

  #read(stored: unknown, loggedAt: number, nextIndex: number): void {
    const kind = stored === undefined ? undefined : fromStored(stored)?.kind;
    if (kind !== 'verdict' && kind !== 'check') return;
    let command: ReturnType<typeof parseSystemCommand>;
    try {
      command = parseSystemCommand(stored);
    } catch {
      // Applying the entry rejects the malformed command.
      return;
    }
    if (command?.kind === 'check' && command.index < loggedAt) {
      this.#check = { index: command.index, loggedAt };
    }
    if (command?.kind !== 'verdict' || command.index < nextIndex || command.index >= loggedAt)
      return;
    const earlier = this.#byIndex.get(command.index) ?? [];
    this.#byIndex.set(command.index, [...earlier, { command, loggedAt }]);
    if (command.timeoutMs !== undefined) this.#onTimeout();
  }
}
