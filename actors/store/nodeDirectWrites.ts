/**
 * Writes that pass by the cache of the operating system (`O_DIRECT`). A log is synced with every
 * write and read only after a start, so that cache does nothing for it but take processor time.
 *
 * Such writes are of whole blocks, from memory that begins at a page. What else is in these blocks
 * is written again as it was, as the cache would do: so a window of the file is kept here.
 */
import * as fs from 'node:fs';

const blockBytes = 4096;
/** The window has at most so many bytes; longer writes take the usual way. */
const windowBytesMax = 1024 * 1024;
/** So much is read at a time of a file whose content is not known. */
const readAheadBytes = 256 * 1024;

/** By `statfs`, ext4 and XFS: elsewhere such writes are slower, or mean something else. */
const fitFileSystems = new Set([0xef53, 0x58465342]);

/** Memory that can be resized is taken from the system in whole pages, as it is used. */
const Pages = ArrayBuffer as unknown as new (
  length: number,
  options: { readonly maxByteLength: number },
) => ArrayBuffer;

/**
 * Opens a file once more, for such writes; undefined where they are not to be had. `isBlank`: all
 * of it is zero.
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

/** Is to be given every write to its file, one at a time. */
export class DirectWrites {
  readonly #descriptor: number;
  /** Where the whole blocks end that the file had when it was opened. */
  readonly #size: number;
  /** What the file has from `#start` up to `#end`. */
  readonly #window = new Uint8Array(
    new Pages(windowBytesMax, { maxByteLength: windowBytesMax }),
    0,
    windowBytesMax,
  );
  #start = 0;
  #end = 0;
  /** From here on the file is known to be zero. */
  #blankFrom: number;
  /** The system has not done what it was asked to, and is not asked again. */
  #isRefused = false;

  constructor(descriptor: number, size: number, isBlank: boolean) {
    this.#descriptor = descriptor;
    this.#size = size - (size % blockBytes);
    this.#blankFrom = isBlank ? 0 : size;
  }

  /** Writes durably and calls `done`; or calls `otherwise`, which is to write all of it. */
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
        // A write that failed is a sync that failed, and is not tried in another way.
        else this.#refuse(() => done(error));
      });
    });
  }

  close(done: () => void): void {
    this.#isRefused = true;
    fs.close(this.#descriptor, () => done());
  }

  /** Moves the window over these blocks; answers whether that could be done. */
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
