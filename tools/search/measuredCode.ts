/** The code whose coverage is measured, and its syntax trees. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { parseAst } from 'rolldown/parseAst';

/** This file runs from `.build/tools/search`, or from the sources in a test. */
export const projectUrl: URL = new URL(
  import.meta.url.endsWith('.ts') ? '../..' : '../../..',
  import.meta.url,
);
export const buildUrl: URL = new URL('.build/', projectUrl);

/** The folders from which mutants are drawn. */
export const coreFolders: readonly string[] = [
  'machines/',
  'actors/',
  'services/sharding/',
  'services/replicated/',
];

/** The core, and the other code that changes replicated or durable state. */
export const measuredFolders: readonly string[] = [
  ...coreFolders,
  'services/kv/store/',
  'services/kv/lua/',
  'services/kv/service/',
  'services/host/group/',
  'services/mapReduce/job/',
  'services/operations/backup/',
];

/** Tests, and a module that the build replaces with a generated one. */
const excludedCode = /\.(?:test|fixture|contract|fuzz)\.ts$|\/testSupport\/|\/lua\/loadEngine\./u;

/** Returns the shipped source files below some folders, as sorted paths in the project. */
export function shippedFiles(folders: readonly string[]): string[] {
  return folders
    .flatMap((folder) =>
      readdirSync(new URL(folder, projectUrl), { recursive: true, encoding: 'utf8' }).map(
        (name) => folder + name.replaceAll('\\', '/'),
      ),
    )
    .filter(
      (file) => file.endsWith('.ts') && !excludedCode.test(file) && existsSync(compiledUrl(file)),
    )
    .sort();
}

export function compiledUrl(file: string): URL {
  return new URL(file.replace(/\.ts$/u, '.js'), buildUrl);
}

/** A node of an ESTree syntax tree. */
export interface SyntaxNode {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly [field: string]: any;
}

/** Calls `visit` for each node of a module, parents first. `parents` begins with the nearest. */
export function visitNodes(
  text: string,
  visit: (node: SyntaxNode, parents: readonly SyntaxNode[]) => void,
): void {
  const parents: SyntaxNode[] = [];
  const descend = (node: SyntaxNode): void => {
    visit(node, parents);
    parents.unshift(node);
    for (const child of Object.values(node).flat())
      if (typeof child?.type === 'string') descend(child);
    parents.shift();
  };
  descend(parseAst(text, { lang: 'ts', preserveParens: false }));
}

/**
 * Finds the same places in a source and in its compiled module. The compiler only removes types, so
 * they correspond by their order, and no source map is needed.
 */
export function findInBoth<T>(
  file: string,
  find: (text: string) => readonly T[],
): { readonly source: T; readonly compiled: T }[] {
  const inSource = find(readFileSync(new URL(file, projectUrl), 'utf8'));
  const inBuild = find(readFileSync(compiledUrl(file), 'utf8'));
  if (inSource.length !== inBuild.length) throw new RangeError(`${file} differs from its build`);
  return inSource.map((source, index) => ({ source, compiled: inBuild[index]! }));
}

export function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length;
}

export function oneLine(code: string): string {
  return code.replaceAll(/\s+/gu, ' ').trim();
}
