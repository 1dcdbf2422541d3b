/** Tests of the status report, including follower lag in entries, bytes and time. */
import { describe, expect, it } from 'vitest';
import { configuration } from '../../machines/state/configuration.js';
import { proposal } from '../../machines/state/entry.js';
import { Log } from '../../machines/state/log.js';
import { appended, conflicted, entry, members } from '../../testSupport/charts/script.js';
import { ServerHarness } from '../../testSupport/charts/serverHarness.js';
import { membersOf, statusOf } from './status.js';

/** Returns a leader with unreplicated commands of these lengths, proposed at `wallMs`. */
function leaderOf(lengths: readonly number[], wallMs = 1_000): ServerHarness {
  const s1 = new ServerHarness({ settings: { trailingEntriesMax: 0 } }).asServing();
  const proposals = lengths.map((length) => proposal('command', new Uint8Array(length)));
  return s1.step({ type: 'ClientRequest', proposals, wallMs, atMs: s1.nowMs }).saves();
}

describe('the status of a server', () => {
  it('is all zeros before the server starts', () => {
    expect(statusOf(undefined, 5, 5)).toEqual({
      term: 0,
      leaderId: undefined,
      commitIndex: 0,
      lastIndex: 0,
      baseIndex: 0,
      snapshotIndex: 0,
      transferTo: undefined,
      members: [],
      membersIndex: 0,
      membersWanted: [],
      followers: {},
    });
  });

  it('lists no followers unless the server leads', () => {
    expect(statusOf(new ServerHarness().context, 0, 0)).toMatchObject({ term: 1, followers: {} });
  });

  it('names the target of a leadership transfer', () => {
    const s1 = leaderOf([]);
    s1.step({ type: 'TransferLeadership', to: 'S3', atMs: 0 });
    expect(statusOf(s1.context, 0, 0).transferTo).toBe('S3');
  });

  it('shows the compacted prefix of the log', () => {
    const s1 = leaderOf([1, 1]).isReplicated();
    const snapshot = {
      base: { index: 3, term: 2, stampMs: 1_000 },
      configuration: s1.context.configuration,
    };
    s1.step({ type: 'snapshotTaken', snapshot, atMs: 0 });
    expect(statusOf(s1.context, 0, 0)).toMatchObject({
      baseIndex: 3,
      snapshotIndex: 3,
      lastIndex: 4,
      commitIndex: 4,
    });
  });
});

describe('the status of a follower', () => {
  it('shows no lag if it has all entries', () => {
    const s1 = leaderOf([100, 200]).isReplicated();
    const { S2, S3 } = statusOf(s1.context, 0, 99_000).followers;
    const noLag = { lagEntries: 0, lagBytes: 0, lagMs: 0, snapshotOffset: undefined };
    expect(S2).toMatchObject({ state: 'replicating', matchIndex: 4, ...noLag });
    expect(S3).toMatchObject({ state: 'replicating', matchIndex: 4, ...noLag });
  });

  it('shows the lag in entries, bytes and time', () => {
    const s1 = leaderOf([100, 200, 300], 5_000);
    s1.receives(appended({ term: 2, match: 3 }));
    const { S2, S3 } = statusOf(s1.context, 0, 5_700).followers;
    expect(S2).toMatchObject({ matchIndex: 3, lagEntries: 2, lagBytes: 500, lagMs: 700 });
    expect(S3).toMatchObject({ matchIndex: 2, lagEntries: 3, lagBytes: 600, lagMs: 700 });
  });

  it('is included in the member list of the leader only', () => {
    const s1 = leaderOf([100, 200, 300]);
    s1.receives(appended({ term: 2, match: 3 }));
    const lags = statusOf(s1.context, 0, 0).members.map(({ id, lagEntries }) => [id, lagEntries]);
    expect(Object.fromEntries(lags)).toEqual({ S1: 0, S2: 2, S3: 3 });
    const [ownStatus] = statusOf(new ServerHarness().context, 0, 0).members;
    expect(ownStatus).not.toHaveProperty('lagEntries');
  });

  it('measures lag from the first command, since earlier entries have no timestamp', () => {
    const wallMs = 1_797_830_094_869;
    const { leadership, ...context } = leaderOf([]).context;
    // The log of a new cluster: the configuration, a no-op, and the first command.
    const log = [0, 0, wallMs - 700].reduce(
      (before, stampMs, position) => before.append([{ ...entry(position + 1, 1), stampMs }]),
      Log.empty(),
    );
    const S2 = { ...leadership!.progress.S2!, matchIndex: 0 };
    const unreached = { ...context, log, leadership: { ...leadership!, progress: { S2 } } };
    const { followers } = statusOf(unreached, 0, wallMs);
    expect(followers.S2).toMatchObject({ matchIndex: 0, lagEntries: 3, lagMs: 700 });
  });

  it('never shows a negative lag, even if the wall clock goes back', () => {
    const { S2 } = statusOf(leaderOf([1], 5_000).context, 0, 100).followers;
    expect(S2!.lagMs).toBe(0);
  });

  it('shows the time since its last response', () => {
    const s1 = leaderOf([1]);
    s1.nowMs = 1_000;
    s1.receives(appended({ term: 2, match: 2 }));
    const { S2, S3 } = statusOf(s1.context, 1_250.4, 0).followers;
    expect([S2!.silentMs, S3!.silentMs]).toEqual([250, 1_250]);
  });

  it('shows a match index of 0 while it is being probed', () => {
    const s1 = new ServerHarness({ log: [1, 1, 1] }).asLeader();
    const rejection = { term: 2, prevIndex: 3, conflictTerm: 0, conflictIndex: 1 };
    s1.receives(conflicted(rejection));
    expect(statusOf(s1.context, 0, 0).followers['S2']).toMatchObject({
      state: 'probing',
      matchIndex: 0,
      lagEntries: 4,
    });
  });

  it('extrapolates the lag in bytes from a sample of the entries', () => {
    const s1 = leaderOf(Array<number>(10_000).fill(10));
    const { S2 } = statusOf(s1.context, 0, 0).followers;
    expect(S2).toMatchObject({ lagEntries: 10_000, lagBytes: 100_000 });
  });

  it('shows lag in bytes and time if some missing entries are compacted', () => {
    const s1 = new ServerHarness({ settings: { trailingEntriesMax: 0 } }).asServing();
    const propose = (count: number, wallMs: number) => {
      const proposals = Array.from({ length: count }, () =>
        proposal('command', new Uint8Array(10)),
      );
      s1.step({ type: 'ClientRequest', proposals, wallMs, atMs: 0 });
      s1.isReplicated(['S2']);
    };
    propose(6_000, 1_000);
    const base = { index: 5_002, term: 2, stampMs: 1_000 };
    const { configuration } = s1.context;
    s1.step({ type: 'snapshotTaken', snapshot: { base, configuration }, atMs: 0 });
    const { S3 } = statusOf(s1.context, 0, 4_000).followers;
    expect(S3).toMatchObject({ matchIndex: 2, lagEntries: 6_000, lagMs: 3_000 });
    expect(S3!.lagBytes).toBe(60_000);
  });

  it('shows lag in time if all missing entries are compacted', () => {
    const s1 = leaderOf([10, 10], 1_000).isReplicated(['S2']);
    const base = { index: 4, term: 2, stampMs: 1_000 };
    const { configuration } = s1.context;
    s1.step({ type: 'snapshotTaken', snapshot: { base, configuration }, atMs: 0 });
    const { S3 } = statusOf(s1.context, 0, 4_000).followers;
    expect(S3).toMatchObject({ lagEntries: 2, lagMs: 3_000 });
  });
});

it('lists each member of a joint configuration once, and the outgoing ones as leaving', () => {
  const joint = configuration(2, members(['S1', 'S3']), members(['S1', 'S2']));
  const roles = membersOf(joint).map(({ id, role }) => `${id} ${role}`);
  expect(roles).toEqual(['S1 voter', 'S3 voter', 'S2 leaving']);
});
