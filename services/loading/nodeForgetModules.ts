/**
 * Makes later imports load fresh copies of the application's modules and of their libraries.
 *
 * Node caches an ES module by its URL and cannot unload it, so a loader hook adds a generation
 * number to each URL, and the earlier copies stay in memory. CommonJS modules leave their cache.
 * This package and its peers are kept, because the application must share them with the server.
 */
import { createRequire, register } from 'node:module';
import { pathToFileURL } from 'node:url';

const ownFolder = new URL('../..', import.meta.url).href;
/** A native addon cannot be loaded twice. */
const keptPattern = /\/node_modules\/(?:raftchart|xstate|rxjs|jiti)\/|\.node$/u;

const hookProgram = `
let generation;
export const initialize = (data) => void (generation = data);
export async function resolve(specifier, context, next) {
  const result = await next(specifier, context);
  const isKept = result.url.startsWith(${JSON.stringify(ownFolder)}) ||
    ${String(keptPattern)}.test(result.url);
  if (isKept || !result.url.startsWith('file:')) return result;
  const url = new URL(result.url);
  url.searchParams.set('generation', Atomics.load(generation, 0));
  return { ...result, url: url.href };
}`;

const generation = new Int32Array(new SharedArrayBuffer(4));

export function forgetModules(): void {
  if (Atomics.add(generation, 0, 1) === 0)
    register(`data:text/javascript,${encodeURIComponent(hookProgram)}`, { data: generation });
  const { cache } = createRequire(import.meta.url);
  for (const file of Object.keys(cache)) {
    const { href } = pathToFileURL(file);
    if (!href.startsWith(ownFolder) && !keptPattern.test(href)) Reflect.deleteProperty(cache, file);
  }
}
