import { mkdtempSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { eventually } from '../../testSupport/eventually.js';
import { FolderWatch } from './nodeFolderWatch.js';

it.each(['moved', 'replaced'])('reports a file that is %s after several checks', async (fate) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const [file, watch, onLost] = [path.join(folder, 'log'), new FolderWatch(folder), vi.fn()];
  writeFileSync(file, '');
  watch.inodes.set('log', statSync(file, { bigint: true }).ino);
  onTestFinished(watch.start(onLost));
  for (let checks = 0; checks < 2; checks++) {
    vi.runOnlyPendingTimers();
    await eventually(() => expect(vi.getTimerCount()).toBe(1));
  }
  expect(onLost).not.toHaveBeenCalled();
  renameSync(file, `${file}.old`);
  if (fate === 'replaced') writeFileSync(file, '');
  vi.runOnlyPendingTimers();
  await eventually(() =>
    expect(onLost.mock.calls).toMatchObject([[{ code: 'RAFT_STORE_DAMAGED' }]]),
  );
  expect(vi.getTimerCount()).toBe(0);
});
