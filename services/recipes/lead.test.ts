import { describe, expect, it } from 'vitest';
import { createActor } from 'xstate';
import type { AcquireOptions } from './acquire.js';
import { election, lead, leaderOf, type Office } from './lead.js';
import type { Semaphore } from './semaphore.js';
import { type Program, SimulatedFronts } from './simulatedFronts.fixture.js';

type Work = (office: Office) => Promise<unknown>;

function campaign(program: Program, work: Work, options: AcquireOptions = {}): Promise<unknown> {
  const times = { leaseMs: 600, clock: program.clock };
  return lead(program.logic<Semaphore>('office'), work, { ...times, ...options });
}

/** Runs until its signal aborts. */
const untilTold: Work = ({ signal }) =>
  new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
  });

describe('an elected leader', () => {
  it('works alone, and is succeeded when its work ends', async () => {
    const world = new SimulatedFronts({ office: election });
    const [one, other] = [world.program(), world.program()];
    const tokens: number[] = [];
    let [atWork, most] = [0, 0];
    const work =
      (program: Program): Work =>
      async ({ token }) => {
        tokens.push(token);
        most = Math.max(most, ++atWork);
        await new Promise<void>((resolve) => program.clock.schedule(1_000, resolve));
        atWork--;
        return token * 10;
      };
    const both = [campaign(one, work(one)), campaign(other, work(other))];
    await world.runUntil(4_000);
    expect(new Set(await Promise.all(both))).toEqual(new Set([10, 20]));
    expect(tokens).toEqual([1, 2]);
    expect(most).toBe(1);
  });

  it('is notified when it loses its lease, and campaigns again', async () => {
    const down = { at: 1_200, dur: 1_500, fault: { kind: 'crashAll', everyMs: 0 } } as const;
    const world = new SimulatedFronts({ office: election }, { windows: [down] });
    const reasons: string[] = [];
    const tokens: number[] = [];
    const work: Work = async (office) => {
      tokens.push(office.token);
      await untilTold(office).catch((error: Error) => {
        reasons.push(error.message);
        throw error;
      });
    };
    void campaign(world.program(), work).catch(() => {});
    await world.runUntil(6_000);
    expect(reasons).toHaveLength(1);
    expect(reasons[0]).toContain('the lease was lost');
    expect(tokens).toHaveLength(2);
    expect(tokens[1]).toBeGreaterThan(tokens[0]!);
  });

  it('resigns on abort, but only after its work has ended', async () => {
    const world = new SimulatedFronts({ office: election });
    const [one, other] = [world.program(), world.program()];
    const asked = new AbortController();
    let isOver = false;
    const slowly: Work = async (office) => {
      await untilTold(office).catch(() => {});
      await new Promise<void>((resolve) => one.clock.schedule(1_500, resolve));
      isOver = true;
      return 'wound up';
    };
    const first = campaign(one, slowly, { signal: asked.signal });
    await world.runUntil(1_000);
    let wasOver: boolean | undefined;
    void campaign(other, async () => {
      wasOver = isOver;
    });
    await world.runUntil(1_500);
    asked.abort(new Error('shut down'));
    await world.runUntil(4_000);
    expect(await first).toBe('wound up');
    expect(wasOver).toBe(true);
  });

  it('rejects with the error of its work, or as a candidate with the abort reason', async () => {
    const world = new SimulatedFronts({ office: election });
    const [one, other] = [world.program(), world.program()];
    const fail: Work = () => Promise.reject(new Error('broken'));
    const failed = expect(campaign(one, fail)).rejects.toThrow('broken');
    await world.runUntil(1_000);
    await failed;
    void campaign(one, untilTold).catch(() => {});
    await world.runUntil(1_500);
    const asked = new AbortController();
    const left = expect(campaign(other, untilTold, { signal: asked.signal })).rejects.toThrow('no');
    await world.runUntil(2_000);
    asked.abort(new Error('no'));
    await left;
  });

  it('is visible to watchers, with its name and token', async () => {
    const world = new SimulatedFronts({ office: election });
    const [one, other] = [world.program(), world.program()];
    void campaign(one, untilTold, { holder: 'ann' }).catch(() => {});
    const actor = createActor(other.logic<Semaphore>('office')).start();
    await world.runUntil(1_500);
    expect(leaderOf(actor.getSnapshot())).toEqual({ name: 'ann', token: 1 });
    actor.stop();
  });
});
