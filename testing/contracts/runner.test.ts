import { afterEach, describe, expect, it, vi } from 'vitest';
import { type Runner, registerFacts } from './runner.js';

/** A runner that records the registered tests. */
class Registered implements Runner {
  readonly bodies = new Map<string, () => Promise<void>>();
  readonly timesMs: number[] = [];

  describe(_: string, body: () => void): void {
    body();
  }

  it(name: string, body: () => Promise<void>, timeoutMs: number): void {
    this.bodies.set(name, body);
    this.timesMs.push(timeoutMs);
  }
}

describe('the tests of a contract', () => {
  afterEach(() => void vi.useRealTimers());

  it('each run on a fresh subject, which is cleaned up afterwards', async () => {
    const runner = new Registered();
    const told: string[] = [];
    let made = 0;
    const make = async () => ++made;
    const end = async (one: number) => void told.push(`end of ${one}`);
    registerFacts(
      runner,
      { make, end },
      {
        some: { holds: async (one) => void told.push(`first on ${one}`) },
        others: { 'does not': () => Promise.reject(new Error('broken')) },
      },
    );
    expect(told).toEqual([]);
    await runner.bodies.get('holds')!();
    await expect(runner.bodies.get('does not')!()).rejects.toThrow('broken');
    expect(told).toEqual(['first on 1', 'end of 1', 'end of 2']);
  });

  it('fail with the first error, even if the cleanup fails too', async () => {
    const runner = new Registered();
    const refuse = (what: string) => () => Promise.reject(new Error(what));
    const subject = { make: async () => 1, end: refuse('not cleaned up') };
    const facts = { holds: async () => {}, 'does not': refuse('broken') };
    registerFacts(runner, subject, { all: facts });
    await expect(runner.bodies.get('does not')!()).rejects.toThrow('broken');
    await expect(runner.bodies.get('holds')!()).rejects.toThrow('not cleaned up');
  });

  it('time out before the runner does', async () => {
    vi.useFakeTimers();
    const runner = new Registered();
    let ended = 0;
    const subject = { make: async () => 1, end: async () => void ended++ };
    registerFacts(runner, subject, { all: { answers: () => new Promise<void>(() => {}) } });
    const shown = expect(runner.bodies.get('answers')!()).rejects.toThrow(
      'does not hold: the test completes within 120000 ms',
    );
    await vi.advanceTimersByTimeAsync(120_000);
    await shown;
    expect(ended).toBe(1);
    expect(runner.timesMs[0]).toBeGreaterThan(120_000);
    expect(vi.getTimerCount()).toBe(0);
  });
});
