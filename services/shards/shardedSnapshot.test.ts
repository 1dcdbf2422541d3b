import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { PackedGroupShards } from './groupShards.js';
import { ShardedRestoring, withTable } from './shardedSnapshot.js';

const bytes = fc.uint8Array({ maxLength: 40 });
const table = fc.array(bytes, { maxLength: 3 }).map(
  (all): PackedGroupShards => ({
    owned: [{ first: 0, last: 7 }],
    open: [],
    gone: [],
    nextMove: 5,
    sources: all.map((piece, move) => ({
      group: `${9 - move}`,
      floor: 0,
      decided: [[1, 'taken']],
      staged: [{ move, attempt: 1, pieces: [[0, piece]] }],
    })),
  }),
);

it('restores a snapshot split at any offsets, with staged chunks or without metadata', () => {
  const run = fc.property(fc.option(table), bytes, fc.integer({ min: 1, max: 50 }), (...all) => {
    const [packed, state, chunkBytes] = all;
    const whole = Buffer.concat([...withTable(packed ?? undefined, [state])]);
    const restored: unknown[] = [];
    const restoring = new ShardedRestoring(
      { restore: (chunks) => void restored.push(Buffer.concat([...chunks])) },
      (found) => restored.push(found),
    );
    for (let at = 0; at < whole.length; at += chunkBytes) {
      restoring.push(Uint8Array.from(whole.subarray(at, at + chunkBytes)));
    }
    restoring.finish();
    expect(restored).toEqual([Buffer.from(state), packed ?? undefined]);
  });
  fc.assert(run, { seed: 1, numRuns: 300 });
});
