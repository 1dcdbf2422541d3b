/** Notices when a step calls a function of the platform that can tell a proxy from its value. */
import { type Patch, patchesFor } from './patches.js';

/** How often such a call has happened while the patches were applied, or an actor has failed. */
export const exposures = { count: 0 };

const platformClone = globalThis.structuredClone;
const platformDir = console.dir.bind(console);

function structuredClone(...args: Parameters<typeof platformClone>): unknown {
  try {
    return Reflect.apply(platformClone, globalThis, args);
  } catch (error) {
    // The application may catch the error.
    exposures.count++;
    throw error;
  }
}

/** Unlike `console.log`, it would print an empty target. The step's next run prints the value. */
function dir(...args: Parameters<typeof platformDir>): void {
  // A module that loads during a step may keep this function.
  if (console.dir === dir) exposures.count++;
  else Reflect.apply(platformDir, console, args);
}

export const exposurePatches: readonly Patch[] = [
  ...patchesFor(globalThis, { structuredClone }),
  ...patchesFor(console, { dir }),
];
