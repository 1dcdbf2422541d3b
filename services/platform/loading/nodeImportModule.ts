/**
 * The loader of users' modules.
 *
 * `importModule` runs a module as its application would, for `dev`, `serve` and MapReduce. Node's
 * own loader comes first, with any loader that the user registered. It also gets modules in UTF-16
 * or with an upper-case extension (as on Windows). `nodeCompiler.ts` compiles a module that Node
 * cannot parse or link.
 *
 * `charts/` uses the same compiler to run only as much of a module as its statecharts need, without
 * side effects. Its entry file is `nodeFindMachines.ts`.
 */
import { closeSync, openSync, readFileSync, readSync } from 'node:fs';
import nodeModule from 'node:module';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { bomEncoding } from '../../../actors/basics/textEncoding.js';

/** Node's module format for each extension. */
const formats: Readonly<Record<string, string>> = {
  '.mjs': 'module',
  '.cjs': 'commonjs',
  '.ts': 'module-typescript',
  '.mts': 'module-typescript',
  '.cts': 'commonjs-typescript',
};

/** The URLs of modules that were already inspected, and got a loader hook if they needed one. */
const preparedUrls = new Set<string>();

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
  try {
    return await importNatively(file);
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

/** Returns the exports of a module that needs no compiler. Rejects like `import`. */
async function importNatively(file: string): Promise<Readonly<Record<string, unknown>>> {
  const { href } = pathToFileURL(file);
  if (!preparedUrls.has(href)) registerHookIfNeeded(file, href);
  preparedUrls.add(href);
  return (await import(href)) as Record<string, unknown>;
}

type LoadHook = (
  url: string,
  context: object,
  next: (url: string, context: object) => object,
) => object;

function registerHookIfNeeded(file: string, href: string): void {
  const extension = path.extname(file);
  const lowerCaseExtension = extension.toLowerCase();
  if (extension === lowerCaseExtension && !isUtf16(file)) return;
  const bytes = readFileSync(file);
  const source = new TextDecoder(bomEncoding(bytes)).decode(bytes);
  const isModule = /^\s*(?:import|export)\b/mu.test(source);
  const format = formats[lowerCaseExtension] ?? (isModule ? 'module' : 'commonjs');
  const loadResult = { format, source, shortCircuit: true };
  // Node 20 has only `register`, which Node 26 deprecates.
  const { registerHooks } = nodeModule as {
    registerHooks?: (hooks: { load: LoadHook }) => unknown;
  };
  if (registerHooks === undefined) return nodeModule.register(hookFor(href, loadResult));
  registerHooks({
    load: (url, context, next) => (url.split('?')[0] === href ? loadResult : next(url, context)),
  });
}

function isUtf16(file: string): boolean {
  const descriptor = openSync(file, 'r');
  try {
    const bytes = new Uint8Array(3);
    readSync(descriptor, bytes);
    return bomEncoding(bytes)?.startsWith('utf-16') === true;
  } finally {
    closeSync(descriptor);
  }
}

/** Returns a loader hook module that yields `loadResult` for `href`, and delegates other URLs. */
function hookFor(href: string, loadResult: object): string {
  const program = `export const load = (url, context, next) =>
    url.split('?')[0] === ${JSON.stringify(href)}
      ? ${JSON.stringify(loadResult)} : next(url, context);`;
  return `data:text/javascript,${encodeURIComponent(program)}`;
}
