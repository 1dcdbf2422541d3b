/** Bundles every portable entry point for a browser with Vite, as a user's application would. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { build, createLogger } from 'vite';
import { afterAll, describe, expect, it } from 'vitest';

const root = fileURLToPath(new URL('../..', import.meta.url));
const { exports } = JSON.parse(readFileSync(`${root}package.json`, 'utf8')) as {
  readonly exports: Readonly<Record<string, unknown>>;
};
/** The entry points that need Node's files or sockets. */
const nodeOnlyEntries = ['./node', './client', './kv', './mapreduce/node', './package.json'];
const entries = Object.keys(exports).filter((entry) => !nodeOnlyEntries.includes(entry));

const sizes = new Map<string, number>();

async function bundle(entry: string, external: readonly string[] = []) {
  const name = entry.replace('.', 'raftchart');
  const warnings: string[] = [];
  const customLogger = createLogger('silent');
  const warn = (line: string) => void warnings.push(line);
  Object.assign(customLogger, { warn, warnOnce: warn });
  const virtual = `${root}bundled.js`;
  const built = await build({
    root,
    configFile: false,
    logLevel: 'silent',
    customLogger,
    build: { write: false, rolldownOptions: { input: virtual, external: [...external] } },
    plugins: [
      {
        name: 'all of an entry',
        resolveId: (id) => (id === virtual ? virtual : undefined),
        load: (id) =>
          id === virtual ? `import * as all from '${name}'; globalThis.all = all;` : undefined,
      },
    ],
  });
  if (!('output' in built)) throw new Error('expected a single build output from Vite');
  const chunks = built.output.flatMap((file) => (file.type === 'chunk' ? [file] : []));
  return { code: chunks.map(({ code }) => code).join('\n'), chunks, warnings };
}

describe('a portable entry point', () => {
  it.each(entries)('%s bundles for a browser without Node built-ins', async (entry) => {
    const { code, chunks, warnings } = await bundle(entry);
    sizes.set(entry, code.length);
    expect(warnings).toEqual([]);
    expect(
      chunks.flatMap(({ imports }) => imports.filter((name) => !name.startsWith('assets'))),
    ).toEqual([]);
    // `process.getBuiltinModule` is allowed: only Node-specific code paths call it.
    const nodeImportPattern =
      /(?:\bfrom|\bimport|\bimport\(|require\()\s*["'`]node:|vite-browser-external/gu;
    expect(code.match(nodeImportPattern)).toBeNull();
    expect(code.includes('globalThis.all')).toBe(true);
  });
});

describe('raftchart/web', () => {
  it('is below 40 kB gzipped besides XState, and contains no server of the cluster', async () => {
    const { code, chunks } = await bundle('./web', ['xstate']);
    expect(chunks.flatMap(({ imports }) => imports)).toEqual(['xstate']);
    expect(code).toContain('createWebClient');
    expect(code).not.toContain('AppendEntries');
    expect(gzipSync(code).length).toBeLessThan(40_000);
  });
});

afterAll(() => {
  const lines = [...sizes].map(
    ([entry, size]) => `${entry.padEnd(14)} ${Math.ceil(size / 1e3)} kB`,
  );
  console.log(`bundled and minified, dependencies included:\n${lines.join('\n')}`);
});
