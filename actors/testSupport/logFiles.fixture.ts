/** The files of `walCrash.fuzz.ts`: which are open, and how they are damaged. */

import { SectorDisk } from '../../sim/disks/disk.js';
import type { DiskImage } from '../../sim/disks/diskPolicies.js';
import type { Dice } from '../../testSupport/runs/dice.js';
import type { DiskFile, Done, ReadableFile } from '../store/disk.js';
import { segmentNumber } from '../store/wal/walFormat.js';
import { identityName } from '../store/wal/walIdentity.js';

export class CountingDisk extends SectorDisk {
  /** The name of each handle that was not closed. */
  readonly openFiles = new Map<object, string>();

  override open(name: string, done: Done<DiskFile>): void {
    super.open(name, this.#counted(name, done));
  }

  override create(name: string, size: number, done: Done<DiskFile>): void {
    super.create(name, size, this.#counted(name, done));
  }

  override openToRead(name: string, done: Done<ReadableFile>): void {
    super.openToRead(name, this.#counted(name, done));
  }

  #counted<F extends DiskFile | ReadableFile>(name: string, done: Done<F>): Done<F> {
    return (error, file) => {
      if (error !== undefined) return done(error, file);
      this.openFiles.set(file, name);
      const close = (onClosed: () => void): void => {
        if (!this.openFiles.delete(file)) throw new Error(`${name} is closed twice`);
        file.close(onClosed);
      };
      done(undefined, { ...file, close });
    };
  }
}

/** Damages a copy of a log. Its end loses no sector or file, because that looks like a crash. */
export function damaged(original: DiskImage, dice: Dice): DiskImage {
  const image = new Map(original);
  const segments = [...image.keys()].filter((it) => segmentNumber(it) !== undefined).sort();
  const name = dice.pick([identityName, ...segments, ...segments]);
  const bytes = image.get(name)!.slice();
  const offset = dice.between(0, 1 + bytes.findLastIndex((byte) => byte !== 0));
  const isOld = segments.slice(0, -2).includes(name);
  const kind = isOld ? dice.pick(['byte', 'zeros', 'cut', 'remove', 'copy']) : 'byte';
  if (kind === 'byte') bytes[offset] = dice.between(1, 255);
  if (kind === 'zeros') bytes.fill(0, offset, offset + 1_024);
  image.set(name, kind === 'cut' ? bytes.slice(0, offset) : bytes);
  if (kind === 'copy') image.set(name, original.get(dice.pick(segments))!);
  if (kind === 'remove') image.delete(name);
  return image;
}
