/** The port through which a server records the entry that it applies. */

/**
 * One line of text that survives the death of the process, though not a power failure. A server
 * uses it to find the log entry that kills it. All methods are synchronous, and never throw. Only
 * the holder of the folder lock may call them.
 */
export interface ProgressNote {
  /** Returns the line, or undefined if there is none. */
  read(): string | undefined;
  /** Replaces the line. */
  write(line: string): void;
  remove(): void;
  /** Tells the operator what the note has revealed. */
  report(message: string): void;
}
