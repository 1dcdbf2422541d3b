/**
 * The compiler for user modules that Node cannot load by itself: TypeScript with enums, TSX,
 * imports without extensions and `tsconfig` paths. It is jiti, which is loaded on first use.
 */
import { createRequire } from 'node:module';
import path from 'node:path';
import { aliasesAt } from './nodePathAliases.js';

interface TransformOptions {
  readonly source: string;
  readonly filename: string;
  readonly ts: boolean;
  readonly jsx: boolean;
  readonly babel: { readonly plugins: readonly unknown[] };
}

/** The part of jiti's interface that this package uses. */
export interface Compiler {
  import(file: string): Promise<Readonly<Record<string, unknown>>>;
  /** Returns the URL of an imported module, or undefined if there is none. */
  esmResolve(specifier: string, options: { readonly try: true }): string | undefined;
  /** Compiles to CommonJS, and keeps the line numbers. */
  transform(options: TransformOptions): string;
}

/** Returns a compiler that resolves imports as the module `file` does. */
export function compilerFor(file: string, alias = aliasesAt(path.dirname(file))): Compiler {
  const { createJiti } = createRequire(import.meta.url)('jiti') as {
    readonly createJiti: (file: string, options: object) => Compiler;
  };
  // jiti's cache would be in a temporary folder that other users can write to.
  return createJiti(file, { alias, jsx: true, fsCache: false });
}
