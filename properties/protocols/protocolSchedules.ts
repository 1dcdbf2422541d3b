/** Generates schedules for a protocol, from the same fault sketches as the schedules for Raft. */
import * as fc from 'fast-check';
import type { FaultWindow } from '../../sim/faults/fault.js';
import { bootstrapMs } from '../../sim/faults/faultScheduler.js';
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
  /** The period in which faults start, in virtual ms (default: 10 times a delay of the nodes). */
  readonly forMs?: number;
  /**
   * How long a run continues after its last fault, in virtual ms. The default is 20 times a delay
   * of the nodes, and longer while a liveness property has not held.
   */
  readonly quietMs?: number;
  /** The minimum latency of a message, in virtual ms (default: at most 1/10 of any delay). */
  readonly latencyMs?: number;
}

const defaultKinds = protocolFaultKinds.filter((kind) => kind !== 'pause');

export interface TimeScales {
  readonly latencyMs: number;
  /** Each run takes its times from one of these delays, with a probability by `weight`. */
  readonly units: readonly { readonly unitMs: number; readonly weight: number }[];
}

type Options = ProtocolScheduleOptions & Pick<Protocol, 'nodes'>;

/** The times of a fault's sketch suit a protocol with these figures. */
const sketched = { unitMs: 100, forMs: 1_000, quietMs: 2_000, latencyMs: 10 };

/** Throws if no schedule can be generated from the options. */
export function assertScheduleOptions(options: Options): void {
  const { faults = [], forMs, quietMs, latencyMs, nodes } = options;
  assertProtocolFaults(faults);
  for (const [name, ms] of Object.entries({ forMs, quietMs, latencyMs }))
    if (ms !== undefined && !(Number.isInteger(ms) && ms > 0))
      throw new RangeError(`${name}: ${ms} is not an integer > 0`);
  if (Object.keys({ ...nodes }).length === 0)
    throw new RangeError('nodes: a protocol needs at least one node');
}

export function protocolSchedules(
  options: Options,
  { latencyMs, units }: TimeScales,
): fc.Arbitrary<Schedule> {
  const choices = units.map(({ unitMs, weight }) => ({
    arbitrary: schedulesAt(options, unitMs / sketched.unitMs, latencyMs),
    weight,
  }));
  return choices.length === 1 ? choices[0]!.arbitrary : fc.oneof(...choices);
}

/** Generates schedules whose times are those of the sketches, multiplied by `scale`. */
function schedulesAt(options: Options, scale: number, latencyMs: number): fc.Arbitrary<Schedule> {
  const { faults = defaultKinds, windowsMax = 8 } = options;
  const { forMs = bootstrapMs + rounded(sketched.forMs * scale) } = options;
  const { quietMs = rounded(sketched.quietMs * scale) } = options;
  const delayScale = options.latencyMs === undefined ? latencyMs / sketched.latencyMs : 1;
  const network = {
    latencyMs: options.latencyMs ?? sketched.latencyMs,
    ...(delayScale !== 1 && { delayScale }),
  };
  const nodes = Object.values(options.nodes);
  const base = { servers: nodes.length, forMs, quietMs, ...network, load: [], deviations: [] };
  const startScale = Math.max(0, forMs - bootstrapMs) / sketched.forMs;
  const scaled = ({ at, dur, fault, ...rest }: FaultWindow): FaultWindow => ({
    at: bootstrapMs + rounded(Math.max(0, at - bootstrapMs) * startScale),
    dur: rounded(dur * scale),
    ...rest,
    fault:
      'maxMs' in fault
        ? { ...fault, maxMs: Math.ceil(rounded((fault.maxMs * scale) / delayScale)) }
        : fault,
  });
  if (faults.length === 0) return fc.constant({ ...base, windows: [] });
  // Most kinds affect the network, so crashes get more weight.
  const crashes = faults.filter((kind) => kind === 'crash');
  const draft = fc.record({
    sketch: arbitrarySketch(sketched.forMs),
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
        fc.constantFrom(...faults).map((kind) => [kind, ...crashes, ...crashes]),
      ),
      // Many protocols finish after a few round trips, so most runs compress their faults in time.
      startDivisor: fc.constantFrom(1, 4, 16, 32),
      durationDivisor: fc.constantFrom(1, 1, 8, 64),
      // A node that restarts at once meets the messages that were meant for its predecessor.
      restartsAtOnce: fc.boolean(),
      hasTriggers: fc.boolean(),
      drafts: fc.array(draft, {
        minLength: Math.ceil(windowsMax / 2),
        maxLength: windowsMax,
        size: 'max',
      }),
    })
    .map(({ kinds, startDivisor, durationDivisor, restartsAtOnce, hasTriggers, drafts }) => {
      const windows = drafts.map(({ sketch, node, side, awaitsWrite }): FaultWindow => {
        const at = Math.floor(sketch.at / startDivisor);
        const dur = Math.ceil(sketch.dur / durationDivisor);
        const [server, when] =
          hasTriggers && awaitsWrite ? (['writer', 'writer'] as const) : [node, null];
        const window = faultWindow({ ...sketch, at, dur, side, server, when }, kinds);
        return scaled(
          restartsAtOnce && window.fault.kind === 'crash' ? { ...window, dur: 1 } : window,
        );
      });
      return { ...base, windows: windows.sort((a, b) => a.at - b.at) };
    });
}

/** Keeps the times in a schedule's file short. */
const rounded = (ms: number): number => Number(ms.toPrecision(6));
