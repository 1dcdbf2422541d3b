/**
 * Faults that endanger stored data: wiped, swapped or restored folders, corrupt files, and a second
 * process on the same folder.
 */

import { snapshotFileName } from '../../actors/store/wal/walSnapshotName.js';
import {
  flipBit,
  misdirectSector,
  type Overwrite,
  withoutFile,
  withTruncatedFile,
} from '../disks/corruption.js';
import { emptyFolder } from '../disks/dataFolder.js';
import type { DiskImage } from '../disks/diskPolicies.js';
import { noopHeal } from '../heal.js';
import { draw, purposes } from '../random.js';
import type { Fault } from './fault.js';
import type { FaultContext, FaultOf, FaultRules, FaultTable } from './faultContext.js';

type SwapContext = Pick<FaultContext<FaultOf<'swap'>>, 'fault' | 'host' | 'hosts'>;

export const dataLossFaults = {
  wipe: {
    ids: ['P10', 'D13'],
    expected: 'detected',
    destroysStateOf: ({ host }) => [host!],
    begin: ({ host, mattered }) => {
      mattered();
      return host!.replaceFolder(emptyFolder);
    },
  },

  rejoin: {
    ids: ['P10', 'D13'],
    expected: 'masked',
    destroysStateOf: ({ host }) => [host!],
    begin: ({ host, mattered }) => {
      mattered();
      return host!.rebootstrap(mattered);
    },
  },

  swap: {
    ids: ['N20', 'P10', 'D13'],
    expected: 'detected',
    destroysStateOf: (context) => [context.host!, swapPartner(context)],
    begin: (context) => {
      const [first, second] = [context.host!, swapPartner(context)];
      const folder = first.folder.copy();
      const heal = first.replaceFolder(second.folder.copy());
      if (second === first) return heal;
      context.mattered();
      const healOther = second.replaceFolder(folder);
      return () => {
        heal();
        healOther();
      };
    },
  },

  restoreCopy: {
    ids: ['P11'],
    expected: 'outside',
    destroysStateOf: ({ host }) => [host!],
    begin: ({ host, mattered }) => {
      const copy = host!.folder.copy();
      return () => {
        mattered();
        host!.replaceFolder({ ...copy, damage: { isCorrupt: false, mattered } })();
      };
    },
  },

  secondProcess: {
    ids: ['P1'],
    expected: 'detected',
    begin: ({ host, mattered }) => {
      host!.startSecondProcess(mattered);
      return noopHeal;
    },
  },

  bitRot: overwriteRules('D7', flipBit),

  misdirected: overwriteRules('D8', misdirectSector),

  loseFile: alterFilesRules('D9', withoutFile),

  truncateFile: alterFilesRules('D9', withTruncatedFile),

  damageSnapshot: {
    ids: ['D7', 'D9'],
    expected: 'masked',
    destroysStateOf: ({ host }) => [host!],
    begin: ({ host, seed, number, mattered }) => {
      const { actor, disk, folder } = host!;
      const base = actor?.snapshot?.context.snapshot.base;
      // Skip a server that is still restoring the snapshot, because it has no intact copy in
      // memory.
      if (base === undefined || actor!.lastApplied < base.index) return noopHeal;
      const file = snapshotFileName(base);
      const bytes = disk.image().get(file);
      if (bytes === undefined || folder.hasLostState) return noopHeal;
      const randomBits = draw(seed, purposes.harm, host!.number, number);
      const overwrite = flipBit(new Map([[file, bytes]]), randomBits)!;
      if (randomBits % 3 === 0) disk.overwrite(file, overwrite.offset, overwrite.bytes);
      else if (randomBits % 3 === 1) disk.truncate(file, overwrite.offset);
      else disk.unlink(file);
      folder.markDamaged({ isCorrupt: true, snapshotIndex: base.index, mattered });
      return noopHeal;
    },
  },
} satisfies Partial<FaultTable>;

function swapPartner({ fault, host, hosts }: SwapContext) {
  return hosts[(fault.with ?? host!.number + 1) % hosts.length]!;
}

/** Defines a fault that corrupts a running server's disk. The server restarts when it ends. */
function overwriteRules<F extends Fault>(
  catalogueId: string,
  pickOverwrite: (image: DiskImage, randomBits: number) => Overwrite | undefined,
): FaultRules<F> {
  return {
    ids: [catalogueId, 'D13'],
    expected: 'detected',
    destroysStateOf: ({ host }) => [host!],
    begin: ({ host, seed, number, mattered }) => {
      const randomBits = draw(seed, purposes.harm, host!.number, number);
      const overwrite = pickOverwrite(host!.disk.image(), randomBits);
      if (overwrite !== undefined) host!.folder.overwrite(overwrite, { isCorrupt: true, mattered });
      return () => host!.kill()();
    },
  };
}

/** Defines a fault that kills a server and alters its files. The server restarts when it ends. */
function alterFilesRules<F extends Fault>(
  catalogueId: string,
  alterFiles: (image: DiskImage, randomBits: number) => DiskImage | undefined,
): FaultRules<F> {
  return {
    ids: [catalogueId, 'D13'],
    expected: 'detected',
    destroysStateOf: ({ host }) => [host!],
    begin: ({ host, seed, number, mattered }) => {
      const heal = host!.kill();
      const folder = host!.folder.copy();
      const files = alterFiles(folder.files, draw(seed, purposes.harm, host!.number, number));
      if (files === undefined) return heal;
      const damage = { isCorrupt: true, mattered };
      const start = host!.replaceFolder({ ...folder, files, damage });
      return () => {
        heal();
        start();
      };
    },
  };
}
