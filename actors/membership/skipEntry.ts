/**
 * The last resort for a committed command that stops every server that applies it: the operator
 * skips it in the folder of each stopped member. `../wire/skippedEntries.ts` explains the effect.
 *
 * All replicas stay equal for two reasons. A folder whose snapshot includes the entry is rejected
 * here, and any other folder rebuilds its state from the log without the entry. A member whose
 * folder has not skipped the entry is rejected by those that have.
 */
import { serversOf } from '../../machines/state/configuration.js';
import { type Entry, isCommandKind } from '../../machines/state/entry.js';
import type { Disk, Done } from '../store/disk.js';
import { encodeIdentity, identityName } from '../store/wal/walIdentity.js';
import { type FolderSurvey, withSurveyedFolder } from './inspectDataFolder.js';

/** The most entries that a store can skip. All of them fit in a handshake. */
const skippedEntriesMax = 200;

export function entryAt({ entries }: FolderSurvey, index: number): Entry | undefined {
  return entries.find((entry) => entry.index === index);
}

export function isSkipped({ identity }: FolderSurvey, index: number): boolean {
  return identity.skipped?.some((skipped) => skipped.index === index) ?? false;
}

/** Returns why this folder cannot skip the entry at `index`, or undefined if it can. */
export function validateSkip(survey: FolderSurvey, index: number): string | undefined {
  const { identity, snapshotIndex } = survey;
  const server = `server ${identity.serverId}`;
  if (isSkipped(survey, index)) return undefined;
  if (snapshotIndex >= index)
    return (
      `${server} has applied entry ${index}, and its snapshot includes the result; instead of ` +
      'skipping the entry, copy that snapshot to the servers that die'
    );
  if ((identity.skipped?.length ?? 0) >= skippedEntriesMax)
    return `${server} has skipped ${skippedEntriesMax} entries, which is the limit`;
  const kind = entryAt(survey, index)?.kind;
  // A server that lags may hold a stale entry here, which the leader overwrites.
  if (kind === undefined || isCommandKind(kind) || index > survey.commitIndex) return undefined;
  return `entry ${index} is of kind ${kind}, and only commands can be skipped`;
}

/** Durably marks the entry at `index` as skipped in a stopped server's folder. Idempotent. */
export function skipEntry(disk: Disk, index: number, done: Done): void {
  withSurveyedFolder(disk, done, (survey, finish) => {
    if (survey === undefined) return finish(new Error(`${disk.place} holds no server`));
    const rejection = validateSkip(survey, index);
    if (rejection !== undefined) return finish(new Error(rejection));
    if (isSkipped(survey, index)) return finish(undefined);
    const { identity, configuration } = survey;
    const entry = entryAt(survey, index);
    const term = entry !== undefined && isCommandKind(entry.kind) ? entry.term : 0;
    const members = serversOf(configuration);
    const skipped = [...(identity.skipped ?? []), { index, term, members }];
    disk.replace(identityName, encodeIdentity({ ...identity, skipped }), finish);
  });
}
