import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { processorQuota } from './nodeWorkerCount.js';

const root = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
afterEach(() => rmSync(root, { recursive: true, force: true }));

const cgroup = 'sys/fs/cgroup';

it.each<[string, Readonly<Record<string, string>>, number | undefined]>([
  ['undefined without cgroups', {}, undefined],
  [
    'read from cgroup v2 at the root of a container',
    { 'proc/self/cgroup': '0::/\n', [`${cgroup}/cpu.max`]: '150000 100000\n' },
    1.5,
  ],
  [
    'the minimum over all enclosing cgroups',
    {
      'proc/self/cgroup': '0::/jobs/a\n',
      [`${cgroup}/jobs/cpu.max`]: '200000 100000\n',
      [`${cgroup}/jobs/a/cpu.max`]: 'max 100000\n',
    },
    2,
  ],
  [
    'read from cgroup v1, even if the cgroup has another path outside',
    {
      'proc/self/cgroup': '4:memory:/docker/a\n3:cpu,cpuacct:/docker/a\n0::/\n',
      [`${cgroup}/cpu,cpuacct/cpu.cfs_quota_us`]: '50000\n',
      [`${cgroup}/cpu,cpuacct/cpu.cfs_period_us`]: '100000\n',
    },
    0.5,
  ],
  [
    'undefined if cgroup v1 has no limit',
    {
      'proc/self/cgroup': '1:cpu:/\n',
      [`${cgroup}/cpu/cpu.cfs_quota_us`]: '-1\n',
      [`${cgroup}/cpu/cpu.cfs_period_us`]: '100000\n',
    },
    undefined,
  ],
])('the CPU quota is %s', (_, files, quota) => {
  for (const [name, text] of Object.entries(files)) {
    const file = path.join(root, name);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
  expect(processorQuota(root)).toBe(quota);
});
