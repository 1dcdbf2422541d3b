/**
 * Keeps the promises of steps from ending the process. XState awaits nothing, so the rejection of
 * an `async` guard would be unhandled, on one leader after another.
 *
 * V8's promise hooks show each promise that a step or one of its continuations creates, and this
 * file gives it a handler. Node therefore reports nothing, not even to a crash reporter, and treats
 * the application's other promises as before. The hook for new promises is on only while such code
 * runs, and those for continuations only while one of its promises is pending.
 *
 * Limits: the callback of a timer or of I/O is no continuation, and the hook misses a promise on a
 * full stack. Only Node has the hooks.
 */
import { printError } from '../../../actors/basics/warnings.js';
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
let stopContinuationHooks: ReturnType<Hooks['createHook']> | undefined;
let isStepping = false;
/** The name of the step whose continuation is running. */
let continuedName: string | undefined;
let isAddingHandler = false;
let pendingCount = 0;
/** A promise that never settles counts until it is garbage-collected. */
let pending: FinalizationRegistry<undefined> | undefined;
const owners = new WeakMap<object, string>();
/** The promises to which the user's code has added a handler. */
const handled = new WeakSet<object>();
let loggedMs = Number.NEGATIVE_INFINITY;

/** The symbol is registered, because a command may load a module that has its own raftchart. */

/** Call it whenever a step begins or ends. `isOn` says whether steps may run from then on. */
export function watchPromises(isOn: boolean): void {
  isStepping = isOn;
  isAddingHandler = false;
  if (hasHooks) updateHook();
}

function updateHook(): void {
  hooks ??= process.getBuiltinModule('node:v8').promiseHooks;
  if (isStepping || continuedName !== undefined) return void (stopHook ??= hooks.onInit(onPromise));
  stopHook?.();
  stopHook = undefined;
}

function onPromise(promise: Promise<unknown>, parent: Promise<unknown> | undefined): void {
  const owner = running.step?.name ?? continuedName;
  if (owner === undefined || isAddingHandler) return;
  try {
    isAddingHandler = true;
    const onSettled = (): void => {
      if (pending!.unregister(promise)) onEnded();
    };
    void Promise.prototype.then.call(promise, onSettled, (reason) => {
      onSettled();
      // As in Node, a handler counts if it is added before the microtasks end.
      process.nextTick(() => handled.has(promise) || logThrottled(owner, reason));
    });
    pendingCount++;
    (pending ??= new FinalizationRegistry(onEnded)).register(promise, undefined, promise);
    owners.set(promise, owner);
    if (parent !== undefined) handled.add(parent);
    stopContinuationHooks ??= hooks!.createHook(continuationHooks);
  } catch {
    // The constructor of a subclass may throw, and an error in a hook would end the process.
  }
  isAddingHandler = false;
}

const continuationHooks = {
  before: (continued: Promise<unknown>): void => setContinuation(owners.get(continued)),
  after: (): void => setContinuation(undefined),
};

function setContinuation(name: string | undefined): void {
  continuedName = name;
  updateHook();
}

function onEnded(): void {
  if (--pendingCount > 0) return;
  stopContinuationHooks?.();
  stopContinuationHooks = undefined;
}

function logThrottled(owner: string, reason: unknown): void {
  if (performance.now() < loggedMs + logIntervalMs) return;
  loggedMs = performance.now();
  logRejection(`a step of ${owner}`, reason);
}

export function logRejection(owner: string, reason: unknown): void {
  const { inspect } = process.getBuiltinModule('node:util');
  const lines = inspect(reason, { depth: 0, customInspect: false }).split(/\n\s*/u, 3);
  printError(`${owner} did not await a promise that rejected: ${lines.join('; ')}`);
}
