/**
 * Implements the process, clock and disk faults that leave synced data intact. Also implements
 * operator requests, which are leadership transfers and membership changes.
 */

import type { DiskOperation } from '../disks/diskPolicies.js';
import type { Fault } from './fault.js';
import type { FaultOf, FaultRules } from './faultContext.js';
import { type Heal, noopHeal } from './heal.js';
import { addFaultCallback } from './overlappingFaults.js';

// ---- Processes and operator requests

const runningDescription = 'the process was running';

export const crash: FaultRules<FaultOf<'crash'>> = {
  ids: ['P1', 'P2', 'D1', 'D2', 'D3', 'D12'],
  expected: 'masked',
  effectiveWhen: runningDescription,
  begin: ({ host, mattered }) => host!.crash(mattered),
};

export const kill: FaultRules<FaultOf<'kill'>> = {
  ids: ['P1', 'P2'],
  expected: 'masked',
  effectiveWhen: runningDescription,
  begin: ({ host, mattered }) => host!.kill(mattered),
};

export const pause: FaultRules<FaultOf<'pause'>> = {
  ids: ['P6', 'P8', 'C5', 'K7'],
  expected: 'masked',
  effectiveWhen: 'a timer or a message had to wait',
  begin: ({ host, mattered }) => host!.scheduler.pause(mattered),
};

export const crashLoop: FaultRules<FaultOf<'crashLoop'>> = {
  ids: ['P3', 'P1', 'S2'],
  expected: 'masked',
  effectiveWhen: runningDescription,
  begin: ({ host, clock, fault: { everyMs }, mattered }) => {
    let heal = host!.crash(mattered);
    let isHealed = false;
    const restartAndCrash = () => {
      if (isHealed) return;
      heal();
      clock.schedule(everyMs, () => {
        if (isHealed) return;
        heal = host!.crash(mattered);
        clock.schedule(0, restartAndCrash);
      });
    };
    clock.schedule(0, restartAndCrash);
    return () => {
      if (isHealed) return;
      isHealed = true;
      heal();
    };
  },
};

export const crashAll: FaultRules<FaultOf<'crashAll'>> = {
  ids: ['P4'],
  expected: 'masked',
  effectiveWhen: runningDescription,
  begin: ({ hosts, clock, fault: { everyMs }, mattered }) => {
    const heals: Heal[] = [];
    let isHealed = false;
    hosts.forEach((host, position) => {
      const crashHost = () => {
        if (isHealed) return;
        const heal = host.crash(mattered);
        heals.push(heal);
        if (everyMs > 0) clock.schedule(everyMs, heal);
      };
      if (everyMs === 0) crashHost();
      else clock.schedule(position * everyMs, crashHost);
    });
    return () => {
      isHealed = true;
      for (const heal of heals) heal();
    };
  },
};

export const sluggish: FaultRules<FaultOf<'sluggish'>> = {
  ids: ['P7'],
  expected: 'masked',
  effectiveWhen: 'an input or timer was delayed',
  begin: ({ host, fault: { extraMs }, mattered }) => host!.scheduler.slow(extraMs, mattered),
};

export const stall: FaultRules<FaultOf<'stall'>> = {
  ids: ['P8', 'P2'],
  expected: 'masked',
  effectiveWhen: 'an input or output of the server had to wait',
  begin: ({ host, mattered }) => host!.stall(mattered),
};

export const outOfMemory: FaultRules<FaultOf<'outOfMemory'>> = {
  ids: ['P13', 'P2'],
  expected: 'masked',
  effectiveWhen: 'the server applied a command',
  begin: ({ host, mattered }) => host!.exhaustMemory(mattered),
};

export const transfer: FaultRules<FaultOf<'transfer'>> = {
  ids: ['M6', 'B2'],
  expected: 'masked',
  effectiveWhen: 'the server was leader and accepted the request',
  begin: ({ host, mattered }) => {
    if (host!.actor?.transferLeadership(undefined) === undefined) mattered();
    return noopHeal;
  },
};

export const change: FaultRules<FaultOf<'change'>> = {
  ids: ['M1', 'M2', 'M3', 'M4', 'M5', 'M7', 'S5'],
  expected: 'masked',
  effectiveWhen: 'the change began',
  begin: ({ fault: { to }, requestMembers, mattered }) => requestMembers(to, mattered),
};

export const secondProcess: FaultRules<FaultOf<'secondProcess'>> = {
  ids: ['P1'],
  expected: 'detected',
  effectiveWhen: 'a first process was running',
  begin: ({ host, mattered }) => {
    host!.startSecondProcess(mattered);
    return noopHeal;
  },
};

// ---- Clocks and timers

const clockReadDescription = 'the server read its wall clock while it was wrong';

export const clockJump: FaultRules<FaultOf<'clockJump'>> = {
  ids: ['C1', 'C3', 'K5'],
  expected: 'masked',
  effectiveWhen: clockReadDescription,
  begin: ({ host, fault, mattered }) => host!.time.jump(fault.ms, mattered),
};

export const strobe: FaultRules<FaultOf<'strobe'>> = {
  ids: ['C4', 'C3'],
  expected: 'masked',
  effectiveWhen: clockReadDescription,
  begin: ({ host, fault: { ms, everyMs }, mattered }) => host!.time.strobe(ms, everyMs, mattered),
};

export const drift: FaultRules<FaultOf<'drift'>> = {
  ids: ['C2'],
  expected: 'masked',
  effectiveWhen: 'the server set a timer during the drift',
  begin: ({ host, fault, mattered }) => host!.time.drift(fault.percent, mattered),
};

export const impatient: FaultRules<FaultOf<'impatient'>> = {
  ids: ['C5', 'B2'],
  expected: 'masked',
  effectiveWhen: 'a timer would have been longer',
  begin: ({ host, mattered }) => addFaultCallback(host!.shortTimerFaults, mattered, () => {}),
};

// ---- Disks

export const slowDisk: FaultRules<FaultOf<'slowDisk'>> = {
  ids: ['D10', 'P7'],
  expected: 'masked',
  effectiveWhen: 'a sync took longer',
  begin: ({ host, fault, mattered }) => host!.diskFaults.addSlowdown(fault.extraMs, mattered),
};

export const stallDisk: FaultRules<FaultOf<'stallDisk'>> = {
  ids: ['D10'],
  expected: 'masked',
  effectiveWhen: 'a sync had to wait',
  begin: ({ host, mattered }) => host!.diskFaults.addStall(mattered),
};

function failureRules<F extends Fault>(operation: DiskOperation, ids: readonly string[]) {
  const rules: FaultRules<F> = {
    ids,
    expected: 'detected',
    effectiveWhen: `a ${operation} failed`,
    begin: ({ host, mattered }) => {
      const repair = host!.failDisk(operation, mattered);
      // A running server rarely reads its disk, so restart it to make it read everything.
      if (operation === 'read') host!.kill()();
      return repair;
    },
  };
  return rules;
}

export const failSync = failureRules<FaultOf<'failSync'>>('sync', ['D4']);
export const failWrite = failureRules<FaultOf<'failWrite'>>('write', ['D5']);
export const failRead = failureRules<FaultOf<'failRead'>>('read', ['D5']);

export const fullDisk: FaultRules<FaultOf<'fullDisk'>> = {
  ids: ['D6'],
  expected: 'masked',
  effectiveWhen: 'a write found no space',
  begin: ({ host, mattered }) => host!.diskFaults.makeDiskFull(host!.disk, mattered),
};
