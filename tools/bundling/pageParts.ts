/**
 * Generates each page's `pageParts.js`, which holds the page's bundled script and its styles as
 * strings. They cannot be read at run time, because pages are also generated without file access.
 */
import path from 'node:path';
import { bundle } from './bundle.js';
import { inlineScript, readStyles } from './htmlPage.js';

/** The sources of each generated module, by the module's path. */
export const pageSources: Readonly<Record<string, { entry: string; styles: readonly string[] }>> = {
  'ui/runPage/pageParts.js': {
    entry: 'ui/runPage/browser/main.tsx',
    styles: ['ui/components/theme.css', 'ui/runPage/browser/page.css'],
  },
  'diagram/page/pageParts.js': {
    entry: 'diagram/page/browser/page.js',
    styles: ['diagram/page/browser/page.css'],
  },
};

/** Generates the source code of one of the modules that `pageSources` lists. */
export async function pageParts(project: string, module: string): Promise<string> {
  const { entry, styles } = pageSources[module]!;
  const script = inlineScript(await bundle(path.join(project, entry), 'browser'));
  return [
    `export const pageScript = ${JSON.stringify(script)};`,
    `export const pageStyle = ${JSON.stringify(readStyles(project, styles))};`,
    '',
  ].join('\n');
}

/** A Vite plugin that provides `pageParts.js` to tests, because that module has no source file. */
export function pagePartsPlugin(project: string) {
  const modules = new Map(Object.keys(pageSources).map((name) => [path.join(project, name), name]));
  return {
    name: 'page-parts',
    enforce: 'pre' as const,
    resolveId(name: string, importer: string | undefined): string | undefined {
      // A module from Vitest's cache imports by a path that begins at the project.
      const files = [path.resolve(importer ?? '', '..', name), path.join(project, name)];
      return files.find((file) => modules.has(file));
    },
    load(file: string): Promise<string> | undefined {
      const module = modules.get(file);
      return module === undefined ? undefined : pageParts(project, module);
    },
  };
}
