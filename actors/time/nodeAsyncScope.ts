/**
 * The async context of the user's code. A server would work in the context of whichever request has
 * woken it, so it must leave that context. Browsers have no such context.
 */

/** The part of Node's `AsyncResource` that is needed. */
export interface AsyncScope {
  runInAsyncScope<A, T>(run: (argument: A) => T, self?: undefined, argument?: A): T;
}

interface Platform {
  readonly process?: {
    getBuiltinModule?(id: 'node:async_hooks'): { AsyncResource: new (type: string) => AsyncScope };
  };
}

const hooks = (globalThis as Platform).process?.getBuiltinModule?.('node:async_hooks');
/** The context in which the package was loaded. */
const root = hooks && new hooks.AsyncResource('raftchart.root');
const noScope: AsyncScope = { runInAsyncScope: (run, _self, argument) => run(argument!) };

/** Returns a new scope, because `enterWith` and an interrupted step leave stores in it. */
export function cleanScope(): AsyncScope {
  return root?.runInAsyncScope(() => new hooks!.AsyncResource('raftchart.effect')) ?? noScope;
}

export function inCleanScope<T>(run: () => T): T {
  return cleanScope().runInAsyncScope(run);
}
