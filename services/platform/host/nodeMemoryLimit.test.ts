import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, totalmem } from 'node:os';
import path from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { memoryBytes } from '../operations/memory/nodeMemory.js';
import { dataBytesMax } from './nodeMemoryLimit.js';

const root = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
afterEach(() => rmSync(root, { recursive: true, force: true }));

const mebibyte = 1024 * 1024;
const cgroup = 'sys/fs/cgroup';

it.each<[string, Readonly<Record<string, string>>, number]>([
  ["the machine's without cgroups", {}, totalmem()],
  [
    "the container's with cgroup v2",
    { 'proc/self/cgroup': '0::/\n', [`${cgroup}/memory.max`]: '1048576\n' },
    mebibyte,
  ],
  [
    "the parent cgroup's if its own has no limit",
    {
      'proc/self/cgroup': '0::/pod/a\n',
      [`${cgroup}/pod/memory.max`]: '2097152\n',
      [`${cgroup}/pod/a/memory.max`]: 'max\n',
    },
    2 * mebibyte,
  ],
  [
    "the container's with cgroup v1",
    {
      'proc/self/cgroup': '4:memory:/docker/a\n3:cpu,cpuacct:/docker/a\n0::/\n',
      [`${cgroup}/memory/memory.limit_in_bytes`]: '1048576\n',
    },
    mebibyte,
  ],
  [
    "the machine's if cgroup v1 has no limit",
    {
      'proc/self/cgroup': '4:memory:/\n',
      [`${cgroup}/memory/memory.limit_in_bytes`]: '9223372036854771712\n',
    },
    totalmem(),
  ],
])('finds the available memory: %s', (_, files, bytes) => {
  for (const [name, text] of Object.entries(files)) {
    const file = path.join(root, name);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
  expect(memoryBytes(root)).toBe(bytes);
});

it('leaves headroom, and divides the memory among the servers', () => {
  expect(dataBytesMax(1, 1024 * mebibyte)).toBe(256 * mebibyte);
  expect(dataBytesMax(3, 3 * 1024 * mebibyte)).toBe(256 * mebibyte);
  expect(dataBytesMax(1, 256 * mebibyte)).toBe(32 * mebibyte);
});
