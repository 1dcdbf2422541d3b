/** The folder lock and the listeners, in real workers of `node:cluster` and `worker_threads`. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { freePorts } from '../../cli/freePorts.js';
import { temporaryFolder } from '../testSupport/nodeBuiltins.fixture.js';

const program = fileURLToPath(
  new URL('../../fixtures/competingWorkers.fixture.js', import.meta.url),
);

/** Returns the outcomes of each round of the program, which its opening comment describes. */
async function compete(kind: string, resource: string, system = 'native'): Promise<string[][]> {
  const [port] = await freePorts(1);
  const task = JSON.stringify({ kind, resource, system, port, folder: temporaryFolder() });
  const { stdout } = await promisify(execFile)(process.execPath, [program, task]);
  return JSON.parse(stdout) as string[][];
}

const oneOwner = (refusal: RegExp): unknown[][] =>
  Array.from({ length: 2 }, () => ['owner', ...Array(3).fill(expect.stringMatching(refusal))]);

describe.each(['native', 'withoutSockets', 'darwin'])('a folder (%s)', (system) => {
  it('goes to one cluster worker, and to one again after that worker is killed', async () => {
    expect(await compete('cluster', 'folder', system)).toEqual(
      oneOwner(/^RAFT_STORE_LOCKED: .+ in fork mode/u),
    );
  });

  it('goes to one thread, and to one again after that thread is terminated', async () => {
    expect(await compete('thread', 'folder', system)).toEqual(oneOwner(/^RAFT_STORE_LOCKED: /u));
  });
});

it.each(['raftPort', 'adminPort', 'httpPort'])(
  'the %s goes to one cluster worker',
  async (port) => {
    expect(await compete('cluster', port)).toEqual(oneOwner(/in use/u));
  },
);
