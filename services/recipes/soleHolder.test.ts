/** Tests mutual exclusion: under faults, at most one program believes that it holds the lock. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { FaultWindow } from '../../sim/faults/fault.js';
import { acquire, type Grant } from './acquire.js';
import { lock, type Semaphore } from './semaphore.js';
import { type Program, SimulatedFronts } from './simulatedFronts.fixture.js';

const times = { leaseMs: 600, marginMs: 150 };

/** Faults of programs. */
const trouble = fc.record({
  at: fc.integer({ min: 500, max: 4_000 }),
  forMs: fc.constantFrom(100, 400, 1_200),
  who: fc.nat(2),
  what: fc.constantFrom('stand' as const, 'die' as const, 'release' as const),
});
const window: fc.Arbitrary<FaultWindow> = fc.record({
  at: fc.integer({ min: 500, max: 4_000 }),
  dur: fc.constantFrom(200, 800),
  fault: fc.constantFrom<FaultWindow['fault']>(
    { kind: 'crash', server: 'leader' },
    { kind: 'isolate', server: 'leader' },
    { kind: 'pause', server: 'leader' },
    { kind: 'loss', percent: 20 },
    // The next leader's clock may be ahead, by less than the margin.
    { kind: 'clockJump', server: 'follower', ms: 120 },
    { kind: 'transfer', server: 'leader' },
  ),
});

/** Programs that repeatedly acquire one lock, and a resource that checks their fencing tokens. */
class Contest {
  readonly holding = new Map<Program, Grant>();
  readonly tokens: number[] = [];
  /** The highest token that the resource has seen, and the tokens that it rejected. */
  largest = 0;
  readonly refused: number[] = [];
  handovers = 0;
  readonly #world: SimulatedFronts;

  constructor(world: SimulatedFronts) {
    this.#world = world;
  }

  async enter(program: Program): Promise<void> {
    while (this.#world.nowMs < 5_000) {
      const own = program.logic<Semaphore>('lock');
      const grant = await acquire(own, { clock: program.clock, ...times });
      this.tokens.push(grant.token);
      this.holding.set(program, grant);
      this.handovers++;
      this.write(grant.token);
      await new Promise<void>((resolve) => {
        grant.signal.addEventListener('abort', () => resolve(), { once: true });
        program.clock.schedule(900, resolve);
      });
      // A program that was paused writes late, believing that it still holds the lock.
      this.write(grant.token);
      this.holding.delete(program);
      await grant.release();
    }
  }

  write(token: number): void {
    if (token < this.largest) this.refused.push(token);
    this.largest = Math.max(this.largest, token);
  }

  /** The number of programs that believe they hold the lock. */
  get believers(): number {
    return [...this.holding.values()].filter((grant) => grant.remainingMs() > 0).length;
  }
}

describe('the holder of a lock', () => {
  it('is the only holder, despite faults of programs and servers', async () => {
    let [handovers, lost] = [0, 0];
    const drawn = fc.tuple(
      fc.array(trouble, { maxLength: 5 }),
      fc.array(window, { maxLength: 4 }),
      fc.nat(99),
    );
    await fc.assert(
      fc.asyncProperty(drawn, async ([troubles, windows, seed]) => {
        const world = new SimulatedFronts({ lock }, { windows, seed });
        const contest = new Contest(world);
        const programs = [world.program(), world.program(), world.program()];
        for (const program of programs) void contest.enter(program).catch(() => {});
        for (const { at, forMs, who, what } of troubles) {
          const program = programs[who]!;
          const { clock } = world;
          clock.schedule(at, () => {
            if (what === 'die') return program.die();
            if (what === 'release') return void contest.holding.get(program)?.release();
            program.stand();
            clock.schedule(forMs, () => program.goOn());
          });
        }
        await world.runUntil(5_000, () => expect(contest.believers).toBeLessThan(2));
        const { tokens } = contest;
        expect(new Set(tokens).size).toBe(tokens.length);
        handovers += contest.handovers;
        lost += troubles.length;
      }),
      { seed: 1, numRuns: 6 },
    );
    expect(handovers).toBeGreaterThan(15);
    expect(lost).toBeGreaterThan(0);
  });

  it('is not the only holder if server clocks run far too fast, but is fenced off', async () => {
    const fault = (server: number) => ({ kind: 'drift', server, percent: 200 }) as const;
    const windows = [0, 1, 2].map((server) => ({ at: 1_290, dur: 9_000, fault: fault(server) }));
    const world = new SimulatedFronts({ lock }, { windows });
    const contest = new Contest(world);
    const [one, other] = [world.program(), world.program()];
    void contest.enter(one).catch(() => {});
    await world.runUntil(1_280);
    const held = contest.holding.get(one)!;
    one.stand();
    await world.runUntil(1_300);
    void contest.enter(other).catch(() => {});
    let most = 0;
    await world.runUntil(1_700, () => {
      most = Math.max(most, contest.believers);
    });
    expect(most).toBe(2);
    one.goOn();
    await world.runUntil(3_000);
    expect(contest.largest).toBeGreaterThan(held.token);
    expect(contest.refused).toContain(held.token);
  });
});
