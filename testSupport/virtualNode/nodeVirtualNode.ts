/**
 * Runs a program on Node's own interfaces in virtual time: timers, random numbers, TCP and TLS are
 * replaced. Files are real, and time stands still while a file operation is in progress.
 */
import { createHook } from 'node:async_hooks';
import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import { join } from 'node:path';
import { setTimeout as realSleep } from 'node:timers/promises';
import type { Clock } from '../../actors/time/clock.js';
import { beginVirtualGlobals } from '../../properties/protocols/virtualGlobals.js';
import { exactClock } from '../../sim/time/exactClock.js';
import { VirtualClock } from '../../sim/time/virtualClock.js';
import { nextEventLoopTick } from '../../testing/cluster/nodeTick.js';
import { Dice } from '../runs/dice.js';
import { differenceOf } from '../runs/nodeDifference.js';
import { Violated } from '../runs/programChecks.js';
import { VirtualSockets } from './nodeVirtualSockets.js';
import { installVirtualTls } from './nodeVirtualTls.js';

/** The date at which a run begins. Certificates must be valid then. */
const startMs = Date.UTC(2030, 0);
const conditionWaitMs = 15_000;
/** A shorter delay could be lost in rounding, and a timer for the rest would repeat forever. */
const delayMsMin = 1e-6;
const eventsPerMsMax = 100_000;
/** How long the timers of a real disk may outlive it, in ms. They do not keep a process alive. */
const diskTimerMs = 1_000;

export class VirtualNode {
  readonly #time = new VirtualClock(eventsPerMsMax);
  readonly clock: Clock = exactClock(this.#time);
  readonly dice: Dice;
  readonly sockets: VirtualSockets;
  /** The first violation, as `Invariant: detail`. */
  violation: string | undefined;
  readonly #endMs: number;
  #folder: string | undefined;
  readonly #fileRequests = new Set<number>();
  /** `process.getActiveResourcesInfo` would miss the requests of `readFile` and `writeFile`. */
  readonly #fileHook = createHook({
    init: (id, type) => {
      if (/^FSREQ|CLOSEREQ$/u.test(type)) this.#fileRequests.add(id);
    },
    after: (id) => this.#fileRequests.delete(id),
  });

  /** Every program must have ended by the virtual time `endMs`. */
  constructor(seed: number, endMs = 90_000) {
    this.#endMs = endMs;
    this.dice = new Dice(seed);
    this.sockets = new VirtualSockets(this.clock, this.dice);
  }

  /** Returns a path in a folder that is deleted after the run. */
  pathOf(name: string): string {
    this.#fileHook.enable();
    this.#folder ??= mkdtempSync(join(os.tmpdir(), 'raftchart-search-'));
    return join(this.#folder, name);
  }

  check(holds: boolean, law: string, problem: string, ...values: readonly unknown[]): void {
    if (holds) return;
    const texts = values.map((item) =>
      item instanceof Error ? item.message : JSON.stringify(item),
    );
    this.violation ??= `${law}: ${[problem, ...texts].join(' ')}`;
  }

  checkEqual(law: string, what: string, actual: unknown, expected: unknown): void {
    const difference = differenceOf(what, actual, expected);
    this.check(difference === undefined, law, difference!);
  }

  /** Checks that a call rejects, with a text `code outcome: message` that matches. */
  async checkRejects(law: string, call: Promise<unknown>, expected: RegExp): Promise<void> {
    const text = await call.then(
      () => 'a success',
      ({ code, outcome, message }) => `${code} ${outcome}: ${message}`,
    );
    this.check(expected.test(text), law, `expected ${expected}, but got ${text}`);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.schedule(ms, resolve));
  }

  /** Polls a condition. If that does not come true in time, the run ends with a violation. */
  async until(
    law: string,
    what: string,
    holds: () => boolean | Promise<boolean>,
    intervalMs = 20,
  ): Promise<void> {
    const deadlineMs = this.clock.monotonicMs() + conditionWaitMs;
    while (!(await holds())) {
      this.check(this.clock.monotonicMs() < deadlineMs, law, `it never happens that ${what}`);
      await this.sleep(intervalMs);
    }
  }

  /** Describes the state of a run that hangs. */
  describe(): readonly string[] {
    return [];
  }

  /** Runs a program, which must stop all that it starts. Resolves with the first violation. */
  async run(program: () => Promise<void>): Promise<string | undefined> {
    const [{ queueMicrotask }, { availableParallelism }] = [globalThis, os];
    const restoreGlobals = beginVirtualGlobals({
      ...this.clock,
      wallMs: () => startMs + this.clock.wallMs(),
      random: () => this.dice.between(0, 999) / 1_000,
      setTimer: (ms, run) => this.clock.schedule(ms > 0 ? Math.max(ms, delayMsMin) : ms, run),
    });
    // Promise jobs run between the events, so microtasks keep their real order.
    Object.assign(globalThis, { queueMicrotask });
    const [restoreSockets, restoreTls] = [this.sockets.install(), installVirtualTls()];
    // The load of the real machine must not stretch election timeouts.
    os.availableParallelism = () => Number.POSITIVE_INFINITY;
    try {
      await this.#runToEnd(program);
    } finally {
      os.availableParallelism = availableParallelism;
      this.#fileHook.disable();
      restoreTls();
      restoreSockets();
      restoreGlobals();
      if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true });
    }
    return this.violation;
  }

  async #runToEnd(program: () => Promise<void>): Promise<void> {
    const [time, endMs] = [this.#time, this.#endMs];
    let stoppedMs = Number.POSITIVE_INFINITY;
    program().then(
      () => (stoppedMs = time.nowMs),
      (error: unknown) => {
        if (error instanceof Violated) this.violation ??= error.message;
        this.check(false, 'Whole Runs', 'a program threw:', error);
      },
    );
    do {
      await nextEventLoopTick();
      for (let polls = 0; this.#fileRequests.size > 0; polls++)
        await (polls < 10 ? nextEventLoopTick() : realSleep(1));
    } while (this.violation === undefined && time.hasEventBy(endMs) && time.step());
    this.check(stoppedMs <= endMs, 'Progress', 'a program hangs', ...this.describe());
    const [lateMs, allowedMs] = [time.nowMs - stoppedMs, this.#folder ? diskTimerMs : 0];
    this.check(lateMs <= allowedMs, 'Clean Stop', `a timer fired ${lateMs} ms after the stop`);
    this.check(this.sockets.openCount === 0, 'Clean Stop', 'a socket is still open');
  }
}
