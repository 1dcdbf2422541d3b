/**
 * Runs the three files of docs/2-guides/actors/web.md as a reader would: three servers and a
 * client.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../../cli/freePorts.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const page = readFileSync(path.join(root, 'docs/2-guides/actors/web.md'), 'utf8');
const blocks = page.matchAll(/```js\n\/\/ (\S+)\n([^]*?)\n```/gu);
const files = new Map([...blocks].map(([, name, text]) => [name!, text!]));

describe('the server of the manual', () => {
  it('has at most 15 lines', () => {
    expect(files.get('pollServer.js')!.split('\n').length).toBeLessThanOrEqual(15);
  });

  it('keeps its state when all three are killed and two restart', async () => {
    // The folder is inside the project, so that the programs can import `raftchart` by name.
    const cwd = mkdtempSync(path.join(root, '.documents-'));
    const documented = ['8001', '8002', '8003', '7401', '7402', '7403'];
    const ports = await freePorts(documented.length);
    for (const [name, text] of files) {
      const withFreePort = (port: string) => `${ports[documented.indexOf(port)]}`;
      writeFileSync(path.join(cwd, name), text.replaceAll(/(?:800|740)\d/gu, withFreePort));
    }
    let servers: readonly ChildProcess[] = [];
    const start = (indexes: readonly number[], option: string) => {
      const argsOf = (index: number) => [
        'pollServer.js',
        `s${index + 1}`,
        `${ports[index]}`,
        option,
      ];
      servers = indexes.map((index) => spawn(process.execPath, argsOf(index), { cwd }));
    };
    const killAll = () =>
      Promise.all(servers.flatMap((child) => (child.kill('SIGKILL') ? [once(child, 'exit')] : [])));
    onTestFinished(async () => {
      await killAll();
      rmSync(cwd, { recursive: true, force: true });
    });
    const vote = async () =>
      (await promisify(execFile)(process.execPath, ['pollClient.js'], { cwd })).stdout;

    start([0, 1, 2], '--create');
    expect(await vote()).toBe('{ votes: 1 }\n');
    await killAll();
    start([1, 2], '');
    // Each run prints the votes that it finds, and then its own vote is applied.
    expect([await vote(), await vote()]).toEqual(['{ votes: 1 }\n', '{ votes: 2 }\n']);
  });
});
