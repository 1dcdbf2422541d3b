/** Operator errors with data folders: wiping them, swapping them, and restoring old copies. */

import { emptyFolder } from '../disks/folder.js';
import type { Fault } from './fault.js';
import type { FaultContext, FaultRules } from './onset.js';

type Of<K extends Fault['kind']> = Extract<Fault, { kind: K }>;

export const wipe: FaultRules<Of<'wipe'>> = {
  ids: ['P10', 'D13'],
  expected: 'detected',
  mattersWhen: 'always',
  ruins: ({ host }) => [host!],
  begin: ({ host, mattered }) => {
    mattered();
    return host!.replaceFolder(emptyFolder);
  },
};

type SwapContext = Pick<FaultContext<Of<'swap'>>, 'fault' | 'host' | 'hosts'>;

function swapPartner({ fault, host, hosts }: SwapContext) {
  return hosts[(fault.with ?? host!.number + 1) % hosts.length]!;
}

export const swap: FaultRules<Of<'swap'>> = {
  ids: ['N20', 'P10', 'D13'],
  expected: 'detected',
  mattersWhen: 'the two servers were different',
  ruins: (context) => [context.host!, swapPartner(context)],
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
};

export const restoreCopy: FaultRules<Of<'restoreCopy'>> = {
  ids: ['P11'],
  expected: 'outside',
  mattersWhen: 'always',
  ruins: ({ host }) => [host!],
  begin: ({ host, mattered }) => {
    const copy = host!.folder.copy();
    return () => {
      mattered();
      host!.replaceFolder({ ...copy, damage: { isCorrupt: false, mattered } })();
    };
  },
};
