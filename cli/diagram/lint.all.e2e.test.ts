import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { afterAll, describe, expect, it } from 'vitest';
import { mainPath } from '../testSupport/commandRun.fixture.js';
import { projectWith } from '../testSupport/project.fixture.js';

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-lint-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const files = {
  'paying.ts': `export const paying = {
    invoke: { src: 'charge', onDone: 'paid' },
    on: { cancel: [
      { target: 'paid' },
      { target: 'paid', guard: 'isLate' },
    ] },
  };`,
  'order.ts': `import { createMachine } from 'xstate';
    import { paying } from './paying';
    console.log('loading');
    const order = () => createMachine({ initial: 'paying', states: {
      paying,
      // raftchart-ignore dead-end: the page stays open
      paid: {},
      old: {}, // raftchart-ignore unreachable-state
      ['lo' + 'st']: {},
    } });`,
  'door.json': '{ "initial": "a",\n"states": { "a": { "type": "final" },\n"b": {} } }',
  'Old.vue': `<template></template>
    <script>import { setup } from 'xstate';
    setup({}).createMachine({ onEntry: 'a', // raftchart-ignore dead-end
      onExit: 'b', // raftchart-ignore xstate4-leftover, unknown-key
    });</script>`,
  'page.html': "<script>createMachine({ initial: 'a', states: { a: {} } })</script>",
  'logs.mjs': `import { createActor, createMachine } from 'xstate';
    const { value } = createActor(createMachine({})).start().getSnapshot();
    console.log('known');
    console.log('shown ' + value);
    console.error('shown', { value });
    process.stdout.write(JSON.stringify({ shown: value }));`,
  'loop.mjs': `import { createMachine, initialTransition } from 'xstate';
    const states = { a: { always: 'b' }, b: { always: 'a' } };
    const machine = createMachine({ initial: 'a', states });
    initialTransition(machine);`,
  'unknown.js': 'createMachine({ states: window.states });',
};
for (const [name, text] of Object.entries(files)) writeFileSync(path.join(folder, name), text);

const lint = (...args: readonly string[]) =>
  spawnSync(process.execPath, [mainPath, 'lint', ...args], { cwd: folder, encoding: 'utf8' });

describe('raftchart lint', () => {
  it('names the file and line of each finding that no comment accepts', () => {
    const { status, stdout, stderr } = lint('*.{ts,json}');
    expect(stdout.replaceAll(/: .*\(/gu, ' (').split('\n')).toEqual([
      'paying.ts:2 (undefined-name)',
      'paying.ts:5 (undefined-name)',
      'door.json:3 (unreachable-state)',
      'paying.ts:5 (shadowed-transition)',
      'paying.ts:2 (unhandled-error)',
      'order.ts:9 (unreachable-state)',
      '',
    ]);
    expect([status, stderr]).toEqual([1, expect.stringContaining('findings: 4, accepted: 2')]);
  });

  it('passes on what a file prints, except for placeholders', () => {
    const { stdout, stderr } = lint('logs.mjs');
    expect(stderr).toContain('known');
    expect(stdout + stderr).not.toContain('shown');
  });

  it('reports a loop that the file runs while it loads', () => {
    expect(lint('loop.mjs').stdout).toContain('a → b → a never ends');
  });

  it('prints JSON, and exits with 0 if --ignore accepts every finding', () => {
    const { status, stdout } = lint('door.json', '--json', '--ignore', 'unreachable-state:b');
    const accepted = [{ file: 'door.json', line: 3, state: 'b', rule: 'unreachable-state' }];
    expect([status, JSON.parse(stdout)]).toMatchObject([
      0,
      { machines: 1, findings: [], accepted },
    ]);
  });

  it('passes with warnings and skipped files, unless it is strict', () => {
    const { status, stdout, stderr } = lint('Old.vue', 'page.html');
    expect(stdout).toMatch(/^Old.vue:3: warning: .*use entry \(xstate4-leftover\)\n$/u);
    expect([status, stderr]).toEqual([0, expect.stringContaining('page.html: skipped')]);
    expect(lint('Old.vue', '--strict').status).toBe(1);
  });

  it.each([
    ['door.json page.html --strict', 'page.html: skipped'],
    ['door.json unknown.js', 'cannot be checked'],
    ['pay*.ts', 'no file calls createMachine'],
    ['door.json --ignore deadend', 'The rules are'],
  ])('exits with 2 for %s', (args, message) => {
    const { status, stderr } = lint(...args.split(' '));
    expect([status, stderr]).toEqual([2, expect.stringContaining(message)]);
  });
});

it('an advisory rule warns, and does not fail even a strict run', async () => {
  const source = `import { instance, sendToInstance } from 'raftchart';
    import { createMachine } from 'xstate';
    export const order = createMachine({
      entry: sendToInstance('stock', 'lamp', { type: 'take' }),
      on: { '@undelivered': '.soldOut' },
      initial: 'paying',
      states: {
        paying: { invoke: { src: instance('payment'), onError: 'cancelled' } },
        cancelled: {},
        soldOut: { type: 'final' },
      },
    });`;
  const run = projectWith({ 'order.js': source }).run('lint', 'order.js', '--strict');
  expect(await run.ended, run.stderr).toBe(0);
  expect(run.output()).toMatch(/order.js:5: warning: .*\(mixed-undelivered\)/u);
});
