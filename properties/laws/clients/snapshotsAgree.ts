/**
 * Checks that snapshots at the same index are byte-identical on all servers, whether taken locally
 * or received. Everything in a snapshot is a function of the log (§7, thesis §6.3).
 */
import type { Law } from '../../../sim/law.js';

export const snapshotsAgree: Law = {
  name: 'Snapshots Agree',
  sentence: 'Snapshots of one entry are the same on all servers, sessions included.',
  watch() {
    const digests = new Map<number, string>();
    const sometimes = { 'two snapshots of the same index were compared': 0 };
    return {
      sometimes,
      snapshotPlaced(server, index, digest) {
        const firstDigest = digests.get(index);
        digests.set(index, firstDigest ?? digest);
        if (firstDigest !== undefined) sometimes['two snapshots of the same index were compared']++;
        if (firstDigest === undefined || firstDigest === digest) return undefined;
        return `the snapshot of entry ${index} on ${server} differs from an earlier one`;
      },
    };
  },
};
