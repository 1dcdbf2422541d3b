/**
 * Tests deduplication in the applier (§8, thesis §6.3): a retried command takes effect once and
 * returns the same result, also after restoring a snapshot.
 */
import { describe, expect, it } from 'vitest';
import { encodeConfiguration } from '../../machines/state/configuration.js';
import { type Entry, type ProposedEntry, proposal } from '../../machines/state/entry.js';
import { Log } from '../../machines/state/log.js';
import { members, threeServers } from '../../testSupport/charts/script.js';
import type { EntryOutcome } from '../outcome.js';
import { SnapshotDecoder } from '../snapshots/snapshotDecoder.js';
import { encodeSnapshot } from '../snapshots/snapshotFormat.js';
import { Applier } from './applier.js';
import type { BytesStateMachine } from './bytesStateMachine.js';
import type { SnapshotHead } from './snapshotContent.js';

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const hourMs = 60 * 60 * 1_000;

/** A state machine that sums bytes. It throws on 13, and returns an unencodable result for 99. */
function adder() {
  let sum = 0;
  const ticks: number[] = [];
  const stateMachine: BytesStateMachine = {
    apply([byte = 0]) {
      if (byte === 13) throw new Error('unlucky');
      sum += byte;
      return byte === 99 ? 1n : `${sum}`;
    },
    tick: (at) => ticks.push(at),
    snapshot: () => [encoder.encode(`${sum}`)],
    restore(chunks) {
      sum = Number(decoder.decode(Uint8Array.from([...chunks].flatMap((chunk) => [...chunk]))));
    },
  };
  return { stateMachine, ticks, sum: () => sum };
}

/** Returns an applier with a helper that appends and applies entries. */
function startApplier(log = Log.empty()) {
  const { stateMachine, ticks, sum } = adder();
  const outcomes: EntryOutcome[] = [];
  const applied: Entry[] = [];
  const applier = new Applier({
    stateMachine,
    encodeValue(value) {
      if (typeof value === 'bigint') throw new TypeError('a BigInt has no bytes');
      return encoder.encode(String(value));
    },
    onApplied: (entry, outcome) => {
      applied.push(entry);
      outcomes.push(outcome);
    },
    monotonicMs: () => 0,
  });
  let currentLog = log;
  /** Appends an entry, applies it and returns its outcome. */
  const apply = (
    fields: Partial<ProposedEntry>,
    stampMs = currentLog.lastStampMs,
  ): EntryOutcome => {
    const index = currentLog.lastIndex + 1;
    const entry = { ...proposal('command'), ...fields, index, term: 1, stampMs };
    currentLog = currentLog.append([entry]);
    applier.apply(currentLog, index);
    return outcomes.at(-1)!;
  };
  return { applier, apply, outcomes, applied, ticks, sum, stateMachine };
}

/** Returns a session request with a one-byte command. */
function request(sessionId: number, sequence: number, byte: number, firstUnacknowledged = 1) {
  return { sessionId, sequence, firstUnacknowledged, bytes: Uint8Array.of(byte) };
}

/** Formats an outcome as the client would see it. */
function describeOutcome(outcome: EntryOutcome): string {
  if (outcome.type !== 'answered') return outcome.type;
  const { threw, index, bytes } = outcome.answer;
  return `${threw ? 'threw' : 'done'} at ${index}: ${decoder.decode(bytes)}`;
}

describe('a command of a session', () => {
  it('is applied once if logged twice, and returns the same result both times', () => {
    const { apply, sum } = startApplier();
    apply({ kind: 'openSession' });
    expect(describeOutcome(apply(request(1, 1, 5)))).toBe('done at 2: 5');
    expect(describeOutcome(apply(request(1, 2, 7)))).toBe('done at 3: 12');
    expect(describeOutcome(apply(request(1, 1, 5)))).toBe('done at 2: 5');
    expect(sum()).toBe(12);
  });

  it('may be applied before an earlier sequence number', () => {
    const { apply, sum } = startApplier();
    apply({ kind: 'openSession' });
    apply(request(1, 2, 7));
    apply(request(1, 1, 5));
    expect(describeOutcome(apply(request(1, 2, 7)))).toBe('done at 2: 7');
    expect(sum()).toBe(12);
  });

  it('is independent of the same sequence in another session', () => {
    const { apply, sum, applier } = startApplier();
    apply({ kind: 'openSession' });
    apply({ kind: 'openSession' });
    apply(request(1, 1, 5));
    expect(describeOutcome(apply(request(2, 1, 7)))).toBe('done at 4: 12');
    expect([applier.sessions, sum()]).toEqual([2, 12]);
  });

  it('returns its cached error for a duplicate', () => {
    const { apply } = startApplier();
    apply({ kind: 'openSession' });
    expect(describeOutcome(apply(request(1, 1, 13)))).toBe('threw at 2: unlucky');
    expect(describeOutcome(apply(request(1, 1, 13)))).toBe('threw at 2: unlucky');
  });

  it('reports an unencodable result as an error, without stopping the server', () => {
    const { apply, applier, sum } = startApplier();
    apply({ kind: 'openSession' });
    expect(describeOutcome(apply(request(1, 1, 99)))).toBe('threw at 2: a BigInt has no bytes');
    expect(describeOutcome(apply(request(1, 1, 99)))).toBe('threw at 2: a BigInt has no bytes');
    expect(describeOutcome(apply(request(1, 2, 1)))).toBe('done at 4: 100');
    expect([applier.lastApplied, sum()]).toEqual([4, 100]);
  });

  it('is expired and not applied if its session is closed or unknown', () => {
    const { apply, applier, sum } = startApplier();
    apply({ kind: 'openSession' });
    apply(request(1, 1, 5));
    apply({ kind: 'closeSession', sessionId: 1 });
    expect(apply(request(1, 1, 5))).toMatchObject({ type: 'expired' });
    expect(apply(request(77, 1, 5))).toMatchObject({
      type: 'expired',
      reason: expect.stringContaining('77'),
    });
    expect([applier.sessions, sum()]).toEqual([0, 5]);
  });

  it('is expired after an hour of idle log time', () => {
    const { apply, sum } = startApplier();
    apply({ kind: 'openSession' }, 1_000);
    expect(describeOutcome(apply(request(1, 1, 5), 1_000 + hourMs))).toBe('done at 2: 5');
    expect(apply(request(1, 2, 5), 1_001 + 2 * hourMs)).toMatchObject({ type: 'expired' });
    expect(sum()).toBe(5);
  });

  it('is unknown and not applied if the client has acknowledged it', () => {
    const { apply, sum } = startApplier();
    apply({ kind: 'openSession' });
    apply(request(1, 3, 5, 3));
    expect(apply(request(1, 2, 7))).toMatchObject({ type: 'unknown' });
    expect(sum()).toBe(5);
  });

  it('is notDone if it is beyond the in-flight window', () => {
    const { apply, sum } = startApplier();
    apply({ kind: 'openSession' });
    expect(apply(request(1, 257, 5))).toMatchObject({ type: 'notDone' });
    expect(describeOutcome(apply(request(1, 256, 5)))).toBe('done at 3: 5');
    expect(sum()).toBe(5);
  });

  it('advances log time even if it is not applied', () => {
    const { apply, ticks } = startApplier();
    apply({ kind: 'openSession' }, 100);
    apply(request(1, 1, 5), 200);
    expect(ticks).toEqual([100]);
    apply(request(1, 1, 5), 300);
    apply(request(8, 1, 5), 400);
    expect(ticks).toEqual([100, 300, 400]);
  });

  it('is not deduplicated without a session', () => {
    const { apply, sum } = startApplier();
    apply({ bytes: Uint8Array.of(5) });
    expect(apply({ bytes: Uint8Array.of(5) })).toEqual({ type: 'done', index: 2, value: '10' });
    expect(sum()).toBe(10);
  });
});

describe('a snapshot', () => {
  /** Decodes a snapshot and restores a new applier from it. */
  function restored(chunks: Iterable<Uint8Array>) {
    let head: SnapshotHead | undefined;
    const state: Uint8Array[] = [];
    const reader = new SnapshotDecoder({
      head: (read) => {
        head = read;
      },
      state: (chunk) => state.push(chunk.slice()),
    });
    for (const bytes of chunks) reader.push(bytes);
    reader.finish();
    const other = startApplier(Log.empty(head!.base));
    other.stateMachine.restore(state);
    other.applier.adoptSnapshot(head!);
    return other;
  }

  it('restores state, sessions, configuration and log time on another server', () => {
    const first = startApplier();
    const configuration = { members: members(threeServers), outgoing: [] };
    first.apply({ kind: 'configuration', bytes: encodeConfiguration(configuration) });
    first.apply({ kind: 'openSession' }, 1_000);
    first.apply(request(2, 1, 5), 2_000);
    first.apply(request(2, 2, 13), 3_000);
    const content = first.applier.freeze();
    expect(content.configuration).toMatchObject({ index: 1, ...configuration });
    const second = restored(encodeSnapshot(content));
    expect(second.applier.lastApplied).toBe(4);
    expect(second.applier.logTimeMs).toBe(3_000);
    expect(second.applier.sessions).toBe(1);
    for (const { apply, sum } of [first, second]) {
      expect(describeOutcome(apply(request(2, 1, 5)))).toBe('done at 3: 5');
      expect(describeOutcome(apply(request(2, 2, 13)))).toBe('threw at 4: unlucky');
      expect(describeOutcome(apply(request(2, 3, 7)))).toBe('done at 7: 12');
      expect(sum()).toBe(12);
    }
    expect(second.applier.freeze().configuration).toEqual(content.configuration);
  });

  it('is not affected by entries applied after it was frozen', () => {
    const first = startApplier();
    first.apply({ kind: 'openSession' });
    first.apply(request(1, 1, 5));
    const content = first.applier.freeze();
    first.apply(request(1, 2, 7));
    first.apply({ kind: 'openSession' });
    const second = restored(encodeSnapshot(content));
    expect([second.applier.lastApplied, second.applier.sessions]).toEqual([2, 1]);
    expect(describeOutcome(second.apply(request(1, 2, 7)))).toBe('done at 3: 12');
  });
});

describe('a command that was meant for another cluster', () => {
  it('neither reads nor changes the session with its id', () => {
    const { apply, stateMachine, sum } = startApplier();
    stateMachine.isMisdirected = ([byte]) => byte === 0;
    apply({ kind: 'openSession' });
    const first = apply(request(1, 1, 5));
    expect(apply(request(1, 1, 0)).type).toBe('done');
    apply(request(1, 9, 0, 9));
    expect([apply(request(1, 1, 5)), sum()]).toEqual([first, 5]);
  });
});
