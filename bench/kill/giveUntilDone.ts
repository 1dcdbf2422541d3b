/**
 * Runs an administrative `raftchart` command, as a user would, and retries it while servers are
 * killed.
 */
import { join } from 'node:path';
import { sleep } from '../../cli/polling.js';
import { spawnRaftchart } from '../benchProcess.js';

/** A change that has not succeeded within this time counts as stuck. */
const changeMsMax = 60_000;
const againMs = 200;

/**
 * Resolves when the command succeeds, with the error messages of the failed attempts. Throws on
 * timeout. Output goes to `<folder>/<name>.log`. An error that matches `alreadyDone` counts as
 * success, because an earlier attempt took effect.
 */
export async function giveUntilDone(
  words: readonly string[],
  ports: readonly number[],
  folder: string,
  name: string,
  doneBefore?: RegExp,
): Promise<readonly string[]> {
  const servers = ports.map((port) => `127.0.0.1:${port}`).join(',');
  const refusals: string[] = [];
  const deadlineMs = performance.now() + changeMsMax;
  while (performance.now() < deadlineMs) {
    const command = spawnRaftchart([...words, `--connect=${servers}`], join(folder, `${name}.log`));
    const late = sleep(deadlineMs - performance.now()).then(() => undefined);
    const exitCode = await Promise.race([command.ended, late]);
    const last = command.lastLines(1);
    if (exitCode === 0 || doneBefore?.test(last) === true) return refusals;
    refusals.push(last);
    if (exitCode === undefined) await command.kill();
    else await sleep(againMs);
  }
  const reasons = [...new Set(refusals)].join('; ');
  throw new Error(`"${words.join(' ')}" did not succeed within ${changeMsMax} ms: ${reasons}`);
}
