/** For network tests: a set of active faults without a cluster, for three servers by default. */
import type { Fault } from '../../sim/faults/fault.js';
import { beginFault } from '../../sim/faults/faults.js';
import type { Heal } from '../../sim/heal.js';
import { ActiveFaults } from '../../sim/network/activeFaults.js';
import type { VirtualClock } from '../../sim/time/virtualClock.js';

export interface NetworkFaultHarness {
  readonly weather: ActiveFaults;
  /** Starts a fault, at `server` if the fault has a target. Returns the function that ends it. */
  readonly begin: (fault: Fault, server?: number) => Heal;
  /** Returns how often any fault has had an effect. */
  readonly mattered: () => number;
}

export function networkFaultHarness(
  clock: VirtualClock,
  seed = 1,
  serverCount = 3,
): NetworkFaultHarness {
  const weather = new ActiveFaults();
  let effectCount = 0;
  return {
    weather,
    begin: (fault, server) => {
      const host = server === undefined ? undefined : ({ number: server } as never);
      const hosts = Array.from({ length: serverCount }, (_, number) => ({ number })) as never;
      const dur = Number.POSITIVE_INFINITY;
      const mattered = () => effectCount++;
      const requestMembers = () => () => {};
      const environment = { hosts, seed, clock, activeFaults: weather, requestMembers };
      return beginFault({ fault, dur, number: 1, host, mattered, ...environment });
    },
    mattered: () => effectCount,
  };
}
