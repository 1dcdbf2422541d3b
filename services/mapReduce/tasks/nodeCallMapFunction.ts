/**
 * Calls a map function and detects pairs that it emits after returning. Otherwise a forgotten
 * `await` would silently drop pairs.
 *
 * A call that started nothing asynchronous is finished when it returns. Other calls are judged by
 * garbage collection: code that may still emit keeps the call's `emit` reachable, and pending work
 * keeps its async context reachable. The task waits for a call only while both are reachable.
 * Either one alone is harmless: an app may keep `emit` in a variable, or keep a connection open for
 * the next call.
 */

import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Emit, Json, MapAnswer } from '../job/app.js';
import { collectGarbage } from './nodeGarbageCollection.js';

/** The maximum backoff between checks for unfinished map calls, in ms. */
const backoffMsMax = 100;
/** A task fails if a map call's asynchronous work could still emit pairs after this many ms. */
const settleTimeoutMs = 60_000;

const remedy = 'it must await all work that emits';

/** Keeps a map call's context object reachable while any asynchronous work of that call exists. */
const context = new AsyncLocalStorage<object>();

interface AsyncCall {
  readonly emit: WeakRef<Emit<Json>>;
  readonly context: WeakRef<object>;
}

export class MapCalls {
  readonly #addPair: Emit<Json>;
  #pendingCalls: AsyncCall[] = [];
  #lateEmitError: Error | undefined;
  /** The first error of `add`. A map function that catches it would silently lose pairs. */
  #addFailure: { readonly error: unknown } | undefined;

  /** `add` receives the pairs of all calls. */
  constructor(add: Emit<Json>) {
    this.#addPair = add;
  }

  /**
   * Calls the map function, and resolves when its emitted and returned pairs have been added.
   * Rejects if a pair could not be added, even if the map function has caught that error.
   */
  async call(map: (emit: Emit<Json>) => MapAnswer<Json>): Promise<void> {
    const { emit, close } = this.#openEmit();
    const callContext = {};
    const detector = new AsyncWorkDetector();
    try {
      const pairsAdded = detector.runAndDetect(() =>
        context.run(callContext, () => emitReturnedPairs(map(emit), emit)),
      );
      // Await only an asynchronous call. Awaiting a synchronous one would delay `close`, so a late
      // emit could go unnoticed.
      if (pairsAdded !== undefined) await pairsAdded;
      if (this.#addFailure !== undefined) throw this.#addFailure.error;
    } finally {
      close();
      if (detector.isDetected)
        this.#pendingCalls.push({ emit: new WeakRef(emit), context: new WeakRef(callContext) });
    }
  }

  /** Resolves when no map call can emit any more. Rejects if one emitted after returning. */
  async settle(): Promise<void> {
    for (let pauseMs = 0, waitedMs = 0; ; pauseMs = Math.min(2 * pauseMs + 1, backoffMsMax)) {
      if (this.#pendingCalls.length > 0) await sleep(pauseMs);
      this.assertNoLateEmit();
      if (this.#pendingCalls.length === 0) return;
      forceCollection();
      this.#pendingCalls = this.#pendingCalls.filter(mayEmit);
      waitedMs += pauseMs;
      if (waitedMs > settleTimeoutMs)
        throw new Error(`map left asynchronous work running: ${remedy}`);
    }
  }

  /** Throws if a map call emitted after returning. `emit` throws too, but an app may catch that. */
  assertNoLateEmit(): void {
    if (this.#lateEmitError !== undefined) throw this.#lateEmitError;
  }

  #openEmit(): { readonly emit: Emit<Json>; readonly close: () => void } {
    let isOpen = true;
    const add = this.#addPair;
    return {
      emit: (key, value) => {
        if (isOpen) {
          try {
            add(key, value);
          } catch (error) {
            this.#addFailure ??= { error };
            throw error;
          }
          return;
        }
        const lateEmitError = new Error(`map emitted a pair after it had returned: ${remedy}`);
        this.#lateEmitError ??= lateEmitError;
        throw lateEmitError;
      },
      close: () => {
        isOpen = false;
      },
    };
  }
}

/** Detects whether a function creates any async resources. */
class AsyncWorkDetector {
  isDetected = false;

  runAndDetect<T>(run: () => T): T {
    const hook = createHook({
      init: () => {
        this.isDetected = true;
      },
    });
    hook.enable();
    try {
      return run();
    } finally {
      hook.disable();
    }
  }
}

function mayEmit(call: AsyncCall): boolean {
  return call.emit.deref() !== undefined && call.context.deref() !== undefined;
}

/** Collects garbage even without `--expose-gc`. Needed only after asynchronous map calls. */
function forceCollection(): void {
  if (globalThis.gc === undefined) {
    setFlagsFromString('--expose-gc');
    globalThis.gc = runInNewContext('gc') as NodeJS.GCFunction;
  }
  collectGarbage();
}

/** Emits the pairs that a map function returned. Returns a promise only for an async result. */
function emitReturnedPairs(returned: MapAnswer<Json>, emit: Emit<Json>): Promise<void> | undefined {
  if (returned === undefined) return undefined;
  if (Symbol.iterator in returned) {
    for (const [key, value] of returned) emit(key, value);
    return undefined;
  }
  return emitAsyncPairs(returned, emit);
}

async function emitAsyncPairs(
  returned: Exclude<MapAnswer<Json>, Iterable<unknown> | void>,
  emit: Emit<Json>,
): Promise<void> {
  if (Symbol.asyncIterator in returned) for await (const [key, value] of returned) emit(key, value);
  else await emitReturnedPairs(await returned, emit);
}
