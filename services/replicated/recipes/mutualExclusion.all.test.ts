/** Tests mutual exclusion: under faults, at most one program believes that it holds the lock. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { FaultWindow } from '../../../sim/faults/fault.js';
import { type Program, SimulatedClients } from '../testSupport/simulatedClients.fixture.js';
import { acquire, type Grant } from './acquire.js';
import { lock, type Semaphore } from './semaphore.js';

const times = { leaseMs: 600, marginMs: 150 };

/** Faults of programs. */
const programFault = fc.record({
  at: fc.integer({ min: 500, max: 4_000 }),
  forMs: fc.constantFrom(100, 400, 1_200),
  programIndex: fc.nat(2),
  kind: fc.constantFrom('stand' as const, 'die' as const, 'release' as const),
});
const serverFault: fc.Arbitrary<FaultWindow> = fc.record({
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
  highestToken = 0;
  readonly rejectedTokens: number[] = [];
  handovers = 0;
  readonly #cluster: SimulatedClients;

  constructor(cluster: SimulatedClients) {
    this.#cluster = cluster;
  }

  async enter(program: Program): Promise<void> {
    while (this.#cluster.nowMs < 5_000) {
      const logic = program.logic<Semaphore>('lock');
      const grant = await acquire(logic, { clock: program.clock, ...times });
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
    if (token < this.highestToken) this.rejectedTokens.push(token);
    this.highestToken = Math.max(this.highestToken, token);
  }

  /** The number of programs that believe they hold the lock. */
  get believers(): number {
    return [...this.holding.values()].filter((grant) => grant.remainingMs() > 0).length;
  }
}

describe('the holder of a lock', () => {
  it('is the only holder, despite faults of programs and servers', async () => {
    let handovers = 0;
    const scenario = fc.tuple(
      fc.array(programFault, { maxLength: 5 }),
      fc.array(serverFault, { maxLength: 4 }),
      fc.nat(99),
    );
    await fc.assert(
      fc.property(scenario, async ([programFaults, windows, seed]) => {
        const cluster = new SimulatedClients({ lock }, { windows, seed });
        const contest = new Contest(cluster);
        const programs = [cluster.program(), cluster.program(), cluster.program()];
        for (const program of programs) void contest.enter(program).catch(() => {});
        for (const { at, forMs, programIndex, kind } of programFaults) {
          const program = programs[programIndex]!;
          const { clock } = cluster;
          clock.schedule(at, () => {
            if (kind === 'die') return program.kill();
            if (kind === 'release') return void contest.holding.get(program)?.release();
            program.pause();
            clock.schedule(forMs, () => program.resume());
          });
        }
        await cluster.runUntil(5_000, () => expect(contest.believers).toBeLessThan(2));
        const { tokens } = contest;
        expect(new Set(tokens).size).toBe(tokens.length);
        handovers += contest.handovers;
      }),
      { seed: 1, numRuns: 6 },
    );
    expect(handovers).toBeGreaterThan(15);
  });

  it('is not the only holder if server clocks run far too fast, but is fenced off', async () => {
    const fault = (server: number) => ({ kind: 'drift', server, percent: 200 }) as const;
    const windows = [0, 1, 2].map((server) => ({ at: 1_290, dur: 9_000, fault: fault(server) }));
    const cluster = new SimulatedClients({ lock }, { windows });
    const contest = new Contest(cluster);
    const [alice, bob] = [cluster.program(), cluster.program()];
    void contest.enter(alice).catch(() => {});
    await cluster.runUntil(1_280);
    const held = contest.holding.get(alice)!;
    alice.pause();
    await cluster.runUntil(1_300);
    void contest.enter(bob).catch(() => {});
    let believersMax = 0;
    await cluster.runUntil(1_700, () => {
      believersMax = Math.max(believersMax, contest.believers);
    });
    expect(believersMax).toBe(2);
    alice.resume();
    await cluster.runUntil(3_000);
    expect(contest.highestToken).toBeGreaterThan(held.token);
    expect(contest.rejectedTokens).toContain(held.token);
  });
});
