/** Tests that the simulator reports a violation when a server fails to detect a folder fault. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ServerActor } from '../../actors/serverActor.js';
import type { Disk } from '../../actors/store/disk.js';
import type { LogStore } from '../../actors/store/logStore.js';
import { walStore } from '../../actors/store/wal/walStore.js';
import type { ServerId } from '../../machines/state/entry.js';
import { busySchedule, play } from '../../testSupport/runs/busyRun.js';
import type { Fault } from '../faults/fault.js';
import { SectorDisk } from './disk.js';

function violation(fault: Fault): string[] {
  const { violations } = play({
    ...busySchedule,
    servers: 5,
    windows: [{ at: 800, dur: 50, fault }],
  });
  return violations.map(({ law, detail }) => `${law}: ${detail}`);
}

/** Returns the original method, for a mock to call. */
function methodOf<T extends object, Name extends keyof T>(prototype: T, name: Name): T[Name] {
  return Object.getOwnPropertyDescriptor(prototype, name)!.value as T[Name];
}

/** For the rest of the test, makes servers accept any store as their own. */
function acceptAnyStore(): void {
  const start = methodOf(ServerActor.prototype, 'start');
  const stores = Object.getPrototypeOf(walStore({ disk: {} as Disk })) as LogStore;
  const open = methodOf(stores, 'open');
  let startingId: ServerId | undefined;
  const startSpy = vi.spyOn(ServerActor.prototype, 'start');
  startSpy.mockImplementation(function (this: ServerActor, done) {
    startingId = this.id;
    start.call(this, done);
    startingId = undefined;
  });
  const openSpy = vi.spyOn(stores, 'open');
  openSpy.mockImplementation(function (this: LogStore, done) {
    const serverId = startingId;
    open.call(this, (error, recovered) => {
      const { identity } = recovered ?? {};
      if (identity === undefined || serverId === undefined) return done(error, recovered);
      done(error, { ...recovered, identity: { ...identity, serverId } });
    });
  });
  onTestFinished(() => {
    startSpy.mockRestore();
    openSpy.mockRestore();
  });
}

describe('a server that ignores the identity of its store', () => {
  it('violates the Recovery invariant on the folder of another server', () => {
    acceptAnyStore();
    const expected = 'Recovery: expected RAFT_WRONG_CLUSTER, but: the server started';
    expect(violation({ kind: 'swap', server: 0 })).toContain(expected);
  });
});

describe('a disk without a folder lock', () => {
  it('violates the Recovery invariant', () => {
    const prepare = vi.spyOn(SectorDisk.prototype, 'prepare');
    prepare.mockImplementation((done) => done(undefined, (released) => released()));
    const [broken] = violation({ kind: 'secondProcess', server: 0 });
    expect(broken).toBe('Recovery: expected RAFT_STORE_LOCKED, but: the server started');
    prepare.mockRestore();
  });
});
