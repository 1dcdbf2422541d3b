/** Tests the buffer of recent changes. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { slow } from '../../../../testSupport/sampling.js';
import { limits } from '../../model/limits.js';
import type { PackedState } from '../../model/packing/packedState.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';
import { type Change, ChangeRing } from './changeRing.js';

const state: PackedState = { status: 'active', value: 'on', context: {} };
const text = JSON.stringify(state);

function change(version: number, overrides: Partial<Change> = {}): Change {
  return { address: 'order/1', version, text, emitted: [], ...overrides };
}

function ringOf(...changes: readonly Change[]): ChangeRing {
  const ring = new ChangeRing();
  for (const entry of changes) ring.add(entry);
  return ring;
}

function versions(ring: ChangeRing, after: number, address = 'order/1') {
  return ring.changesAfter(address, after)?.changes.map(({ version }) => version);
}

describe('recent changes', () => {
  it('are returned for one instance after a version, in order', () => {
    const other = { address: 'order/2' };
    const ring = ringOf(change(2), change(3, other), change(5), change(6, other), change(9));
    expect([0, 1, 2, 4, 5, 8, 9, 12].map((after) => versions(ring, after))).toEqual([
      [2, 5, 9],
      [2, 5, 9],
      [5, 9],
      [5, 9],
      [9],
      [9],
      [],
      [],
    ]);
    expect(versions(ring, 3, 'order/2')).toEqual([6]);
    expect(versions(ring, 0, 'order/3')).toEqual([]);
  });

  it('include emitted events, rejected events and removals as JSON', () => {
    const emitted = [{ type: 'added', at: new Date(5) }];
    const rejected = { event: { type: 'tick', n: 7n }, error: new Error('it broke') };
    const ring = ringOf(
      change(1, { emitted }),
      change(2, { rejected }),
      change(3, { text: undefined }),
    );
    expect(ring.changesAfter('order/1', 0)?.changes).toEqual([
      { version: 1, snapshot: state, emitted: [{ type: 'added', at: { $date: 5 } }] },
      {
        version: 2,
        snapshot: state,
        rejected: {
          event: { type: 'tick', n: { $bigint: '7' } },
          message: 'it broke',
          reason: 'threw',
          cause: { name: 'Error' },
        },
      },
      { version: 3 },
    ]);
  });

  it('are unavailable from before a snapshot', () => {
    const ring = ringOf(change(2), change(4));
    ring.reset(7);
    expect(versions(ring, 6)).toBeUndefined();
    expect(versions(ring, 7)).toEqual([]);
    ring.add(change(8));
    expect([versions(ring, 6), versions(ring, 7)]).toEqual([undefined, [8]]);
  });

  it('are dropped oldest first when there are too many, and the gap is reported', slow, () => {
    const ring = new ChangeRing();
    const { changesMax } = limits;
    for (let version = 1; version <= changesMax; version++) ring.add(change(version));
    expect(versions(ring, 0)).toHaveLength(changesMax);
    ring.add(change(changesMax + 1));
    expect(versions(ring, 0)).toBeUndefined();
    expect(versions(ring, 1)).toHaveLength(changesMax);
    for (let version = changesMax + 2; version <= 3 * changesMax; version++) {
      ring.add(change(version));
    }
    expect(ring.size.changes).toBe(changesMax);
    expect(versions(ring, 2 * changesMax - 1)).toBeUndefined();
    expect(versions(ring, 2 * changesMax)).toHaveLength(changesMax);
  });

  it('are dropped when their total length exceeds the limit', slow, () => {
    const long = 'x'.repeat(1024 * 1024);
    const ring = new ChangeRing();
    const emitted = [{ type: 'told', long }];
    for (let version = 1; version <= 40; version++) ring.add(change(version, { emitted }));
    const { changes, length } = ring.size;
    expect([changes, length <= limits.changesLengthMax]).toEqual([15, true]);
    expect([versions(ring, 24), versions(ring, 25)?.length]).toEqual([undefined, 1]);
  });

  it('are returned in batches if they are long', () => {
    const emitted = [{ type: 'told', long: 'x'.repeat(limits.responseLengthMax / 4) }];
    const ring = new ChangeRing();
    for (let version = 1; version <= 10; version++) ring.add(change(version, { emitted }));
    const seen: number[] = [];
    const parts: number[] = [];
    for (let isTruncated = true; isTruncated;) {
      const part = ring.changesAfter('order/1', seen.at(-1) ?? 0)!;
      seen.push(...part.changes.map(({ version }) => version));
      parts.push(part.changes.length);
      isTruncated = part.isTruncated;
    }
    expect(seen).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    expect(parts).toEqual([4, 4, 2]);
  });

  it('are all dropped if a single change is too long', () => {
    const long = 'x'.repeat(limits.changeLengthMax);
    const ring = ringOf(
      change(1),
      change(2, { emitted: [{ type: 'told', long } as never] }),
      change(3),
    );
    expect([versions(ring, 1), versions(ring, 2)]).toEqual([undefined, [3]]);
    expect(ring.size.changes).toBe(1);
  });
});

it('a reset frees the whole capacity', () => {
  const ring = ringOf(change(1), change(2));
  ring.reset(2);
  expect(ring.size).toEqual({ changes: 0, length: 0 });
});

it('an arrival is dropped with the first change after it, and its watchers see the gap', () => {
  onTestFinished(overrideLimits({ changesMax: 1 }));
  const ring = new ChangeRing();
  ring.addArrival({
    shards: { first: 0, last: 2 ** 14 },
    version: 2,
    sourceRevisions: new Map([['order/1', 1]]),
  });
  ring.add(change(3));
  expect(versions(ring, 1)).toEqual([3]);
  ring.add(change(4));
  expect([ring.hasArrivalAfter(1), versions(ring, 1)]).toEqual([false, undefined]);
});

it('an arrival concerns only earlier watchers of its shards, until a reset', () => {
  const [ring, shard] = [new ChangeRing(), shardOfAddress('order/1')];
  ring.addArrival({
    shards: { first: shard, last: shard },
    version: 2,
    sourceRevisions: new Map(),
  });
  expect([versions(ring, 1), versions(ring, 2), versions(ring, 1, 'order/2')]).toEqual([
    undefined,
    [],
    [],
  ]);
  ring.reset(3);
  expect(ring.hasArrivalAfter(1)).toBe(false);
});

it('an arrival outlasts a change of its own version', () => {
  onTestFinished(overrideLimits({ changesMax: 1 }));
  const ring = ringOf(change(2));
  ring.addArrival({ shards: { first: 0, last: 0 }, version: 2, sourceRevisions: new Map() });
  ring.add(change(3));
  expect(ring.hasArrivalAfter(1)).toBe(true);
});

it('a watcher that has seen the previous change of its instance resumes across a gap', () => {
  const ring = new ChangeRing();
  ring.reset(7);
  ring.add(change(8, { previous: 3 }));
  expect([versions(ring, 2), versions(ring, 3)]).toEqual([undefined, [8]]);
});

describe('changes of 100 characters, or 10 as patches,', () => {
  const delta = { base: 'h', hash: 'h', patchJson: '[0]', textLength: 90 };
  const patched = (length: number) =>
    ringOf(...Array.from({ length }, (_, n) => change(n + 1, { text: text.padEnd(90), delta })));

  it.each([
    [{ changeLengthMax: 100, changesLengthMax: 500 }, 5, 500],
    [{ changesLengthMax: 499 }, 5, 410],
    [{ changesLengthMax: 120 }, 4, 40],
  ])('with %j are kept as %i of 5, in %i characters', (overrides, changes, length) => {
    onTestFinished(overrideLimits(overrides));
    expect(patched(5).size).toEqual({ changes, length });
  });

  it('are trimmed oldest first, also after others were dropped for their number', () => {
    onTestFinished(overrideLimits({ changesMax: 2 }));
    const ring = Object.assign(patched(3), { lengthMax: 110 });
    ring.add(change(4, { text: text.padEnd(90), delta }));
    expect([ring.size.length, versions(ring, 2), versions(ring, 3)]).toEqual([110, undefined, [4]]);
  });

  it.each([{ responseLengthMax: 20 }, { patchedResponseLengthMax: 180 }])(
    'fill a response until it exceeds %j',
    (overrides) => {
      onTestFinished(overrideLimits(overrides));
      expect(patched(5).changesAfter('order/1', 0, 'h')!.changes).toHaveLength(3);
    },
  );
});
