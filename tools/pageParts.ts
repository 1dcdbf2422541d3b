/**
 * Generates each page's `pageParts.js`, which holds the browser code of its `browser` folder
 * as strings. The code cannot be read at run time, because pages are also generated without file
 * access. `Function.toString` would not work either, because the library may be minified in a
 * bundle.
 *
 * When this file runs as a script, it writes the modules into the `dist` folder that contains the
 * script. That is the last step of a build.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

/** Each page's files. A script comes after those that it needs at load time. */
const filesByPage: Readonly<Record<string, readonly string[]>> = {
  'sim/page': [
    ['elements', 'runModel', 'viewport', 'layout', 'drawLanes', 'drawArrows', 'drawRun', 'drawMap'],
    ['panel', 'search', 'keys', 'pointers', 'page', 'page.css', 'panel.css'],
  ].flat(),
  'diagram/page': ['stepper', 'folding', 'panZoom', 'page', 'page.css'],
};

function filesOf(project: string, page: string): readonly string[] {
  const fileName = (name: string) => (name.endsWith('.css') ? name : `${name}.js`);
  return filesByPage[page]!.map((name) => path.join(project, page, 'browser', fileName(name)));
}

/** Returns the source of a page's module. */
export function pageParts(project: string, page: string): string {
  const texts = (extension: string) =>
    filesOf(project, page).flatMap((file) =>
      file.endsWith(extension) ? readFileSync(file, 'utf8') : [],
    );
  return [
    `export const pageScript = ${JSON.stringify(texts('.js').map(stripModuleSyntax).join('\n'))};`,
    `export const pageStyle = ${JSON.stringify(texts('.css').join('\n'))};`,
    '',
  ].join('\n');
}

/** Strips imports and exports. All files share one scope, so top-level names must be unique. */
function stripModuleSyntax(code: string): string {
  return code.replaceAll(/^import \{[^}]*\} from '[^']*';\n/gmu, '').replaceAll(/^export /gmu, '');
}

/** A Vite plugin that provides `pageParts.js` to tests, because that module has no source file. */
export function pagePartsPlugin(project: string) {
  const pagesByModule = new Map(
    Object.keys(filesByPage).map((page) => [path.join(project, page, 'pageParts.js'), page]),
  );
  return {
    name: 'page-parts',
    enforce: 'pre' as const,
    resolveId(name: string, importer: string | undefined): string | undefined {
      const module = path.resolve(importer ?? '', '..', name);
      return pagesByModule.has(module) ? module : undefined;
    },
    load(this: { addWatchFile(file: string): void }, name: string): string | undefined {
      const page = pagesByModule.get(name);
      if (page === undefined) return undefined;
      for (const file of filesOf(project, page)) this.addWatchFile(file);
      return pageParts(project, page);
    },
  };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const dist = fileURLToPath(new URL('..', import.meta.url));
  for (const page of Object.keys(filesByPage))
    writeFileSync(path.join(dist, page, 'pageParts.js'), pageParts(path.dirname(dist), page));
}
