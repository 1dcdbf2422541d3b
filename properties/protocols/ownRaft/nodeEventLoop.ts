/**
 * Runs native async code inside the synchronous simulator.
 *
 * A step calls into one server, and then empties Node's queues of promise jobs and ticks with
 * `process._tickCallback`, as Node does between two timers. The real event loop never turns during
 * a run. So each job belongs to the server that takes the step, no other code sees the replaced
 * globals, and a crashed server's continuations wait for timers and responses that never come.
 *
 * An async hook sees each of Node's timers, also those of `node:timers/promises` or of a reference
 * that a module took when it loaded. They fire from the virtual clock.
 *
 * Invariant: between two steps, the queues hold no job of a server.
 *
 * V8 does not run jobs from within a job, and a test's body usually is one. Therefore the test
 * continues in `setImmediate`. Node's modules load on demand, because browsers import this file.
 */
import { UndoLog } from '../../../services/replicated/sandbox/patches.js';
import { type VirtualPlatform, withVirtualGlobals } from '../virtualGlobals.js';
import {
  consolePatches,
  ioNameOf,
  ioPatches,
  sourcePatches,
  stallingPatches,
} from './nodePatches.js';
import { quarantine, quarantineDescendants } from './nodeQuarantine.js';
import { adoptTimer, realTimers } from './nodeTimers.js';
import { AdapterError } from './raftPeer.js';

type NodeProcess = typeof process & { _tickCallback?(): void };

const nodeProcess: NodeProcess | undefined = globalThis.process?.getBuiltinModule?.('node:process');

/** The loop of the server that is taking a step. */
let current: ServerLoop | undefined;

/** A step that creates this many promises, ticks and timers is taken for an endless loop. */
const stepResourcesMax = 200_000;

/** One server's share of the event loop. */
export class ServerLoop {
  readonly platform: VirtualPlatform;
  /** The exceptions and unhandled rejections of the current step. */
  readonly errors: unknown[] = [];
  readonly #timerCancels: (() => void)[] = [];
  readonly #deferred: (() => void)[] = [];
  /** The async resources that the current step has created. */
  readonly #resources: { readonly type: string; readonly resource: object }[] = [];
  #resourceCount = 0;
  #refusal: AdapterError | undefined;
  readonly #stall = new UndoLog();

  constructor(platform: VirtualPlatform) {
    this.platform = platform;
  }

  /** Calls each part, and lets its jobs finish. Throws the first refusal or error. */
  step(parts: readonly (() => void)[]): void {
    // oxlint-disable-next-line typescript/no-this-alias -- the hooks of the process need it
    current = this;
    this.#resourceCount = 0;
    for (const part of parts) {
      if (this.errors.length === 0 && this.#refusal === undefined) this.#attempt(part);
      this.#runJobs();
    }
    this.#stall.rollBackTo(0);
    this.#checkResources();
    current = undefined;
    if (this.#deferred.length > 0) withVirtualGlobals(undefined, () => this.#runDeferred());
    if (this.#refusal !== undefined) throw this.#refusal;
    if (this.errors.length > 0) throw this.errors.splice(0)[0];
  }

  /** Ends the test after this step, even if the server catches the returned error. */
  refuse(message: string): AdapterError {
    return (this.#refusal ??= new AdapterError(message));
  }

  refuseIo(name: string): AdapterError {
    const remedy = "use the host's call, send and persister";
    return this.refuse(`${name} is real input or output, which cannot be simulated: ${remedy}`);
  }

  /** Removes the server's timers from the real event loop. */
  stop(): void {
    for (const cancel of this.#timerCancels.splice(0)) cancel();
  }

  /** Defers work whose jobs and timers must not become the server's, such as the console's. */
  afterStep(run: () => void): void {
    this.#deferred.push(run);
  }

  onResource(type: string, resource: object): void {
    const isEndless = ++this.#resourceCount > stepResourcesMax;
    if (isEndless) this.#endLoop();
    else this.#resources.push({ type, resource });
    if (type === 'Timeout' || type === 'Immediate') {
      this.#timerCancels.push(adoptTimer(resource, this.platform));
    } else if (type === 'TickObject') {
      // An exception would corrupt Node's stack of async contexts.
      const tick = resource as { callback: (...args: unknown[]) => void };
      const { callback } = tick;
      tick.callback = isEndless ? () => {} : (...args) => this.#attempt(() => callback(...args));
    }
  }

  /** Nothing can stop a loop that awaits only plain values, so its refusal is printed. */
  #endLoop(): void {
    if (this.#resourceCount === stepResourcesMax + 1) {
      this.refuse(
        'a server loops without letting time pass: await a timer or a call in each round',
      );
      this.#stall.apply(stallingPatches());
    } else if (this.#resourceCount === 4 * stepResourcesMax)
      nodeProcess!.getBuiltinModule('node:fs').writeSync(2, `${this.#refusal!.stack}\n`);
  }

  #checkResources(): void {
    const resources = this.#resources.splice(0);
    for (const { type, resource } of resources) {
      const name = type === 'PROMISE' ? undefined : ioNameOf(type, resource);
      if (name !== undefined) this.refuseIo(name);
    }
    if (this.#refusal === undefined || resources.length === 0) return;
    const loop = current;
    // The quarantine's own promises are not the server's.
    current = undefined;
    for (const { resource } of resources) quarantine(resource);
    current = loop;
    this.afterStep(quarantineDescendants);
    // Node reports the rejections that the quarantine has just handled.
    this.#runJobs();
  }

  #attempt(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.errors.push(error);
    }
  }

  #runJobs(): void {
    nodeProcess!._tickCallback!();
  }

  #runDeferred(): void {
    for (const run of this.#deferred.splice(0)) run();
    this.#runJobs();
  }
}

/** A test that yields wherever other code may run. */
export type SlicedTest<T> = Generator<void, T, void>;

/** Runs each slice of a test in a turn of its own. Between them, the platform is unchanged. */
export function runAsynchronously<T>(test: SlicedTest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const unsupported = 'assertRaftAsync needs Node, with its function process._tickCallback';
    if (nodeProcess?._tickCallback === undefined) throw new Error(unsupported);
    const advance = (): void => {
      try {
        const next = withAsyncPlatform(() => {
          if (!canRunJobs()) throw new Error(unsupported);
          return withHooks(() => test.next());
        });
        if (next.done === true) resolve(next.value);
        else realTimers.setImmediate(advance);
      } catch (error) {
        reject(error);
      }
    };
    realTimers.setImmediate(advance);
  });
}

/** Does nothing outside Node. */
export function writeToStderr(text: string): void {
  nodeProcess?.stderr.write(text);
}

function canRunJobs(): boolean {
  let hasRun = false;
  void Promise.resolve().then(() => (hasRun = true));
  nodeProcess!._tickCallback!();
  return hasRun;
}

function withHooks<T>(run: () => T): T {
  const hook = nodeProcess!.getBuiltinModule('node:async_hooks').createHook({
    init: (_id, type, _trigger, resource) => current?.onResource(type, resource),
  });
  const undoLog = new UndoLog();
  try {
    undoLog.apply(consolePatches(() => current));
    hook.enable();
    return run();
  } finally {
    hook.disable();
    undoLog.rollBackTo(0);
  }
}

function withAsyncPlatform<T>(run: () => T): T {
  const { syncBuiltinESMExports } = nodeProcess!.getBuiltinModule('node:module');
  const restoreListeners = interceptErrors(nodeProcess!);
  // With --pending-deprecation, `_tickCallback` warns, and with --throw-deprecation it aborts Node.
  const restoreWarnings = override(nodeProcess!, 'noDeprecation', true);
  const undoLog = new UndoLog();
  try {
    undoLog.apply([...ioPatches(() => current), ...sourcePatches(() => current)]);
    syncBuiltinESMExports();
    return run();
  } finally {
    undoLog.rollBackTo(0);
    syncBuiltinESMExports();
    restoreWarnings();
    restoreListeners();
  }
}

/** Keeps the servers' errors from the test runner, until the returned function is called. */
function interceptErrors(emitter: NodeJS.EventEmitter): () => void {
  const emit = emitter.emit.bind(emitter);
  return override(emitter, 'emit', (name: string, ...args: unknown[]) => {
    if (current === undefined) return emit(name, ...args);
    if (name === 'unhandledRejection' || name === 'uncaughtException') current.errors.push(args[0]);
    else if (name !== 'rejectionHandled' && name !== 'uncaughtExceptionMonitor')
      return emit(name, ...args);
    return true;
  });
}

/** Unlike a patch, sets a property of `holder` itself. The returned function restores it. */
function override(holder: object, name: string, value: unknown): () => void {
  const own = Object.getOwnPropertyDescriptor(holder, name);
  Reflect.set(holder, name, value);
  return () => {
    if (own === undefined) Reflect.deleteProperty(holder, name);
    else Object.defineProperty(holder, name, own);
  };
}
