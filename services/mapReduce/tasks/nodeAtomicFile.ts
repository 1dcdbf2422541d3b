/** Writes files atomically: under a temporary name first, then renamed. */
import { closeSync, fsync, openSync, renameSync, writeSync } from 'node:fs';
import { open, rename } from 'node:fs/promises';
import { promisify } from 'node:util';
import { retainForJit } from './nodeGarbageCollection.js';
import { type KeyValues, pairLine } from './pairLine.js';

/** The size of the write buffer, in characters. */
const bufferLength = 64 * 1024;

export function temporaryPath(path: string): string {
  return `${path}.part`;
}

/** A buffered text file that gets its final name only when it is complete. */
export class RunFile {
  readonly path: string;
  readonly #descriptor: number;
  #pendingTexts: string[] = [];
  #pendingLength = 0;
  #isOpen = true;

  constructor(path: string) {
    this.path = path;
    this.#descriptor = openSync(temporaryPath(path), 'w');
  }

  write(text: string): void {
    this.#pendingTexts.push(text);
    this.#pendingLength += text.length;
    if (this.#pendingLength >= bufferLength) this.#flush();
  }

  /** Writes pairs and flushes the buffer immediately, which saves memory if many files are open. */
  writePairs(entries: Iterable<KeyValues>): void {
    for (const entry of entries) this.write(pairLine(entry));
    this.#flush();
  }

  /** Syncs and renames the file. The caller must sync the folder to make the rename durable. */
  async commit(): Promise<void> {
    this.#flush();
    await promisify(fsync)(this.#descriptor);
    this.#close();
    await rename(temporaryPath(this.path), this.path);
  }

  /** Renames the file without syncing, so it may not survive a machine crash. */
  close(): void {
    this.#flush();
    this.#close();
    renameSync(temporaryPath(this.path), this.path);
  }

  /** Closes the file under its temporary name, unless it is already committed or closed. */
  abandon(): void {
    if (this.#isOpen) this.#close();
  }

  #close(): void {
    this.#isOpen = false;
    closeSync(this.#descriptor);
  }

  #flush(): void {
    const bytes = Buffer.from(this.#pendingTexts.join(''));
    this.#pendingTexts = [];
    this.#pendingLength = 0;
    for (let offset = 0; offset < bytes.length;)
      offset += writeSync(this.#descriptor, bytes, offset);
  }
}

/** Writes sorted pairs to a temporary file, without syncing it. */
export function writeRun(path: string, entries: Iterable<KeyValues>): void {
  const file = new RunFile(path);
  try {
    file.writePairs(entries);
    file.close();
  } finally {
    file.abandon();
  }
}

/** Opens a file for each path, calls `write`, and commits them durably. Closes them on error. */
export async function writeFiles(
  paths: readonly string[],
  folder: string,
  write: (files: readonly RunFile[]) => void | Promise<void>,
): Promise<void> {
  const files: RunFile[] = [];
  try {
    for (const path of paths) files.push(retainForJit(new RunFile(path)));
    await write(files);
    await Promise.all(files.map((file) => file.commit()));
  } finally {
    for (const file of files) file.abandon();
  }
  await syncFolder(folder);
}

/** Syncs a folder, which makes the renames in it durable. */
export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
