/**
 * Tells the parent process which input record a worker was mapping when it died (a crash note).
 *
 * In the MapReduce paper (§4.6) a signal handler sends this note, but no handler runs for
 * `process.exit` or `SIGKILL`. So the worker writes each record's range, before mapping it, to a
 * file that its parent has opened. That costs a system call per record, and is done only for a task
 * that has failed before. The file is unlinked, so it disappears with both processes.
 */
import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { ByteRange } from '../job/jobPlan.js';

/** The attempt and the record that a worker was processing when it died. */
export interface LastRecord extends ByteRange {
  readonly token: number;
}

/** The worker's file descriptor for the crash note. 0 to 3 are the standard streams and IPC. */
export const crashNoteDescriptor = 4;

/** The note holds three float64 values: the attempt's token, and the record's start and end. */
const crashNoteBytes = 24;

/** Writes the current input record to a file, so that the parent can read it after a crash. */
export class CrashNote {
  readonly #descriptor: number;
  readonly #bytes = new Uint8Array(crashNoteBytes);
  readonly #view = new DataView(this.#bytes.buffer);

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  /** Writes the current record. Throws on I/O errors. */
  write({ token, from, to }: LastRecord): void {
    this.#view.setFloat64(0, token);
    this.#view.setFloat64(8, from);
    this.#view.setFloat64(16, to);
    writeSync(this.#descriptor, this.#bytes, 0, crashNoteBytes, 0);
  }

  /** Notes in the file that no input record is being processed. */
  clear(): void {
    this.write(noRecord);
  }
}

const noRecord: LastRecord = { token: 0, from: 0, to: 0 };

/** The file in which a worker notes its current record. The parent reads it after an exit. */
export class CrashNoteFile {
  /** The descriptor to pass to the worker, or `'ignore'` if the file could not be created. */
  readonly descriptor: number | 'ignore' = openUnlinkedFile();

  /** Returns the last record, if any, and closes the file. */
  readAndClose(): LastRecord | undefined {
    if (this.descriptor === 'ignore') return undefined;
    const bytes = new Uint8Array(crashNoteBytes);
    const count = readSync(this.descriptor, bytes, 0, crashNoteBytes, 0);
    closeSync(this.descriptor);
    const view = new DataView(bytes.buffer);
    const token = view.getFloat64(0);
    if (count < crashNoteBytes || token === 0) return undefined;
    return { token, from: view.getFloat64(8), to: view.getFloat64(16) };
  }
}

function openUnlinkedFile(): number | 'ignore' {
  const file = path.join(tmpdir(), `raftchart-${randomUUID()}`);
  try {
    const descriptor = openSync(file, 'wx+', 0o600);
    unlinkSync(file);
    // Write an empty note to allocate the file's disk space now, in case the disk fills up later.
    new CrashNote(descriptor).clear();
    return descriptor;
  } catch {
    // The file is optional. Without it, a crash cannot be attributed to a record.
    return 'ignore';
  }
}
