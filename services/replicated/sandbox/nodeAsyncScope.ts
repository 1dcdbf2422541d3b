/**
 * The async context of the user's code. A server works in the context of whichever request has
 * woken it, so steps and side effects must leave that context. Browsers have no such context.
 */
import type { AsyncResource } from 'node:async_hooks';

export const asyncHooks =
  typeof process === 'undefined' ? undefined : process.getBuiltinModule?.('node:async_hooks');
/** The context in which the package was loaded. */
const root = asyncHooks && new asyncHooks.AsyncResource('raftchart.root');

/** Returns a new scope, because `enterWith` and an interrupted step leave stores in it. */
export function cleanScope(): AsyncResource | undefined {
  return root?.runInAsyncScope(() => new asyncHooks!.AsyncResource('raftchart.effect'));
}

export function inCleanScope<T>(run: () => T): T {
  const scope = cleanScope();
  return scope === undefined ? run() : scope.runInAsyncScope(run);
}
