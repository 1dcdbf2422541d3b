/** Tests an incoming snapshot that is superseded by an election or by a newer snapshot. */
import { describe, expect, it } from 'vitest';
import { decodeConfiguration } from '../../machines/state/configuration.js';
import type { LogBase } from '../../machines/state/log.js';
import type { InstallSnapshotRequest } from '../../machines/state/messages.js';
import { appendEntries } from '../../testSupport/charts/script.js';
import { type ActorHarness, listHarness } from '../../testSupport/harnesses/actorHarness.js';
import { slow } from '../../testSupport/sampling.js';
import { firstEntry } from '../bootstrap.js';
import { encodeSnapshot } from '../snapshots/snapshotFormat.js';

const configuration = decodeConfiguration(1, firstEntry({ S1: 'S1', S2: 'S2', S3: 'S3' }).bytes);
const baseAt = (index: number): LogBase => ({ index, term: 2, stampMs: index });

/** Returns the first chunk of a snapshot at `index`. By default it holds the whole snapshot. */
function firstChunk(
  index: number,
  state: readonly number[],
  { term = 3, size = 10_000 } = {},
): InstallSnapshotRequest {
  const base = baseAt(index);
  const content = { base, configuration, sessions: [], state: [Uint8Array.from(state)] };
  const encoded = Uint8Array.from([...encodeSnapshot(content)].flatMap((part) => [...part]));
  const type = 'InstallSnapshotRequest';
  const isLast = size >= encoded.length;
  const bytes = encoded.slice(0, size);
  return { type, from: 'S2', atMs: 0, term, base, offset: 0, bytes, isLast, sentMs: 7 };
}

const installed = (s1: ActorHarness) =>
  s1.eventsOf('snapshotInstalled').map(({ index }) => [index, s1.status.lastApplied]);

describe('a server that is elected while it receives a snapshot', () => {
  it('abandons the snapshot', () => {
    const { s1, state } = listHarness();
    s1.asFollower().receives(firstChunk(50, [7], { size: 40 }));
    expect(s1.store.openSnapshots).toBe(1);
    s1.asLeader();
    expect(s1.status.role).toBe('leader');
    expect([s1.store.openSnapshots, s1.failures, state]).toEqual([0, [], []]);
    expect(s1.eventsOf('snapshotFailed')).toEqual([]);
  });

  it('receives a new snapshot from the start after it steps down', () => {
    const { s1, state } = listHarness();
    s1.asFollower().receives(firstChunk(50, [7], { size: 40 }));
    s1.asLeader().receives(appendEntries({ term: 9 }));
    s1.receives(firstChunk(50, [8, 9], { term: 9 }));
    expect([state, s1.store.openSnapshots]).toEqual([[8, 9], 0]);
    expect(s1.status).toMatchObject({ role: 'follower', lastApplied: 50, snapshotIndex: 50 });
  });
});

describe('a server that has received a snapshot', () => {
  it('emits snapshotInstalled only after its state is restored', slow, () => {
    const { s1, state } = listHarness();
    s1.asFollower();
    const largeState = Array<number>(600_000).fill(7); // several chunks, one read per tick
    s1.sendToActor(firstChunk(50, largeState, { size: 1_000_000 }));
    let sawStoredBeforeRestore = false;
    for (let turns = 0; turns < 50 && installed(s1).length === 0; turns++) {
      s1.clock.turn();
      sawStoredBeforeRestore ||= s1.status.snapshotIndex === 50 && state.length === 0;
    }
    expect(sawStoredBeforeRestore).toBe(true);
    expect(installed(s1)).toEqual([[50, 50]]);
    expect(state).toHaveLength(largeState.length);
  });

  it('restores a newer snapshot if the first was deleted before it could be opened', () => {
    const { s1, state } = listHarness();
    s1.asFollower();
    const open = s1.store.openSnapshot;
    const openedIndexes: number[] = [];
    s1.store.openSnapshot = (base, done) => {
      openedIndexes.push(base.index);
      if (base.index === 60) return open(base, done);
      s1.clock.schedule(10, () => done(new Error('there is no snapshot 50'), undefined as never));
    };
    s1.receives(firstChunk(50, [7]));
    s1.receives(firstChunk(60, [7, 8]));
    expect([openedIndexes, state]).toEqual([[50], []]);
    s1.clock.advance(10);
    expect([openedIndexes, state, s1.failures]).toEqual([[50, 60], [7, 8], []]);
    expect(installed(s1)).toEqual([[60, 60]]);
    s1.receives(appendEntries({ term: 3, prevIndex: 60, prevTerm: 2, terms: [3], commit: 61 }));
    expect(state).toEqual([7, 8, 61]);
  });

  it('stops if it cannot open its only snapshot', () => {
    const { s1 } = listHarness();
    s1.asFollower();
    s1.store.failing.add('openSnapshot');
    s1.receives(firstChunk(50, [7]));
    expect(s1.failures).toMatchObject([{ message: 'openSnapshot failed' }]);
    expect([s1.status.role, installed(s1)]).toEqual(['stopped', []]);
  });
});
