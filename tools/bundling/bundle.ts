/** Bundles one entry file with everything that it imports, including development dependencies. */
import path from 'node:path';
import { type OutputChunk, type OutputOptions, rolldown } from 'rolldown';

type Platform = 'browser' | 'node';

/**
 * Returns the minified bundle: a classic script for a browser or worker, or an ES module for Node.
 * Rejects on any warning, such as an unresolved import.
 */
export async function bundle(entry: string, platform: Platform): Promise<string> {
  const format = platform === 'browser' ? 'iife' : 'esm';
  return (await generate(entry, platform, { format, minify: true })).code;
}

/** Returns a CommonJS module for any platform, with a source map. It is not minified. */
export function bundleCommonJs(entry: string): Promise<OutputChunk> {
  const files = { dir: path.dirname(entry), entryFileNames: '[name].cjs', sourcemap: true };
  return generate(entry, 'neutral', { ...files, format: 'cjs', strict: true, comments: false });
}

async function generate(
  entry: string,
  platform: Platform | 'neutral',
  options: OutputOptions,
): Promise<OutputChunk> {
  const build = await rolldown({
    input: entry,
    platform,
    tsconfig: false,
    resolve: { extensionAlias: { '.js': ['.ts', '.tsx', '.js'] }, mainFields: ['module', 'main'] },
    transform: { target: 'es2023', jsx: { runtime: 'automatic', importSource: 'preact' } },
    checks: { pluginTimings: false },
    onLog(level, log, handle) {
      handle(level === 'warn' ? 'error' : level, log);
    },
  });
  try {
    const { output } = await build.generate(options);
    return output[0];
  } finally {
    await build.close();
  }
}
