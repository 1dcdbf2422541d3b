/** A sample snapshot, and helpers to encode and decode it. */
import type { SessionSnapshot } from '../../actors/applying/sessions.js';
import type { SnapshotContent, SnapshotHead } from '../../actors/applying/snapshotContent.js';
import { SnapshotDecoder } from '../../actors/snapshots/snapshotDecoder.js';
import { encodeSnapshot } from '../../actors/snapshots/snapshotFormat.js';
import { configuration, type Member } from '../../machines/state/configuration.js';

const member = (id: string): Member => ({ id, storeId: '', address: `${id}:1`, role: 'voter' });

const session: SessionSnapshot = {
  id: 4,
  touchedMs: 77,
  firstUnacknowledged: 2,
  answers: new Map([[3, { index: 9, threw: false, bytes: Uint8Array.of(1, 2) }]]),
};

export const head: SnapshotHead = {
  base: { index: 12, term: 3, stampMs: 1_700_000_000_000 },
  configuration: configuration(5, [member('a'), member('b')], [member('c')]),
  sessions: [session],
};

export const snapshotContent = (...state: readonly Uint8Array[]): SnapshotContent => ({
  ...head,
  state,
});
/** Concatenates into a plain Uint8Array, because `slice` on a Buffer would return a view. */
export const concatBytes = (parts: Iterable<Uint8Array>) =>
  new Uint8Array(Buffer.concat([...parts]));
export const encodedSnapshot = (snapshot: SnapshotContent) => concatBytes(encodeSnapshot(snapshot));

/** Decodes a snapshot, fed in chunks of `chunkBytes`. */
export function decodeInChunks(bytes: Uint8Array, chunkBytes = Math.max(1, bytes.length)) {
  const heads: SnapshotHead[] = [];
  const chunks: Uint8Array[] = [];
  const decoder = new SnapshotDecoder({
    head: (decodedHead) => heads.push(decodedHead),
    state: (chunk) => chunks.push(new Uint8Array(chunk)),
  });
  for (let offset = 0; offset < bytes.length; offset += chunkBytes)
    decoder.push(bytes.subarray(offset, offset + chunkBytes));
  decoder.finish();
  return { heads, chunks, state: Buffer.concat(chunks) };
}
