/** Tests that the applier applies each index once, in order and deterministically. */
import { describe, expect, it } from 'vitest';
import { encodeConfiguration, noConfiguration } from '../../machines/state/configuration.js';
import { type Entry, type EntryKind, entryKinds, proposal } from '../../machines/state/entry.js';
import { Log } from '../../machines/state/log.js';
import { entry } from '../../testSupport/charts/script.js';
import { slow } from '../../testSupport/sampling.js';
import type { EntryOutcome } from '../outcome.js';
import { Applier } from './applier.js';
import type { BytesStateMachine } from './bytesStateMachine.js';
import type { SnapshotHead } from './snapshotContent.js';
import type { AppliedEntry } from './stateMachine.js';

/** Returns a no-op state machine with the given overrides. */
function machine(overrides: Partial<BytesStateMachine> = {}): BytesStateMachine {
  return { apply: () => undefined, snapshot: () => [], restore: () => {}, ...overrides };
}

function logOf(entries: readonly Entry[]): Log {
  return Log.empty().append(entries);
}

function commands(count: number): Entry[] {
  return Array.from({ length: count }, (_, i) => entry(i + 1, 1));
}

/** Returns an applier and the outcomes that it reports: index, and value or error. */
function startApplier(
  overrides: Partial<BytesStateMachine> = {},
  lastApplied = 0,
  monotonicMs = () => 0,
) {
  const reported: unknown[][] = [];
  const applied = ({ index }: Entry, outcome: EntryOutcome) => {
    if (outcome.type === 'done') reported.push([index, outcome.value]);
    else reported.push([index, outcome.type, outcome.type === 'threw' ? outcome.error : undefined]);
  };
  const encodeValue = (value: unknown) => value as Uint8Array;
  const stateMachine = machine(overrides);
  const applier = new Applier({ stateMachine, encodeValue, onApplied: applied, monotonicMs });
  if (lastApplied > 0) applier.adoptSnapshot(headAt(lastApplied));
  return { applier, heard: reported };
}

/** Returns the header of a snapshot at `index`. */
function headAt(index: number): SnapshotHead {
  const base = { index, term: 1, stampMs: 0 };
  return { base, configuration: noConfiguration, sessions: [] };
}

describe('the applier', () => {
  it('applies each committed index once, in order', () => {
    const seen: number[] = [];
    const { applier, heard: reported } = startApplier({
      apply: (bytes, { index }) => {
        seen.push(index);
        return bytes[0];
      },
    });
    const log = logOf(commands(5));
    applier.apply(log, 2);
    applier.apply(log, 2);
    applier.apply(log, 5);
    applier.apply(log, 3);
    expect(seen).toEqual([1, 2, 3, 4, 5]);
    expect(reported).toEqual([1, 2, 3, 4, 5].map((index) => [index, index]));
    expect(applier.lastApplied).toBe(5);
  });

  it('resumes after a restored snapshot', () => {
    const { applier, heard: reported } = startApplier({}, 3);
    expect(applier.lastApplied).toBe(3);
    applier.apply(logOf(commands(5)), 5);
    expect(reported.map(([index]) => index)).toEqual([4, 5]);
  });

  it('ends replay after the last recovered entry', () => {
    const reported: unknown[] = [];
    const replaying = () => {
      const { applier } = startApplier({
        apply: (_, { index }) => reported.push(index),
        replay: () => {
          reported.push('replay');
          return () => reported.push('end');
        },
      });
      applier.beginReplay({ index: 3, term: 1, stampMs: 0 });
      return applier;
    };
    const applier = replaying();
    applier.apply(logOf(commands(3)), 3);
    expect(reported.splice(0)).toEqual(['replay', 1, 2, 3]);
    applier.apply(logOf(commands(5)), 5);
    expect(reported.splice(0)).toEqual(['end', 4, 5]);
    // A new leader has overwritten the recovered entries.
    replaying().apply(logOf([entry(1, 1), entry(2, 2), entry(3, 2)]), 3);
    expect(reported).toEqual(['replay', 1, 'end', 2, 3]);
  });

  it('applies at most 4,096 entries per slice, and returns whether more remain', slow, () => {
    const { applier, heard: reported } = startApplier();
    const log = logOf(commands(3 * 4_096));
    expect(applier.apply(log, log.lastIndex)).toBe(true);
    expect(reported).toHaveLength(4_096);
    expect(applier.apply(log, log.lastIndex)).toBe(true);
    expect(applier.apply(log, log.lastIndex)).toBe(false);
    expect(reported.map(([index]) => index)).toEqual(commands(3 * 4_096).map(({ index }) => index));
  });

  it('limits a slice to about 4 ms, but always makes progress', slow, () => {
    for (const msPerEntry of [0.1, 1, 1_000]) {
      let nowMs = 0;
      const apply = () => {
        nowMs += msPerEntry;
      };
      const { applier, heard: reported } = startApplier({ apply }, 0, () => nowMs);
      const log = logOf(commands(1_000));
      for (let slices = 0; applier.lastApplied < 1_000; slices++) {
        expect(slices).toBeLessThan(Math.min(1_000, 250 * msPerEntry) + 1);
        const before = { nowMs, lastApplied: applier.lastApplied };
        const hasMore = applier.apply(log, log.lastIndex);
        expect(applier.lastApplied).toBeGreaterThan(before.lastApplied);
        expect(hasMore).toBe(applier.lastApplied < 1_000);
        expect(nowMs - before.nowMs).toBeLessThanOrEqual(4.001 + msPerEntry);
      }
      expect(reported.map(([index]) => index)).toEqual(commands(1_000).map(({ index }) => index));
    }
  });

  it('reports a thrown error as the outcome, and continues', () => {
    const error = new Error('no such account');
    const { applier, heard: reported } = startApplier({
      apply: (_bytes, { index }) => {
        if (index === 2) throw error;
        return 'ok';
      },
    });
    applier.apply(logOf(commands(3)), 3);
    expect(reported).toEqual([
      [1, 'ok'],
      [2, 'threw', error],
      [3, 'ok'],
    ]);
  });

  it('distinguishes a thrown undefined from a result', () => {
    const { applier, heard: reported } = startApplier({
      apply: () => {
        throw undefined;
      },
    });
    applier.apply(logOf(commands(1)), 1);
    expect(reported).toEqual([[1, 'threw', undefined]]);
  });

  it('applies commands, and passes only the time of other entries', () => {
    const calls: string[] = [];
    const emptyConfiguration = { members: [], outgoing: [] };
    const { applier, heard: reported } = startApplier({
      apply: (_bytes, { index }) => calls.push(`command ${index}`),
      tick: (at) => calls.push(`tick ${at}`),
    });
    const stamped = (kind: EntryKind, i: number): Entry => ({
      ...proposal(
        kind,
        kind === 'configuration' ? encodeConfiguration(emptyConfiguration) : undefined,
      ),
      index: i + 1,
      term: 1,
      stampMs: 1_000 * (i + 1),
    });
    applier.apply(logOf(entryKinds.map(stamped)), entryKinds.length);
    expect(calls).toEqual([
      'command 1',
      'tick 2000',
      'tick 3000',
      'tick 4000',
      'tick 5000',
      'tick 6000',
      'command 7',
      'command 8',
      'tick 9000',
      'command 10',
    ]);
    expect(reported.slice(1, 6).map(([, value]) => value)).toEqual(Array(5).fill(undefined));
  });

  it('works with a state machine that has no tick', () => {
    const { applier } = startApplier();
    applier.apply(logOf([entry(1, 1, undefined, 'noOp')]), 1);
    expect(applier.lastApplied).toBe(1);
  });

  it('sets log time to the timestamp of the entry being applied', () => {
    const times: number[][] = [];
    const { applier } = startApplier({
      apply: (_bytes, { at }) => times.push([at, applier.logTimeMs, applier.lastApplied]),
    });
    expect(applier.logTimeMs).toBe(0);
    const at = (index: number, stampMs: number): Entry => ({ ...entry(index, 1), stampMs });
    applier.apply(logOf([at(1, 500), at(2, 500), at(3, 900)]), 3);
    expect(times).toEqual([
      [500, 500, 1],
      [500, 500, 2],
      [900, 900, 3],
    ]);
  });

  it('counts the entries and bytes applied since the last stored snapshot', () => {
    const { applier } = startApplier();
    const log = logOf([entry(1, 1, new Uint8Array(1_000)), entry(2, 1, new Uint8Array(0))]);
    expect(applier.appliedSinceSnapshot).toEqual({ entries: 0, bytes: 0 });
    applier.apply(log, 1);
    const { entries, bytes } = applier.appliedSinceSnapshot;
    expect(entries).toBe(1);
    expect(bytes).toBeGreaterThanOrEqual(1_128);
    applier.apply(log, 2);
    expect(applier.appliedSinceSnapshot.entries).toBe(2);
    expect(applier.appliedSinceSnapshot.bytes - bytes).toBe(bytes - 1_000);
    const beforeFreeze = applier.appliedSinceSnapshot;
    applier.freeze();
    expect(applier.appliedSinceSnapshot).toEqual(beforeFreeze);
    applier.onSnapshotStored({ entries, bytes });
    expect(applier.appliedSinceSnapshot).toEqual({ entries: 1, bytes: beforeFreeze.bytes - bytes });
    applier.onSnapshotStored(beforeFreeze);
    expect(applier.appliedSinceSnapshot).toEqual({ entries: 0, bytes: 0 });
  });

  it('resets those counts after restoring a snapshot', () => {
    const { applier } = startApplier();
    applier.apply(logOf(commands(2)), 2);
    applier.adoptSnapshot(headAt(7));
    expect(applier.appliedSinceSnapshot).toEqual({ entries: 0, bytes: 0 });
  });

  it('throws on a snapshot older than the applied state', () => {
    const { applier } = startApplier({}, 7);
    expect(() => applier.adoptSnapshot(headAt(6))).toThrow('State Machine Safety');
    expect(applier.lastApplied).toBe(7);
  });

  it('throws if a committed index is missing from the log', () => {
    const { applier } = startApplier();
    expect(() => applier.apply(logOf(commands(2)), 3)).toThrow('State Machine Safety');
  });
});

describe('an entry’s random numbers', () => {
  /** Returns the first `count` random numbers that this entry's command draws. */
  function drawNumbers(count: number, source: Entry): number[] {
    const numbers: number[] = [];
    const apply = (_bytes: Uint8Array, applied: AppliedEntry) => {
      for (let i = 0; i < count; i++) numbers.push(applied.random());
    };
    const { applier } = startApplier({ apply }, source.index - 1);
    applier.apply(
      Log.empty({ index: source.index - 1, term: 1, stampMs: 0 }).append([source]),
      source.index,
    );
    return numbers;
  }

  it('are those of earlier releases, so that old entries replay', () => {
    const numbers = drawNumbers(2, entry(1, 2, Uint8Array.of(0)));
    expect(numbers.map((number) => number * 2 ** 32)).toEqual([1343370223, 1833483841]);
  });

  it('depend only on index and term', () => {
    const other: Entry = {
      ...entry(7, 2, Uint8Array.of(9, 9)),
      stampMs: 99,
      firstUnacknowledged: 4,
    };
    expect(drawNumbers(100, entry(7, 2))).toEqual(drawNumbers(100, other));
  });

  it('differ between indexes, terms and draws', () => {
    const numbers = [entry(7, 2), entry(8, 2), entry(7, 3)].flatMap((source) =>
      drawNumbers(100, source),
    );
    expect(new Set(numbers).size).toBe(300);
  });

  it('are uniformly distributed in [0, 1)', slow, () => {
    const counts = Array<number>(10).fill(0);
    for (let index = 1; index <= 100; index++) {
      for (const number of drawNumbers(100, entry(index, 3))) {
        expect(number).toBeGreaterThanOrEqual(0);
        expect(number).toBeLessThan(1);
        counts[Math.floor(number * 10)]!++;
      }
    }
    // Each tenth expects 1,000 of the 10,000 draws; 150 is five standard deviations.
    for (const count of counts) expect(Math.abs(count - 1_000)).toBeLessThan(150);
  });
});

it.each([
  ['command', 1],
  ['newerCommand', 2],
  ['level4Command', 4],
  ['level5Command', 5],
] as const)('a %s entry tells the state machine its feature level, %i', (kind, level) => {
  const { applier, heard } = startApplier({ apply: (_, { featureLevel }) => featureLevel });
  applier.apply(logOf([{ ...entry(1, 1), kind }]), 1);
  expect(heard).toEqual([[1, level]]);
});

it.each([
  [4, 2],
  [5, 1],
])('if each reading of the clock is %i ms later, a slice applies %i entries', (ms, count) => {
  let nowMs = 0;
  const { applier } = startApplier({}, 0, () => (nowMs += ms));
  applier.apply(logOf(commands(5)), 5);
  expect(applier.lastApplied).toBe(count);
});

it('a long entry runs one step, then slices of about 4 ms; its work counts at its end', () => {
  let stepCount = 0;
  function* prepare(): Generator<undefined, void> {
    while (++stepCount < 9) yield;
  }
  const slicing = { prepare, read: () => undefined };
  const { applier } = startApplier({ slicing, workSteps: () => stepCount }, 0, () => stepCount);
  const slice = () => [applier.apply(logOf(commands(1)), 1), stepCount, applier.workSteps];
  expect(slice()).toEqual([true, 1, 0]);
  expect(slice()).toEqual([true, 6, 0]);
  expect(slice()).toEqual([false, 9, 9]);
});

it('the progress note names an entry at its gate, and again when it is applied', () => {
  let notedIndex = 0;
  const seen: number[] = [];
  const applier = new Applier({
    stateMachine: machine({ apply: () => seen.push(notedIndex) }),
    encodeValue: () => new Uint8Array(),
    onApplied() {},
    monotonicMs: () => 0,
    gate() {
      seen.push(notedIndex);
      notedIndex = 7;
      return true;
    },
  });
  const progress = { isRecording: true, onEntry: ({ index }: Entry) => (notedIndex = index) };
  applier.apply(logOf(commands(2)), 2, progress as never);
  expect(seen).toEqual([1, 1, 2, 2]);
});
