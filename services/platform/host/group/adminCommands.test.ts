import { describe, expect, it } from 'vitest';
import type { Random } from '../../../../actors/basics/random.js';
import { bootstrapStore } from '../../../../actors/bootstrap.js';
import type { RaftEvent } from '../../../../actors/observing/raftEvents.js';
import { Subject } from '../../../../actors/observing/rxjsImports.js';
import { ServerActor } from '../../../../actors/serverActor.js';
import { memoryStore } from '../../../../actors/store/memoryStore.js';
import { memoryNetwork } from '../../../../actors/transport/memoryTransport.js';
import { proposal } from '../../../../machines/state/entry.js';
import { defaultSettings } from '../../../../machines/state/settings.js';
import { WatchedStore } from '../../../../testSupport/harnesses/watchedStore.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { kvStateMachine } from '../../../kv/store/kvStore.js';
import { AdminCommands } from './adminCommands.js';

const { electionTimeoutMaxMs } = defaultSettings;

/** A constant per server, different for each, so that votes are never split. */
const randomOf = (id: string): Random => ({
  integer: (below) => (id.charCodeAt(0) * 31) % below,
});

interface Member {
  readonly actor: ServerActor;
  readonly admin: AdminCommands;
  readonly store: WatchedStore;
}

/** An in-memory cluster with a manual clock, whose leader has committed an entry. */
function clusterOf(...ids: string[]) {
  const clock = new ManualClock();
  const defer = (run: () => void) => clock.defer(run);
  const network = memoryNetwork({ defer });
  const servers = Object.fromEntries(ids.map((id) => [id, id]));
  const bootstrapOptions = { clusterId: 'proof', servers };
  const members = ids.map((id): Member => {
    const store = new WatchedStore(memoryStore({ defer }));
    store.open(() =>
      bootstrapStore(store, { ...bootstrapOptions, serverId: id }, randomOf(id), () =>
        store.close(() => {}),
      ),
    );
    clock.advance(0);
    const actor = new ServerActor({
      ...bootstrapOptions,
      id,
      store,
      stateMachine: kvStateMachine(id),
      transport: network.transport(id),
      clock,
      random: randomOf(id),
    });
    const admin = new AdminCommands(actor, clock, electionTimeoutMaxMs);
    actor.start((error) => expect(error).toBeUndefined());
    return { actor, admin, store };
  });
  const until = (condition: () => boolean) => {
    for (let step = 0; step < 1_000 && !condition(); step++) clock.advance(10);
    expect(condition()).toBe(true);
  };
  until(() => members.some(({ actor }) => actor.isLeader && actor.lastApplied > 1));
  const leader = members.find(({ actor }) => actor.isLeader)!;
  const others = members.filter((member) => member !== leader);
  /** Advances the clock until the command completes. Returns its error message, if any. */
  const errorOf = (command: (done: (error: Error | undefined) => void) => void) => {
    const results: (string | undefined)[] = [];
    command((error) => results.push(error?.message));
    until(() => results.length > 0);
    clock.advance(5_000);
    expect(results).toHaveLength(1);
    return results[0];
  };
  return { clock, network, leader, others, until, errorOf };
}

describe('a leadership transfer', () => {
  it('completes once another server leads', () => {
    const { leader, others, errorOf } = clusterOf('a', 'b', 'c');
    const [, to] = others;
    expect(errorOf((done) => leader.admin.transfer(to!.actor.id, done))).toBeUndefined();
    expect(to!.actor.isLeader).toBe(true);
    expect(leader.actor.leaderId).toBe(to!.actor.id);
  });

  it('fails immediately on a follower or for an unknown target', () => {
    const { leader, others, errorOf } = clusterOf('a', 'b', 'c');
    const [follower] = others;
    const message = errorOf((done) => follower!.admin.transfer(undefined, done));
    expect(message).toBe(`server ${follower!.actor.id} does not lead, ${leader.actor.id} does`);
    expect(errorOf((done) => leader.admin.transfer('nobody', done))).toContain('not another voter');
  });

  it('fails if there is no other server', () => {
    const { leader, errorOf } = clusterOf('a');
    expect(errorOf((done) => leader.admin.transfer(undefined, done))).toContain(
      'no voter to hand over',
    );
    expect(leader.actor.isLeader).toBe(true);
  });

  it('fails within two election timeouts if no server can take over', () => {
    const { clock, leader, others, errorOf } = clusterOf('a', 'b', 'c');
    for (const { actor } of others) actor.stop(() => {});
    const startedMs = clock.monotonicMs();
    let endedMs = 0;
    const reason = errorOf((done) =>
      leader.admin.transfer(undefined, (error) => {
        endedMs = clock.monotonicMs();
        done(error);
      }),
    );
    expect(reason).toMatch(/did not take over|too few/u);
    expect(endedMs - startedMs).toBeLessThanOrEqual(2 * electionTimeoutMaxMs);
  });

  it('is idempotent for the same target, and rejects a different one while in progress', () => {
    const { leader, others } = clusterOf('a', 'b', 'c');
    const [first, second] = others.map(({ actor }) => actor.id);
    expect(leader.admin.beginTransfer(first)).toBeUndefined();
    expect(leader.admin.beginTransfer(first)).toBeUndefined();
    expect(leader.admin.beginTransfer(undefined)).toBeUndefined();
    expect(leader.admin.beginTransfer(second)).toContain(`handing leadership over to ${first}`);
  });

  it('fails when the server stops', () => {
    const { leader, others, errorOf } = clusterOf('a', 'b', 'c');
    for (const { actor } of others) actor.stop(() => {});
    const reason = errorOf((done) => {
      leader.admin.transfer(undefined, done);
      leader.actor.stop(() => {});
    });
    expect(reason).toBe(`server ${leader.actor.id} stopped`);
  });
});

describe('a snapshot command', () => {
  it('completes once a snapshot covers the applied entries', () => {
    const { leader, errorOf } = clusterOf('a', 'b', 'c');
    const appliedIndex = leader.actor.lastApplied;
    expect(errorOf((done) => leader.admin.snapshot(done))).toBeUndefined();
    expect(leader.actor.status().snapshotIndex).toBe(appliedIndex);
  });

  it('rewrites a snapshot that is up to date, once for overlapping commands', () => {
    const { leader, errorOf } = clusterOf('a');
    expect(errorOf((done) => leader.admin.snapshot(done))).toBeUndefined();
    const events: string[] = [];
    leader.actor.events$.subscribe(({ type }) => events.push(type));
    expect(leader.admin.beginSnapshot()).toBeUndefined();
    expect(leader.admin.isSnapshotPending).toBe(true);
    expect(errorOf((done) => leader.admin.snapshot(done))).toBeUndefined();
    expect([events, leader.admin.isSnapshotPending]).toEqual([['snapshotTaken'], false]);
  });

  it('takes a new snapshot after more entries were applied', () => {
    const { leader, errorOf, until } = clusterOf('a');
    expect(errorOf((done) => leader.admin.snapshot(done))).toBeUndefined();
    const before = leader.actor.status().snapshotIndex;
    leader.actor.propose(proposal('command', new Uint8Array([0])), () => {});
    until(() => leader.actor.lastApplied > before);
    expect(errorOf((done) => leader.admin.snapshot(done))).toBeUndefined();
    expect(leader.actor.status().snapshotIndex).toBe(before + 1);
  });

  it('reports its error until a snapshot succeeds', () => {
    const { leader, errorOf } = clusterOf('a');
    leader.store.failing.add('commit');
    expect(errorOf((done) => leader.admin.snapshot(done))).toContain('commit');
    expect(leader.admin.snapshotError).toContain('commit');
    leader.store.failing.clear();
    expect(errorOf((done) => leader.admin.snapshot(done))).toBeUndefined();
    expect(leader.admin.snapshotError).toBeUndefined();
  });

  it('reports an unreadable snapshot until it is replaced', () => {
    const events$ = new Subject<RaftEvent>();
    const admin = new AdminCommands({ events$ } as never, new ManualClock(), electionTimeoutMaxMs);
    events$.next({ type: 'snapshotFailed', during: 'sending', error: new Error('damaged') });
    expect(admin.snapshotError).toBe('damaged');
    events$.next({ type: 'snapshotTaken', index: 1, bytes: 1 });
    expect(admin.snapshotError).toBeUndefined();
  });

  it('fails on a stopped server', () => {
    const { leader, errorOf } = clusterOf('a');
    leader.actor.stop(() => {});
    expect(errorOf((done) => leader.admin.snapshot(done))).toMatch(/does not run|stopped/u);
  });
});
