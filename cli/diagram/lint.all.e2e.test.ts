import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { afterAll, describe, expect, it } from 'vitest';
import { mainPath } from '../testSupport/commandRun.fixture.js';
import { outputOf } from '../testSupport/processes.fixture.js';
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
    setup({}).createMachine({ tsTypes: {}, // raftchart-ignore dead-end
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
      'door.json:3 (unreachable-state)',
      'order.ts:9 (unreachable-state)',
      'paying.ts:5 (shadowed-transition)',
      'paying.ts:2 (unhandled-error)',
      'paying.ts:2 (undefined-name)',
      'paying.ts:5 (undefined-name)',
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
    expect(stdout).toMatch(/^Old.vue:3: warning: .*remove it \(unused-key\)\n$/u);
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

describe('a hang between two files', () => {
  const sources = {
    'upload.js': `import { createMachine, sendParent } from 'xstate';
      export const upload = createMachine({ initial: 'trying', states: {
        trying: { on: { ok: 'sent', fail: 'broken' } },
        sent: { type: 'final' },
        // raftchart-ignore dead-end: the parent stops this machine
        broken: { entry: sendParent({ type: 'FAILED' }) },
      } });`,
    'form.js': `import { setup } from 'xstate';
      import { upload } from './upload.js';
      setup({ actors: { upload } }).createMachine({ initial: 'sending', states: {
        sending: { invoke: { src: 'upload', onDone: 'end' }, on: { FAILURE: 'end' } },
        end: { type: 'final' },
      } });`,
    'Job.js': `import { createMachine } from 'xstate';
      import { upload } from './upload.js';
      export class Job { machine = createMachine(upload.config); }
      export default class Poller {
        constructor() {
          this.machine = createMachine(upload.config);
          console.log('A constructor has run.');
        }
      }
      (async () => { for (;;) await fetch('/jobs'); })();`,
    'Api.js': `console.log('A module without machines has run.');
      export class Api {}`,
    'Page.js': `import { setup } from 'xstate';
      import { Api } from './Api.js';
      import Polling, { Job } from './Job.js';
      export class Page {
        #job = new Job();
        poller = new Polling();
        api = new Api();
        machine = setup({ actors: { job: this.#job.machine, load: this.api.load } }).createMachine({
          invoke: [{ src: 'job' }, { id: 'inline', src: this.poller.machine }, { src: 'load' }],
        });
      }`,
    'old.js': `import { Machine } from 'xstate';
      import { upload } from './upload.js';
      export const old = Machine({ initial: 'sending', states: {
        // raftchart-ignore ignored-child-event
        sending: { invoke: { src: 'send', onDone: 'forwarding' } },
        forwarding: { invoke: { src: 'upload', autoForward: true }, on: { next: 'listening' } },
        listening: { invoke: { src: () => (send) => send('TICK') }, on: { TOCK: 'end' } },
        end: { type: 'final' },
      } }, { services: { upload, send: upload } });`,
  };
  for (const [name, text] of Object.entries(sources)) writeFileSync(path.join(folder, name), text);

  it('only warns of an event that the parent ignores, unless it is strict', () => {
    const { status, stdout } = lint('form.js');
    expect([status, stdout]).toEqual([
      0,
      'form.js:4: warning: sending: upload sends FAILED in broken, ' +
        'but the state cannot receive it; it waits for FAILURE, ' +
        'so rename one of the two or add a transition (ignored-child-event)\n',
    ]);
    expect(lint('form.js', '--strict').status).toBe(1);
    const accepting = ['--ignore', 'ignored-child-event:sending'];
    expect(lint('form.js', '--strict', ...accepting).status).toBe(0);
  });

  it('is found in the fields of classes, although a child polls and no constructor runs', () => {
    const { stdout, stderr } = lint('Page.js');
    expect(stdout.match(/\w+ sends \w+/gu)).toEqual(['job sends FAILED', 'inline sends FAILED']);
    expect(stderr).not.toContain('has run');
  });

  it('is found in the services of XState 4', () => {
    expect(JSON.parse(lint('old.js', '--json').stdout)).toMatchObject({
      findings: [{ line: 5, state: 'sending', rule: 'stuck-child' }],
      warnings: [{ line: 7, state: 'listening', rule: 'ignored-child-event' }],
      accepted: [{ line: 5, state: 'sending', rule: 'ignored-child-event' }],
    });
  });
});

describe('a module that replicates imported machines', () => {
  mkdirSync(path.join(folder, 'app/node_modules'), { recursive: true });
  for (const [name, target] of Object.entries({ raftchart: '.', xstate: 'node_modules/xstate' }))
    symlinkSync(path.resolve(target), path.join(folder, 'app/node_modules', name));
  const moduleOf = (machines: string) => `import { replicate } from 'raftchart';
    import { lock } from 'raftchart/recipes';
    import { createMachine } from 'xstate';
    import { job } from './job.mjs';
    import { lost } from './lost.mjs';
    export const machines = replicate({ ${machines} });`;
  const sources = {
    'job.mjs': `import { createMachine, fromPromise } from 'xstate';
      export const job = createMachine({ initial: 'saving', states: {
        saving: { invoke: { src: fromPromise(async () => {}), onDone: 'end', onError: {} } },
        end: { type: 'final' },
      } });`,
    'one.mjs': moduleOf('job'),
    'mixed.mjs': moduleOf('job, lock, own: createMachine({ on: { ping: {} } })'),
    'broken.mjs': moduleOf('job, lost'),
  };
  for (const [name, text] of Object.entries(sources))
    writeFileSync(path.join(folder, 'app', name), text);

  it.each([
    ['app/one.mjs', 1, 'machines: 1, findings: 1'],
    ['app/one.mjs --allow-side-effects', 1, 'machines: 1, findings: 1'],
    ['app/mixed.mjs --strict', 1, 'machines: 3, findings: 1'],
    ['app/broken.mjs', 2, 'broken.mjs#lost cannot be checked'],
  ])('is checked by lint %s', (args, code, message) => {
    const { status, stdout, stderr } = lint(...args.split(' '));
    expect([status, stderr]).toEqual([code, expect.stringContaining(message)]);
    expect(stdout).toMatch(/^app.job.mjs:3: saving: .*\(stuck-state\)\n$/u);
  });

  it.each(['app/one.mjs', 'app/mixed.mjs#job'])('is drawn by diagram %s', (source) => {
    const args = [mainPath, 'diagram', source, '--format', 'mermaid'];
    expect(String(spawnSync(process.execPath, args, { cwd: folder }).stdout)).toContain('saving');
  });
});

it('finds a machine that a module creates after a blocked call', async () => {
  const project = projectWith({
    'app.mjs': `import { createMachine } from 'xstate';
      const build = (target) => createMachine({ id: 'job', initial: 'idle', states: {
        idle: { on: { go: target } }, done: { type: 'final' },
      } });
      fetch('/settings').then(() => build('done'));`,
  });
  expect(await outputOf(project.run('lint', 'app.mjs#job'))).toContain('machines: 1');
});
