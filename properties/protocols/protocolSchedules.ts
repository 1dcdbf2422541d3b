/** Generates schedules for a protocol, from the same fault sketches as the schedules for Raft. */
import * as fc from 'fast-check';
import type { FaultWindow } from '../../sim/faults/fault.js';
import type { Schedule } from '../../sim/schedule.js';
import { arbitrarySketch, faultWindow } from '../search/faultGenerators.js';
import {
  assertProtocolFaults,
  type Protocol,
  type ProtocolFaultKind,
  protocolFaultKinds,
} from './protocol.js';

export interface ProtocolScheduleOptions {
  /** The allowed kinds of faults (default: all but `pause`). Each run enables a random subset. */
  readonly faults?: readonly ProtocolFaultKind[];
  /** Maximum number of faults in a run (default 8). */
  readonly windowsMax?: number;
  /** The period in which faults start, in virtual ms (default 1,000). */
  readonly forMs?: number;
  /** The time for the liveness properties after the last fault, in virtual ms (default 2,000). */
  readonly quietMs?: number;
  /** The minimum latency of a message, in virtual ms (default 10). */
  readonly latencyMs?: number;
}

const defaultKinds = protocolFaultKinds.filter((kind) => kind !== 'pause');

export function protocolSchedules(
  options: ProtocolScheduleOptions & Pick<Protocol, 'nodes'>,
): fc.Arbitrary<Schedule> {
  const { faults = defaultKinds, windowsMax = 8 } = options;
  const { forMs = 1_000, quietMs = 2_000, latencyMs = 10 } = options;
  assertProtocolFaults(faults);
  for (const [name, ms] of Object.entries({ forMs, quietMs, latencyMs }))
    if (!(Number.isInteger(ms) && ms > 0))
      throw new RangeError(`${name}: ${ms} is not an integer > 0`);
  const nodes = Object.values(options.nodes);
  if (nodes.length === 0) throw new RangeError('nodes: a protocol needs at least one node');
  const base = { servers: nodes.length, forMs, quietMs, latencyMs, load: [], deviations: [] };
  if (faults.length === 0) return fc.constant({ ...base, windows: [] });
  // Most kinds affect the network, so crashes get more weight.
  const crashes = faults.filter((kind) => kind === 'crash');
  const draft = fc.record({
    sketch: arbitrarySketch(forMs),
    node: fc.nat(nodes.length - 1),
    side: fc.subarray([...nodes.keys()], { minLength: 1, maxLength: Math.ceil(nodes.length / 2) }),
    // A fault that strikes just after a node has saved or sent data finds what it did not save.
    awaitsWrite: fc.boolean(),
  });
  return fc
    .record({
      kinds: fc.oneof(
        fc.constantFrom(...faults, ...crashes, ...crashes).map((kind) => [kind]),
        fc.subarray([...faults], { minLength: 1, maxLength: Math.min(2, faults.length) }),
        fc.subarray([...faults], { minLength: 1 }),
      ),
      // Many protocols finish after a few round trips, so most runs compress their faults in time.
      startDivisor: fc.constantFrom(1, 4, 16, 32),
      durationDivisor: fc.constantFrom(1, 1, 8, 64),
      hasTriggers: fc.boolean(),
      drafts: fc.array(draft, {
        minLength: Math.ceil(windowsMax / 2),
        maxLength: windowsMax,
        size: 'max',
      }),
    })
    .map(({ kinds, startDivisor, durationDivisor, hasTriggers, drafts }) => {
      const windows = drafts.map(({ sketch, node, side, awaitsWrite }): FaultWindow => {
        const at = Math.floor(sketch.at / startDivisor);
        const dur = Math.ceil(sketch.dur / durationDivisor);
        const [server, when] =
          hasTriggers && awaitsWrite ? (['writer', 'writer'] as const) : [node, null];
        return faultWindow({ ...sketch, at, dur, side, server, when }, kinds);
      });
      return { ...base, windows: windows.sort((a, b) => a.at - b.at) };
    });
}
