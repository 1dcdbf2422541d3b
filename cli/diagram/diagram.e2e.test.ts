import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { afterAll, describe, expect, it } from 'vitest';
import { mainPath } from '../commandRun.fixture.js';

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-diagram-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** A preload module that makes `elkjs` impossible to import. */
const withoutElk = (() => {
  const hook = `export async function resolve(name, context, next) {
    if (name.startsWith('elkjs')) throw new Error('there is none');
    return next(name, context);
  }`;
  const url = (code: string) => `data:text/javascript,${encodeURIComponent(code)}`;
  return url(`import { register } from 'node:module'; register(${JSON.stringify(url(hook))});`);
})();

function run(...args: readonly string[]) {
  const nodeArgs = ['--import', withoutElk, mainPath, 'diagram', ...args];
  return spawnSync(process.execPath, nodeArgs, { cwd: folder, encoding: 'utf8' });
}

/** Writes a module that exports a machine, followed by `extraCode`. */
function writeModule(name: string, extraCode = ''): string {
  const machine = `import { createMachine } from '${import.meta.resolve('xstate')}';
    const states = { a: { on: { go: 'b' } }, b: {} };
    export default createMachine({ id: 'm', initial: 'a', states });
    ${extraCode}`;
  writeFileSync(path.join(folder, name), machine);
  return name;
}

describe('raftchart diagram', () => {
  it('exits even if the loaded module keeps the event loop alive', () => {
    const { status, stdout } = run(
      writeModule('alive.mjs', 'setInterval(() => {}, 100);'),
      '--format',
      'dot',
    );
    expect(status).toBe(0);
    expect(stdout).toContain('digraph "m"');
    expect(run('alive.mjs#none').status).toBe(2);
  });

  it('reads a UTF-16 module, and reports the line of a syntax error', () => {
    const text = readFileSync(path.join(folder, writeModule('plain.mjs')), 'utf8');
    writeFileSync(path.join(folder, 'MACHINE.MJS'), `\ufeff${text}`, 'utf16le');
    expect(run('MACHINE.MJS', '--format', 'dot').stdout).toContain('digraph "m"');
    writeFileSync(path.join(folder, 'broken.mjs'), '\nexport const = 1');
    const { status, stderr } = run('broken.mjs');
    expect(status).toBe(2);
    expect(stderr).toMatch(/broken\.mjs:2\)$/mu);
  });
});

describe('raftchart diagram without elkjs', () => {
  it('draws the built-in machines', () => {
    const { status, stdout } = run('leader', '--active', 'leader.serving', '--theme', 'dark');
    expect(status).toBe(0);
    expect(stdout).toContain('<svg');
  });

  it('says in one line what to install for other machines, and still writes text formats', () => {
    const { status, stdout, stderr } = run(writeModule('m.mjs'));
    expect([status, stdout]).toEqual([1, '']);
    expect(stderr).toMatch(/^raftchart: [^\n]*elkjs is not installed; run `npm install elkjs`\n$/u);
    expect(run('m.mjs', '--format', 'mermaid').stdout).toContain('m_a --> m_b : go');
  });

  it('rejects an unknown machine in one line, with exit code 2', () => {
    const { status, stdout, stderr } = run('ledaer');
    expect([status, stdout]).toEqual([2, '']);
    expect(stderr.trim().split('\n')).toHaveLength(1);
  });
});
