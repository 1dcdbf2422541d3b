/** Random server settings. */
import * as fc from 'fast-check';
import type { Settings } from '../../machines/settings.js';
import { fastTimeouts } from './aimedWindows.js';

/**
 * Generates settings for swarm testing. Few runs get the production values: most have one entry per
 * message, a window of one, frequent snapshots, tiny chunks, or a narrow election timeout range.
 */
export function swarmSettings(): fc.Arbitrary<Partial<Settings>> {
  return fc
    .record({
      entriesPerMessageMax: fc.constantFrom(1_024, 1, 2),
      messagesInFlightMax: fc.constantFrom(64, 1, 3),
      electionTimeoutMaxMs: fc.constantFrom(400, 210),
      snapshotAfterEntries: fc.constantFrom(500_000, 1, 5, 20),
      trailingEntriesMax: fc.constantFrom(4_096, 0, 3),
      chunkBytesMax: fc.constantFrom(128 * 1_024, 50, 200),
      bytesPerMessageMax: fc.constantFrom(256 * 1_024, 1),
      uncommittedBytesMax: fc.constantFrom(64 * 1_024 * 1_024, 64 * 1_024 * 1_024, 8),
      leaseReads: fc.boolean(),
      hasFastTimeouts: fc.boolean(),
    })
    .map(({ hasFastTimeouts, electionTimeoutMaxMs, ...rest }) => ({
      ...rest,
      ...(hasFastTimeouts ? fastTimeouts : { electionTimeoutMaxMs }),
    }));
}
