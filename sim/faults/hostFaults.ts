/**
 * Implements the process, clock and disk faults that leave synced data intact. Also implements
 * operator requests, which are leadership transfers and membership changes.
 */

import type { DiskOperation } from '../disks/diskPolicies.js';
import { addFaultCallback, type Heal, noopHeal } from '../heal.js';
import type { Fault } from './fault.js';
import type { FaultRules, FaultTable } from './faultContext.js';

export const hostFaults = {
  // ---- Processes

  crash: {
    ids: ['P1', 'P2', 'D1', 'D2', 'D3', 'D12'],
    expected: 'masked',
    begin: ({ host, mattered }) => host!.crash(mattered),
  },

  crashLoop: {
    ids: ['P3', 'P1', 'S2'],
    expected: 'masked',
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
  },

  crashAll: {
    ids: ['P4'],
    expected: 'masked',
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
  },

  kill: {
    ids: ['P1', 'P2'],
    expected: 'masked',
    begin: ({ host, mattered }) => host!.kill(mattered),
  },

  pause: {
    ids: ['P6', 'P8', 'C5', 'K7'],
    expected: 'masked',
    begin: ({ host, mattered }) => host!.scheduler.pause(mattered),
  },

  sluggish: {
    ids: ['P7'],
    expected: 'masked',
    begin: ({ host, fault: { extraMs }, mattered }) => host!.scheduler.slow(extraMs, mattered),
  },

  stall: {
    ids: ['P8', 'P2'],
    expected: 'masked',
    begin: ({ host, mattered }) => host!.stall(mattered),
  },

  longEntry: {
    ids: ['P8'],
    expected: 'masked',
    begin: ({ host, dur, mattered }) => host!.blockInNextEntry(dur, mattered),
  },

  cpuLoad: {
    ids: ['P7'],
    expected: 'masked',
    begin: ({ host, fault, mattered }) => host!.time.addLoad(fault.tasks, mattered),
  },

  outOfMemory: {
    ids: ['P13', 'P2'],
    expected: 'masked',
    begin: ({ host, mattered }) => host!.exhaustMemory(mattered),
  },

  // ---- Disks

  slowDisk: {
    ids: ['D10', 'P7'],
    expected: 'masked',
    begin: ({ host, fault, mattered }) => host!.diskFaults.addSlowdown(fault.extraMs, mattered),
  },

  stallDisk: {
    ids: ['D10'],
    expected: 'masked',
    begin: ({ host, mattered }) => host!.diskFaults.addStall(mattered),
  },

  failSync: failureRules('sync', ['D4']),

  failWrite: failureRules('write', ['D5']),

  failRead: failureRules('read', ['D5']),

  fullDisk: {
    ids: ['D6'],
    expected: 'masked',
    begin: ({ host, mattered }) => host!.diskFaults.makeDiskFull(host!.disk, mattered),
  },

  // ---- Clocks and timers

  clockJump: {
    ids: ['C1', 'C3', 'K5'],
    expected: 'masked',
    begin: ({ host, fault, mattered }) => host!.time.jump(fault.ms, mattered),
  },

  strobe: {
    ids: ['C4', 'C3'],
    expected: 'masked',
    begin: ({ host, fault: { ms, everyMs }, mattered }) => host!.time.strobe(ms, everyMs, mattered),
  },

  drift: {
    ids: ['C2'],
    expected: 'masked',
    begin: ({ host, fault, mattered }) => host!.time.drift(fault.percent, mattered),
  },

  impatient: {
    ids: ['C5', 'B2'],
    expected: 'masked',
    begin: ({ host, mattered }) => addFaultCallback(host!.shortTimerFaults, mattered),
  },

  // ---- Operator requests

  transfer: {
    ids: ['M6', 'B2'],
    expected: 'masked',
    begin: ({ host, mattered }) => {
      if (host!.actor?.transferLeadership(undefined) === undefined) mattered();
      return noopHeal;
    },
  },

  reconfigure: {
    ids: ['C5'],
    expected: 'masked',
    begin: ({ host, fault: { electionTimeoutMs, leaseReads }, mattered }) => {
      const heartbeatMs = Math.floor(Math.min(50, electionTimeoutMs / 4));
      host!.ownSettings = {
        heartbeatMs,
        commitNoticeMs: Math.min(10, heartbeatMs),
        electionTimeoutMinMs: electionTimeoutMs,
        electionTimeoutMaxMs: Math.ceil(1.5 * electionTimeoutMs),
        leaseReads,
      };
      return host!.kill(mattered);
    },
  },

  change: {
    ids: ['M1', 'M2', 'M3', 'M4', 'M5', 'M7', 'S5'],
    expected: 'masked',
    begin: ({ fault, requestMembers, mattered }) => requestMembers(fault, mattered),
  },
} satisfies Partial<FaultTable>;

function failureRules<F extends Fault>(
  operation: DiskOperation,
  ids: readonly string[],
): FaultRules<F> {
  return {
    ids,
    expected: 'detected',
    begin: ({ host, mattered }) => {
      const repair = host!.failDisk(operation, mattered);
      // A running server rarely reads its disk, so restart it to make it read everything.
      if (operation === 'read') host!.kill()();
      return repair;
    },
  };
}
