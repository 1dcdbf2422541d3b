/**
 * Runs CLI commands inside the test process and captures their output, which is ten times faster
 * than spawning them.
 */
import { expect, vi } from 'vitest';
import { type Actions, program } from '../program.js';
import { Refusal } from '../refusal.js';
import { init } from './init.js';
import { getKey, setKey } from './keyCommands.js';
import { changeMembers, listMembers } from './members/member.js';
import { changeShards, showShards } from './shards/shards.js';
import { snapshot } from './snapshot.js';
import { status } from './status.js';
import { transfer } from './transfer.js';

/** The exit code and output that a process with the same arguments would have. */
export interface Outcome {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

const operating = {
  changeMembers,
  changeShards,
  get: getKey,
  init,
  listMembers,
  set: setKey,
  showShards,
  snapshot,
  status,
  transfer,
};

/**
 * Runs `init` or a command that talks to running servers. Calls must not overlap, since they share
 * one console.
 */
export async function asked(...words: readonly string[]): Promise<Outcome> {
  const raftchart = program('', operating as Partial<Actions> as Actions);
  const { lines, refusal } = await heard(() => raftchart.parseAsync(words, { from: 'user' }));
  const stdout = lines.join('');
  if (refusal === undefined) return { exitCode: 0, stdout, stderr: '' };
  return { exitCode: refusal.exitCode, stdout, stderr: `raftchart: ${refusal.message}\n` };
}

/** Returns the output of `run`, with the message of a `Refusal` as the last line. */
export async function printed(run: () => Promise<void>): Promise<string> {
  const { lines, refusal } = await heard(run);
  return `${lines.join('')}${refusal?.message ?? ''}`.trimEnd();
}

async function heard(run: () => Promise<unknown>) {
  const lines: string[] = [];
  const log = vi.spyOn(console, 'log').mockImplementation((line) => void lines.push(`${line}\n`));
  const write = vi.spyOn(process.stdout, 'write').mockImplementation((some) => {
    lines.push(Buffer.from(some as Uint8Array).toString());
    return true;
  });
  try {
    await run();
    return { lines, refusal: undefined };
  } catch (error) {
    expect(error).toBeInstanceOf(Refusal);
    return { lines, refusal: error as Refusal };
  } finally {
    log.mockRestore();
    write.mockRestore();
  }
}
