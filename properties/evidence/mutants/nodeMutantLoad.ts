/**
 * A Node module hook that loads mutated sources in place of the real files. It runs on the hooks
 * thread, and receives the sources from `register`, keyed by file URL.
 */
import type { LoadHook } from 'node:module';

let mutantSources: Readonly<Record<string, string>> = {};

export function initialize(sources: Readonly<Record<string, string>>): void {
  mutantSources = sources;
}

export const load: LoadHook = (url, context, nextLoad) => {
  const source = mutantSources[url];
  if (source === undefined) return nextLoad(url, context);
  return { format: 'module', source, shortCircuit: true };
};
