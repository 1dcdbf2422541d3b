/** Programs beside the servers that take all the processor time they get. */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { spawnLogged } from '../../benchProcess.js';
import type { BackgroundContext, BackgroundLoad } from './killCase.js';

/** Creates CPU contention with one spinning process per core. */
export async function startBusyLoops({ folder }: BackgroundContext): Promise<BackgroundLoad> {
  const loops = Array.from({ length: availableParallelism() }, (_, i) => {
    const args = ['--eval', 'for (;;);'];
    return spawnLogged([process.execPath, ...args], join(folder, `loop${i}.log`));
  });
  return {
    keys: [],
    stop: async () => void (await Promise.all(loops.map((loop) => loop.kill()))),
    verify: () => [],
  };
}
