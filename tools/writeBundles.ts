/** Writes the bundled files of the package into `dist`. This is the last step of a build. */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { lazyLuaEngineFiles, lazyLuaEngineLoader } from './bundling/lazyLuaEngine.js';
import { livePage } from './bundling/livePage.js';
import { exportedModules, packageModules } from './bundling/packageModules.js';
import { pageParts, pageSources } from './bundling/pageParts.js';
import { playgroundPage } from './bundling/playgroundPage.js';
import { publicDeclarations } from './bundling/publicDeclarations.js';

const modules = path.resolve(fileURLToPath(new URL('..', import.meta.url)));
const project = path.dirname(modules);
const dist = path.join(project, 'dist');

/** Maps each path to a function that generates the file, given the project folder. */
type Generators = Readonly<Record<string, (project: string) => Promise<string | Uint8Array>>>;

/** Files that modules read at run time. */
const assets: Generators = {
  'services/platform/operations/monitoring/live/page.html.gz': async () =>
    gzipSync(await livePage(project)),
  'ui/playground/page.html.gz': async () => gzipSync(await playgroundPage(project)),
  ...lazyLuaEngineFiles,
};

/** Modules that the compiler does not produce. */
const generatedModules: Generators = {
  ...lazyLuaEngineLoader,
  ...Object.fromEntries(
    Object.keys(pageSources).map((name) => [name, () => pageParts(project, name)]),
  ),
};

function write(folder: string, name: string, contents: string | Uint8Array): void {
  const file = path.join(folder, name);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, contents);
}

async function generate(generators: Generators, folders: readonly string[]): Promise<void> {
  await Promise.all(
    Object.entries(generators).map(async ([name, produce]) => {
      const contents = await produce(project);
      for (const folder of folders) write(folder, name, contents);
    }),
  );
}

await Promise.all([generate(assets, [modules, dist]), generate(generatedModules, [modules])]);
for (const [name, code] of await packageModules(modules)) write(dist, name, code);

const declarations = publicDeclarations(
  exportedModules(project).map((name) => name.replace(/\.js$/u, '.d.ts')),
  (name) => readFileSync(path.join(dist, name), 'utf8'),
);
for (const name of readdirSync(dist, { recursive: true, encoding: 'utf8' }))
  if (name.endsWith('.d.ts')) rmSync(path.join(dist, name));
for (const [name, text] of declarations) write(dist, name, text);
