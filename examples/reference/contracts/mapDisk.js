/**
 * A custom disk: files in a Map, which lose their unsynced writes in a crash. `walStore` stores a
 * log on it just as on a folder. A disk on any other storage, such as a browser's private file
 * system, has the same shape.
 */
import { StoreLocked } from 'raftchart';

/**
 * The cached and the durable content of a file.
 *
 * @typedef {{ written: Uint8Array, durable: Uint8Array }} File
 */

const emptyBytes = new Uint8Array(0);

/** @implements {import('raftchart').Disk} */
export class MapDisk {
  place = 'a map';
  /** @type {Map<string, File>} */
  #files = new Map();
  /** Identifies the holder of the disk's lock, if there is one. */
  #lockHolder;

  /** Simulates a power failure. */
  crash() {
    this.#lockHolder = undefined;
    for (const file of this.#files.values()) file.written = file.durable;
  }

  /** The equivalent of fsync. */
  makeDurable(file) {
    file.durable = file.written.slice();
  }

  prepare(done) {
    if (this.#lockHolder !== undefined) {
      done(new StoreLocked(this.place));
      return;
    }
    const holder = (this.#lockHolder = {});
    done(undefined, (released) => {
      if (this.#lockHolder === holder) this.#lockHolder = undefined;
      released();
    });
  }

  list(done) {
    done(undefined, [...this.#files.keys()].toSorted());
  }

  read(name, done) {
    this.#find(name, (error, file) => done(error, file?.written.slice()));
  }

  openToRead(name, done) {
    this.#find(name, (error, file) => done(error, error ?? readableFile(file.written)));
  }

  open(name, done) {
    this.#find(name, (error, file) => done(error, error ?? this.#openFile(name, file)));
  }

  create(name, size, done) {
    const zeros = new Uint8Array(size);
    this.#add(name, { written: zeros, durable: zeros }, (error, file) =>
      done(error, error ?? this.#openFile(name, file)),
    );
  }

  grow(name, done) {
    this.#add(name, { written: emptyBytes, durable: emptyBytes }, (error, file) =>
      done(error, error ?? this.#growingFile(name, file)),
    );
  }

  replace(name, bytes, done) {
    const copy = bytes.slice();
    this.#files.set(name, { written: copy, durable: copy });
    done();
  }

  remove(name, done) {
    this.#find(name, (error) => {
      this.#files.delete(name);
      done(error);
    });
  }

  #openFile(name, file) {
    return {
      name,
      write: (offset, bytes, written) => writeAt(file, offset, bytes, written),
      sync: (synced) => {
        this.makeDurable(file);
        synced();
      },
      close: (closed) => closed(),
    };
  }

  #growingFile(name, file) {
    return {
      write: (bytes, written) => writeAt(file, file.written.length, bytes, written),
      commit: (finalName, committed) => {
        this.makeDurable(file);
        this.#files.delete(name);
        this.#files.set(finalName, file);
        committed();
      },
      abandon: (abandoned) => {
        this.#files.delete(name);
        abandoned();
      },
    };
  }

  #find(name, done) {
    const file = this.#files.get(name);
    done(file === undefined ? systemError('ENOENT', `there is no file ${name}`) : undefined, file);
  }

  #add(name, file, done) {
    const isFree = !this.#files.has(name);
    if (isFree) this.#files.set(name, file);
    done(isFree ? undefined : systemError('EEXIST', `there is a file ${name} already`), file);
  }
}

/** Wraps bytes as a read-only file. The bytes never change, because `writeAt` writes to a copy. */
function readableFile(bytes) {
  return {
    length: bytes.length,
    read: (offset, length, done) => done(undefined, bytes.slice(offset, offset + length)),
    close: (closed) => closed(),
  };
}

/** Writes to a copy, so that the durable content and open readers are unaffected. */
function writeAt(file, offset, bytes, done) {
  const written = new Uint8Array(Math.max(file.written.length, offset + bytes.length));
  written.set(file.written);
  written.set(bytes, offset);
  file.written = written;
  done();
}

/** Creates an error with a system error code, as a disk must report it. */
function systemError(code, message) {
  return Object.assign(new Error(`${message} in a map`), { code });
}
