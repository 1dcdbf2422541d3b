/**
 * The loader of users' modules.
 *
 * `importModule` runs a module as its application would, for `dev`, `serve` and MapReduce. Node's
 * own loader comes first, with any loader that the user registered. `nodeCompiler.ts` compiles a
 * module that Node cannot parse or link.
 *
 * `diagram/loading` uses the same compiler to run only as much of a module as its statecharts need,
 * without side effects. Its entry file is `nodeFindMachines.ts`.
 */
import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { notUtf8Message } from '../../../actors/basics/textEncoding.js';

/** The codes of errors with which Node rejects a module that the compiler may accept. */
const compilableCodes =
  /MODULE_NOT_FOUND|^ERR_(?:UNKNOWN_FILE_EXTENSION|UNSUPPORTED_|IMPORT_(?:ATTRIBUTE|ASSERTION))/u;

/** How long a module may take to load, in ms. */
export const loadMsMax = 60_000;

/** Returns the module's exports. Rejects like `import`, and if a top-level `await` does not end. */
export function importModule(file: string): Promise<Readonly<Record<string, unknown>>> {
  return new Promise((resolve, reject) => {
    const fail = (): void => {
      const problem = `it does not finish loading within ${loadMsMax / 1_000} s`;
      reject(new Error(`${problem}; look for a top-level await that never ends`));
    };
    const timer = setTimeout(fail, loadMsMax).unref();
    void importOrCompile(file)
      .then(resolve, reject)
      .finally(() => clearTimeout(timer));
  });
}

async function importOrCompile(file: string): Promise<Readonly<Record<string, unknown>>> {
  // Node reads every module as UTF-8, and replaces what is invalid.
  if (!isUtf8(readFileSync(file))) throw new Error(notUtf8Message);
  try {
    return (await import(pathToFileURL(file).href)) as Record<string, unknown>;
  } catch (error) {
    const { code = '' } = (error ?? {}) as NodeJS.ErrnoException;
    const needsCompiler = /\.(?:[cm]?ts|[jt]sx)$/iu.test(file);
    if (!compilableCodes.test(code) && !(needsCompiler && error instanceof SyntaxError))
      throw error;
    const { compilerFor } = await import('./nodeCompiler.js');
    return compilerFor(file)
      .import(file)
      .catch((compilerError: unknown) => {
        // If a JavaScript module lacks an import for both loaders, Node's message says more.
        const isMissing = (compilerError as NodeJS.ErrnoException | undefined)?.code !== undefined;
        throw isMissing && !needsCompiler ? error : compilerError;
      });
  }
}
