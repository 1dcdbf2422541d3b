/** What an operator sees of expensive commands and of a lost folder, with real processes. */
import { cpSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { eventually } from '../../testSupport/eventually.js';
import { outputOf, Processes, testWorkspace } from '../testSupport/processes.fixture.js';

it('a slow script is limited in every group, logged, and followed by a snapshot', async () => {
  const processes = await Processes.reserve(testWorkspace(), 1);
  const client = await processes.bootstrap(2);
  const sha = (await client.script('LOAD', 'for i = 1, 3e7 do end')) as string;
  await client.call('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
  await expect(client.call('RAFTCHART', 'SCRIPT-LIMIT', '5')).rejects.toThrow('must be');
  await client.call('RAFTCHART', 'SCRIPT-LIMIT', '1000000');
  for (const key of ['a', 'b']) {
    await expect(client.evalsha(sha, 1, key)).rejects.toThrow('limit of steps');
    await eventually(() => expect(processes.runs[0]!.output()).toContain(`${sha} "${key}") took`));
  }
  const entries = (await client.call('SLOWLOG', 'GET', '-1')) as unknown[][];
  expect(entries.map((entry) => entry.slice(3))).toContainEqual([
    ['EVALSHA', sha, '1', 'b'],
    '?:0',
    'main',
  ]);
  expect(await client.info()).toMatch(/snapshot_index:0\r.*script_steps_max:1000000\r/su);
  await client.call('RAFTCHART', 'SCRIPT-LIMIT', '0');
  await client.evalsha(sha, 1, 'b');
  await eventually(async () => expect(await client.info()).toMatch(/snapshot_index:[1-9]/u));
});

it.each(['deleted', 'replaced'])('a server stops when its folder is %s', async (fate) => {
  const workspace = testWorkspace();
  const processes = await Processes.reserve(workspace, 1);
  await processes.bootstrap(2);
  const data = path.join(workspace.folder, processes.identity(0)[1]!.replace('--data=', ''));
  const [folder, copy] = [path.join(data, 'groups'), path.join(data, 'copy')];
  cpSync(folder, copy, { recursive: true, filter: (file) => !/lock[^/]*$/u.test(file) });
  rmSync(folder, { recursive: true, maxRetries: 5 });
  if (fate === 'replaced') renameSync(copy, folder);
  expect(await outputOf(processes.runs[0]!, 1)).toMatch(
    /was deleted, moved or replaced|no such file/u,
  );
});
