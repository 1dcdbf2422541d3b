/** Reads the import aliases that `paths` and `baseUrl` of a project's tsconfig.json define. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';

/** Maps the start of an import to the absolute path that replaces it. */
export type Aliases = Readonly<Record<string, string>>;

interface Tsconfig {
  readonly extends?: string | readonly string[];
  readonly references?: readonly { readonly path: string }[];
  readonly compilerOptions?: Omit<PathOptions, 'pathsFolder'>;
}

interface PathOptions {
  readonly baseUrl?: string;
  readonly paths?: Readonly<Record<string, readonly string[]>>;
  /** The folder of the file that defines `paths`. */
  readonly pathsFolder?: string;
}

/** Returns the aliases of the nearest tsconfig.json or jsconfig.json at or above `folder`. */
export function aliasesAt(folder: string): Aliases {
  const file = ['tsconfig.json', 'jsconfig.json']
    .map((name) => path.join(folder, name))
    .find((candidate) => existsSync(candidate));
  if (file === undefined)
    return path.dirname(folder) === folder ? {} : aliasesAt(path.dirname(folder));
  // Vite's templates keep `paths` in a referenced file, such as tsconfig.app.json.
  const siblings = (readTsconfig(file).references ?? [])
    .map((reference) => path.resolve(folder, reference.path))
    .filter((other) => path.dirname(other) === folder && other.endsWith('.json'));
  return Object.fromEntries([...siblings, file].flatMap((name) => aliasesOf(pathOptionsOf(name))));
}

/** Parses JSON with comments and trailing commas. A missing or broken file defines nothing. */
function readTsconfig(file: string): Tsconfig {
  const keepStrings = (match: string) => (match.startsWith('"') ? match : '');
  try {
    const json = readFileSync(file, 'utf8')
      .replaceAll(/"(?:\\.|[^"\\])*"|\/\/.*|\/\*[\s\S]*?\*\/|^\ufeff/gu, keepStrings)
      .replaceAll(/"(?:\\.|[^"\\])*"|,(?=\s*[\]}])/gu, keepStrings);
    return (JSON.parse(json) as Tsconfig | null) ?? {};
  } catch {
    return {};
  }
}

function pathOptionsOf(file: string, extenders: readonly string[] = []): PathOptions {
  if (extenders.includes(file)) return {};
  const folder = path.dirname(file);
  const { extends: parents = [], compilerOptions: { baseUrl, paths } = {} } = readTsconfig(file);
  const inherited = [parents]
    .flat()
    .flatMap((name) => resolveParent(name, file) ?? [])
    .reduce((all, name) => ({ ...all, ...pathOptionsOf(name, [...extenders, file]) }), {});
  return {
    ...inherited,
    ...(typeof baseUrl === 'string' && { baseUrl: path.resolve(folder, baseUrl) }),
    ...(paths && { paths, pathsFolder: folder }),
  };
}

/** Returns the file that `extends` names, or undefined if it is not installed. */
function resolveParent(name: string, file: string): string | undefined {
  for (const candidate of [`${name}.json`, `${name}/tsconfig.json`, name]) {
    try {
      return createRequire(file).resolve(candidate);
    } catch {
      // The next spelling may exist.
    }
  }
  return undefined;
}

/** Lists the aliases in ascending priority. */
function aliasesOf({ baseUrl, paths = {}, pathsFolder = '' }: PathOptions): [string, string][] {
  const patterns = Object.entries(paths).flatMap(([pattern, targets]) =>
    targets
      .toReversed()
      .flatMap((target) => expand(pattern, path.resolve(baseUrl ?? pathsFolder, target))),
  );
  return [...(baseUrl === undefined ? [] : expand('*', path.join(baseUrl, '*'))), ...patterns];
}

/** Replaces the wildcard of a pattern with each name that exists in the target's folder. */
function expand(pattern: string, target: string): [string, string][] {
  if (!target.includes('*')) return [[pattern, target]];
  const folder = target.slice(0, target.indexOf('*'));
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true) return [];
  return readdirSync(folder)
    .flatMap((name) => [
      name,
      name.replace(/\.[cm]?[jt]sx?$/u, ''),
      name.replace(/(\.[cm]?)ts(x?)$/u, '$1js$2'),
    ])
    .filter((name) => !name.startsWith('.'))
    .map((name) => [pattern.replace('*', () => name), target.replace('*', () => name)]);
}
