/**
 * Interrupts steps by processor time, with one watchdog thread for the whole process.
 *
 * The timeout of `node:vm` counts wall time, so it would stop a harmless step in a process that is
 * starved or suspended. Instead, the main thread publishes the number of its running step in shared
 * memory. The watchdog samples that number and the thread's processor time, and terminates the
 * execution through the inspector protocol, without opening a port. The termination unwinds the
 * stack up to the `Runtime.evaluate` call in which the work runs.
 *
 * Invariant: only a step is interrupted. Both threads swap the step's number atomically, and a step
 * that loses this race waits for its termination.
 *
 * Limits: outside Linux, the processor time is that of the whole process. A worker thread, Bun and
 * Deno have no such inspector; they use `node:vm`, with the limit for blocked steps.
 * So does a Node without the inspector, or under its permission model. No listener of `process`
 * sees an interruption, but a callback of `setUncaughtExceptionCaptureCallback` gets an error if
 * the step had entered another async context.
 */

import { systemClock } from '../../../actors/time/clock.js';
import { cleanScope } from '../../../actors/time/nodeAsyncScope.js';
import { blockedFactor, type Interrupter } from './interrupter.js';

/** The positions in the shared memory. `step` is 0 between steps, and -1 during a termination. */
const cell = { step: 0, limitMs: 1, isAwake: 2 } as const;
const sampleMs = 20;
/** How long a step waits for a termination that the watchdog has announced, in ms. */
const terminationTimeoutMs = 60_000;

/** The watchdog is source text, so that it survives an application's bundler. */
const watchdogProgram = `
const cells = process.getBuiltinModule('node:worker_threads').workerData;
const { readFileSync } = process.getBuiltinModule('node:fs');
const { Session } = process.getBuiltinModule('node:inspector');
function sample() {
  const atMs = performance.now();
  try {
    // See proc_pid_stat(5). A clock tick has 10 ms.
    const text = readFileSync('/proc/self/task/' + process.pid + '/stat', 'latin1');
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    return { atMs, usedMs: 10 * fields[11] + 10 * fields[12], mayBeBlocked: fields[0] === 'S' };
  } catch {
    const { user, system } = process.cpuUsage();
    return { atMs, usedMs: (user + system) / 1000, mayBeBlocked: true };
  }
}
function isOverLimit(step) {
  const first = sample();
  const limitMs = Atomics.load(cells, ${cell.limitMs});
  // Counting samples leaves out the time in which the whole process is suspended.
  for (let blockedMs = 0; blockedMs < ${blockedFactor} * limitMs; ) {
    if (Atomics.wait(cells, ${cell.step}, step, ${sampleMs}) === 'not-equal') return false;
    const { atMs, usedMs, mayBeBlocked } = sample();
    if (Math.min(usedMs - first.usedMs - 20, atMs - first.atMs) >= limitMs) break;
    if (mayBeBlocked) blockedMs += ${sampleMs};
  }
  return true;
}
const pause = new Int32Array(new SharedArrayBuffer(4));
for (;;) {
  Atomics.store(cells, ${cell.isAwake}, 0);
  const step = Atomics.load(cells, ${cell.step});
  Atomics.wait(pause, 0, 0, ${sampleMs});
  if (step === 0) Atomics.wait(cells, ${cell.isAwake}, 0);
  if (step === 0 || Atomics.load(cells, ${cell.step}) !== step || !isOverLimit(step)) continue;
  if (Atomics.compareExchange(cells, ${cell.step}, step, -1) !== step) continue;
  const session = new Session();
  session.connectToMainThread();
  session.post('Runtime.terminateExecution');
  session.disconnect();
  while (Atomics.wait(cells, ${cell.step}, -1, ${sampleMs}) !== 'not-equal');
}`;

const clock = systemClock();
let asyncHooks: typeof import('node:async_hooks') | undefined;
let interrupter: Interrupter | undefined;

/** Returns the platform's interrupter, or undefined if it has none, as in a browser. */
export function systemInterrupter(): Interrupter | undefined {
  if (typeof process === 'undefined' || process.getBuiltinModule === undefined) return undefined;
  const hasWatchdog =
    process.features.inspector &&
    !('bun' in process.versions || 'deno' in process.versions) &&
    Reflect.get(process, 'permission') === undefined &&
    process.getBuiltinModule('node:worker_threads').isMainThread;
  return (interrupter ??= hasWatchdog ? new WatchdogInterrupter() : new WallTimeInterrupter());
}

interface Call {
  readonly work: () => void;
  isFinished: boolean;
  thrown?: unknown;
}

interface Inspector {
  readonly session: { post(method: string, params: object): void };
  /** The global object through which `request` finds its work. */
  readonly slot: { call?: Call | undefined };
}

const slotExpression = "globalThis[Symbol.for('raftchart.step')]";
const request = {
  expression: `{
    const { call } = ${slotExpression};
    try { call.work(); } catch (thrown) { call.thrown = thrown; }
    call.isFinished = true;
  }`,
};

class WatchdogInterrupter implements Interrupter {
  readonly #cells = new Int32Array(new SharedArrayBuffer(12));
  #inspector: Inspector | undefined;
  #stepNumber = 0;
  /** The depth of nested runs. An inner run is part of the outer run's step. */
  #depth = 0;

  run(work: () => void): boolean {
    const { session, slot } = (this.#inspector ??= this.#start());
    const depth = this.#depth++;
    try {
      if (depth > 0) {
        work();
        return true;
      }
      const call: Call = (slot.call = { work, isFinished: false });
      cleanScope().runInAsyncScope(
        callAndUnwind,
        undefined,
        session.post.bind(session, 'Runtime.evaluate', request),
      );
      slot.call = undefined;
      if ('thrown' in call) throw call.thrown;
      if (!call.isFinished) Atomics.store(this.#cells, cell.step, 0);
      return call.isFinished;
    } finally {
      this.#depth = depth;
    }
  }

  beginStep(limitMs: number): void {
    if (this.#depth > 1) return;
    const cells = this.#cells;
    this.#stepNumber = (this.#stepNumber % 2 ** 30) + 1;
    cells[cell.limitMs] = Math.min(limitMs, 2 ** 31 - 1);
    Atomics.store(cells, cell.step, this.#stepNumber);
    if (Atomics.exchange(cells, cell.isAwake, 1) === 0) Atomics.notify(cells, cell.isAwake);
  }

  endStep(): void {
    if (this.#depth > 1) return;
    if (Atomics.compareExchange(this.#cells, cell.step, this.#stepNumber, 0) !== -1) return;
    for (let waitedMs = 0; waitedMs < terminationTimeoutMs; waitedMs += sampleMs)
      Atomics.wait(this.#cells, cell.step, -1, sampleMs);
  }

  nowMs(): number {
    return clock.monotonicMs();
  }

  #start(): Inspector {
    const { Worker } = process.getBuiltinModule('node:worker_threads');
    // The empty environment keeps the application's preloaded modules out of the thread.
    new Worker(watchdogProgram, { eval: true, workerData: this.#cells, execArgv: [], env: {} })
      .on('error', ({ message }) => process.emitWarning(`steps have no time limit: ${message}`))
      .unref();
    const session = new (process.getBuiltinModule('node:inspector').Session)();
    session.connect();
    // The inspector evaluates in the main context, and a test runner may run this in another one.
    const slot = process.getBuiltinModule('node:vm').runInThisContext(`${slotExpression} ??= {}`);
    return { session, slot };
  }
}

class WallTimeInterrupter implements Interrupter {
  readonly #vm = process.getBuiltinModule('node:vm');
  readonly #context = this.#vm.createContext({ work: undefined });
  readonly #script = new this.#vm.Script('work()');

  run(work: () => void, limitMs: number): boolean {
    const timeout = Math.min(blockedFactor * limitMs, 2 ** 31);
    this.#context['work'] = work;
    try {
      cleanScope().runInAsyncScope(callAndUnwind, undefined, () =>
        this.#script.runInContext(this.#context, { timeout }),
      );
      return true;
    } catch (error) {
      if (Reflect.get(Object(error), 'code') === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return false;
      throw error;
    } finally {
      this.#context['work'] = undefined;
    }
  }

  beginStep(): void {}

  endStep(): void {}

  nowMs(): number {
    return clock.monotonicMs();
  }
}

interface ProcessInternals {
  readonly domain?: { exit(): void } | null;
  _fatalException?(error: Error): void;
}

/** Calls `run`, and leaves any async context or domain that an interrupted step has entered. */
function callAndUnwind(run: () => void): void {
  asyncHooks ??= process.getBuiltinModule('node:async_hooks');
  const asyncId = asyncHooks.executionAsyncId();
  const { domain } = process as ProcessInternals;
  try {
    run();
  } finally {
    exitDomainsUpTo(domain);
    if (asyncHooks.executionAsyncId() !== asyncId) clearAsyncStack();
  }
}

function exitDomainsUpTo(outer: ProcessInternals['domain']): void {
  const internals = process as ProcessInternals;
  // The bound guards against a domain that is active without being on Node's stack of domains.
  for (let count = 0; count < 1_000 && internals.domain && internals.domain !== outer; count++)
    internals.domain.exit();
}

/**
 * Node aborts if its stack of async contexts is unbalanced. It clears that stack only after it has
 * handled an uncaught exception, so this function lets it handle one that no listener receives.
 */
function clearAsyncStack(): void {
  exitDomainsUpTo(undefined);
  const ownEmit = Object.getOwnPropertyDescriptor(process, 'emit');
  Object.defineProperty(process, 'emit', { value: () => true, configurable: true });
  try {
    const error = new Error('a step of a replicated machine was interrupted in an async context');
    (process as ProcessInternals)._fatalException?.(error);
  } finally {
    if (ownEmit === undefined) Reflect.deleteProperty(process, 'emit');
    else Object.defineProperty(process, 'emit', ownEmit);
  }
}
