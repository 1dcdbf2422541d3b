import { describe, expect, it } from 'vitest';
import { createActor } from 'xstate';
import { type Program, SimulatedClients } from '../testSupport/simulatedClients.fixture.js';
import type { AcquireOptions } from './acquire.js';
import { election, type Leadership, lead, leaderOf } from './leaderElection.js';
import type { Semaphore } from './semaphore.js';

type Work = (leaderContext: Leadership) => Promise<unknown>;

function campaign(program: Program, work: Work, options: AcquireOptions = {}): Promise<unknown> {
  const times = { leaseMs: 600, clock: program.clock };
  return lead(program.logic<Semaphore>('primary'), work, { ...times, ...options });
}

/** Runs until its signal aborts. */
const untilAborted: Work = ({ signal }) =>
  new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
  });

describe('an elected leader', () => {
  it('works alone, and is succeeded when its work ends', async () => {
    const cluster = new SimulatedClients({ primary: election });
    const [alice, bob] = [cluster.program(), cluster.program()];
    const tokens: number[] = [];
    let [running, runningMax] = [0, 0];
    const work =
      (program: Program): Work =>
      async ({ token }) => {
        tokens.push(token);
        runningMax = Math.max(runningMax, ++running);
        await new Promise<void>((resolve) => program.clock.schedule(1_000, resolve));
        running--;
        return token * 10;
      };
    const both = [campaign(alice, work(alice)), campaign(bob, work(bob))];
    await cluster.runUntil(4_000);
    expect(new Set(await Promise.all(both))).toEqual(new Set([10, 20]));
    expect(tokens).toEqual([1, 2]);
    expect(runningMax).toBe(1);
  });

  it('is notified when it loses its lease, and campaigns again', async () => {
    const outage = { at: 1_200, dur: 1_500, fault: { kind: 'crashAll', everyMs: 0 } } as const;
    const cluster = new SimulatedClients({ primary: election }, { windows: [outage] });
    const reasons: string[] = [];
    const tokens: number[] = [];
    const work: Work = async (leaderContext) => {
      tokens.push(leaderContext.token);
      await untilAborted(leaderContext).catch((error: Error) => {
        reasons.push(error.message);
        throw error;
      });
    };
    void campaign(cluster.program(), work).catch(() => {});
    await cluster.runUntil(6_000);
    expect(reasons).toHaveLength(1);
    expect(reasons[0]).toContain('the lease was lost');
    expect(tokens).toHaveLength(2);
    expect(tokens[1]).toBeGreaterThan(tokens[0]!);
  });

  it('resigns on abort, but only after its work has ended', async () => {
    const cluster = new SimulatedClients({ primary: election });
    const [alice, bob] = [cluster.program(), cluster.program()];
    const abortController = new AbortController();
    let isOver = false;
    const slowly: Work = async (leaderContext) => {
      await untilAborted(leaderContext).catch(() => {});
      await new Promise<void>((resolve) => alice.clock.schedule(1_500, resolve));
      isOver = true;
      return 'wound up';
    };
    const first = campaign(alice, slowly, { signal: abortController.signal });
    await cluster.runUntil(1_000);
    let wasOver: boolean | undefined;
    void campaign(bob, async () => {
      wasOver = isOver;
    });
    await cluster.runUntil(1_500);
    abortController.abort(new Error('shut down'));
    await cluster.runUntil(4_000);
    expect(await first).toBe('wound up');
    expect(wasOver).toBe(true);
  });

  it('rejects with the error of its work, or as a candidate with the abort reason', async () => {
    const cluster = new SimulatedClients({ primary: election });
    const [alice, bob] = [cluster.program(), cluster.program()];
    const fail: Work = () => Promise.reject(new Error('broken'));
    const failed = expect(campaign(alice, fail)).rejects.toThrow('broken');
    await cluster.runUntil(1_000);
    await failed;
    void campaign(alice, untilAborted).catch(() => {});
    await cluster.runUntil(1_500);
    const abortController = new AbortController();
    const left = expect(
      campaign(bob, untilAborted, { signal: abortController.signal }),
    ).rejects.toThrow('no');
    await cluster.runUntil(2_000);
    abortController.abort(new Error('no'));
    await left;
  });

  it('is visible to watchers, with its name and token', async () => {
    const cluster = new SimulatedClients({ primary: election });
    const [alice, bob] = [cluster.program(), cluster.program()];
    void campaign(alice, untilAborted, { holder: 'ann' }).catch(() => {});
    const actor = createActor(bob.logic<Semaphore>('primary')).start();
    await cluster.runUntil(1_500);
    expect(leaderOf(actor.getSnapshot())).toEqual({ name: 'ann', token: 1 });
    actor.stop();
  });
});
