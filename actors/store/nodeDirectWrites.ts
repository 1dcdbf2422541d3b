/**
 * Direct I/O (`O_DIRECT`) for log segments. The log is synced on every write and read only at
 * startup, so the page cache would only cost CPU time.
 *
 * Direct writes must cover whole blocks and start at page-aligned memory. To rewrite the rest of a
 * partial block unchanged, an aligned buffer caches a window of the file.
 */
import * as fs from 'node:fs';

const blockBytes = 4096;
/** Size of the window. Larger writes fall back to buffered I/O. */
const windowBytesMax = 1024 * 1024;
/** Minimum read size when the window moves to a region with unknown content. */
const readAheadBytes = 256 * 1024;

/** The `statfs` types of ext4 and XFS. Elsewhere direct I/O is slower or has other semantics. */
const fitFileSystems = new Set([0xef53, 0x58465342]);

/** A resizable ArrayBuffer is page-aligned, and its pages are allocated on first use. */
const Pages = ArrayBuffer as unknown as new (
  length: number,
  options: { readonly maxByteLength: number },
) => ArrayBuffer;

/**
 * Opens a second descriptor of the file for direct I/O; calls back with undefined if that is
 * unsupported. `isBlank` states that the file contains only zeros.
 */
export function openDirectWrites(
  path: string,
  isBlank: boolean,
  done: (writes: DirectWrites | undefined) => void,
): void {
  if (process.platform !== 'linux') return done(undefined);
  const { O_RDWR, O_DSYNC, O_DIRECT } = fs.constants;
  fs.statfs(path, (unknown, system) => {
    if (unknown !== null || !fitFileSystems.has(system.type)) return done(undefined);
    fs.stat(path, (unseen, file) => {
      if (unseen !== null) return done(undefined);
      fs.open(path, O_RDWR | O_DSYNC | O_DIRECT, (unopened, descriptor) =>
        done(unopened === null ? new DirectWrites(descriptor, file.size, isBlank) : undefined),
      );
    });
  });
}

/** Direct I/O for one file. All writes to the file must go through it, one at a time. */
export class DirectWrites {
  readonly #descriptor: number;
  /** File size at the time of opening, rounded down to whole blocks. */
  readonly #size: number;
  /** Cached file content from `#windowStart` to `#windowEnd`. */
  readonly #window = new Uint8Array(
    new Pages(windowBytesMax, { maxByteLength: windowBytesMax }),
    0,
    windowBytesMax,
  );
  #start = 0;
  #end = 0;
  /** Offset from which the file is known to contain only zeros. */
  #blankFrom: number;
  /** Set after a direct read or write has failed. All later writes use the fallback. */
  #isRefused = false;

  constructor(descriptor: number, size: number, isBlank: boolean) {
    this.#descriptor = descriptor;
    this.#size = size - (size % blockBytes);
    this.#blankFrom = isBlank ? 0 : size;
  }

  /** Writes durably and calls `done`, or else calls `fallback`, which must do the whole write. */
  write(offset: number, bytes: Uint8Array, done: fs.NoParamCallback, otherwise: () => void): void {
    const start = offset - (offset % blockBytes);
    const end = Math.ceil((offset + bytes.length) / blockBytes) * blockBytes;
    const blankFrom = this.#blankFrom;
    this.#blankFrom = Math.max(blankFrom, end);
    if (this.#isRefused || end > this.#size || end - start > windowBytesMax) {
      this.#end = this.#start;
      return otherwise();
    }
    this.#show(start, end, blankFrom, (isShown) => {
      if (!isShown) return this.#refuse(otherwise);
      const window = this.#window;
      window.set(bytes, offset - this.#start);
      const length = end - start;
      fs.write(this.#descriptor, window, start - this.#start, length, start, (error, written) => {
        if (error === null && written === length) done(null);
        else if (error === null || error.code === 'EINVAL') this.#refuse(otherwise);
        // A failed write counts as a failed sync, so it must not be retried through the fallback.
        else this.#refuse(() => done(error));
      });
    });
  }

  close(done: () => void): void {
    this.#isRefused = true;
    fs.close(this.#descriptor, () => done());
  }

  /** Moves the window over the blocks from `start` to `end`, and reports whether it succeeded. */
  #show(start: number, end: number, blankFrom: number, done: (isShown: boolean) => void): void {
    const window = this.#window;
    const beginsWithin = this.#start <= start && start < this.#end;
    if (beginsWithin && end <= this.#end) return done(true);
    const kept = beginsWithin ? this.#end - start : 0;
    if (beginsWithin) window.copyWithin(0, start - this.#start, this.#end - this.#start);
    this.#start = start;
    if (start + kept >= blankFrom) {
      this.#end = end;
      window.fill(0, kept, end - start);
      return done(true);
    }
    this.#end = Math.min(this.#size, Math.max(end, start + readAheadBytes));
    const length = this.#end - start - kept;
    fs.read(this.#descriptor, window, kept, length, start + kept, (error, read) =>
      done(error === null && read === length),
    );
  }

  #refuse(then: () => void): void {
    this.#isRefused = true;
    then();
  }
}
