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

const nothing = new Uint8Array(0);

/** @implements {import('raftchart').Disk} */
export class MapDisk {
  place = 'a map';
  /** @type {Map<string, File>} */
  #files = new Map();
  /** Identifies the holder of the disk's lock, if there is one. */
  #claim;

  /** Simulates a power failure. */
  crash() {
    this.#claim = undefined;
    for (const file of this.#files.values()) file.written = file.durable;
  }

  /** The equivalent of fsync. */
  makeDurable(file) {
    file.durable = file.written.slice();
  }

  prepare(done) {
    if (this.#claim !== undefined) {
      done(new StoreLocked(this.place));
      return;
    }
    const claim = (this.#claim = {});
    done(undefined, (released) => {
      if (this.#claim === claim) this.#claim = undefined;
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
    this.#find(name, (error, file) => done(error, error ?? readable(file.written)));
  }

  open(name, done) {
    this.#find(name, (error, file) => done(error, error ?? this.#fileOf(name, file)));
  }

  create(name, size, done) {
    const zeros = new Uint8Array(size);
    this.#add(name, { written: zeros, durable: zeros }, (error, file) =>
      done(error, error ?? this.#fileOf(name, file)),
    );
  }

  grow(name, done) {
    this.#add(name, { written: nothing, durable: nothing }, (error, file) =>
      done(error, error ?? this.#growing(name, file)),
    );
  }

  replace(name, bytes, done) {
    const kept = bytes.slice();
    this.#files.set(name, { written: kept, durable: kept });
    done();
  }

  remove(name, done) {
    this.#find(name, (error) => {
      this.#files.delete(name);
      done(error);
    });
  }

  #fileOf(name, file) {
    return {
      name,
      write: (offset, bytes, written) => put(file, offset, bytes, written),
      sync: (synced) => {
        this.makeDurable(file);
        synced();
      },
      close: (closed) => closed(),
    };
  }

  #growing(name, file) {
    return {
      write: (bytes, written) => put(file, file.written.length, bytes, written),
      commit: (wanted, committed) => {
        this.makeDurable(file);
        this.#files.delete(name);
        this.#files.set(wanted, file);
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
    done(file === undefined ? failure('ENOENT', `there is no file ${name}`) : undefined, file);
  }

  #add(name, file, done) {
    const isFree = !this.#files.has(name);
    if (isFree) this.#files.set(name, file);
    done(isFree ? undefined : failure('EEXIST', `there is a file ${name} already`), file);
  }
}

/** Opens bytes as a read-only file. They never change, because `writeAt` copies. */
function readable(bytes) {
  return {
    length: bytes.length,
    read: (offset, length, done) => done(undefined, bytes.slice(offset, offset + length)),
    close: (closed) => closed(),
  };
}

/** Writes to a copy, so that the durable content and open readers are unaffected. */
function put(file, offset, bytes, done) {
  const written = new Uint8Array(Math.max(file.written.length, offset + bytes.length));
  written.set(file.written);
  written.set(bytes, offset);
  file.written = written;
  done();
}

/** Creates an error with a system error code, as a disk must report it. */
function failure(code, what) {
  return Object.assign(new Error(`${what} in a map`), { code });
}
