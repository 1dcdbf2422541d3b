/**
 * Finds the log entry that kills a server: one that crashes the process, exhausts its memory, or
 * hangs until the process is killed.
 *
 * A running server keeps a progress note, and removes it when it stops. So a note at startup means
 * that the last process died. The server then writes each entry's position to the note before it
 * applies the entry, until it has caught up. If it dies again, the next start finds the entry in
 * the note and reports it. A server that started after a clean stop writes the note only once.
 *
 * `../membership/skipEntry.ts` gets a cluster past such an entry.
 */
import { type Entry, isCommandKind } from '../../machines/state/entry.js';
import type { LogBase } from '../../machines/state/log.js';
import { oneLine } from '../basics/sanitizeText.js';

/**
 * How long recording continues after the first entry that the recovered log did not have, in ms. A
 * follower can die in an entry that it has not stored yet, and then receives that entry again.
 */
const catchUpMs = 5_000;

/** The note of a server that is not applying an entry, or does not record its entries. */
const idleNote = 'running';
/** The note of an entry: index, term and kind, then a description unless the log has the entry. */
const entryNote = /^(\d+) (\d+) (\w+)(?: (.+))?$/u;

/** Returns the index of the entry that a progress note names, if it names one. */
export function notedIndexOf(note: string | undefined): number | undefined {
  const index = entryNote.exec(note ?? '')?.[1];
  return index === undefined ? undefined : Number(index);
}

export interface ApplyProgressOptions {
  /** The store's `ProgressNote`. */
  readonly note: {
    read(): string | undefined;
    write(line: string): void;
    remove(): void;
    report(message: string): void;
  };
  readonly recovered: { readonly base: LogBase; readonly entries: readonly Entry[] };
  /** Names what a command acts on, or returns undefined. May throw. */
  readonly describe: (command: Uint8Array) => string | undefined;
  readonly monotonicMs: () => number;
}

export class ApplyProgress {
  readonly #options: Omit<ApplyProgressOptions, 'recovered'>;
  /** The log that the server started with. Undefined unless entries are being recorded. */
  #recovered: ApplyProgressOptions['recovered'] | undefined;
  #recordUntilMs = Number.POSITIVE_INFINITY;
  /** The index of the entry in the note, or undefined if the note names none. */
  #notedIndex: number | undefined;
  /** The entry in which the last process died. The note keeps it until the server is past it. */
  #crashIndex = 0;

  /** Reads the last process's note, and reports the entry in which that process died, if any. */
  constructor({ recovered, ...options }: ApplyProgressOptions) {
    this.#options = options;
    const lastNote = options.note.read();
    if (lastNote === undefined) {
      options.note.write(idleNote);
    } else {
      this.#recovered = recovered;
      this.#reportDeath(lastNote);
    }
  }

  get isRecording(): boolean {
    return this.#recovered !== undefined;
  }

  /** Records that the server is about to run an entry. Call it only while `isRecording`. */
  onEntry(entry: Entry): void {
    const { note, monotonicMs } = this.#options;
    const { index, term, kind } = entry;
    if (index === this.#notedIndex || index < this.#crashIndex) return;
    if (index > this.#crashIndex) this.#crashIndex = 0;
    this.#notedIndex = index;
    if (this.#recoveredEntry(index, term) !== undefined)
      return note.write(`${index} ${term} ${kind}`);
    this.#recordUntilMs = Math.min(this.#recordUntilMs, monotonicMs() + catchUpMs);
    note.write(`${index} ${term} ${kind} ${this.#describe(entry)}`.trimEnd());
  }

  /** Records that the server has survived the entries so far. */
  onPause(hasBacklog: boolean): void {
    if (this.#notedIndex === undefined || (hasBacklog && this.#crashIndex > 0)) return;
    this.#crashIndex = 0;
    this.#notedIndex = undefined;
    this.#options.note.write(idleNote);
    if (!hasBacklog && this.#options.monotonicMs() > this.#recordUntilMs)
      this.#recovered = undefined;
  }

  /** Records a clean stop. */
  stop(): void {
    this.#recovered = undefined;
    this.#notedIndex = undefined;
    this.#options.note.remove();
  }

  #reportDeath(lastNote: string): void {
    const [, index, term, kind, noted = ''] = entryNote.exec(lastNote) ?? [];
    if (index === undefined) return;
    this.#crashIndex = Number(index);
    const entry = this.#recoveredEntry(Number(index), Number(term));
    const description = entry === undefined ? noted : this.#describe(entry);
    const details = `term ${term}, kind ${kind}${description && `: ${description}`}`;
    this.#options.note.report(
      `the server died twice in a row, the second time in entry ${index} (${details}); ` +
        'if it dies again, see "An entry stops the servers" in ' +
        'docs/2-guides/operations/troubleshooting.md',
    );
  }

  #recoveredEntry(index: number, term: number): Entry | undefined {
    const { base, entries } = this.#recovered!;
    const entry = entries[index - base.index - 1];
    return entry?.term === term ? entry : undefined;
  }

  #describe(entry: Entry): string {
    if (!isCommandKind(entry.kind)) return '';
    try {
      return oneLine(this.#options.describe(entry.bytes) ?? '');
    } catch {
      // A malformed command has no description. Its index still identifies it.
      return '';
    }
  }
}
