/** Has a command of `raftchart` change a cluster, as a user would, while servers are killed. */
import { join } from 'node:path';
import { sleep } from '../../cli/polling.js';
import { spawnRaftchart } from '../benchProcess.js';

/** The same command is given again for so long, ms: then the change counts as one without end. */
const changeMsMax = 60_000;
/** Before it is given again, ms. */
const againMs = 200;

/**
 * Answers when the command has succeeded, with the reasons for which it was refused before that.
 * Throws where it does not. What it writes goes to a file of this name in `folder`. `doneBefore`
 * is the refusal which says that it has happened, though the command did not live to see it.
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
  throw new Error(`"${words.join(' ')}" was not done in ${changeMsMax} ms: ${reasons}`);
}
