/**
 * Direct I/O (`O_DIRECT`) for log segments. The log is synced on every write and read only at
 * startup, so the page cache would only cost CPU time.
 *
 * Direct writes must cover whole blocks and start at page-aligned memory. To rewrite the rest of a
 * partial block unchanged, an aligned buffer caches a window of the file.
 */
import * as fs from 'node:fs';

const blockBytes = 4096;
/** Maximum size of the cached part of the file (the window). Larger writes use buffered I/O. */
const windowBytesMax = 1024 * 1024;
/** The minimum number of bytes to read from disk when the cached window moves. */
const readAheadBytes = 256 * 1024;

/** The `statfs` types of ext4 and XFS. Elsewhere, direct I/O is slower or behaves differently. */
const supportedFileSystems = new Set([0xef53, 0x58465342]);

/** Constructs resizable ArrayBuffers, which are page-aligned and allocate pages on first use. */
const ResizableArrayBuffer = ArrayBuffer as unknown as new (
  length: number,
  options: { readonly maxByteLength: number },
) => ArrayBuffer;

/** Opens a descriptor for direct I/O, if supported. `isBlank` means the file holds only zeros. */
export function openDirectWrites(
  path: string,
  isBlank: boolean,
  done: (writes: DirectWrites | undefined) => void,
): void {
  if (process.platform !== 'linux') return done(undefined);
  const { O_RDWR, O_DSYNC, O_DIRECT } = fs.constants;
  fs.statfs(path, (statfsError, fileSystem) => {
    if (statfsError || !supportedFileSystems.has(fileSystem.type)) return done(undefined);
    fs.stat(path, (statError, stats) => {
      if (statError) return done(undefined);
      fs.open(path, O_RDWR | O_DSYNC | O_DIRECT, (openError, descriptor) =>
        done(!openError ? new DirectWrites(descriptor, stats.size, isBlank) : undefined),
      );
    });
  });
}

/** Direct I/O for one file. All writes to the file must go through it, one at a time. */
export class DirectWrites {
  readonly #descriptor: number;
  /** File size at the time of opening, rounded down to whole blocks. */
  readonly #alignedSize: number;
  /** Cached file content from `#windowStart` to `#windowEnd`. */
  readonly #window = new Uint8Array(
    new ResizableArrayBuffer(windowBytesMax, { maxByteLength: windowBytesMax }),
    0,
    windowBytesMax,
  );
  #windowStart = 0;
  #windowEnd = 0;
  /** Offset from which the file is known to contain only zeros. */
  #zerosStartOffset: number;
  /** Set after a direct read or write has failed. All later writes use buffered I/O. */
  #isDisabled = false;

  constructor(descriptor: number, size: number, isBlank: boolean) {
    this.#descriptor = descriptor;
    this.#alignedSize = size - (size % blockBytes);
    this.#zerosStartOffset = isBlank ? 0 : size;
  }

  /** Writes `bytes` durably. If direct I/O cannot be used, `fallback` does the whole write. */
  write(offset: number, bytes: Uint8Array, done: fs.NoParamCallback, fallback: () => void): void {
    const start = offset - (offset % blockBytes);
    const end = Math.ceil((offset + bytes.length) / blockBytes) * blockBytes;
    const zerosStartOffset = this.#zerosStartOffset;
    this.#zerosStartOffset = Math.max(zerosStartOffset, end);
    if (this.#isDisabled || end > this.#alignedSize || end - start > windowBytesMax) {
      this.#windowEnd = this.#windowStart;
      return fallback();
    }
    this.#moveWindow(start, end, zerosStartOffset, (isLoaded) => {
      if (!isLoaded) return this.#disable(fallback);
      const window = this.#window;
      window.set(bytes, offset - this.#windowStart);
      const length = end - start;
      fs.write(
        this.#descriptor,
        window,
        start - this.#windowStart,
        length,
        start,
        (error, bytesWritten) => {
          if (!error && bytesWritten === length) done(null);
          else if (!error || error.code === 'EINVAL') this.#disable(fallback);
          // Do not retry with `fallback`: this write also syncs, and a failed sync is final.
          else this.#disable(() => done(error));
        },
      );
    });
  }

  close(done: () => void): void {
    this.#isDisabled = true;
    fs.close(this.#descriptor, () => done());
  }

  /** Caches the blocks from `start` to `end`. Calls back with whether that succeeded. */
  #moveWindow(
    start: number,
    end: number,
    zerosStartOffset: number,
    done: (isLoaded: boolean) => void,
  ): void {
    const window = this.#window;
    const startsInWindow = this.#windowStart <= start && start < this.#windowEnd;
    if (startsInWindow && end <= this.#windowEnd) return done(true);
    const keptBytes = startsInWindow ? this.#windowEnd - start : 0;
    if (startsInWindow)
      window.copyWithin(0, start - this.#windowStart, this.#windowEnd - this.#windowStart);
    this.#windowStart = start;
    if (start + keptBytes >= zerosStartOffset) {
      this.#windowEnd = end;
      window.fill(0, keptBytes, end - start);
      return done(true);
    }
    this.#windowEnd = Math.min(this.#alignedSize, Math.max(end, start + readAheadBytes));
    const length = this.#windowEnd - start - keptBytes;
    fs.read(this.#descriptor, window, keptBytes, length, start + keptBytes, (error, bytesRead) =>
      done(!error && bytesRead === length),
    );
  }

  #disable(next: () => void): void {
    this.#isDisabled = true;
    next();
  }
}
