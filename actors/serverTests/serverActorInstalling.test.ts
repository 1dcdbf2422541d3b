/** Tests a server actor that sends or receives a snapshot (Figure 13). */
import { describe, expect, it } from 'vitest';
import { decodeConfiguration } from '../../machines/state/configuration.js';
import type { LogBase } from '../../machines/state/log.js';
import type {
  InstallSnapshotRequest,
  InstallSnapshotResponse,
} from '../../machines/state/messages.js';
import {
  appendEntries,
  appended,
  conflicted,
  requestVote,
} from '../../testSupport/charts/script.js';
import { type ActorHarness, listHarness } from '../../testSupport/harnesses/actorHarness.js';
import { slow } from '../../testSupport/sampling.js';
import { firstEntry } from '../bootstrap.js';
import { encodeSnapshot } from '../snapshots/snapshotFormat.js';

const servers = { S1: 'S1', S2: 'S2', S3: 'S3' };
const configuration = decodeConfiguration(1, firstEntry(servers).bytes);

/** Returns the encoded snapshot at `base`. */
function snapshotOf(base: LogBase, state: readonly number[], members = configuration): Uint8Array {
  const content = { base, configuration: members, sessions: [], state: [Uint8Array.from(state)] };
  return Uint8Array.from([...encodeSnapshot(content)].flatMap((chunk) => [...chunk]));
}

const base: LogBase = { index: 50, term: 2, stampMs: 50 };

/** Returns the chunk at `offset`, as sent by S2, the leader of term 3. */
function chunk(
  encoded: Uint8Array,
  offset: number,
  size: number,
  overrides: Partial<InstallSnapshotRequest> = {},
): InstallSnapshotRequest {
  const isLast = offset + size >= encoded.length;
  const bytes = encoded.slice(offset, offset + size);
  const type = 'InstallSnapshotRequest';
  return {
    type,
    from: 'S2',
    atMs: 0,
    term: 3,
    base,
    offset,
    bytes,
    isLast,
    sentMs: 7,
    ...overrides,
  };
}

/** Sends the whole snapshot from S2, following the offsets that S1 requests. */
function sendWholeSnapshot(s1: ActorHarness, encoded: Uint8Array, size: number): readonly number[] {
  const offsets: number[] = [];
  for (let offset = 0, sent = 0; sent < 100; sent++) {
    offsets.push(offset);
    s1.receives(chunk(encoded, offset, size));
    const answer = s1.sentOf('InstallSnapshotResponse').at(-1)!;
    if (answer.isInstalled) break;
    offset = answer.offset;
  }
  return offsets;
}

/** Returns S2's response to a chunk: the next offset, or that the snapshot is installed. */
function chunkResponse(
  baseIndex: number,
  offset: number,
  isInstalled = false,
): InstallSnapshotResponse {
  const type = 'InstallSnapshotResponse';
  return { type, from: 'S2', atMs: 0, term: 2, baseIndex, offset, isInstalled, sentMs: 0 };
}

describe('a follower that receives a snapshot', () => {
  it('stores the chunks, restores its state, and resumes applying', () => {
    const { s1, state } = listHarness();
    s1.asFollower();
    const encoded = snapshotOf(base, [7, 8, 9]);
    const offsets = Array.from({ length: Math.ceil(encoded.length / 50) }, (_, i) => i * 50);
    expect(sendWholeSnapshot(s1, encoded, 50)).toEqual(offsets);
    expect(state).toEqual([7, 8, 9]);
    expect(s1.status).toMatchObject({ lastApplied: 50, commitIndex: 50, snapshotIndex: 50 });
    expect(s1.eventsOf('snapshotInstalled')).toEqual([
      { type: 'snapshotInstalled', index: 50, bytes: encoded.length },
    ]);
    const next = { prevIndex: 50, prevTerm: 2, terms: [3, 3], commit: 52 };
    s1.receives(appendEntries({ term: 3, ...next }));
    expect(state).toEqual([7, 8, 9, 51, 52]);
    expect(s1.store.openSnapshots).toBe(0);
  });

  it('accepts entries during the restore, and applies them afterwards', slow, () => {
    const { s1, state } = listHarness();
    s1.asFollower();
    const largeState = Array<number>(600_000).fill(7);
    const encoded = snapshotOf(base, largeState);
    s1.sendToActor(chunk(encoded, 0, encoded.length));
    const next = { prevIndex: 50, prevTerm: 2, terms: [3, 3], commit: 52 };
    let sent = 0;
    for (let turns = 0; turns < 100 && s1.status.lastApplied < 52; turns++) {
      s1.clock.turn();
      if (s1.status.snapshotIndex === 50 && sent++ === 0) {
        s1.sendToActor(appendEntries({ term: 3, ...next }));
      }
      if (s1.status.lastApplied < 50) expect(state).toEqual([]);
    }
    s1.clock.settle();
    expect(s1.status).toMatchObject({ commitIndex: 52, lastApplied: 52 });
    expect(state.length).toBe(largeState.length + 2);
    expect(state.slice(-3)).toEqual([7, 51, 52]);
    expect(s1.applied.map(({ index }) => index)).toEqual([51, 52]);
    expect(s1.sentOf('AppendEntriesResponse')).toMatchObject([{ success: true, matchIndex: 52 }]);
  });

  it('can be elected during the restore, and counts its unapplied entries', () => {
    const settings = { uncommittedBytesMax: 40 };
    const { s1, state } = listHarness({ settings });
    s1.asFollower();
    const encoded = snapshotOf(base, [7]);
    const terms = Array<number>(30).fill(3); // two bytes each
    s1.store.openSnapshot = () => {}; // the restore never finishes
    s1.receives(chunk(encoded, 0, encoded.length));
    s1.receives(appendEntries({ term: 3, prevIndex: 50, prevTerm: 2, terms }));
    s1.asLeader();
    expect(s1.status).toMatchObject({ role: 'leader', lastApplied: 0, lastIndex: 81 });
    expect(s1.refusal(1)).toMatchObject({ refusal: 'RAFT_OVERLOADED' });
    expect(state).toEqual([]);
  });

  it('acknowledges it only once the log reset is durable', () => {
    const { s1 } = listHarness();
    s1.asFollower();
    s1.receives(appendEntries({ term: 3, prevIndex: 1, prevTerm: 1, terms: [1, 1] }));
    s1.store.hang();
    const encoded = snapshotOf(base, [7]);
    s1.receives(chunk(encoded, 0, encoded.length));
    expect(s1.store.writes.at(-1)).toMatchObject({ base, entries: [] });
    expect(s1.sentOf('InstallSnapshotResponse')).toEqual([]);
    s1.store.resumeWrites();
    s1.clock.settle();
    expect(s1.sentOf('InstallSnapshotResponse')).toMatchObject([{ isInstalled: true }]);
  });

  it('keeps the suffix of a log that has the snapshot’s last entry (Figure 13, 6)', () => {
    const { s1, state } = listHarness();
    s1.asFollower();
    const terms = [...Array<number>(49).fill(2), 3];
    s1.receives(appendEntries({ term: 3, prevIndex: 1, prevTerm: 1, terms }));
    const encoded = snapshotOf(base, [7]);
    s1.receives(chunk(encoded, 0, encoded.length));
    expect(s1.status).toMatchObject({ lastIndex: 51, baseIndex: 50, lastApplied: 50 });
    s1.receives(appendEntries({ term: 3, prevIndex: 51, prevTerm: 3, commit: 51 }));
    expect(state).toEqual([7, 51]);
  });

  it('adopts its configuration', () => {
    const { s1 } = listHarness();
    sendWholeSnapshot(s1.asFollower(), snapshotOf(base, []), 1_000);
    expect(s1.actor.snapshot!.context.configuration).toEqual(configuration);
  });

  it('restores it again after a restart', () => {
    const { s1: before } = listHarness();
    sendWholeSnapshot(before.asFollower(), snapshotOf(base, [7, 8]), 100);
    before.actor.stop(() => {});
    before.clock.settle();
    const { s1, state } = listHarness({ store: before.store, clock: before.clock });
    s1.starts();
    expect([s1.started, state]).toEqual([[undefined], [7, 8]]);
    expect(s1.status).toMatchObject({ term: 3, lastApplied: 50, baseIndex: 50, lastIndex: 50 });
  });

  it('rejects a corrupt snapshot, keeps its state, and accepts the next', () => {
    const { s1, state } = listHarness();
    s1.asFollower();
    const encoded = snapshotOf(base, [7, 8]);
    const damaged = encoded.with(encoded.length - 30, encoded.at(-30)! ^ 1);
    s1.receives(chunk(damaged, 0, damaged.length));
    expect(s1.eventsOf('snapshotFailed')).toHaveLength(1);
    expect([state, s1.failures, s1.status.snapshotIndex]).toEqual([[], [], 0]);
    sendWholeSnapshot(s1, encoded, 40);
    expect(state).toEqual([7, 8]);
  });

  it('discards a partial snapshot once it has committed those entries', () => {
    const { s1 } = listHarness();
    const early = { index: 3, term: 3, stampMs: 3 };
    s1.asFollower().receives(chunk(snapshotOf(early, [7]), 0, 40, { base: early }));
    s1.receives(appendEntries({ term: 4, prevIndex: 1, prevTerm: 1, terms: [3, 3], commit: 2 }));
    expect(s1.store.openSnapshots).toBe(1);
    s1.receives(appendEntries({ term: 4, prevIndex: 3, prevTerm: 3, commit: 3 }));
    expect(s1.store.openSnapshots).toBe(0);
  });

  it('settles the proposals that the snapshot covers as unknown', () => {
    const { s1 } = listHarness({ proposalTimeoutMs: 60_000 });
    s1.asServing();
    const [covered, beyond] = [s1.proposes(1)!, s1.proposes(2)!];
    s1.clock.settle();
    const encoded = snapshotOf({ index: 3, term: 2, stampMs: 3 }, [1]);
    const overrides = { base: { index: 3, term: 2, stampMs: 3 } };
    s1.receives(chunk(encoded, 0, encoded.length, overrides));
    expect(covered.endings).toMatchObject([{ type: 'unknown' }]);
    expect(beyond.endings).toEqual([]);
    s1.receives(appendEntries({ term: 3, prevIndex: 4, prevTerm: 2, terms: [3], commit: 5 }));
    expect(beyond.endings).toMatchObject([{ type: 'done', index: 4 }]);
  });
});

describe('a leader whose follower needs compacted entries', () => {
  /** Returns a leader with a fully compacted log, after S2 has reported an empty one. */
  function leaderSendingSnapshot(chunkBytesMax = 60) {
    const settings = { snapshotAfterEntries: 1_000, trailingEntriesMax: 0, chunkBytesMax };
    const { s1, state } = listHarness({ settings });
    s1.asLeader();
    for (const byte of [1, 2, 3]) s1.proposes(byte);
    s1.clock.settle();
    s1.receives(appended({ from: 'S3', term: 2, match: 5 }));
    s1.actor.takeSnapshot();
    s1.clock.settle();
    expect(s1.status.baseIndex).toBe(5);
    const shortLog = { prevIndex: 1, conflictTerm: 0, conflictIndex: 1 };
    s1.receives(conflicted({ term: 2, ...shortLog }));
    return { s1, state };
  }

  it('sends the snapshot one chunk at a time, then the entries after it', () => {
    const { s1 } = leaderSendingSnapshot();
    s1.proposes(4);
    s1.clock.settle();
    const chunks = () => s1.sentOf('InstallSnapshotRequest');
    for (let sent = 1; !chunks().at(-1)!.isLast; sent++) {
      expect(chunks()).toHaveLength(sent);
      expect(s1.status.followers['S2']).toMatchObject({ state: 'snapshotting' });
      const { offset, bytes } = chunks().at(-1)!;
      s1.receives(chunkResponse(5, offset + bytes.length));
    }
    expect(chunks().length).toBeGreaterThan(2);
    expect(s1.eventsOf('snapshotSent')).toEqual([]);
    s1.receives(chunkResponse(5, 0, true));
    expect(s1.eventsOf('snapshotSent')).toEqual([{ type: 'snapshotSent', to: 'S2', index: 5 }]);
    expect(
      s1
        .sentOf('AppendEntriesRequest')
        .at(-1)!
        .entries.map(({ index }) => index),
    ).toEqual([6]);
    expect(s1.store.openSnapshots).toBe(0);
    // Another server can restore the bytes that were sent.
    const encoded = Uint8Array.from(chunks().flatMap(({ bytes }) => [...bytes]));
    const { s1: other, state } = listHarness();
    const { base: sentBase } = chunks()[0]!;
    other.asFollower().receives(chunk(encoded, 0, encoded.length, { base: sentBase }));
    expect(state).toEqual([1, 2, 3]);
  });

  it('resends an unacknowledged chunk after an election timeout', () => {
    const { s1 } = leaderSendingSnapshot();
    const offsets = () => s1.sentOf('InstallSnapshotRequest').map(({ offset }) => offset);
    expect(offsets()).toEqual([0]);
    for (let elapsedMs = 0; elapsedMs < 900; elapsedMs += 50) {
      s1.clock.advance(50);
      s1.receives(appended({ from: 'S3', term: 2, match: 5 }));
    }
    expect(offsets()).toEqual([0, 0, 0]);
  });

  it('retries after failing to read its snapshot', () => {
    const { s1 } = leaderSendingSnapshot();
    s1.store.failing.add('read');
    s1.receives(chunkResponse(5, 60));
    expect(s1.eventsOf('snapshotFailed')).toHaveLength(1);
    expect([s1.failures, s1.store.openSnapshots]).toEqual([[], 0]);
    s1.store.failing.clear();
    for (let elapsedMs = 0; elapsedMs < 450; elapsedMs += 50) {
      s1.clock.advance(50);
      s1.receives(appended({ from: 'S3', term: 2, match: 5 }));
    }
    expect(s1.sentOf('InstallSnapshotRequest').at(-1)!.offset).toBe(60);
  });

  it('abandons the transfer on losing leadership', () => {
    for (const message of [
      appendEntries({ term: 9 }),
      { ...chunkResponse(5, 60), term: 9 },
      requestVote({ term: 9, isTransfer: true }),
    ]) {
      const { s1 } = leaderSendingSnapshot();
      expect(s1.store.openSnapshots).toBe(1);
      s1.receives(message);
      expect(s1.status.role).toBe('follower');
      expect([s1.store.openSnapshots, s1.eventsOf('snapshotSent')]).toEqual([0, []]);
    }
  });

  it('closes the snapshot if the follower turns out to have the entries', () => {
    const { s1 } = leaderSendingSnapshot();
    s1.receives(appended({ from: 'S2', term: 2, match: 5 }));
    expect(s1.store.openSnapshots).toBe(0);
  });

  it('closes the snapshot when stopped', () => {
    for (let turns = 0; turns < 4; turns++) {
      const { s1 } = leaderSendingSnapshot();
      s1.sendToActor(chunkResponse(5, 60));
      for (let turn = 0; turn < turns; turn++) s1.clock.turn();
      s1.actor.stop(() => {});
      s1.clock.settle();
      const { timers, deferred } = s1.clock;
      expect([timers, deferred, s1.store.openSnapshots, s1.failures]).toEqual([0, 0, 0, []]);
    }
  });
});

describe('a stopped server', () => {
  const stopping: readonly [string, (s1: ActorHarness) => void][] = [
    ['received', (s1) => s1.sendToActor(chunk(snapshotOf(base, [7]), 0, 40))],
    ['received and restored', (s1) => s1.sendToActor(chunk(snapshotOf(base, [7]), 0, 10_000))],
  ];
  it.each(stopping)('releases everything at any tick while a snapshot is %s', (_, begin) => {
    for (let turns = 0; turns < 12; turns++) {
      const { s1 } = listHarness();
      s1.asFollower();
      begin(s1);
      for (let turn = 0; turn < turns; turn++) s1.clock.turn();
      const before = s1.events.length;
      const callbacks: string[] = [];
      s1.actor.stop(() => callbacks.push('stopped'));
      s1.clock.settle();
      expect([s1.clock.timers, s1.clock.deferred, s1.store.openSnapshots]).toEqual([0, 0, 0]);
      expect([callbacks, s1.events.length, s1.failures]).toEqual([['stopped'], before, []]);
    }
  });
});

describe('the effects of a received snapshot', () => {
  it('include a lag in the responses during its restore', () => {
    const s1 = listHarness().s1.asFollower();
    s1.store.openSnapshot = () => {};
    s1.receives(chunk(snapshotOf(base, [7]), 0, 1_000));
    s1.receives(appendEntries({ term: 3, prevIndex: 50, prevTerm: 2 }));
    expect(s1.sentOf('AppendEntriesResponse')[0]).toMatchObject({
      applyLagMs: 1_000,
      conflictTerm: 1_000,
    });
  });

  it('include an event for a change of members that it covers', () => {
    const s1 = listHarness().s1.asFollower();
    sendWholeSnapshot(s1, snapshotOf(base, [], { ...configuration, index: 9, level: 3 }), 1_000);
    expect(s1.eventsOf('membersChanged')).toMatchObject([{ status: { membersIndex: 9 } }]);
  });

  it.each([false, true])(
    'on lost proposals are those of its entries (rejected: %s)',
    (rejectsLostProposals) => {
      const later = { index: 3, term: 3, stampMs: 3 };
      for (const message of [
        chunk(snapshotOf(later, []), 0, 1_000, { base: later }),
        appendEntries({ term: 3, prevIndex: 2, prevTerm: 2, terms: [3], commit: 3 }),
      ]) {
        const s1 = listHarness({ rejectsLostProposals }).s1.asServing();
        const [, beyond] = [s1.proposes(1), s1.proposes(2)!];
        s1.receives(message);
        expect(beyond.endings).toMatchObject(rejectsLostProposals ? [{ type: 'notDone' }] : []);
      }
    },
  );
});

it('a leader that is restoring waits half a second in each term before it hands over', () => {
  const s1 = listHarness().s1.asFollower();
  s1.store.openSnapshot = () => {};
  s1.receives(chunk(snapshotOf(base, [7]), 0, 1_000));
  s1.asServing().receives(appendEntries({ term: 5 }));
  s1.asServing();
  for (let ms = 0; ms < 500; ms += 100) {
    expect(s1.status.transferTo).toBeUndefined();
    s1.clock.advance(100);
    s1.isReplicated();
  }
  expect(s1.status.transferTo).toBe('S2');
});
