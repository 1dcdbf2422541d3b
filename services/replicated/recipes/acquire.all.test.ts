import { describe, expect, it } from 'vitest';
import type { FaultWindow } from '../../../sim/faults/fault.js';
import { replicatedLogic } from '../client/replicatedLogic.js';
import { HostedMachine } from '../step/evaluation/hostedMachine.js';
import { ScriptedClock } from '../testSupport/scriptedClock.fixture.js';
import { type Program, SimulatedClients } from '../testSupport/simulatedClients.fixture.js';
import { type AcquireOptions, acquire, type Grant, tryAcquire } from './acquire.js';
import { LeaseLost } from './lease.js';
import { lock, type Semaphore, semaphore, waitersMax } from './semaphore.js';

const times = { leaseMs: 600, marginMs: 150 };

function acquireLock(program: Program, options: AcquireOptions = {}): Promise<Grant> {
  return acquire(program.logic<Semaphore>('lock'), { clock: program.clock, ...times, ...options });
}

describe('a lock', () => {
  it('has one holder, who keeps it while it runs', async () => {
    const cluster = new SimulatedClients({ lock });
    const [first, other] = [cluster.program(), cluster.program()];
    const firstGrant = acquireLock(first);
    await cluster.runUntil(1_000);
    const grant = await firstGrant;
    let second: Grant | undefined;
    void acquireLock(other).then((granted) => {
      second = granted;
    });
    await cluster.runUntil(6_000);
    expect(grant.signal.aborted).toBe(false);
    expect(second).toBeUndefined();
    const before = cluster.nowMs;
    const released = grant.release();
    await cluster.runUntil(before + 250);
    await released;
    expect(second?.token).toBe(grant.token + 1);
    expect(grant.signal.aborted).toBe(true);
  });

  it('passes to the next waiter when the lease of a dead holder expires', async () => {
    const cluster = new SimulatedClients({ lock });
    const [holder, other] = [cluster.program(), cluster.program()];
    const firstGrant = acquireLock(holder);
    await cluster.runUntil(1_000);
    await firstGrant;
    let grantedMs = 0;
    void acquireLock(other).then(() => {
      grantedMs = cluster.nowMs;
    });
    await cluster.runUntil(1_500);
    holder.kill();
    await cluster.runUntil(3_000);
    expect(grantedMs).toBeGreaterThan(1_500);
    expect(grantedMs).toBeLessThan(1_500 + 600 + 300);
  });

  it('aborts the grant before the lease expires if no renewal is confirmed', async () => {
    const outage: FaultWindow = { at: 1_200, dur: 5_000, fault: { kind: 'crashAll', everyMs: 0 } };
    const cluster = new SimulatedClients({ lock }, { windows: [outage] });
    const firstGrant = acquireLock(cluster.program());
    await cluster.runUntil(1_000);
    const grant = await firstGrant;
    await cluster.runUntil(1_200 + 450);
    expect(grant.signal.aborted).toBe(true);
    expect(grant.signal.reason).toBeInstanceOf(LeaseLost);
    expect(grant.signal.reason.message).toContain('no renewal was confirmed within 450 ms');
    expect(grant.remainingMs()).toBe(0);
  });

  it('is not granted by tryAcquire while it is held', async () => {
    const cluster = new SimulatedClients({ lock });
    const [holder, other] = [cluster.program(), cluster.program()];
    const firstGrant = acquireLock(holder);
    await cluster.runUntil(1_000);
    await firstGrant;
    const tried = tryAcquire(other.logic<Semaphore>('lock'), { clock: other.clock });
    await cluster.runUntil(1_300);
    expect(await tried).toBeUndefined();
  });

  it('drops a waiter whose signal aborts, and rejects with the reason', async () => {
    const cluster = new SimulatedClients({ lock });
    const [holder, other, third] = [cluster.program(), cluster.program(), cluster.program()];
    const firstGrant = acquireLock(holder);
    await cluster.runUntil(1_000);
    const impatient = new AbortController();
    const second = expect(acquireLock(other, { signal: impatient.signal })).rejects.toThrow(
      'tired',
    );
    await cluster.runUntil(1_200);
    const last = acquireLock(third);
    await cluster.runUntil(1_400);
    impatient.abort(new Error('tired'));
    await second;
    await cluster.runUntil(1_600);
    void (await firstGrant).release();
    await cluster.runUntil(1_900);
    expect((await last).token).toBe(2);
  });

  it('rejects a waiter when the queue is full', async () => {
    const cluster = new SimulatedClients({ lock });
    const program = cluster.program();
    const waiter = { type: 'acquire', holder: 'w', leaseMs: 60_000, mayWait: true } as const;
    for (let n = 0; n <= waitersMax; n++) {
      void program.logic<Semaphore>('lock').execute({ ...waiter, claim: `${n}` });
    }
    const late = expect(acquireLock(program)).rejects.toThrow(`${waitersMax} clients are waiting`);
    await cluster.runUntil(2_000);
    await late;
  });

  it('rejects invalid durations and permit counts', async () => {
    const program = new SimulatedClients({ lock }).program();
    await expect(acquireLock(program, { leaseMs: 1.5 })).rejects.toThrow('leaseMs: 1.5');
    await expect(acquireLock(program, { leaseMs: 100, marginMs: 60 })).rejects.toThrow(
      'marginMs: 60',
    );
    expect(() => semaphore(0)).toThrow('permits: 0');
  });
});

/** A lock whose responses and notifications the test scripts. */
class ScriptedLock {
  readonly time = new ScriptedClock();
  readonly sentAtMs: number[] = [];
  #watchResolvers: ((state: unknown) => void)[] = [];
  #version = 0;

  /** Takes the contexts that successive `acquire` events return. The last one repeats. */
  acquire(...contexts: readonly object[]): Promise<Grant> {
    const { clock } = this.time;
    const connection = {
      execute: async () => {
        this.sentAtMs.push(this.time.nowMs);
        const context = contexts[Math.min(this.sentAtMs.length, contexts.length) - 1];
        return { index: 1, version: 1, snapshot: { status: 'active', value: 'held', context } };
      },
      query: () => Promise.reject(new Error('unexpected query')),
      watch: () => new Promise((resolve) => this.#watchResolvers.push(resolve)),
    };
    const input = () => ({});
    const hosted = new HostedMachine({ name: 'lock', machine: lock, input, traps: true });
    const options = {
      connection,
      hosted,
      machine: lock,
      key: 'k',
      clock,
      versionCode: { version: 1 },
    } as const;
    const random = { integer: () => 0 };
    return acquire(replicatedLogic<Semaphore>(options as never), { ...times, clock, random });
  }

  async publish(context: object): Promise<void> {
    const version = ++this.#version;
    const resolvers = this.#watchResolvers;
    this.#watchResolvers = [];
    for (const resolve of resolvers) {
      resolve({ version, snapshot: { status: 'active', value: 'held', context } });
    }
    await this.time.advance(0);
  }
}

describe('a waiter', () => {
  const claim = '0'.repeat(32);
  const ownHolder = (token: number) => ({ claim, holder: 'me', untilMs: 1e15, token });
  const waiting = (lastToken: number) => ({ lastToken, holders: [], waiters: [] });
  const granted = (token: number) => ({
    lastToken: token,
    holders: [ownHolder(token)],
    waiters: [],
  });

  it('accepts its grant from a watch, but not a stale grant from a lagging server', async () => {
    const scripted = new ScriptedLock();
    let grant: Grant | undefined;
    void scripted.acquire(waiting(7)).then((granted) => {
      grant = granted;
    });
    await scripted.time.advance(10);
    await scripted.publish(granted(6));
    expect(grant).toBeUndefined();
    await scripted.publish(granted(8));
    expect(grant?.token).toBe(8);
    expect(grant!.remainingMs()).toBe(450 - 10);
  });

  it('sends acquire again if it learns of its grant too late', async () => {
    const scripted = new ScriptedLock();
    let grant: Grant | undefined;
    void scripted.acquire(waiting(7), waiting(8)).then((granted) => {
      grant = granted;
    });
    await scripted.time.advance(10);
    const late = { monotonicMs: () => scripted.time.nowMs + 460 };
    Object.assign(scripted.time.clock, late);
    await scripted.publish(granted(8));
    expect(grant).toBeUndefined();
    expect(scripted.sentAtMs).toHaveLength(2);
  });
});
