import { afterEach, describe, expect, it, vi } from 'vitest';
import { type Runner, registerTests } from './runner.js';

/** A runner that records the registered tests. */
class RecordingRunner implements Runner {
  readonly bodies = new Map<string, () => Promise<void>>();
  readonly timeoutsMs: number[] = [];

  describe(_: string, body: () => void): void {
    body();
  }

  it(name: string, body: () => Promise<void>, timeoutMs: number): void {
    this.bodies.set(name, body);
    this.timeoutsMs.push(timeoutMs);
  }
}

describe('the tests of a contract', () => {
  afterEach(() => void vi.useRealTimers());

  it('each run on a fresh subject, which is cleaned up afterwards', async () => {
    const runner = new RecordingRunner();
    const calls: string[] = [];
    let subjectCount = 0;
    const make = async () => ++subjectCount;
    const end = async (id: number) => void calls.push(`end of ${id}`);
    registerTests(
      runner,
      { make, end },
      {
        some: { holds: async (id) => void calls.push(`first on ${id}`) },
        others: { 'does not': () => Promise.reject(new Error('broken')) },
      },
    );
    expect(calls).toEqual([]);
    await runner.bodies.get('holds')!();
    await expect(runner.bodies.get('does not')!()).rejects.toThrow('broken');
    expect(calls).toEqual(['first on 1', 'end of 1', 'end of 2']);
  });

  it('fail with the first error, even if the cleanup fails too', async () => {
    const runner = new RecordingRunner();
    const rejectWith = (message: string) => () => Promise.reject(new Error(message));
    const subject = { make: async () => 1, end: rejectWith('not cleaned up') };
    const tests = { holds: async () => {}, 'does not': rejectWith('broken') };
    registerTests(runner, subject, { all: tests });
    await expect(runner.bodies.get('does not')!()).rejects.toThrow('broken');
    await expect(runner.bodies.get('holds')!()).rejects.toThrow('not cleaned up');
  });

  it('time out before the runner does', async () => {
    vi.useFakeTimers();
    const runner = new RecordingRunner();
    let ended = 0;
    const subject = {
      make: async () => 1,
      end: async () => {
        ended++;
      },
    };
    registerTests(runner, subject, { all: { answers: () => new Promise<void>(() => {}) } });
    const rejection = expect(runner.bodies.get('answers')!()).rejects.toThrow(
      'does not hold: the test completes within 120000 ms',
    );
    await vi.advanceTimersByTimeAsync(120_000);
    await rejection;
    expect(ended).toBe(1);
    expect(runner.timeoutsMs[0]).toBeGreaterThan(120_000);
    expect(vi.getTimerCount()).toBe(0);
  });
});
