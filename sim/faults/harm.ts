/** Faults that corrupt stored data: bit rot, misdirected writes, and lost or truncated files. */
import { draw, purposes } from '../chance.js';
import {
  cutFile,
  type DiskHarm,
  rottenBit,
  strayedSector,
  withoutFile,
} from '../disks/diskHarm.js';
import type { DiskImage } from '../disks/diskRules.js';
import type { Fault } from './fault.js';
import type { FaultRules, Onset } from './onset.js';

type Of<K extends Fault['kind']> = Extract<Fault, { kind: K }>;

const refused = 'the server detected it, and stopped or refused to start';

/** Corrupts the disk of a running server, and restarts the server when the window ends. */
function overwriting<F extends Fault>(
  id: string,
  whatIn: (image: DiskImage, drawn: number) => DiskHarm | undefined,
) {
  const rules: FaultRules<F> = {
    ids: [id, 'D13'],
    expected: 'detected',
    mattersWhen: refused,
    ruins: ({ host }) => [host!],
    begin: ({ host, seed, number, mattered }) => {
      const drawn = draw(seed, purposes.harm, host!.number, number);
      const what = whatIn(host!.disk.image(), drawn);
      if (what !== undefined) host!.folder.overwrite(what, { isDamage: true, mattered });
      return () => host!.kill()();
    },
  };
  return rules;
}

/** Kills a server, and restarts it on altered files when the window ends. */
function altering<F extends Fault>(
  id: string,
  altered: (image: DiskImage, drawn: number) => DiskImage | undefined,
) {
  const rules: FaultRules<F> = {
    ids: [id, 'D13'],
    expected: 'detected',
    mattersWhen: refused,
    ruins: ({ host }) => [host!],
    begin: ({ host, seed, number, mattered }: Onset<F>) => {
      const heal = host!.kill();
      const folder = host!.folder.copy();
      const files = altered(folder.files, draw(seed, purposes.harm, host!.number, number));
      if (files === undefined) return heal;
      const harm = { isDamage: true, mattered };
      const start = host!.replaceFolder({ ...folder, files, harm });
      return () => {
        heal();
        start();
      };
    },
  };
  return rules;
}

export const bitRot = overwriting<Of<'bitRot'>>('D7', rottenBit);
export const misdirected = overwriting<Of<'misdirected'>>('D8', strayedSector);
export const loseFile = altering<Of<'loseFile'>>('D9', withoutFile);
export const truncateFile = altering<Of<'truncateFile'>>('D9', cutFile);
