/** Checks the built package: what it contains, what its light entries load, and its stacks. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload, type SourceMapping } from 'node:module';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { exportedModules } from './packageModules.js';

const root = path.resolve(import.meta.dirname, '../..');
const textOf = (file: string) => readFileSync(path.resolve(root, file), 'utf8');
const filesIn = (folder: string) =>
  readdirSync(path.join(root, folder), { recursive: true, encoding: 'utf8' }).map(
    (name) => `${folder}/${name}`,
  );
const hasMap = (bundle: string) => existsSync(path.join(root, `${bundle}.map`));
const mapOf = (bundle: string) => JSON.parse(textOf(`${bundle}.map`)) as SourceMapPayload;
const sourcePath = (bundle: string, name: string) =>
  path.relative('dist', path.join(bundle, '..', name));
const sourcesIn = (bundle: string): string[] =>
  hasMap(bundle) ? mapOf(bundle).sources.map((name) => sourcePath(bundle, name!)) : [];

function run(program: string, ...flags: readonly string[]): string {
  const args = [...flags, '--input-type=module', '-e', program];
  const { stdout, stderr } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
  return stdout + stderr;
}

it('a source ships unless its path marks it as test code', slow, () => {
  const testCode =
    /\.(?:test|fixture|contract|fuzz)\.|\/testSupport\/|^(?:tools|bench|properties\/evidence)\//u;
  const folders = 'actors bench cli diagram exports machines properties services sim testing ui';
  const sources = ['index.ts', ...folders.split(' ').flatMap(filesIn)].filter((file) =>
    /(?<!\.d)\.[cm]?[jt]sx?$/u.test(file),
  );
  const stemOf = (file: string) => file.replace(/(?:\.d)?\.\w+$/u, '');
  const sourceByStem = new Map(sources.map((file) => [stemOf(file), file]));
  const bundles = filesIn('dist').filter((file) => file.endsWith('js'));
  const bundled = bundles.flatMap(sourcesIn);
  expect(bundled.filter((file) => testCode.test(file))).toEqual([]);
  // Minified pages, types and inlined constants are in no source map, so follow imports.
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
  const simulator =
    /^sim\/(?!random\.|valueKey\.)|^properties\/(?:laws|search)\/(?!doubts|cond|event|fastCheck)/u;

  it.each([
    {
      job: 'connects',
      program: `const { connect } = await import('raftchart/client');
        await connect(0).catch(() => {});`,
      needed: 'services/replicated/server/client/machinesClient.ts',
      bytesMax: 580_000,
    },
    {
      job: 'tests a chart',
      program: `const { paths } = await import('raftchart/testing/charts');
        paths((await import('xstate')).createMachine({}));`,
      needed: 'testing/charts/checkChart.ts',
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

describe('the source maps', () => {
  const failing = `const { connect } = await import('raftchart/client');
    await connect(0).catch(({ stack }) => console.log(stack));`;

  it('let Node name the line that created an error', slow, () => {
    const output = run(failing, '--enable-source-maps');
    const [, file, line] = /^TypeError: .*\n +at .*\/dist\/(\S+\.ts):(\d+):/u.exec(output)!;
    expect(textOf(file!).split('\n')[Number(line) - 1]).toContain('give the addresses');
  });

  it('are not enabled by the library', () => {
    expect(run(failing)).toMatch(/^TypeError: .*\n +at .*\.js:\d+:/u);
  });

  it('lead from every `throw new` to its file, line and column', slow, () => {
    const found = new Set<string>();
    for (const bundle of filesIn('dist').filter((file) => file.endsWith('js'))) {
      let map: SourceMap | undefined;
      for (const [line, text] of textOf(bundle).split('\n').entries()) {
        const column = /^[^"'`]*\bthrow (?=new )/u.exec(text)?.[0].length;
        if (column === undefined) continue;
        map ??= new SourceMap(mapOf(bundle));
        const entry = map.findEntry(line, column) as SourceMapping;
        if (entry.originalSource.includes('node_modules')) continue;
        const lines = textOf(sourcePath(bundle, entry.originalSource)).split('\n');
        const isRight = lines[entry.originalLine]?.startsWith('new ', entry.originalColumn);
        found.add(isRight ? 'right' : `${bundle}:${line + 1}`);
      }
    }
    expect([...found]).toEqual(['right']);
  });
});
