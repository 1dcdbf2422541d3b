/**
 * Finds the declaration files that the package does not need. The compiler writes one for every
 * module, but most modules are only used by implementations, and no public type refers to them.
 */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

const relativeImport = /\b(?:from |import |import\()["'](\.[^"']*)\.js["']/gu;

/** Returns the declaration files in `dist` that none of the modules `entries` refers to. */
export function unusedDeclarations(dist: string, entries: readonly string[]): string[] {
  const files = new Set(
    readdirSync(dist, { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.d.ts'))
      .map((name) => path.join(dist, name)),
  );
  const used = new Set(entries.map((name) => path.join(dist, name.replace(/\.js$/u, '.d.ts'))));
  for (const file of used) {
    if (!files.has(file)) continue;
    for (const [, name] of readFileSync(file, 'utf8').matchAll(relativeImport))
      used.add(path.resolve(file, '..', `${name}.d.ts`));
  }
  return [...files].filter((file) => !used.has(file));
}
