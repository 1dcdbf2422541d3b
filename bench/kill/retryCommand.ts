/** Runs a `raftchart` command with retries, because servers are being killed meanwhile. */
import { join } from 'node:path';
import type { ManagedProcess } from '../../cli/managedProcess.js';
import { sleep } from '../../cli/polling.js';
import { spawnRaftchart } from '../harness/processes.js';

/** A command that has not succeeded within this time is no longer retried. */
const commandTimeoutMs = 60_000;
const retryDelayMs = 200;

/**
 * Resolves when the command succeeds, with the error messages of the failed attempts. Throws on
 * timeout. Output goes to `<folder>/<logName>.log`. An error that matches `alreadyDone` counts as
 * success, because an earlier attempt took effect.
 */
export function retryCommand(
  args: readonly string[],
  ports: readonly number[],
  folder: string,
  logName: string,
  alreadyDone?: RegExp,
): Promise<readonly string[]> {
  const servers = ports.map((port) => `127.0.0.1:${port}`).join(',');
  const logPath = join(folder, `${logName}.log`);
  const spawn = () => spawnRaftchart([...args, `--connect=${servers}`], logPath);
  return retryProcess(args.join(' '), spawn, alreadyDone);
}

/** Like {@link retryCommand}, for a command that `spawn` starts. */
export async function retryProcess(
  name: string,
  spawn: () => ManagedProcess,
  alreadyDone?: RegExp,
): Promise<readonly string[]> {
  const errors: string[] = [];
  const deadlineMs = performance.now() + commandTimeoutMs;
  while (performance.now() < deadlineMs) {
    const command = spawn();
    const timeout = sleep(deadlineMs - performance.now()).then(() => undefined);
    const exitCode = await Promise.race([command.ended, timeout]);
    const lastLine = command.lastLines(1);
    if (exitCode === 0 || alreadyDone?.test(lastLine) === true) return errors;
    errors.push(lastLine);
    if (exitCode === undefined) await command.kill();
    else await sleep(retryDelayMs);
  }
  const reasons = [...new Set(errors)].join('; ');
  throw new Error(`"${name}" did not succeed within ${commandTimeoutMs} ms: ${reasons}`);
}
