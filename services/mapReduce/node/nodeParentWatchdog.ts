/** Kills a worker whose parent has died. A separate thread polls, since `map` may never return. */
import { Worker } from 'node:worker_threads';

const pollMs = 1_000;

/** The watchdog thread's code. It takes a changed or missing parent pid as the parent's death. */
const watchdogSource = `
  const process = require('node:process');
  const { workerData: parent } = require('node:worker_threads');
  setInterval(() => {
    try {
      if (process.ppid === parent) return process.kill(parent, 0);
    } catch (error) {
      if (error.code === 'EPERM') return;
    }
    process.kill(process.pid, 'SIGKILL');
  }, ${pollMs});
`;

const minimalResources = { maxOldGenerationSizeMb: 8, maxYoungGenerationSizeMb: 1, stackSizeMb: 1 };

/** Starts the watchdog. `parentPid` is passed in, because the parent may have died already. */
export function startParentWatchdog(parentPid: number): void {
  // The watchdog needs none of this process's flags or loaders.
  const options = {
    eval: true,
    execArgv: [],
    env: {},
    resourceLimits: minimalResources,
    workerData: parentPid,
  };
  const watchdog = new Worker(watchdogSource, options);
  // Ignore errors of the watchdog thread, because the worker process can run tasks without it.
  watchdog.on('error', () => {});
  watchdog.unref();
}
