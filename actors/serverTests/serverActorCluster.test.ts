/** Tests three server actors with an in-memory network and write-ahead logs on simulated disks. */
import { describe, expect, it } from 'vitest';
import { proposal, type ServerId } from '../../machines/state/entry.js';
import { SectorDisk } from '../../sim/disks/disk.js';
import { serverRandom } from '../../sim/random.js';
import { clusterId, stateMachineOf } from '../../testSupport/harnesses/actorHarness.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { bootstrapStore } from '../bootstrap.js';
import type { EntryOutcome } from '../outcome.js';
import { ServerActor } from '../serverActor.js';
import { walStore } from '../store/wal/walStore.js';
import { memoryNetwork } from '../transport/memoryTransport.js';

const servers = { S1: 'S1', S2: 'S2', S3: 'S3' };

/** A host whose disk survives restarts of its actor. */
class Host {
  readonly id: ServerId;
  readonly disk: SectorDisk;
  /** The command bytes that the current actor has applied. */
  applied: number[] = [];
  actor!: ServerActor;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster, id: ServerId) {
    this.#cluster = cluster;
    this.id = id;
    this.disk = new SectorDisk((_kind, _file, run) => cluster.clock.defer(run));
    const store = walStore({ disk: this.disk, segmentBytes: 16 * 1024 });
    const random = serverRandom(1, Number(id.slice(1)));
    store.open(() => {
      bootstrapStore(store, { clusterId, serverId: id, servers }, random, () =>
        store.close(() => {}),
      );
    });
    cluster.clock.settle();
  }

  start(): void {
    const { clock, network } = this.#cluster;
    this.applied = [];
    const stateMachine = stateMachineOf({ apply: ([byte]) => this.applied.push(byte!) });
    this.actor = new ServerActor({
      id: this.id,
      clusterId,
      servers,
      stateMachine,
      transport: network.transport(this.id),
      store: walStore({ disk: this.disk, segmentBytes: 16 * 1024 }),
      clock,
      random: serverRandom(2, Number(this.id.slice(1))),
    });
    this.actor.start((error) => expect(error).toBeUndefined());
    clock.settle();
  }

  stop(): void {
    this.actor.stop(() => {});
    this.#cluster.clock.settle();
  }
}

class Cluster {
  readonly clock = new ManualClock();
  readonly network = memoryNetwork({ defer: (run) => this.clock.defer(run) });
  readonly hosts: readonly Host[];

  constructor() {
    this.hosts = Object.keys(servers).map((id) => new Host(this, id));
    for (const host of this.hosts) host.start();
  }

  get leader(): Host | undefined {
    const leaders = this.hosts.filter(({ actor }) => actor.isLeader);
    return leaders.toSorted((a, b) => b.actor.status().term - a.actor.status().term)[0];
  }

  /** Advances time until a leader has applied an entry of its term. */
  waitForLeader(): Host {
    for (let ms = 0; ms < 5_000; ms++) {
      this.clock.advance(1);
      const { leader } = this;
      if (leader === undefined) continue;
      const { lastApplied, term } = leader.actor.status();
      if (leader.actor.snapshot!.context.log.termAt(lastApplied) === term) return leader;
    }
    throw new Error('no leader was elected within 5,000 ms');
  }

  propose(byte: number): EntryOutcome[] {
    const outcomes: EntryOutcome[] = [];
    const entry = proposal('command', Uint8Array.of(byte));
    this.leader!.actor.propose(entry, (outcome) => outcomes.push(outcome));
    return outcomes;
  }
}

describe('three servers', () => {
  it('elect a leader, and apply its commands in the same order', () => {
    const cluster = new Cluster();
    cluster.waitForLeader();
    const outcomes = [1, 2, 3].map((byte) => cluster.propose(byte));
    cluster.clock.advance(100);
    expect(outcomes).toMatchObject([[{ type: 'done' }], [{ type: 'done' }], [{ type: 'done' }]]);
    for (const { applied } of cluster.hosts) expect(applied).toEqual([1, 2, 3]);
    const roles = cluster.hosts.map(({ actor }) => actor.status().role);
    expect(roles.toSorted()).toEqual(['follower', 'follower', 'leader']);
    expect(new Set(cluster.hosts.map(({ actor }) => actor.status().leaderId)).size).toBe(1);
  });

  it('survive the loss of the leader without losing acknowledged commands', () => {
    const cluster = new Cluster();
    const first = cluster.waitForLeader();
    const kept = cluster.propose(1);
    cluster.clock.advance(100);
    first.stop();
    const second = cluster.waitForLeader();
    expect(second).not.toBe(first);
    cluster.propose(2);
    cluster.clock.advance(100);
    expect(kept).toMatchObject([{ type: 'done' }]);
    for (const host of cluster.hosts) {
      expect(host.applied).toEqual(host === first ? [1] : [1, 2]);
    }
    first.start();
    cluster.clock.advance(500);
    expect(first.applied).toEqual([1, 2]);
  });

  it('settle a deposed leader’s proposals after a partition heals', () => {
    const cluster = new Cluster();
    const first = cluster.waitForLeader();
    for (const { id } of cluster.hosts) {
      cluster.network.cut(first.id, id);
      cluster.network.cut(id, first.id);
    }
    const lost = cluster.propose(1);
    cluster.clock.advance(1);
    for (let ms = 0; cluster.leader === first; ms++) {
      expect(ms).toBeLessThan(5_000);
      cluster.clock.advance(1);
    }
    const second = cluster.waitForLeader();
    const kept = cluster.propose(2);
    cluster.clock.advance(10);
    expect(lost).toEqual([]);
    expect(kept).toMatchObject([{ type: 'done' }]);
    for (const { id } of cluster.hosts) {
      cluster.network.heal(first.id, id);
      cluster.network.heal(id, first.id);
    }
    cluster.clock.advance(500);
    expect(lost).toMatchObject([{ type: 'notDone' }]);
    expect(first.actor.status().leaderId).toBe(second.id);
    for (const { applied } of cluster.hosts) expect(applied).toEqual([2]);
  });

  it('keep acknowledged commands, and only those, when all crash', () => {
    const cluster = new Cluster();
    cluster.waitForLeader();
    const acknowledged = cluster.propose(1);
    cluster.clock.advance(100);
    const unacknowledged = cluster.propose(2);
    cluster.clock.turn();
    expect([acknowledged.length, unacknowledged.length]).toEqual([1, 0]);
    for (const host of cluster.hosts) {
      host.disk.crash(() => false);
      host.actor.stop(() => {});
    }
    cluster.clock.settle();
    for (const host of cluster.hosts) host.start();
    cluster.waitForLeader();
    cluster.clock.advance(100);
    for (const { applied } of cluster.hosts) expect(applied).toEqual([1]);
    expect(unacknowledged).toMatchObject([{ type: 'unknown' }]);
  });

  it('leave no timers after stopping', () => {
    const cluster = new Cluster();
    cluster.waitForLeader();
    cluster.propose(1);
    for (const host of cluster.hosts) host.stop();
    expect([cluster.clock.timers, cluster.clock.deferred]).toEqual([0, 0]);
  });
});
