import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { afterAll, describe, expect, it } from 'vitest';
import { mainPath } from '../testSupport/commandRun.fixture.js';

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-diagram-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** A preload module that makes `elkjs` impossible to import. */
const withoutElk = (() => {
  const hook = `function resolve(name, context, next) {
    if (name.startsWith('elkjs')) throw new Error('there is none');
    return next(name, context);
  }`;
  const code = `import { registerHooks } from 'node:module'; registerHooks({ resolve: ${hook} });`;
  return `data:text/javascript,${encodeURIComponent(code)}`;
})();

function runWith(flags: readonly string[], args: readonly string[]) {
  const nodeArgs = [...flags, mainPath, 'diagram', ...args];
  return spawnSync(process.execPath, nodeArgs, { cwd: folder, encoding: 'utf8' });
}

const run = (...args: readonly string[]) => runWith([], args);
const runWithoutElk = (...args: readonly string[]) => runWith(['--import', withoutElk], args);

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

  it('keeps what the module prints out of the diagram', () => {
    const { stdout, stderr } = run(writeModule('loud.mjs', 'console.log(42);'), '--format', 'dot');
    expect([stdout.slice(0, 7), stderr]).toEqual(['digraph', '42\n']);
  });

  it.each([
    ['5.20.0', 'isNew'],
    ['4.38.3', 'isOld'],
  ])('draws only the guard that the installed XState %s reads', (version, guard) => {
    const write = (name: string, value: object) =>
      writeFileSync(path.join(folder, version, name), JSON.stringify(value));
    mkdirSync(path.join(folder, version, 'node_modules/xstate'), { recursive: true });
    write('package.json', { dependencies: { xstate: '^4.0.0' } });
    write('node_modules/xstate/package.json', { version });
    write('m.json', {
      initial: 'a',
      states: { a: { on: { p: { guard: 'isNew' }, q: { cond: 'isOld' } } } },
    });
    const { stdout } = run(`${version}/m.json`, '--format', 'mermaid');
    expect(stdout.match(/isNew|isOld/gu)).toEqual([guard]);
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

describe('the options for large charts', () => {
  writeFileSync(
    path.join(folder, 'order.mjs'),
    `import { createMachine } from '${import.meta.resolve('xstate')}';
    const parcel = createMachine({ initial: 'driving', states: { driving: {} } });
    const card = { initial: 'checking', states: { checking: {} } };
    const paying = { initial: 'card', states: { card } };
    const states = { paying, sent: { invoke: { src: parcel } } };
    export default createMachine({ id: 'order', initial: 'paying', states });`,
  );
  writeFileSync(
    path.join(folder, 'large.mjs'),
    `import { createMachine } from '${import.meta.resolve('xstate')}';
    const name = (n) => 's' + (n % 600);
    const many = Array.from({ length: 600 }, (_, n) => [name(n), { on: { go: name(n + 1) } }]);
    const ring = { initial: 's0', states: Object.fromEntries(many) };
    export const large = createMachine({ id: 'large', initial: 'ring', states: { ring } });`,
  );
  const statesIn = (...args: string[]) => {
    const { stdout } = run('order.mjs', '--format', 'mermaid', ...args);
    const names = ['paying', 'card', 'checking', 'sent', 'driving'];
    return names.filter((name) => stdout.includes(`"${name}`));
  };

  it('select the states to draw', () => {
    expect(statesIn()).toEqual(['paying', 'card', 'checking', 'sent']);
    expect(statesIn('--depth', '1')).toEqual(['paying', 'sent']);
    expect(statesIn('--state', 'paying', '--depth', '1')).toEqual(['paying', 'card']);
    expect(statesIn('--state', 'sent', '--children')).toEqual(['sent', 'driving']);
  });

  it('reject bad values with exit code 2', () => {
    writeFileSync(path.join(folder, 'other.json'), '{ "byState": { "open": 1 } }');
    const cases = [
      ['--depth', '0', 'at least 1'],
      ['--state', 'payng', 'payng'],
      ['--instances', 'other.json', 'no state of order is listed'],
    ] as const;
    for (const [option, value, message] of cases) {
      const { status, stderr } = run('order.mjs', '--format', 'dot', option, value);
      expect({ status, stderr }).toEqual({ status: 2, stderr: expect.stringContaining(message) });
    }
  });

  it('are suggested when a chart is too large for Mermaid', () => {
    const { status, stdout, stderr } = run('large.mjs#large', '--format', 'mermaid');
    expect([status, stdout.split('\n', 1)[0]]).toEqual([0, 'stateDiagram-v2']);
    expect(stderr).toMatch(/too large for Mermaid.*--depth or --state.*--format html\n$/u);
    expect(run('large.mjs#large', '--format', 'mermaid', '--depth', '1').stderr).toBe('');
  });

  it('write one offline page with the counts of instances', () => {
    writeFileSync(path.join(folder, 'counts.json'), '{ "byState": { "paying.card": 731 } }');
    const args = ['diagram', 'order.mjs', '--format', 'html', '--instances', 'counts.json'];
    const page = execFileSync(process.execPath, [mainPath, ...args], { cwd: folder }).toString();
    expect(page).toMatch(/^<!doctype html>/iu);
    expect(page).toMatch(/>[^<]*\b731\b[^<]*<\/text>/u);
    expect(page).not.toMatch(/\b(?:src|href)="(?!#|data:)/u);
  });
});

describe('raftchart diagram without elkjs', () => {
  it('draws the built-in machines', () => {
    const { status, stdout } = runWithoutElk(
      'leader',
      '--active',
      'leader.serving',
      '--theme',
      'dark',
    );
    expect(status).toBe(0);
    expect(stdout).toContain('<svg');
  });

  it('says in one line what to install for other machines, and still writes text formats', () => {
    const { status, stdout, stderr } = runWithoutElk(writeModule('m.mjs'));
    expect([status, stdout]).toEqual([1, '']);
    expect(stderr).toMatch(/^raftchart: [^\n]*elkjs is not installed; run `npm install elkjs`\n$/u);
    expect(runWithoutElk('m.mjs', '--format', 'mermaid').stdout).toContain('m_a --> m_b : go');
    expect(runWithoutElk('m.mjs', '--format', 'dot').stdout).toContain('digraph "m"');
  });

  it('rejects an unknown machine in one line, with exit code 2', () => {
    const { status, stdout, stderr } = runWithoutElk('ledaer');
    expect([status, stdout]).toEqual([2, '']);
    expect(stderr.trim().split('\n')).toHaveLength(1);
  });
});
