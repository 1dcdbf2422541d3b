/** Imports a user's module, even if it is UTF-16 or has an upper-case extension (as on Windows). */
import { closeSync, openSync, readFileSync, readSync } from 'node:fs';
import { register } from 'node:module';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { bomEncoding } from '../../../actors/textEncoding.js';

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

/** Returns the module's exports. Rejects like `import`. */
export async function importModule(file: string): Promise<Readonly<Record<string, unknown>>> {
  const { href } = pathToFileURL(file);
  if (!preparedUrls.has(href)) registerHookIfNeeded(file, href);
  preparedUrls.add(href);
  return (await import(href)) as Record<string, unknown>;
}

function registerHookIfNeeded(file: string, href: string): void {
  const extension = path.extname(file);
  const lowerCaseExtension = extension.toLowerCase();
  if (extension === lowerCaseExtension && !isUtf16(file)) return;
  const bytes = readFileSync(file);
  const source = new TextDecoder(bomEncoding(bytes)).decode(bytes);
  const isModule = /^\s*(?:import|export)\b/mu.test(source);
  const format = formats[lowerCaseExtension] ?? (isModule ? 'module' : 'commonjs');
  register(hookFor(href, { format, source, shortCircuit: true }));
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
    url === ${JSON.stringify(href)} ? ${JSON.stringify(loadResult)} : next(url, context);`;
  return `data:text/javascript,${encodeURIComponent(program)}`;
}
