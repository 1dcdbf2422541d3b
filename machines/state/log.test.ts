/** Tests `Log` against a model that keeps a plain array for every version. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { entriesAfter, entry, logBase } from '../../testSupport/charts/script.js';
import { slow } from '../../testSupport/sampling.js';
import type { Entry } from './entry.js';
import { Log, type LogBase } from './log.js';

/** An operation on the earlier version selected by `version`, which yields a new version. */
type Change =
  | {
      readonly type: 'append';
      readonly version: number;
      readonly count: number;
      readonly isNewTerm: boolean;
    }
  | { readonly type: 'truncate'; readonly version: number; readonly position: number }
  | { readonly type: 'compact'; readonly version: number; readonly position: number };

/** Includes counts around the chunk length (256), where structural sharing could go wrong. */
const count = fc.oneof(fc.integer({ min: 0, max: 4 }), fc.constantFrom(255, 256, 257));

const change: fc.Arbitrary<Change> = fc.oneof(
  fc.record({
    type: fc.constant('append' as const),
    version: fc.nat(),
    count,
    isNewTerm: fc.boolean(),
  }),
  fc.record({ type: fc.constant('truncate' as const), version: fc.nat(), position: fc.nat() }),
  fc.record({ type: fc.constant('compact' as const), version: fc.nat(), position: fc.nat() }),
);

const base = logBase(7, 3);

/** A log and its model: the base and an array of entries. */
interface Version {
  readonly log: Log;
  readonly base: LogBase;
  readonly model: readonly Entry[];
}

/** Returns every version that the operations produce, starting with an empty log. */
function versionsOf(changes: readonly Change[]): Version[] {
  const versions: Version[] = [{ log: Log.empty(base), base, model: [] }];
  for (const operation of changes) {
    versions.push(applyChange(versions[operation.version % versions.length]!, operation));
  }
  return versions;
}

function applyChange({ log, base: currentBase, model }: Version, operation: Change): Version {
  if (operation.type === 'append') {
    const term = (model.at(-1)?.term ?? currentBase.term) + (operation.isNewTerm ? 1 : 0);
    const entries = entriesAfter(
      currentBase.index + model.length,
      Array(operation.count).fill(term),
    );
    return { log: log.append(entries), base: currentBase, model: [...model, ...entries] };
  }
  const kept = operation.position % (model.length + 1);
  const index = currentBase.index + kept;
  if (operation.type === 'truncate') {
    return { log: log.truncate(index + 1), base: currentBase, model: model.slice(0, kept) };
  }
  const { term, stampMs } = model[kept - 1] ?? currentBase;
  return { log: log.compact(index), base: { index, term, stampMs }, model: model.slice(kept) };
}

/** Checks a property on every version that random operations produce. */
async function forAllVersions(numRuns: number, check: (version: Version) => void) {
  const changes = fc.array(change, { maxLength: 12, size: 'max' });
  await fc.assert(
    fc.property(changes, (operations) => versionsOf(operations).forEach(check)),
    { seed: 1, numRuns },
  );
}

const termIn = ({ base: currentBase, model }: Version, index: number) =>
  index === currentBase.index ? currentBase.term : model[index - currentBase.index - 1]?.term;

describe('Log', () => {
  it('matches the model after any appends, truncations and compactions', async () => {
    await forAllVersions(100, ({ log, base: currentBase, model }) => {
      expect(log.base).toEqual(currentBase);
      expect(log.length).toBe(model.length);
      expect(log.firstIndex).toBe(currentBase.index + 1);
      expect(log.lastIndex).toBe(currentBase.index + model.length);
      const entries = log.slice(log.firstIndex, log.length);
      expect(entries.length).toBe(model.length);
      expect(entries.every((logEntry, i) => logEntry === model[i])).toBe(true);
    });
  });

  it('returns the entry and term at each index, and undefined out of range', async () => {
    await forAllVersions(25, (version) => {
      const { log, base: currentBase, model } = version;
      for (const index of boundaryIndexes(log)) {
        expect(log.entryAt(index)).toBe(model[index - currentBase.index - 1]);
        expect(log.termAt(index)).toBe(termIn(version, index));
      }
      expect(log.lastTerm).toBe(termIn(version, log.lastIndex));
    });
  });

  it('returns the timestamp of its last entry, or of its base if empty', async () => {
    await forAllVersions(25, ({ log, base: currentBase, model }) => {
      expect(log.lastStampMs).toBe((model.at(-1) ?? currentBase).stampMs);
    });
  });

  it('finds the first index of a term (§5.3)', async () => {
    await forAllVersions(25, ({ log, base: currentBase, model }) => {
      for (const index of boundaryIndexes(log)) {
        if (index < log.firstIndex || index > log.lastIndex) continue;
        const sameTerm = model.findIndex(({ term }) => term === log.termAt(index));
        expect(log.firstIndexOfTermAt(index)).toBe(currentBase.index + 1 + sameTerm);
      }
    });
  });

  it('finds the last index with at most a given term (§5.3)', slow, async () => {
    await forAllVersions(25, ({ log, base: currentBase, model }) => {
      for (const index of boundaryIndexes(log)) {
        for (const term of [2, 3, 4, 5, 9]) {
          if (index < currentBase.index) continue;
          const before = model.slice(0, index - currentBase.index);
          const last = before.findLastIndex((logEntry) => logEntry.term <= term);
          expect(log.lastIndexUpToTerm(index, term)).toBe(currentBase.index + 1 + last);
        }
      }
    });
  });

  it('slices by count and by bytes, and returns at least one entry if any exists', async () => {
    const lengths = fc.array(fc.integer({ min: 0, max: 9 }), { maxLength: 600, size: 'max' });
    const bounds = fc.tuple(fc.nat(600), fc.integer({ min: 1, max: 300 }), fc.nat(40));
    const check = (sizes: number[], [skipped, countMax, bytes]: [number, number, number]) => {
      const model = sizes.map((length, i) => entry(8 + i, 3, new Uint8Array(length)));
      const expected: Entry[] = [];
      let bytesLeft = bytes;
      for (const logEntry of model.slice(skipped, skipped + countMax)) {
        bytesLeft -= logEntry.bytes.length;
        if (bytesLeft < 0 && expected.length > 0) break;
        expected.push(logEntry);
      }
      const log = Log.empty(base).append(model);
      expect(log.slice(8 + skipped, countMax, bytes)).toEqual(expected);
      expect(log.slice(8 + skipped, countMax)).toEqual(model.slice(skipped, skipped + countMax));
    };
    await fc.assert(fc.property(lengths, bounds, check), { seed: 1, numRuns: 100 });
  });

  it('isolates appends between versions that share chunks', () => {
    const shared = Log.empty().append(entriesAfter(0, [1, 1, 1]));
    const truncated = shared.truncate(3);
    const long = shared.append(entriesAfter(3, [1]));
    const other = shared.append(entriesAfter(3, [2]));
    const reappended = truncated.append(entriesAfter(2, [3]));
    const terms = (log: Log) => log.slice(1, 9).map(({ term }) => term);
    expect(terms(shared)).toEqual([1, 1, 1]);
    expect(terms(truncated)).toEqual([1, 1]);
    expect(terms(long)).toEqual([1, 1, 1, 1]);
    expect(terms(other)).toEqual([1, 1, 1, 2]);
    expect(terms(reappended)).toEqual([1, 1, 3]);
  });

  it('throws on an append with a gap or a truncation into the snapshot (Log Matching)', () => {
    const log = Log.empty(base).append(entriesAfter(7, [3, 3]));
    expect(() => log.append(entriesAfter(10, [3]))).toThrow('Log Matching');
    expect(() => log.append(entriesAfter(8, [3]))).toThrow('Log Matching');
    expect(() => log.truncate(7)).toThrow('Log Matching');
    expect(log.truncate(10)).toBe(log);
    expect(log.append([])).toBe(log);
  });

  it('compacts to the given index, and never backwards', () => {
    const log = Log.empty(base).append(entriesAfter(7, [3, 3, 4, 4]));
    const shorter = log.compact(9);
    expect(shorter).toMatchObject({ base: logBase(9, 3), firstIndex: 10, lastIndex: 11 });
    expect(shorter.compact(9)).toBe(shorter);
    expect(shorter.compact(8)).toBe(shorter);
    expect(shorter.entryAt(9)).toBeUndefined();
    expect(shorter.compact(11)).toMatchObject({ base: logBase(11, 4), length: 0, lastTerm: 4 });
    expect(() => log.compact(12)).toThrow('Log Matching');
    expect(() => shorter.truncate(9)).toThrow('Log Matching');
    expect(log.slice(1, 99).map(({ index }) => index)).toEqual([8, 9, 10, 11]);
    expect(log.slice(1, 2).map(({ index }) => index)).toEqual([8, 9]);
  });

  it('isolates appends between a log and its compacted versions', () => {
    for (const length of [250, 255, 256, 257]) {
      const full = Log.empty().append(entriesAfter(0, Array(length).fill(1)));
      const compacted = full.compact(length - 1);
      const empty = full.compact(length);
      const terms = [full, compacted, empty].map((log, i) =>
        log.append(entriesAfter(length, [2 + i, 2 + i])),
      );
      expect(terms.map((log) => log.slice(length + 1, 9).map(({ term }) => term))).toEqual([
        [2, 2],
        [3, 3],
        [4, 4],
      ]);
      expect([full, compacted, empty].map((log) => log.lastIndex)).toEqual([
        length,
        length,
        length,
      ]);
    }
  });

  it('serializes only its bounds to JSON', () => {
    const log = Log.empty(base).append(entriesAfter(7, [3, 4]));
    expect(JSON.parse(JSON.stringify(log))).toEqual({ base, lastIndex: 9, lastTerm: 4 });
  });
});

/** Returns the indexes at and beyond both ends, and around the chunk boundaries. */
function boundaryIndexes(log: Log): readonly number[] {
  const chunkEnds = [255, 256, 257, 511, 512, 513].map((length) => base.index + length);
  const currentBase = log.base.index;
  const bounds = [
    0,
    currentBase - 1,
    currentBase,
    log.firstIndex,
    log.lastIndex - 1,
    log.lastIndex,
  ];
  return [...bounds, log.lastIndex + 1, log.lastIndex + 300, ...chunkEnds];
}

it('a log counts the bytes from an index to its end', () => {
  const log = Log.empty(base).append(
    [1, 2, 4].map((length, n) => entry(n + 8, 3, new Uint8Array(length))),
  );
  expect([0, 9, 10, 11].map((from) => log.bytesFrom(from))).toEqual([7, 6, 4, 0]);
});
