/** Bundles one entry file with everything that it imports, including development dependencies. */
import { rolldown } from 'rolldown';

/**
 * Returns the minified bundle: a classic script for a browser or worker, or an ES module for Node.
 * Rejects on any warning, such as an unresolved import.
 */
export async function bundle(entry: string, platform: 'browser' | 'node'): Promise<string> {
  const build = await rolldown({
    input: entry,
    platform,
    tsconfig: false,
    resolve: { extensionAlias: { '.js': ['.ts', '.tsx', '.js'] } },
    transform: { target: 'es2023', jsx: { runtime: 'automatic', importSource: 'preact' } },
    checks: { pluginTimings: false },
    onLog(level, log, handle) {
      handle(level === 'warn' ? 'error' : level, log);
    },
  });
  try {
    const format = platform === 'browser' ? 'iife' : 'esm';
    const { output } = await build.generate({ format, minify: true });
    return output[0].code;
  } finally {
    await build.close();
  }
}
