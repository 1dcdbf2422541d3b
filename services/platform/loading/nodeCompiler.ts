/**
 * The compiler for user modules that Node cannot load by itself: TypeScript with enums, TSX,
 * imports without extensions and `tsconfig` paths. It is jiti, which is loaded on first use.
 */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { pathsMatcherAt } from './nodeTsconfigPaths.js';

interface TransformOptions {
  readonly source: string;
  readonly filename: string;
  readonly ts: boolean;
  readonly jsx: boolean;
  readonly babel: { readonly plugins: readonly unknown[] };
}

export interface Compiler {
  import(file: string): Promise<Readonly<Record<string, unknown>>>;
  /** Returns the file of an imported module, or undefined if there is none. */
  resolve(specifier: string): string | undefined;
  /** Compiles to CommonJS, and keeps the line numbers. */
  transform(options: TransformOptions): string;
}

/** The part of jiti's interface that this package uses. */
interface Jiti extends Omit<Compiler, 'resolve'> {
  esmResolve(specifier: string, options: { readonly try: true }): string | undefined;
}

/** A node of Babel's syntax tree, with the fields that this file uses. */
interface Node {
  readonly type: string;
  readonly name?: string;
  readonly source?: Node | null;
  readonly expression?: Node;
  readonly callee?: Node;
  readonly object?: Node;
  readonly arguments?: readonly Node[];
  readonly quasis?: readonly { value: { readonly raw: string; readonly cooked: string } }[];
  value?: unknown;
}

interface Babel {
  readonly types: { traverseFast(node: Node, visit: (node: Node) => void): void };
}

/** Returns a compiler that resolves imports as the module `file` does. */
export function compilerFor(file: string): Compiler {
  const { createJiti } = createRequire(import.meta.url)('jiti') as {
    readonly createJiti: (file: string, options: object) => Jiti;
  };
  const candidatesOf = pathsMatcherAt(path.dirname(file));
  const fileOf = (specifier: string): string | undefined => {
    if (isMissing(specifier, file)) return undefined;
    const source = sourceFileOf(specifier, file);
    if (source !== undefined) return source;
    const url = jiti.esmResolve(specifier, { try: true });
    return url?.startsWith('file:') ? fileURLToPath(url) : undefined;
  };
  const aliasOf = (specifier: string): string | undefined =>
    isBuiltin(specifier) ? undefined : candidatesOf(specifier).map(fileOf).find(Boolean);
  const replaceAlias = (node: Node): void => {
    const specifier = specifierOf(node);
    if (typeof specifier?.value === 'string')
      specifier.value = aliasOf(specifier.value) ?? specifier.value;
    // Of a computed import, only the start is known.
    const start = specifier?.quasis?.[0];
    if (!start?.value.cooked.includes('/')) return;
    const candidates = candidatesOf(`${start.value.cooked}_`);
    const cooked = candidates.find((name) => existsSync(path.dirname(name)))?.slice(0, -1);
    if (cooked) start.value = { cooked, raw: cooked.replaceAll(/[\\`$]/gu, '\\$&') };
  };
  const aliasPlugin = ({ types }: Babel) => ({
    pre: ({ ast }: { readonly ast: Node }) => types.traverseFast(ast, replaceAlias),
  });
  const transformOptions = { babel: { plugins: [aliasPlugin] } };
  // jiti's cache would be in a temporary folder that other users can write to.
  const jiti = createJiti(file, { jsx: true, fsCache: false, transformOptions });
  return {
    import: (name) => jiti.import(name),
    resolve: (specifier) => aliasOf(specifier) ?? fileOf(specifier),
    transform: (options) => jiti.transform(options),
  };
}

function pathOf(specifier: string, importer: string): string | undefined {
  const isPath = specifier.startsWith('.') || path.isAbsolute(specifier);
  return isPath ? path.resolve(importer, '..', specifier) : undefined;
}

/** A shortcut for the usual import, for which jiti first tries many ways that fail. */
function sourceFileOf(specifier: string, importer: string): string | undefined {
  const start = /[./]$/u.test(specifier) ? undefined : pathOf(specifier, importer);
  return start && ['.js', '.ts', '.tsx'].map((end) => start + end).find((name) => existsSync(name));
}

/** Whether nothing on the disk resembles an import. jiti needs about 10 ms to find that out. */
function isMissing(specifier: string, importer: string): boolean {
  const start = pathOf(specifier, importer);
  if (start === undefined) return false;
  const { dir, name } = path.parse(start);
  if (!existsSync(dir) || !statSync(dir).isDirectory()) return true;
  return !readdirSync(dir).some((entry) => entry.toLowerCase().startsWith(name.toLowerCase()));
}

/** Returns the expression that names a module, if the node imports one. */
function specifierOf(node: Node): Node | undefined {
  const { type, callee } = node;
  if (type === 'TSExternalModuleReference') return node.expression;
  const isCall = callee?.type === 'Import' || (callee?.object ?? callee)?.name === 'require';
  return isCall ? node.arguments?.[0] : (node.source ?? undefined);
}
