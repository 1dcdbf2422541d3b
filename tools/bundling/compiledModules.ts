/** Makes vitest run the compiled modules in `.build`, which load faster than the sources. */
import { existsSync } from 'node:fs';
import path from 'node:path';

/**
 * Returns a pattern that matches the modules in `.build` and `dist`. Pass the pattern as vitest's
 * `server.deps.external`, so that these modules are loaded by Node and not by Vite.
 */
export function compiledModules(project: string): RegExp {
  const folder = path.join(project, path.sep).replaceAll('\\', '/');
  return new RegExp(`${folder.replaceAll(/[$()*+.?[\]^{|}]/gu, '\\$&')}(?:\\.build|dist)/`, 'u');
}

/** A Vite plugin that resolves a relative import to its compiled module, if there is one. */
export function compiledModulesPlugin(project: string) {
  return {
    name: 'compiled-modules',
    enforce: 'pre' as const,
    resolveId(name: string, importer: string | undefined): string | undefined {
      if (importer === undefined || !name.startsWith('.')) return undefined;
      const module = path.relative(project, path.resolve(importer, '..', name));
      const compiled = path.join(project, '.build', module);
      return module.endsWith('.js') && existsSync(compiled) ? compiled : undefined;
    },
  };
}
