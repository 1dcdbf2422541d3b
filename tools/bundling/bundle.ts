/** Bundles one entry file with everything that it imports, including development dependencies. */
import { type OutputOptions, rolldown } from 'rolldown';

type Platform = 'browser' | 'node';

/**
 * Returns the minified bundle: a classic script for a browser or worker, or an ES module for Node.
 * Rejects on any warning, such as an unresolved import.
 */
export function bundle(entry: string, platform: Platform): Promise<string> {
  return generate(entry, platform, {
    format: platform === 'browser' ? 'iife' : 'esm',
    minify: true,
  });
}

/** Returns a CommonJS module for any platform. It is not minified, to keep stack traces clear. */
export function bundleCommonJs(entry: string): Promise<string> {
  return generate(entry, 'neutral', { format: 'cjs', strict: true, comments: false });
}

async function generate(
  entry: string,
  platform: Platform | 'neutral',
  options: OutputOptions,
): Promise<string> {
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
    const { output } = await build.generate(options);
    return output[0].code;
  } finally {
    await build.close();
  }
}
