/**
 * Generates `sim/page/pageParts.js`, which holds the run page's browser code (`sim/page/browser`)
 * as strings. The code cannot be read at run time, because pages are also generated without file
 * access. `Function.toString` would not work either, because the library may be minified in a
 * bundle.
 *
 * When this file runs as a script, it writes the module into the `dist` folder that contains the
 * script. That is the last step of a build.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

/** The browser scripts, in dependency order: each comes after those that it needs at load time. */
const scriptFiles = [
  'elements',
  'runModel',
  'viewport',
  'layout',
  'drawLanes',
  'drawArrows',
  'drawRun',
  'drawMap',
  'panel',
  'search',
  'keys',
  'pointers',
  'page',
].map((name) => `${name}.js`);

const styleFiles = ['page', 'panel'].map((name) => `${name}.css`);

/** Returns the source of the module, built from the files in the folder `browser`. */
export function pageParts(browser: string): string {
  const read = (name: string) => readFileSync(path.join(browser, name), 'utf8');
  const script = scriptFiles.map((name) => stripModuleSyntax(read(name))).join('\n');
  const style = styleFiles.map(read).join('\n');
  return [
    `export const pageScript = ${JSON.stringify(script)};`,
    `export const pageStyle = ${JSON.stringify(style)};`,
    '',
  ].join('\n');
}

/** Strips imports and exports. All files share one scope, so top-level names must be unique. */
function stripModuleSyntax(code: string): string {
  return code.replaceAll(/^import \{[^}]*\} from '[^']*';\n/gmu, '').replaceAll(/^export /gmu, '');
}

/** A Vite plugin that provides `pageParts.js` to tests, because that module has no source file. */
export function pagePartsPlugin(project: string) {
  const page = path.join(project, 'sim', 'page');
  const browser = path.join(page, 'browser');
  const module = path.join(page, 'pageParts.js');
  return {
    name: 'page-parts',
    enforce: 'pre' as const,
    resolveId: (name: string, importer: string | undefined) =>
      path.resolve(importer ?? '', '..', name) === module ? module : undefined,
    load(this: { addWatchFile(file: string): void }, name: string): string | undefined {
      if (name !== module) return undefined;
      for (const file of [...scriptFiles, ...styleFiles])
        this.addWatchFile(path.join(browser, file));
      return pageParts(browser);
    },
  };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const dist = fileURLToPath(new URL('..', import.meta.url));
  const browser = path.join(dist, '..', 'sim', 'page', 'browser');
  writeFileSync(path.join(dist, 'sim', 'page', 'pageParts.js'), pageParts(browser));
}
