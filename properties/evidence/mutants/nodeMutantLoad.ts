/** Makes Node load mutated sources in place of the real files. */
import { registerHooks } from 'node:module';

/** Applies to the modules that are imported after the call. `sources` is keyed by file URL. */
export function substituteSources(sources: Readonly<Record<string, string>>): void {
  registerHooks({
    load(url, context, nextLoad) {
      const source = sources[url];
      if (source === undefined) return nextLoad(url, context);
      return { format: 'module', source, shortCircuit: true };
    },
  });
}
