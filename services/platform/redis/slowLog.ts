/** The latest commands that took long in the stores of this process, for SLOWLOG. */

export interface SlowLogEntry {
  readonly id: number;
  readonly wallMs: number;
  readonly durationUs: number;
  /** The command's name and arguments, shortened, with one character for each byte. */
  readonly words: readonly string[];
  readonly group: string;
}

export class SlowLog {
  /** `slowlog-log-slower-than`. A negative value turns the log off. */
  thresholdUs = 10_000;
  /** `slowlog-max-len`. */
  lengthMax = 128;
  /** Oldest first. */
  readonly entries: SlowLogEntry[] = [];
  #nextId = 0;

  isSlow(durationMs: number): boolean {
    return this.thresholdUs >= 0 && 1_000 * durationMs >= this.thresholdUs;
  }

  add(entry: Omit<SlowLogEntry, 'id'>): void {
    this.entries.push({ ...entry, id: this.#nextId++ });
    while (this.entries.length > this.lengthMax) this.entries.shift();
  }
}
