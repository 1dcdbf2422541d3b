/** Tests that a leader replaces a snapshot that it cannot read, on simulated disks. */
import { describe, expect, it } from 'vitest';
import { allLaws } from '../../properties/laws/allLaws.js';
import type { SectorDisk } from '../../sim/disks/disk.js';
import type { Host } from '../../sim/host.js';
import { benign } from '../../sim/schedule.js';
import { Simulation } from '../../sim/simulation.js';
import { stateMachine } from '../../testSupport/runs/busyRun.js';
import type { RaftEvent } from '../observing/raftEvents.js';

type Damage = (disk: SectorDisk, file: string) => void;

const flip: Damage = (disk, file) => disk.overwrite(file, 120, Uint8Array.of(0xff));
const truncate: Damage = (disk, file) => disk.truncate(file, 120);
const remove: Damage = (disk, file) => disk.unlink(file);

/** The third server is down or not yet a member, and the other two have compacted their logs. */
function clusterWithSnapshots({ isLearner = false } = {}) {
  const settings = { trailingEntriesMax: 0, chunkBytesMax: 50 };
  const schedule = { ...benign(3, 60_000), settings, ...(isLearner && { founders: 2 }) };
  const run = new Simulation<number, number>({ schedule, seed: 1, stateMachine, laws: allLaws });
  const hosts = run.servers as readonly Host<number, number>[];
  const wait = (ms = 100) => run.runUntil(run.nowMs + ms);
  const write = () => {
    run.request({ client: 0, command: 1 });
    wait();
  };
  wait();
  const bringBack = isLearner
    ? () => run.begin({ kind: 'change', to: [0, 1, 2] })
    : run.begin({ kind: 'kill', server: 2 });
  wait(1_000);
  write();
  const [leader, follower] = hosts[0]!.actor!.isLeader ? hosts : [hosts[1], hosts[0]];
  const events: RaftEvent[] = [];
  for (const { actor } of [leader!, follower!]) actor!.takeSnapshot();
  wait();
  for (const { actor } of [leader!, follower!]) {
    actor!.events$.subscribe((event) => event.type.startsWith('snapshot') && events.push(event));
  }
  const damageAt = ({ disk }: Host<number, number>, damage: Damage) =>
    damage(disk, [...disk.image().keys()].find((name) => name.endsWith('.snap'))!);
  const outline = () => events.map((event) => ('during' in event ? event.during : event.type));
  const hasCaughtUp = () => hosts[2]!.actor!.lastApplied === leader!.actor!.lastApplied;
  const servers = { leader: leader!, follower: follower! };
  return { run, ...servers, events, wait, write, bringBack, damageAt, outline, hasCaughtUp };
}

const repaired = ['sending', 'snapshotTaken', 'snapshotSent'];

describe.each(Object.entries({ flip, truncate, remove }))('a damaged snapshot: %s', (_, damage) => {
  it.each([0, 1])('is reported and replaced, %i entries later, and survives a restart', (count) => {
    const { run, leader, events, wait, write, bringBack, ...cluster } = clusterWithSnapshots();
    cluster.damageAt(leader, damage);
    if (count > 0) write();
    bringBack();
    wait(2_000);
    expect([cluster.outline(), cluster.hasCaughtUp()]).toEqual([repaired, true]);
    expect(events[0]).toMatchObject({ error: { code: 'RAFT_STORE_DAMAGED' } });
    run.begin({ kind: 'crashAll', everyMs: 0 })();
    wait(2_000);
    expect(run.result()).toMatchObject({ violations: [], detected: [] });
    expect(cluster.hasCaughtUp()).toBe(true);
  });

  it('is replaced by a follower that becomes leader', () => {
    const { leader, follower, wait, bringBack, ...cluster } = clusterWithSnapshots();
    cluster.damageAt(follower, damage);
    leader.actor!.transferLeadership(follower.id);
    wait();
    bringBack();
    wait(2_000);
    expect([cluster.outline(), cluster.hasCaughtUp()]).toEqual([repaired, true]);
  });

  it('is replaced for a learner', () => {
    const { leader, wait, bringBack, ...cluster } = clusterWithSnapshots({ isLearner: true });
    cluster.damageAt(leader, damage);
    bringBack();
    wait(3_000);
    expect([cluster.outline(), cluster.hasCaughtUp()]).toEqual([repaired, true]);
  });

  it('is replaced once a full disk has space, with one attempt a second', () => {
    const { run, leader, wait, bringBack, ...cluster } = clusterWithSnapshots();
    cluster.damageAt(leader, damage);
    const makeRoom = run.begin({ kind: 'fullDisk', server: leader.number });
    bringBack();
    wait(2_900);
    expect(cluster.outline()).toEqual(['sending', 'taking', 'taking', 'taking']);
    makeRoom();
    wait(3_000);
    expect(cluster.hasCaughtUp()).toBe(true);
  });
});

describe('a snapshot that is damaged during its transfer', () => {
  it.each(Object.entries({ flip, truncate }))('is replaced: %s', (_, damage) => {
    const { run, leader, wait, bringBack, ...cluster } = clusterWithSnapshots();
    bringBack();
    const offset = () => leader.lastContext!.leadership!.progress['s3']!.installing?.offset ?? 0;
    while (offset() === 0 && run.nowMs < 5_000) run.step();
    cluster.damageAt(leader, damage);
    wait(2_000);
    expect([cluster.outline(), cluster.hasCaughtUp()]).toEqual([repaired, true]);
  });
});
