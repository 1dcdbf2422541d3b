/** Checks the built package: what it contains, what its light entries load, and its stacks. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { slow } from '../../properties/testSupport/sampling.js';
import { withOrigins } from './errorOrigins.js';
import { exportedModules } from './packageModules.js';

const root = path.resolve(import.meta.dirname, '../..');
const textOf = (file: string) => readFileSync(path.resolve(root, file), 'utf8');
const filesIn = (folder: string) =>
  readdirSync(path.join(root, folder), { recursive: true, encoding: 'utf8' }).map(
    (name) => `${folder}/${name}`,
  );
const sourcesIn = (bundle: string): string[] =>
  textOf(bundle).match(/(?<=^\/\/ )[\w/]+\.ts$/gmu) ?? [];

function run(program: string): string {
  const args = ['--input-type=module', '-e', program];
  const { stdout, stderr } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
  return stdout + stderr;
}

it('a source ships unless its path marks it as test code', slow, () => {
  const testCode =
    /\.(?:test|fixture|contract|fuzz)\.|\/testSupport\/|^properties\/spec\/|^(?:tools|bench)\//u;
  const folders = 'actors bench cli diagram exports machines properties services sim testing ui';
  const sources = ['index.ts', ...folders.split(' ').flatMap(filesIn)].filter((file) =>
    /(?<!\.d)\.[cm]?[jt]sx?$/u.test(file),
  );
  const stemOf = (file: string) => file.replace(/(?:\.d)?\.\w+$/u, '');
  const sourceByStem = new Map(sources.map((file) => [stemOf(file), file]));
  const bundles = filesIn('dist').filter((file) => file.endsWith('js'));
  const bundled = bundles.flatMap(sourcesIn);
  expect(bundled.filter((file) => testCode.test(file))).toEqual([]);
  // Minified pages, types and inlined constants leave no comment in a bundle, so follow imports.
  const pages = sources.filter((file) => /\/browser\/(?:main|worker|page)\.\w+$/u.test(file));
  const entries = bundles.map((file) => path.relative('dist', file));
  const shipped = new Set([...bundled, ...entries, ...pages, 'cli/raftchart.js'].map(stemOf));
  for (const stem of shipped) {
    const text = sourceByStem.has(stem) ? textOf(sourceByStem.get(stem)!) : '';
    for (const [, name] of text.matchAll(/(?:from |import[ (]\s*)'(\.[^']+)'/gu))
      shipped.add(stemOf(path.join(stem, '..', name!)));
  }
  expect(sources.filter((file) => shipped.has(stemOf(file)) === testCode.test(file))).toEqual([]);
});

it('the chunks form no cycle, in which a module could run before its imports', slow, () => {
  const finished = new Set<string>();
  const visit = (file: string, chain: readonly string[]): void => {
    if (finished.has(file)) return;
    expect(chain).not.toContain(file);
    for (const [, name] of textOf(file).matchAll(/^import .*"(\.[^"]+)";$/gmu))
      visit(path.join(file, '..', name!), [...chain, file]);
    finished.add(file);
  };
  for (const file of filesIn('dist/chunks')) visit(file, []);
});

it('an entry point exports only the names of its source', slow, () => {
  const output = run(`for (const file of ${JSON.stringify(exportedModules(root))}) {
    const [bundle, source] = [await import('./dist/' + file), await import('./.build/' + file)];
    for (const name in bundle) if (!(name in source)) console.log(file, name);
  }`);
  expect(output).toBe('');
});

describe('a program loads neither the server nor the simulator if it only', () => {
  const server =
    /^machines\/(?:server|leader|rules)\b|^actors\/(?:server|store|routing|applying\/applier)/u;
  const services =
    /^services\/(?:host|kv|replicated\/(?:instances|applying|state\/instanceStore))\b/u;
  const simulator = /^sim\/(?!random\.|valueKey\.)|^properties\/(?:laws|search)\//u;

  it.each([
    {
      job: 'connects',
      program: `const { connect } = await import('raftchart/client');
        await connect(0).catch(() => {});`,
      needed: 'services/replicated/server/client/machinesClient.ts',
      bytesMax: 550_000,
    },
    {
      job: 'tests a chart',
      program: `const { paths } = await import('raftchart/testing/charts');
        paths((await import('xstate')).createMachine({}));`,
      needed: 'testing/checkChart.ts',
      bytesMax: 350_000,
    },
  ])('$job', slow, ({ program, needed, bytesMax }) => {
    const urls = run(`${program}
      const session = new (await import('node:inspector')).Session();
      session.connect();
      session.on('Debugger.scriptParsed', ({ params }) => console.log(params.url));
      session.post('Debugger.enable');`);
    const bundles = urls.match(/(?<!node_modules.*)\bdist\/.*js$/gmu) ?? [];
    const sources = bundles.flatMap(sourcesIn);
    expect(sources).toContain(needed);
    expect(
      sources.filter((file) => [server, services, simulator].some((it) => it.test(file))),
    ).toEqual([]);
    expect(urls).not.toContain('/rxjs/');
    expect(bundles.map(textOf).join('').length).toBeLessThan(bytesMax);
  });
});

describe('a stack trace', () => {
  it('begins with the source line that created the error, in an unchanged process', slow, () => {
    const output = run(`const { prepareStackTrace } = Error;
      const { connect } = await import('raftchart/client');
      await connect(0).catch(({ stack }) => console.log(stack));
      console.log(process.sourceMapsEnabled, Error.prepareStackTrace === prepareStackTrace);`);
    const [, file, line] = /^TypeError: .*\n +at (\S+\.ts):(\d+) /u.exec(output)!;
    expect(textOf(file!).split('\n')[Number(line) - 1]).toContain('give the addresses');
    expect(output).toMatch(/false\S* \S*true/u);
  });

  it('names the source of each frame when the library prints it', slow, () => {
    const output = run(`import { actorAdmin, createCluster, replicate } from 'raftchart';
      import { assign, createMachine } from 'xstate';
      Error.stackTraceLimit = 20;
      const actions = assign(({ context }) => context.no.field);
      const machines = replicate({ m: createMachine({ after: { 1: { actions } } }) });
      const cluster = await createCluster({ servers: 1, stateMachine: machines });
      await machines.actor(cluster, 'm', 'k').start();
      let failure;
      while (!failure)
        ({ failure } = await actorAdmin(cluster).describe({ machine: 'm', key: 'k' }));
      console.log(failure.stack);
      await cluster.stop();`);
    const frames = output.match(/at .*\/dist\/chunks\/.*\d\)?$/gmu) ?? [output];
    for (const frame of frames) {
      expect(frame).toMatch(/ \[\S+\.ts\] /u);
      const [, name, file] = /(?:at|(\w*)) \[(\S+\.ts)\]/u.exec(frame)!;
      expect(textOf(file!)).toContain(name ?? '');
    }
  });

  it('leads from every function and class to its source, by the comment above it', slow, () => {
    const strays = filesIn('dist')
      .filter((file) => file.endsWith('.js'))
      .flatMap((file) => textOf(file).split(/^(?=\/\/ \S+\.m?[jt]s$)/mu))
      .filter((section) => !/^.*(?:node_modules|rolldown)/u.test(section))
      .flatMap((section) => {
        const [, source = ''] = /^\/\/ (.*)/u.exec(section) ?? [];
        const text = source && existsSync(path.join(root, source)) ? textOf(source) : '';
        const names = section.match(/(?<=^(?:async )?function )\w+|(?<=^var )\w+(?= = class)/gmu);
        return (names ?? []).filter((name) => name !== 'errorAt' && !text.includes(name));
      });
    expect(strays).toEqual([]);
  });

  it('from a bug report gets its sources from a tool', slow, () => {
    const input = run(`import { createCluster } from 'raftchart';
      await createCluster();`).replaceAll(/file:\S*\/dist\//gu, 'file:///app/raftchart/dist/');
    const tool = ['.build/tools/bundling/stackSources.js'];
    const { stdout } = spawnSync(process.execPath, tool, { cwd: root, input, encoding: 'utf8' });
    expect(stdout).toContain('at createCluster [actors/cluster.ts] (');
  });

  it('is not prepared inside strings', () => {
    const code = "f('é new Error(1)');\nthrow new Bad(2);";
    expect(withOrigins(code, `// new Error(0)\n${code}`, 'a.ts')).toBe(
      `f('é new Error(1)');\nthrow errorAt("a.ts:3")(Bad, 2);`,
    );
  });
});
