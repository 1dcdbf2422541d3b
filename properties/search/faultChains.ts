/**
 * Fault chains: a few faults timed relative to each other, as in the figures of the Raft paper. For
 * example, a leader is cut off while clients keep writing, and its successor fails just as the old
 * leader returns. Independent random times rarely line up like that.
 */
import * as fc from 'fast-check';
import type { Target } from '../../sim/faults/fault.js';
import type { LoadItem } from '../../sim/schedule.js';
import type { FaultSketch } from './faultGenerators.js';

export interface FaultChain<C> {
  readonly links: readonly FaultSketch[];
  readonly load: readonly LoadItem<C>[];
}

/** One fault in a chain, with its client requests. It is timed relative to the previous fault. */
interface ChainLink<C> {
  readonly sketch: Omit<FaultSketch, 'at' | 'dur' | 'when'>;
  readonly dur: number;
  /** Whether `gapMs` counts from the beginning or the end of the previous fault in the chain. */
  readonly follows: 'beginning' | 'end';
  /** This fault's start relative to the previous fault's start or end. It may be negative. */
  readonly gapMs: number;
  readonly commands: readonly C[];
  /** The one client that sends all the commands, so that they keep going to the same leader. */
  readonly client: number;
  readonly everyMs: number;
  /** Queries during the fault, each from a different client. */
  readonly reads: readonly unknown[];
}

/** Chained faults mostly target the leader, its successor, and the servers that it depends on. */
const preferredTargets: readonly Target[] = [
  'leader',
  'elected',
  'voter',
  'committer',
  'quorum',
  'upToDate',
];

export function arbitraryChain<C>(
  forMs: number,
  command: fc.Arbitrary<C>,
  query: fc.Arbitrary<unknown>,
): fc.Arbitrary<FaultChain<C>> {
  return fc
    .record({
      at: fc.integer({ min: 100, max: Math.max(101, Math.floor(forMs / 2)) }),
      links: fc.array(arbitraryLink(command, query), { minLength: 2, maxLength: 4, size: 'max' }),
    })
    .map(({ at, links }) => assignStartTimes(at, links));
}

function arbitraryLink<C>(
  command: fc.Arbitrary<C>,
  query: fc.Arbitrary<unknown>,
): fc.Arbitrary<ChainLink<C>> {
  const server = fc.oneof(
    { arbitrary: fc.constantFrom<Target>('leader', 'leader', ...preferredTargets), weight: 5 },
    { arbitrary: fc.nat(6) as fc.Arbitrary<Target>, weight: 1 },
  );
  return fc.record({
    sketch: fc.record({
      kind: fc.nat(1_000),
      server,
      side: fc.uniqueArray(fc.nat(6), { minLength: 1, maxLength: 3 }),
      percent: fc.integer({ min: 1, max: 60 }),
      ms: fc.integer({ min: 1, max: 300 }),
    }),
    dur: fc.integer({ min: 20, max: 600 }),
    follows: fc.constantFrom('beginning', 'end', 'end'),
    gapMs: fc.integer({ min: -40, max: 200 }),
    commands: fc.array(command, { maxLength: 6, size: 'max' }),
    client: fc.nat(9),
    everyMs: fc.integer({ min: 1, max: 60 }),
    reads: fc.array(query, { maxLength: 5, size: 'max' }),
  });
}

function assignStartTimes<C>(beginMs: number, links: readonly ChainLink<C>[]): FaultChain<C> {
  const sketches: FaultSketch[] = [];
  const load: LoadItem<C>[] = [];
  let [at, endMs] = [beginMs, beginMs];
  for (const { sketch, dur, follows, gapMs, commands, client, everyMs, reads } of links) {
    at = Math.max(beginMs, (follows === 'end' ? endMs : at) + gapMs);
    endMs = at + dur;
    sketches.push({ ...sketch, at, dur, when: null });
    for (const [n, command] of commands.entries()) {
      load.push({ at: at + 5 + n * everyMs, client, command });
    }
    for (const [n, query] of reads.entries()) {
      const item = { at: at + Math.floor((dur * (n + 1)) / (reads.length + 1)), client: n };
      load.push(query === undefined ? item : { ...item, query });
    }
  }
  return { links: sketches, load };
}
