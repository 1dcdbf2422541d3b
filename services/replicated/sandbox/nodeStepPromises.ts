/**
 * Keeps the promises of steps from ending the process. XState awaits nothing, so the rejection of
 * an `async` guard would be unhandled, on one leader after another.
 *
 * V8's promise hook shows each promise that a step creates, and this file gives it a handler. Node
 * therefore reports nothing, not even to a crash reporter, and treats the application's other
 * promises as before. The hook is on only while steps run.
 *
 * Limits: the hook misses a promise that is created after the step, or on a full stack. Only Node
 * has the hook.
 */
import { oneLine } from '../../../actors/sanitizeText.js';
import { running } from './stepContext.js';

type Hooks = typeof import('node:v8').promiseHooks;

/** At most one rejection is logged in this interval, in ms. */
const logIntervalMs = 1_000;

const hasHooks =
  typeof process !== 'undefined' &&
  process.getBuiltinModule !== undefined &&
  !('bun' in process.versions || 'deno' in process.versions);
let hooks: Hooks | undefined;
let stopHook: ReturnType<Hooks['onInit']> | undefined;
let isAddingHandler = false;
/** The promises to which a step has added a handler. */
const handled = new WeakSet<object>();
let loggedMs = Number.NEGATIVE_INFINITY;

/** The symbol is registered, because a command may load a module that has its own raftchart. */
const logKey = Symbol.for('raftchart.rejectionLog');
const globals = globalThis as { [logKey]?: (line: string) => void };

/** Turns the hook on or off. Call it whenever a step begins or ends. */
export function watchPromises(isOn: boolean): void {
  isAddingHandler = false;
  if (!hasHooks) return;
  hooks ??= process.getBuiltinModule('node:v8').promiseHooks;
  if (isOn) return void (stopHook ??= hooks.onInit(onPromise));
  stopHook?.();
  stopHook = undefined;
}

function onPromise(promise: Promise<unknown>, parent: Promise<unknown> | undefined): void {
  const owner = running.step?.name;
  if (owner === undefined || isAddingHandler) return;
  try {
    isAddingHandler = true;
    void Promise.prototype.then.call(promise, undefined, (reason) => {
      if (!handled.has(promise)) logThrottled(owner, reason);
    });
    if (parent !== undefined) handled.add(parent);
  } catch {
    // The constructor of a subclass may throw, and an error in a hook would end the process.
  }
  isAddingHandler = false;
}

function logThrottled(owner: string, reason: unknown): void {
  if (performance.now() < loggedMs + logIntervalMs) return;
  loggedMs = performance.now();
  logRejection(`a step of ${owner}`, reason);
}

/** Sends the lines of {@link logRejection} to `log` instead of the console. */
export function setRejectionLog(log: (line: string) => void): void {
  globals[logKey] = log;
}

export function logRejection(owner: string, reason: unknown): void {
  const { inspect } = process.getBuiltinModule('node:util');
  const lines = inspect(reason, { depth: 0, customInspect: false }).split(/\n\s*/u, 3);
  const log = globals[logKey] ?? console.error;
  log(oneLine(`${owner} did not await a promise that rejected: ${lines.join('; ')}`, 2_000));
}
