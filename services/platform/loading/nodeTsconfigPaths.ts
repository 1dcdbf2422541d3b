/**
 * Applies `paths` and `baseUrl` of a project's tsconfig.json, with the matcher of get-tsconfig.
 *
 * This file collects the two options itself. The library's reader, which jiti's `tsconfigPaths`
 * uses too, ignores `references`, and throws if a package in `extends` is not installed.
 */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { createPathsMatcher } from 'get-tsconfig';
import { parse } from 'jsonc-parser';
import { bomEncoding } from '../../../actors/basics/textEncoding.js';

/** Returns the absolute paths to try for an import, in order, before the installed packages. */
export type PathsMatcher = (specifier: string) => readonly string[];

interface Tsconfig {
  readonly extends?: string | readonly string[];
  readonly references?: readonly { readonly path: string }[];
  readonly compilerOptions?: Omit<PathOptions, 'pathsFolder'>;
}

interface PathOptions {
  readonly baseUrl?: string;
  readonly paths?: Readonly<Record<string, string[]>>;
  /** The folder of the file that defines `paths`. */
  readonly pathsFolder?: string;
}

/** Returns the matcher of the nearest tsconfig.json or jsconfig.json at or above `folder`. */
export function pathsMatcherAt(folder: string): PathsMatcher {
  const file = ['tsconfig.json', 'jsconfig.json']
    .map((name) => path.join(folder, name))
    .find((candidate) => existsSync(candidate));
  if (file === undefined)
    return path.dirname(folder) === folder ? () => [] : pathsMatcherAt(path.dirname(folder));
  // Vite's templates keep `paths` in a referenced file, such as tsconfig.app.json.
  const siblings = (readTsconfig(file).references ?? [])
    .map((reference) => path.resolve(folder, reference.path))
    .filter((other) => path.dirname(other) === folder && other.endsWith('.json'));
  const matchers = [file, ...siblings].flatMap((name) => matcherOf(name) ?? []);
  return (specifier) => matchers.flatMap((matcher) => matcher(specifier));
}

/** Parses JSON with comments and trailing commas. A missing file defines nothing. */
function readTsconfig(file: string): Tsconfig {
  if (!existsSync(file)) return {};
  // As in TypeScript itself, an invalid byte is replaced. It usually lies in a comment.
  const bytes = readFileSync(file);
  return (parse(new TextDecoder(bomEncoding(bytes)).decode(bytes)) as Tsconfig | null) ?? {};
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

function matcherOf(file: string): PathsMatcher | undefined {
  const { baseUrl, paths = {}, pathsFolder } = pathOptionsOf(file);
  const base = baseUrl ?? pathsFolder;
  if (base === undefined) return undefined;
  // Without `baseUrl`, an import that matches no pattern has no candidates.
  const compilerOptions = { baseUrl: base, paths: baseUrl ? paths : { '*': [], ...paths } };
  return createPathsMatcher({ path: file, config: { compilerOptions } }) ?? undefined;
}
