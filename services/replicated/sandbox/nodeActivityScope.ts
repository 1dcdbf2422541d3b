/** Runs side effects outside any caller's async context, and names them if they leave an error. */
import type { AsyncLocalStorage } from 'node:async_hooks';
import { printError } from '../../../actors/basics/warnings.js';
import { inCleanScope } from '../../../actors/time/nodeAsyncScope.js';
import { logRejection } from './nodeStepPromises.js';

/** The symbol is registered, because a command may load a module that has its own raftchart. */
const ownersKey = Symbol.for('raftchart.effectOwners');
const globals = globalThis as { [ownersKey]?: AsyncLocalStorage<string> };

/** Calls `run` outside any caller's context. `owner` names the user's code that it runs, if any. */
export function runDetached<T>(run: () => T, owner?: string): T {
  const owners = globals[ownersKey];
  return inCleanScope(owners && owner ? () => owners.run(owner, run) : run);
}

/**
 * Logs the unhandled rejections of activities and actions, which then do not end the process. Any
 * other one is treated as before. Also names the activity or action that an uncaught exception
 * comes from. Only the first call in a process has an effect.
 */
export function logStrayRejections(): void {
  if (globals[ownersKey] !== undefined) return;
  const hooks = process.getBuiltinModule('node:async_hooks');
  const owners = (globals[ownersKey] = new hooks.AsyncLocalStorage<string>());
  process.on('uncaughtExceptionMonitor', () => {
    const owner = owners.getStore();
    if (owner !== undefined)
      printError(`${owner} threw in a callback, and nothing caught the error`);
  });
  // Node calls this listener in the context of the rejected promise.
  process.on('unhandledRejection', (reason) => {
    const owner = owners.getStore();
    if (owner !== undefined) logRejection(owner, reason);
    else if (process.listenerCount('unhandledRejection') === 1) throw reason;
  });
}
