/** Fixtures for snapshot tests: a leader that has a snapshot, and a follower that needs it (§7). */
import type { ServerId } from '../../machines/state/entry.js';
import type { Progress } from '../../machines/state/progress.js';
import { conflicted, installSnapshot, threeServers } from '../charts/script.js';
import type { ServerHarness, ServerSetup, StartServer } from '../charts/serverHarness.js';

/** Settings with which compaction keeps no entries that the snapshot covers. */
export const noTrailingEntries = { trailingEntriesMax: 0 };

/** A serving leader of term 2 with ten committed entries. S2 and S4 have not responded yet. */
export function leaderOfTen(
  start: StartServer,
  settings: ServerSetup['settings'] = noTrailingEntries,
  voters: readonly ServerId[] = threeServers,
): ServerHarness {
  const s1 = start({ voters, log: [1, 1, 1, 1, 1, 1, 1, 1, 1], settings }).asLeader();
  return s1.isReplicated(voters.filter((id) => id === 'S3' || id === 'S5'));
}

/** That leader, sending S2 a snapshot up to `index`, since S2 has only the first entry. */
export function sendingTo2(
  start: StartServer,
  index = 6,
  settings: ServerSetup['settings'] = noTrailingEntries,
): ServerHarness {
  const s1 = leaderOfTen(start, settings).takesSnapshot(index);
  return s1.receives(conflicted({ term: 2, prevIndex: 9, conflictTerm: 0, conflictIndex: 2 }));
}

export const progressOf2 = (s1: ServerHarness): Progress => s1.context.leadership!.progress.S2!;

/** Returns the snapshot index and the offset of each chunk that the last step sent to `id`. */
export function chunksTo(
  s1: ServerHarness,
  id: ServerId = 'S2',
): readonly (readonly [number, number])[] {
  const sent = s1.chunks.filter(({ to }) => to === id);
  return sent.map(({ message }) => [message.base.index, message.offset]);
}

/** Returns the indexes of the entries that the last step sent to S2, one list per message. */
export function entriesTo2(s1: ServerHarness): readonly (readonly number[])[] {
  const sent = s1.sent('AppendEntriesRequest').filter(({ to }) => to === 'S2');
  const indexes = sent.map(({ message }) => message.entries.map(({ index }) => index));
  return indexes.filter(({ length }) => length > 0);
}

/** A follower of term 2, with a log of three entries. */
export const followerOfThree = (start: StartServer): ServerHarness =>
  start({ log: [1, 1, 1], term: 2 });

/** By default the first ten bytes of S2's snapshot up to entry 9, of term 2. */
export const snapshotChunk = (overrides: Partial<Parameters<typeof installSnapshot>[0]> = {}) =>
  installSnapshot({ term: 2, index: 9, entryTerm: 2, ...overrides });

/** Delivers a whole snapshot in one chunk. The server has not stored it yet. */
export const completing = (server: ServerHarness, index = 9): ServerHarness =>
  server.receives(snapshotChunk({ index, isLast: true }));

/** Returns each chunk write of the last step as snapshot index, offset, length and last flag. */
export function chunkWrites(
  server: ServerHarness,
): readonly (readonly [number, number, number, boolean])[] {
  const stored = server.effects.filter((effect) => effect.type === 'storeChunk');
  return stored.map(({ base, offset, bytes, isLast }) => [
    base.index,
    offset,
    bytes.length,
    isLast,
  ]);
}

/** Returns the snapshot index and the offset that each response of the last step requests. */
export function requestedChunks(server: ServerHarness): readonly (readonly [number, number])[] {
  const responses = server.sent('InstallSnapshotResponse');
  return responses.map(({ message }) => [message.baseIndex, message.offset]);
}
