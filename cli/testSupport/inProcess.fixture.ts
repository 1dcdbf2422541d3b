/**
 * Runs CLI commands inside the test process and captures their output, which is ten times faster
 * than spawning them.
 */
import { expect, vi } from 'vitest';
import type { Actions } from '../actions.js';
import { checkActors } from '../actors/checkActors.js';
import { eraseActors, repairActors, startActor } from '../actors/repairActors.js';
import { listActors, showActor, showActorHistory } from '../actors/showActors.js';
import { CliError } from '../cliError.js';
import { getKey, setKey } from '../cluster/admin/keyCommands.js';
import { takeSnapshots } from '../cluster/admin/snapshot.js';
import { showStatus } from '../cluster/admin/status.js';
import { transferLeadership } from '../cluster/admin/transfer.js';
import { changeMembers, listMembers } from '../cluster/members/member.js';
import { init } from '../cluster/serve/init.js';
import { repairShards } from '../cluster/shards/repair.js';
import { changeShards, showShards } from '../cluster/shards/shards.js';
import { program } from '../program.js';

/** The exit code and output that a process with the same arguments would have. */
export interface CommandResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

const inProcessActions = {
  changeMembers,
  changeShards,
  get: getKey,
  init,
  checkActors,
  eraseActors,
  listActors,
  listMembers,
  repairActors,
  startActor,
  repairShards,
  set: setKey,
  showActor,
  showActorHistory,
  showShards,
  snapshot: takeSnapshots,
  status: showStatus,
  transfer: transferLeadership,
};

/**
 * Runs `init` or a command that talks to running servers. Calls must not overlap, since they share
 * one console.
 */
export async function runInProcess(...args: readonly string[]): Promise<CommandResult> {
  const raftchart = program('', inProcessActions as Partial<Actions> as Actions);
  const { lines, cliError } = await captureOutput(() =>
    raftchart.parseAsync(args, { from: 'user' }),
  );
  const stdout = lines.join('');
  if (cliError === undefined) return { exitCode: 0, stdout, stderr: '' };
  return { exitCode: cliError.exitCode, stdout, stderr: `raftchart: ${cliError.message}\n` };
}

/** Returns the output of `run`, with the message of a `CliError` as the last line. */
export async function outputOf(run: () => Promise<void>): Promise<string> {
  const { lines, cliError } = await captureOutput(run);
  return `${lines.join('')}${cliError?.message ?? ''}`.trimEnd();
}

async function captureOutput(run: () => Promise<unknown>) {
  const lines: string[] = [];
  const log = vi.spyOn(console, 'log').mockImplementation((line) => void lines.push(`${line}\n`));
  const write = vi.spyOn(process.stdout, 'write').mockImplementation((chunk) => {
    lines.push(Buffer.from(chunk as Uint8Array).toString());
    return true;
  });
  try {
    await run();
    return { lines, cliError: undefined };
  } catch (error) {
    expect(error).toBeInstanceOf(CliError);
    return { lines, cliError: error as CliError };
  } finally {
    log.mockRestore();
    write.mockRestore();
  }
}
