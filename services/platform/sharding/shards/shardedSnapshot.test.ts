import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import type { PackedGroupShards } from './groupShardMetadata.js';
import { ShardedRestore, withMetadata } from './shardedSnapshot.js';

const bytes = fc.uint8Array({ maxLength: 40 });
const table = fc.array(bytes, { maxLength: 3 }).map(
  (chunks): PackedGroupShards => ({
    owned: [{ first: 0, last: 7 }],
    open: [],
    gone: [],
    nextMove: 5,
    sources: chunks.map((chunk, move) => ({
      group: `${9 - move}`,
      floor: 0,
      decided: [[1, 'taken']],
      staged: [{ move, attempt: 1, pieces: [[0, chunk]] }],
    })),
  }),
);

it('restores a snapshot split at any offsets, with staged chunks or without metadata', async () => {
  const run = fc.property(fc.option(table), bytes, fc.integer({ min: 1, max: 50 }), (...args) => {
    const [packed, state, chunkBytes] = args;
    const snapshot = Buffer.concat([...withMetadata(packed ?? undefined, [state])]);
    const restored: unknown[] = [];
    const restoring = new ShardedRestore(
      { restore: (chunks) => void restored.push(Buffer.concat([...chunks])) },
      (restoredTable) => restored.push(restoredTable),
    );
    for (let offset = 0; offset < snapshot.length; offset += chunkBytes) {
      restoring.push(Uint8Array.from(snapshot.subarray(offset, offset + chunkBytes)));
    }
    restoring.finish();
    expect(restored).toEqual([Buffer.from(state), packed ?? undefined]);
  });
  await fc.assert(run, { seed: 1, numRuns: 300 });
});

it.each([
  [undefined, 'SHARDS'],
  [{}, 'SHARD4'],
])('marks the identity %j with %s, and restores no empty chunk', (identity, mark) => {
  const [header] = withMetadata({ identity } as never, []);
  expect(Buffer.from(header!).toString('latin1', 0, 7)).toBe(`\u00ff${mark}`);
  const restore = vi.fn();
  const restoring = new ShardedRestore({ restore }, () => {});
  restoring.push(header!);
  restoring.finish();
  expect(restore.mock.calls).toEqual([[[]]]);
});
