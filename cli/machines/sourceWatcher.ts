/** Watches source files. It watches their folders, because editors save by replacing a file. */
import { type FSWatcher, watch } from 'node:fs';
import path from 'node:path';

/** The changes of one save arrive within this many ms. */
const debounceMs = 50;

export class SourceWatcher {
  /** Whether any module in the watched folders counts. After a failure, the culprit is unknown. */
  watchesAllModules = false;
  readonly #onChange: () => void;
  readonly #files = new Set<string>();
  readonly #folders = new Map<string, FSWatcher>();
  #timer: NodeJS.Timeout | undefined;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  add(files: readonly string[]): void {
    for (const file of files) this.#files.add(file);
    // A folder that was replaced, as by a change of branch, needs a new watcher.
    for (const folder of new Set([...this.#files].map((file) => path.dirname(file)))) {
      try {
        const watcher = watch(folder, (_, name) => this.#onEvent(path.join(folder, name ?? '')));
        this.#folders.get(folder)?.close();
        this.#folders.set(
          folder,
          watcher.on('error', () => {}),
        );
      } catch (error) {
        const { code = '', message } = error as NodeJS.ErrnoException;
        if (!['ENOENT', 'ENOTDIR'].includes(code))
          console.error(`cannot watch ${folder}: ${message}`);
      }
    }
  }

  close(): void {
    clearTimeout(this.#timer);
    for (const watcher of this.#folders.values()) watcher.close();
  }

  #onEvent(file: string): void {
    const isModule = /\.(?:[cm]?[jt]sx?|json)$/iu.test(file);
    if (!this.#files.has(file) && !(this.watchesAllModules && isModule)) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(this.#onChange, debounceMs);
  }
}
