/**
 * Membership faults: a membership change during a run, and a server that rejoins without its state.
 */
import type { Fault } from './fault.js';
import type { FaultRules } from './onset.js';

type Of<K extends Fault['kind']> = Extract<Fault, { kind: K }>;

export const change: FaultRules<Of<'change'>> = {
  ids: ['M1', 'M2', 'M3', 'M4', 'M5', 'M7', 'S5'],
  expected: 'masked',
  mattersWhen: 'the change began',
  begin: ({ fault: { to }, wishForMembers, mattered }) => wishForMembers(to, mattered),
};

export const rejoin: FaultRules<Of<'rejoin'>> = {
  ids: ['P10', 'D13'],
  expected: 'masked',
  mattersWhen: 'always',
  ruins: ({ host }) => [host!],
  begin: ({ host, mattered }) => {
    mattered();
    return host!.rebootstrap(mattered);
  },
};
