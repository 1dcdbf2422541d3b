/** Faults of one host's clock and timers. */
import type { Fault } from './fault.js';
import { addFaultCallback } from './lasting.js';
import type { FaultRules } from './onset.js';

type Of<K extends Fault['kind']> = Extract<Fault, { kind: K }>;

const wallClockWasRead = 'the server read its wall clock while it was wrong';

export const clockJump: FaultRules<Of<'clockJump'>> = {
  ids: ['C1', 'C3', 'K5'],
  expected: 'masked',
  mattersWhen: wallClockWasRead,
  begin: ({ host, fault, mattered }) => host!.time.jump(fault.ms, mattered),
};

export const strobe: FaultRules<Of<'strobe'>> = {
  ids: ['C4', 'C3'],
  expected: 'masked',
  mattersWhen: wallClockWasRead,
  begin: ({ host, fault: { ms, everyMs }, mattered }) => host!.time.strobe(ms, everyMs, mattered),
};

export const drift: FaultRules<Of<'drift'>> = {
  ids: ['C2'],
  expected: 'masked',
  mattersWhen: 'the server set a timer during the drift',
  begin: ({ host, fault, mattered }) => host!.time.drift(fault.percent, mattered),
};

export const impatient: FaultRules<Of<'impatient'>> = {
  ids: ['C5', 'B2'],
  expected: 'masked',
  mattersWhen: 'a timer would have been longer',
  begin: ({ host, mattered }) => addFaultCallback(host!.shortTimerFaults, mattered, () => {}),
};
