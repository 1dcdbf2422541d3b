/** Disk faults that leave the stored data intact. */
import type { DiskOperation } from '../disks/diskRules.js';
import type { Fault } from './fault.js';
import type { FaultRules } from './onset.js';

type Of<K extends Fault['kind']> = Extract<Fault, { kind: K }>;

export const slowDisk: FaultRules<Of<'slowDisk'>> = {
  ids: ['D10', 'P7'],
  expected: 'masked',
  mattersWhen: 'a sync took longer',
  begin: ({ host, fault, mattered }) => host!.diskFaults.slow(fault.extraMs, mattered),
};

export const stallDisk: FaultRules<Of<'stallDisk'>> = {
  ids: ['D10'],
  expected: 'masked',
  mattersWhen: 'a sync had to wait',
  begin: ({ host, mattered }) => host!.diskFaults.stall(mattered),
};

function failureRules<F extends Fault>(operation: DiskOperation, ids: readonly string[]) {
  const rules: FaultRules<F> = {
    ids,
    expected: 'detected',
    mattersWhen: `a ${operation} failed`,
    begin: ({ host, mattered }) => {
      const repair = host!.failDisk(operation, mattered);
      // A running server hardly reads, so restart it to make it read everything.
      if (operation === 'read') host!.kill()();
      return repair;
    },
  };
  return rules;
}

export const failSync = failureRules<Of<'failSync'>>('sync', ['D4']);
export const failWrite = failureRules<Of<'failWrite'>>('write', ['D5']);
export const failRead = failureRules<Of<'failRead'>>('read', ['D5']);

export const fullDisk: FaultRules<Of<'fullDisk'>> = {
  ids: ['D6'],
  expected: 'masked',
  mattersWhen: 'a write found no space',
  begin: ({ host, mattered }) => host!.diskFaults.fill(host!.disk, mattered),
};
