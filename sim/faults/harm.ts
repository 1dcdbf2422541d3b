/** Faults that corrupt stored data: bit rot, misdirected writes, and lost or truncated files. */
import { draw, purposes } from '../chance.js';
import {
  flipBit,
  misdirectSector,
  type Overwrite,
  withoutFile,
  withTruncatedFile,
} from '../disks/diskHarm.js';
import type { DiskImage } from '../disks/diskRules.js';
import type { Fault } from './fault.js';
import type { FaultContext, FaultRules } from './onset.js';

type Of<K extends Fault['kind']> = Extract<Fault, { kind: K }>;

const damageWasDetected = 'the server detected it, and stopped or refused to start';

/** Corrupts the disk of a running server, and restarts the server when the window ends. */
function overwriteRules<F extends Fault>(
  id: string,
  pickOverwrite: (image: DiskImage, drawn: number) => Overwrite | undefined,
) {
  const rules: FaultRules<F> = {
    ids: [id, 'D13'],
    expected: 'detected',
    mattersWhen: damageWasDetected,
    ruins: ({ host }) => [host!],
    begin: ({ host, seed, number, mattered }) => {
      const drawn = draw(seed, purposes.harm, host!.number, number);
      const overwrite = pickOverwrite(host!.disk.image(), drawn);
      if (overwrite !== undefined) host!.folder.overwrite(overwrite, { isCorrupt: true, mattered });
      return () => host!.kill()();
    },
  };
  return rules;
}

/** Kills a server, and restarts it on altered files when the window ends. */
function alterFilesRules<F extends Fault>(
  id: string,
  alter: (image: DiskImage, drawn: number) => DiskImage | undefined,
) {
  const rules: FaultRules<F> = {
    ids: [id, 'D13'],
    expected: 'detected',
    mattersWhen: damageWasDetected,
    ruins: ({ host }) => [host!],
    begin: ({ host, seed, number, mattered }: FaultContext<F>) => {
      const heal = host!.kill();
      const folder = host!.folder.copy();
      const files = alter(folder.files, draw(seed, purposes.harm, host!.number, number));
      if (files === undefined) return heal;
      const damage = { isCorrupt: true, mattered };
      const start = host!.replaceFolder({ ...folder, files, damage });
      return () => {
        heal();
        start();
      };
    },
  };
  return rules;
}

export const bitRot = overwriteRules<Of<'bitRot'>>('D7', flipBit);
export const misdirected = overwriteRules<Of<'misdirected'>>('D8', misdirectSector);
export const loseFile = alterFilesRules<Of<'loseFile'>>('D9', withoutFile);
export const truncateFile = alterFilesRules<Of<'truncateFile'>>('D9', withTruncatedFile);
