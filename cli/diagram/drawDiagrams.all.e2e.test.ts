/** Tests `raftchart diagram` on the files of an application, in which nothing is installed. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../testSupport/eventually.js';
import type { CliError } from '../cliError.js';
import type { DiagramOptions } from './diagram.js';
import { diagramSource } from './diagramSource.js';
import { drawWith } from './drawDiagrams.js';
import { ChartLoader } from './loading/chartLoader.js';

const loader = new ChartLoader();
afterAll(() => loader.close());

const root = mkdtempSync(path.join(tmpdir(), 'raftchart-application-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

let folder: string;
let notes: string[];
beforeEach(() => {
  folder = mkdtempSync(path.join(root, 'app-'));
  notes = [];
});

const at = (name: string) => path.join(folder, name);
const note = (text: string) => void notes.push(text.replaceAll(folder + path.sep, ''));
const textOf = (name: string) => readFileSync(at(name), 'utf8');

function write(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(at(name)), { recursive: true });
    writeFileSync(at(name), text);
  }
}

const imports = "import { and, createActor, createMachine, setup } from 'xstate';\n";
const doorConfig = "{ initial: 'shut', states: { shut: { on: { pull: 'open' } }, open: {} } }";
const door = `${imports}export const door = createMachine(${doorConfig});`;

async function chartAt(source: string) {
  const loading = { loader, triesNode: false, note };
  return (await diagramSource(at(source), {}, loading)).chart;
}

/** Returns the transitions of a machine's top-level states as text. */
async function arrowsOf(source: string): Promise<string[]> {
  return (await chartAt(source)).states.flatMap(({ name, transitions }) =>
    transitions.map(({ event, guard, rules, targets }) =>
      [name, event, guard && `[${guard}]`, ...rules, ...targets.map((id) => id.split('.').at(-1))]
        .filter(Boolean)
        .join(' '),
    ),
  );
}

/** Runs the command, and returns its exit code. The error's message is the last note. */
async function run(args: readonly string[], options: Partial<DiagramOptions>): Promise<number> {
  try {
    await drawWith({ loader, note }, args, { theme: 'auto', ...options });
    return 0;
  } catch (error) {
    note((error as CliError).message);
    return (error as CliError).exitCode;
  }
}

describe('a module of an application', () => {
  it('may use enums, TSX, aliases, CommonJS, JSON and imports without extension', async () => {
    write({
      'tsconfig.json': '{ "references": [{ "path": "./tsconfig.app.json" }], } // Vite',
      'tsconfig.app.json': '{ "extends": ["@missing/config", "./config/base"] }',
      'config/base.json': '{ "compilerOptions": { "paths": { "@/*": ["../src/*"] } } }',
      'src/names/index.ts': "export * from './door'; export { default as events } from './e.json';",
      'src/names/door.ts': "export const enum Door { Shut = 'shut', Open = 'open' }",
      'src/names/e.json': '{ "pull": "PULL" }',
      'src/old.cjs': "module.exports = { push: 'PUSH' };",
      'src/door.tsx': `${imports}import { Door, events, type Other } from '@/names';
        import old from './old.cjs';
        export const View = (props: Other) => <p>{props.text}</p>;
        export default setup({ types: {} as { context: {} } }).createMachine({
          initial: Door.Shut,
          states: {
            [Door.Shut]: { on: { [events.pull]: Door.Open } },
            [Door.Open]: { on: { [old.push]: Door.Shut } },
          },
        });`,
    });
    expect(await arrowsOf('src/door.tsx')).toEqual(['shut PULL open', 'open PUSH shut']);
  });

  it('gets placeholders for what is missing, and they are listed', async () => {
    write({
      'door.css': 'p {}',
      'door.ts': `${imports}import './door.css';
        import { memo } from 'react';
        import { Base, isLocked, log, WAIT } from 'not-installed';
        class Client extends Base {}
        const saved = JSON.parse(localStorage.getItem('door'));
        if (!window.ready) throw new Error('too early');
        document.title = memo(new Client());
        const pull = { guard: and([isLocked, 'isDay']), actions: log, target: 'open' };
        createMachine({ context: saved, initial: 'shut', states: {
          shut: { on: { pull } }, open: { after: { [WAIT * 2]: 'shut' } } } });`,
    });
    expect(await arrowsOf('door.ts')).toEqual([
      'shut pull [isLocked and isDay] log open',
      'open after WAIT * 2 shut',
    ]);
    expect(notes[0]).toBe(
      'door.ts: placeholders replace ' +
        'not-installed, localStorage, window, document, react, ./door.css',
    );
    expect(notes[1]).toMatch(/a statement was skipped: .*door\.ts:6\)$/u);
  });

  it.each([
    ['a state', '', '{ a: {}, [lost.name]: {} }'],
    ['a state', '', '{ a: {}, ...lost }'],
    ['a state', '', 'Object.fromEntries(lost.map((name) => [name, {}]))'],
    ['a state', 'const all = { a: {} }; lost.forEach((name) => { all[name] = {}; });', 'all'],
    ['the definition', '', '{ a: lost() }'],
    ['the definition', '', '{ a: { ...(lost && { type: "final" }) } }'],
    ['an event', '', '{ a: { on: { [`x${lost}`.toUpperCase()]: "a" } } }'],
    ['an event', '', '{ a: { on: { ...lost } } }'],
    ['a target', '', '{ a: { on: { go: [{ target: lost.b }] } } }'],
    ['a target', 'const isNew = lost.flag === 1;', '{ a: { always: !isNew ? "a" : "b" }, b: {} }'],
    ['a target', '', '{ a: { invoke: { src: "x", onDone: lost } } }'],
    ['an invocation', '', '{ a: { invoke: lost } }'],
    ['its states', 'const states = { a: {} }; if (lost.flag) states.b = {};', 'states'],
  ])('is rejected if %s depends on a placeholder: %s %s', async (what, before, states) => {
    const machine = `createMachine({ initial: 'a', states: ${states} })`;
    write({ 'm.ts': `${imports}import { lost } from 'gone';\n${before}\nconst m = ${machine}` });
    await expect(chartAt('m.ts')).rejects.toThrow(
      new RegExp(`m.ts#m cannot be drawn: ${what} .*depend.* and gone is not installed$`, 'u'),
    );
  });

  it('is rejected if a name comes from a missing export, or from a failed statement', async () => {
    write({
      'names.ts': 'export const broken = JSON.parse("{");',
      'm.ts': `${imports}import { absent, broken } from './names';
        const a = createMachine({ initial: 'a', states: { a: {}, [absent]: {} } });
        const b = createMachine({ initial: 'a', states: { a: {}, [broken]: {} } });`,
    });
    await expect(chartAt('m.ts#a')).rejects.toThrow('./names does not export it');
    await expect(chartAt('m.ts#b')).rejects.toThrow(/depends on broken, and .*names.ts:1 failed/u);
  });

  it('loads no import that only actions use, starts no actor, and cannot exit', async () => {
    const touch = `writeFileSync(${JSON.stringify(at('touched'))}, '')`;
    write({
      'api.ts': `import { writeFileSync } from 'node:fs'; ${touch}; export const save = () => {};`,
      'm.ts': `${imports}import { save } from './api';
        const m = createMachine({ entry: () => save(), ...${doorConfig} });
        createActor(m).start();
        process.exit(3);`,
    });
    expect(await arrowsOf('m.ts')).toEqual(['shut pull open']);
    expect(existsSync(at('touched'))).toBe(false);
  });

  it('reports the line of a syntax error', async () => {
    write({ 'm.ts': '\nconst a: = 1;' });
    await expect(chartAt('m.ts')).rejects.toThrow(/it cannot be loaded: .*m\.ts:2\)$/u);
  });
});

describe('a machine in a function', () => {
  beforeEach(() =>
    write({
      'm.tsx': `${imports}import { useMemo } from 'react';
        export function createSteps({ api, count = 2 }: Options, last = 'end', first?: string) {
          api.connect().missing();
          const states: Record<string, object> = { end: {} };
          for (let i = 0; i < count; i++) states['s' + i] = { on: { next: last } };
          process.exit(1);
          return createMachine({ initial: first ?? 's0', entry: api.log, states });
        }
        const View = () => <p>{useMemo(() => createMachine(${doorConfig}), [])}</p>;
        class Shop { #id = 'x'; async open() {
          return createMachine({ id: this.#id, ...${doorConfig} }); } }
        const named = (first: string) =>
          createMachine({ initial: first, states: { [first]: {} } });
        const loop = (event) =>
          createMachine({ initial: 'a', states: { a: { on: { [event]: 'a' } } } });
        export const ping = loop('ping'), pong = loop('pong');`,
    }),
  );

  it('is built by the statements that it needs, with default parameters', async () => {
    expect(await arrowsOf('m.tsx#createSteps')).toEqual(['s0 next end', 's1 next end']);
    expect(await arrowsOf('m.tsx#View')).toEqual(['shut pull open']);
    expect(await arrowsOf('m.tsx#Shop')).toEqual(['shut pull open']);
  });

  it('is drawn for each call that the module makes', async () => {
    expect(await arrowsOf('m.tsx#pong')).toEqual(['a pong a']);
    await expect(chartAt('m.tsx')).rejects.toThrow(/several machines.*#createSteps.*#ping/u);
  });

  it('is rejected if its states depend on a parameter', async () => {
    await expect(chartAt('m.tsx#named')).rejects.toThrow('depends on first, and it is a parameter');
  });
});

describe('other definitions', () => {
  it('the scripts of Vue and Svelte components are read', async () => {
    const config = doorConfig.replace('pull', '[event]');
    write({
      'A.vue': `<template><p>It's {{ a < b }}</p></template><!-- <script>old(</script> -->
        <script lang="ts">export const event = <string>'pull'</script>
        <script setup lang="ts" generic="T extends Array<string>">${imports}
        const props = defineProps<{ a: T }>(); useMachine(createMachine(${config}))</script>`,
      'B.svelte': `<svelte:head><script>not { code</script></svelte:head>
        <script>${imports}import { event } from './A.vue'; export let user;
        $: name = user.name; $: door = createMachine(${config});</script>{#if name}<p/>{/if}`,
      'C.vue': '<template>\r\n</template>\r\n<script>\r\nconst = 1</script>',
    });
    for (const file of ['A.vue', 'B.svelte'])
      expect(await arrowsOf(file)).toEqual(['shut pull open']);
    await expect(chartAt('C.vue')).rejects.toThrow(/C\.vue:4\)$/u);
  });

  it('JSON and an exported configuration are drawn', async () => {
    const json = { initial: 'a', states: { a: { on: { go: { target: 'a', cond: 'ok' } } } } };
    write({ 'm.json': JSON.stringify(json), 'm.ts': `export const config = ${doorConfig};` });
    expect(await arrowsOf('m.json')).toEqual(['a go [ok] a']);
    expect(await arrowsOf('m.ts')).toEqual(['shut pull open']);
  });

  it('XState 4 keeps its meaning', async () => {
    write({
      'package.json': '{ "dependencies": { "xstate": "^4.38.0" } }',
      'm.js': `const { createMachine, send } = require('xstate');
        module.exports = createMachine({ id: 'm', initial: 'a', on: { reset: 'a' }, states: {
          a: { on: { again: 'a', '': { target: 'b', cond: 'isFull', in: '#m.a' } } },
          b: { after: [{ delay: 5, target: 'a', actions: send('tick') }] },
        } }).withConfig({});`,
    });
    expect(await arrowsOf('m.js')).toEqual([
      'a always [isFull and in #m.a] b',
      'a again a',
      'b after 5 ms raise tick a',
    ]);
    const { transitions, states } = await chartAt('m.js');
    expect(transitions[0]!.targets).toEqual(['m.a']);
    expect(states[0]!.transitions[1]!.isInternal).toBe(false);
  });
});

describe('a chart is true or refused', () => {
  const withState = (state: string, before = '') =>
    `${imports}${before}\nexport default createMachine({ initial: 'a', states: { a: ${state} } });`;

  it('for a parent without an initial state, by the installed XState 4', async () => {
    write({
      'package.json': '{ "dependencies": { "xstate": "catalog:" } }',
      'node_modules/xstate/package.json': '{ "version": "4.38.3" }',
      'm.mjs': withState("{ states: { x: {} }, on: { go: { cond: { type: 'has', n: 2 } } } }"),
    });
    expect((await chartAt('m.mjs')).states[0]!.initial).toBeUndefined();
    expect(await run([at('m.mjs')], { out: at('m.mmd') })).toBe(0);
    expect(textOf('m.mmd')).toMatch(/go \[has.*2/u);
  });

  it('for XState 6, by its version or by its transitions', async () => {
    write({
      'new/package.json': '{ "dependencies": { "xstate": "6.0.0-alpha.52" } }',
      'new/m.ts': door,
      'm.ts': withState("{ on: { go: () => ({ target: 'a' }) } }"),
    });
    for (const file of ['new/m.ts', 'm.ts'])
      await expect(chartAt(file)).rejects.toThrow('XState 6');
  });

  it('for delays that cannot be computed, and for a guard from a factory', async () => {
    const after = "{ [Number(window.a)]: 'a', [2 * process.env.NO_DELAY]: { guard: over(1) } }";
    const over = 'const over = (n) => ({ context }) => context.x > n && !context.y;';
    write({ 'm.ts': withState(`{ after: ${after} }`, over) });
    expect(await arrowsOf('m.ts')).toEqual([
      'a after Number(window.a) a',
      'a after 2 * process.env.NO_DELAY [x > n && !y]',
    ]);
  });

  it('in a diff of code that the label hides, which may also have moved', async () => {
    const version = (limit: number) =>
      withState(
        '{ always: { guard: isBig } }',
        `function isBig(a) { if (a > ${limit}) return a; }`,
      );
    write({ 'old.ts': version(100), 'moved.ts': `\n${version(100)}`, 'new.ts': version(900) });
    for (const file of ['moved.ts', 'new.ts'])
      await run(['diff', at('old.ts'), at(file)], { out: at('diff.mmd') });
    expect(notes).toEqual([
      'the two charts do not differ',
      expect.stringMatching(/guard code was .*a > 100.*, is .*a > 900/u),
    ]);
  });
});

describe('a pattern', () => {
  const draw = (options: Partial<DiagramOptions> = {}) =>
    run([at('src/**/*.ts')], { format: 'mermaid', out: at('charts'), ...options });
  const charts = () => readdirSync(at('charts'), { recursive: true }).map(String).sort();

  beforeEach(() =>
    write({
      'src/door.ts': door,
      'src/main.ts': 'this file is never parsed',
      'src/shop/door.ts': `${door} const back = createMachine(${doorConfig});`,
    }),
  );

  it('draws each machine into the folder, under the path of its file', async () => {
    write({ 'src/door.test.ts': door });
    expect(await draw()).toBe(0);
    expect(charts()).toEqual(['door.mmd', 'shop', 'shop/door.back.mmd', 'shop/door.door.mmd']);
  });

  it('names each file whose machine it skips, but no part of another machine', async () => {
    write({
      'src/a.astro': `---\n${door}\n---`,
      'src/alias.ts': `${imports}const make = createMachine; make(${doorConfig});`,
      'src/broken.json': '{ "initial": "a", "states": { "a": {}, } }',
      'src/door.test.ts': door,
      'src/old.ts': `// createMachine(${doorConfig})`,
      'src/part.ts': `export default ${doorConfig}`,
      'src/whole.ts': `${imports}import part from './part'; createMachine(part);`,
    });
    expect(await run([at('src/*')], { format: 'mermaid', out: at('charts') })).toBe(0);
    const skipped = notes.filter((text) => text.includes('skipped')).join(' ');
    expect(skipped.match(/(?<=src\/)[\w.]+/gu)).toEqual([
      'a.astro',
      'alias.ts',
      'broken.json',
      'door.test.ts',
    ]);
  });

  it('draws the others if one file ends the loading process', async () => {
    write({ 'src/crash.ts': `${door} process.reallyExit(7);` });
    expect([await draw(), charts().length]).toEqual([2, 4]);
    expect(notes.at(-1)).toMatch(/crash.ts: .* process ended \(exit code 7\)/u);
  });

  it('draws the others if one machine is rejected, and then fails', async () => {
    write({ 'src/bad.ts': `${imports}const bad = createMachine({ states: window.states });` });
    expect(await draw()).toBe(2);
    expect(notes.at(-1)).toContain('src/bad.ts#bad cannot be drawn');
    expect(charts()).toHaveLength(4);
  });

  it('draws a factory where it is called, if its states depend on its arguments', async () => {
    write({
      'src/loop.ts': `import { createMachine as create } from 'xstate';
        export const loop = (event) =>
          create({ initial: 'a', states: { a: { on: { [event]: 'a' } } } });`,
      'src/ping.ts': `import { loop } from './loop';
        const ping = loop('PING');
        Promise.reject(new Error('there is no server'));`,
    });
    expect(await draw()).toBe(0);
    expect(textOf('charts/ping.mmd')).toContain('PING');
  });

  it('with --check fails for a diagram whose machine is gone, and keeps the file', async () => {
    await draw();
    write({ 'charts/other.mmd': 'flowchart TD' });
    rmSync(at('src/door.ts'));
    notes = [];
    expect([await draw({ check: true }), await draw()]).toEqual([1, 0]);
    expect(notes[0]).toBe('charts/door.mmd belongs to no machine; delete it');
    expect([notes.length, existsSync(at('charts/door.mmd'))]).toEqual([3, true]);
  });

  it('is not needed for a folder: a name without extension or format is one', async () => {
    expect(await run(['lock'], { out: at('charts') })).toBe(0);
    expect(charts()).toEqual(['lock.svg']);
  });

  it('needs a match, and a folder for several machines', async () => {
    expect(await run([at('lib/*.ts')], {})).toBe(2);
    expect(notes.at(-1)).toContain('no file matches');
    expect(await run([at('src/**/*.ts')], { out: at('one.svg') })).toBe(2);
    expect(notes.at(-1)).toContain('there are 3 machines');
  });

  it('with --check writes nothing, and fails while a file is stale or missing', async () => {
    expect([await draw({ check: true }), existsSync(at('charts'))]).toEqual([1, false]);
    await draw();
    write({ 'charts/door.mmd': textOf('charts/door.mmd').replaceAll('\n', '\r\n') });
    expect(await draw({ check: true })).toBe(0);
    write({ 'src/door.ts': door.replace('pull', 'push') });
    notes = [];
    expect(await draw({ check: true })).toBe(1);
    expect(notes).toEqual(['charts/door.mmd is stale', expect.stringContaining('1 of 3')]);
    expect(textOf('charts/door.mmd')).toContain('pull');
  });

  it('with --watch follows imports and new files, and survives an error', async () => {
    const source = `import { event } from '../event';${door.replace('pull', '[event]')}`;
    write({ 'src/door.ts': source, 'event.ts': 'export const event = (' });
    const controller = new AbortController();
    const options = { theme: 'auto', format: 'mermaid', out: at('charts'), watch: true } as const;
    const watching = drawWith(
      { loader, note, signal: controller.signal },
      [at('src/**/*.ts')],
      options,
    );
    try {
      await eventually(() => expect(notes.join()).toContain('../event cannot be loaded'));
      write({ 'event.ts': "export const event = 'knock';" });
      await eventually(() => expect(textOf('charts/door.mmd')).toContain('knock'));
      write({ 'src/new.ts': door });
      await eventually(() => expect(textOf('charts/new.mmd')).toContain('pull'));
    } finally {
      controller.abort();
      await watching;
    }
  });
});

it('--split writes a file for each large state, which --check compares', async () => {
  const steps = Array.from({ length: 60 }, (_, i) => [`a rather long name of the step ${i}`, {}]);
  const part = { initial: steps[0]![0], states: Object.fromEntries(steps) };
  write({ 'm.json': JSON.stringify({ initial: 'a/b', states: { 'a/b': part } }) });
  const options = { split: true, out: at('charts') };
  expect(await run([at('*.json')], options)).toBe(0);
  expect(readdirSync(at('charts'))).toEqual(expect.arrayContaining(['m.svg', 'm.a_b.svg']));
  rmSync(at('charts/m.a_b.svg'));
  expect(await run([at('*.json')], { ...options, check: true })).toBe(1);
  expect(await run([at('m.json')], { split: true })).toBe(2);
  expect(await run(['diff', at('m.json'), at('m.json')], options)).toBe(0);
  expect(readdirSync(at('charts'))).toContain('diff.a_b.svg');
});

describe('a PNG', () => {
  it('is an image, and is stale only if the chart has changed', async () => {
    const out = at('lock.png');
    expect(await run(['lock'], { out })).toBe(0);
    expect(readFileSync(out).toString('latin1', 0, 16)).toMatch(/^.PNG.*IHDR$/su);
    expect(await run(['lock'], { out, check: true })).toBe(0);
    expect(await run(['counter'], { out, check: true })).toBe(1);
  });
});

describe('a Markdown file', () => {
  const block = (args: string) => `<!-- raftchart diagram ${args} -->\nold\n<!-- /raftchart -->\n`;

  it('gets code or an image in each marked block, and is otherwise unchanged', async () => {
    const example = `~~~\n${block('example.ts')}~~~\n`;
    const markdown = `# A\n${block('../door.json')}${example}${block('lock --out "a b/l.svg"')}End`;
    const json = '{ "initial": "a", "states": { "a": { "on": { "pull": "b" } }, "b": {} } }';
    write({ 'door.json': json, 'docs/a.md': markdown });
    expect(await run([at('docs/a.md')], { check: true })).toBe(1);
    expect(await run([at('docs/a.md')], {})).toBe(0);
    const text = textOf('docs/a.md');
    expect(text).toMatch(/^# A\n<!--.*-->\n\n```mermaid\nstateDiagram[^`]*pull[^`]*```\n\n<!--/u);
    expect(text).toContain(example);
    expect(text).toMatch(
      /\n!\[Statechart of lock\]\(a%20b\/l\.svg\)\n\n<!-- \/raftchart -->\nEnd$/u,
    );
    expect(textOf('docs/a b/l.svg')).toContain('<svg');
    expect(await run([at('docs/*.md')], { check: true })).toBe(0);
  });

  it.each([
    ['<!-- raftchart diagram lock -->\ntext', 'line 1: the block has no end'],
    [`\n${block('lock --colour')}`, "line 2: unknown option '--colour'"],
    [block('gone.ts'), 'there is no such file'],
    ['text', 'no block is marked'],
  ])('is left alone if a block is wrong: %j', async (markdown, message) => {
    write({ 'a.md': markdown });
    expect([await run([at('a.md')], {}), textOf('a.md')]).toEqual([2, markdown]);
    expect(notes.at(-1)).toContain(message);
  });
});

describe('diagram diff', () => {
  it('compares a file with its version in git, including its imports', async () => {
    const source = `import { event } from './event';${door.replace('pull', '[event]')}`;
    write({ 'door.ts': source, 'event.ts': "export const event = 'pull';" });
    const git = (...args: string[]) => execFileSync('git', args, { cwd: folder }).toString();
    git('init', '--quiet');
    git('add', '.');
    const revision = git('write-tree').trim();
    write({ 'event.ts': "export const event = 'push';" });
    const args = ['diff', `${revision}:${at('door.ts')}`, at('door.ts')];
    expect(await run(args, { out: at('diff.svg') })).toBe(0);
    expect(notes).toEqual(['+ shut: push → open', '− shut: pull → open']);
    expect(textOf('diff.svg')).toMatch(/\+ push[\s\S]*− pull/u);
    expect(textOf('diff.svg')).toMatch(/class="edge[^"]* changed"/u);
    expect(await run(['diff', 'lock'], {})).toBe(2);
  });
});
