/** Process faults: crashes, pauses, slowdowns, leadership transfers and duplicate processes. */
import type { Fault } from './fault.js';
import { type Heal, nothingToHeal } from './heal.js';
import type { FaultRules } from './onset.js';

type Of<K extends Fault['kind']> = Extract<Fault, { kind: K }>;

const processWasRunning = 'the process was running';

export const crash: FaultRules<Of<'crash'>> = {
  ids: ['P1', 'P2', 'D1', 'D2', 'D3', 'D12'],
  expected: 'masked',
  mattersWhen: processWasRunning,
  begin: ({ host, mattered }) => host!.crash(mattered),
};

export const kill: FaultRules<Of<'kill'>> = {
  ids: ['P1', 'P2'],
  expected: 'masked',
  mattersWhen: processWasRunning,
  begin: ({ host, mattered }) => host!.kill(mattered),
};

export const pause: FaultRules<Of<'pause'>> = {
  ids: ['P6', 'P8', 'C5', 'K7'],
  expected: 'masked',
  mattersWhen: 'a timer or a message had to wait',
  begin: ({ host, mattered }) => host!.scheduler.pause(mattered),
};

export const crashLoop: FaultRules<Of<'crashLoop'>> = {
  ids: ['P3', 'P1', 'S2'],
  expected: 'masked',
  mattersWhen: processWasRunning,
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

export const crashAll: FaultRules<Of<'crashAll'>> = {
  ids: ['P4'],
  expected: 'masked',
  mattersWhen: processWasRunning,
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

export const sluggish: FaultRules<Of<'sluggish'>> = {
  ids: ['P7'],
  expected: 'masked',
  mattersWhen: 'an input or timer was delayed',
  begin: ({ host, fault: { extraMs }, mattered }) => host!.scheduler.slow(extraMs, mattered),
};

export const stall: FaultRules<Of<'stall'>> = {
  ids: ['P8', 'P2'],
  expected: 'masked',
  mattersWhen: 'an input or output of the server had to wait',
  begin: ({ host, mattered }) => host!.stall(mattered),
};

export const outOfMemory: FaultRules<Of<'outOfMemory'>> = {
  ids: ['P13', 'P2'],
  expected: 'masked',
  mattersWhen: 'the server applied a command',
  begin: ({ host, mattered }) => host!.exhaustMemory(mattered),
};

export const transfer: FaultRules<Of<'transfer'>> = {
  ids: ['M6', 'B2'],
  expected: 'masked',
  mattersWhen: 'the server was leader and accepted the request',
  begin: ({ host, mattered }) => {
    if (host!.actor?.transferLeadership(undefined) === undefined) mattered();
    return nothingToHeal;
  },
};

export const secondProcess: FaultRules<Of<'secondProcess'>> = {
  ids: ['P1'],
  expected: 'detected',
  mattersWhen: 'a first process was running',
  begin: ({ host, mattered }) => {
    host!.startSecondProcess(mattered);
    return nothingToHeal;
  },
};
