/** Tests a TypeScript app with imports, run by Node, a loader or the compiler. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readOutputs } from '../../services/mapReduce/testSupport/outputs.fixture.js';
import { TempWorkspace } from '../testSupport/commandRun.fixture.js';

const workplace = new TempWorkspace();
const inFolder = (name: string) => path.join(workplace.folder, name);

/** A stand-in for `--import tsx`. It doubles the counts, which shows that it has run. */
const loader = `
  import { registerHooks } from 'node:module';
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      if (!url.includes('lengths.ts')) return loaded;
      return { ...loaded, source: String(loaded.source).replace('[...values]', '2 * [...values]') };
    },
  });
`;

beforeAll(() => {
  mkdirSync(inFolder('app'));
  writeFileSync(
    inFolder('app/lengths.ts'),
    `import { type Length, wordsOf } from './wordsOf.ts';
    export function map(_: string, contents: string, emit: (key: Length, value: number) => void) {
      for (const word of wordsOf(contents)) emit(\`\${word.length}\` satisfies Length, 1);
    }
    export const reduce = (_: Length, values: Iterable<number>): number => [...values].length;`,
  );
  writeFileSync(
    inFolder('app/wordsOf.ts'),
    `export type Length = string;
    export const wordsOf = (text: string): readonly string[] => text.match(/[a-z]+/gu) ?? [];`,
  );
  writeFileSync(inFolder('text'), 'a few words of a text\n');
});
afterAll(() => workplace.remove());

/** Runs the job and returns its exit code and standard error. */
async function runJob(nodeOptions: string, out: string, app = 'app/lengths.ts') {
  const before = process.env['NODE_OPTIONS'];
  process.env['NODE_OPTIONS'] = nodeOptions;
  const args = ['--app', app, '--workers', '1', '--reduce', '2', '--out', out];
  const run = workplace.run('mapreduce', 'run', ...args, 'text');
  if (before === undefined) delete process.env['NODE_OPTIONS'];
  else process.env['NODE_OPTIONS'] = before;
  return { code: await run.ended, stderr: run.stderr };
}

describe('an app in TypeScript', () => {
  it('runs in the workers, with its imports', async () => {
    const { code, stderr } = await runJob('', 'counts');
    expect(`${stderr}${code}`).toBe('0');
    expect(readOutputs(inFolder('counts'))).toEqual(['1 2', '2 1', '3 1', '4 1', '5 1']);
  });

  it('runs through a loader in NODE_OPTIONS', async () => {
    writeFileSync(inFolder('loader.mjs'), loader);
    const imported = pathToFileURL(inFolder('loader.mjs')).href;
    const { code, stderr } = await runJob(`--import ${imported}`, 'doubled');
    expect(`${stderr}${code}`).toBe('0');
    expect(readOutputs(inFolder('doubled'))).toEqual(['1 4', '2 2', '3 2', '4 2', '5 2']);
  });

  it('runs without a loader, with an enum, an alias and an import without extension', async () => {
    writeFileSync(inFolder('app/tsconfig.json'), '{ "compilerOptions": { "baseUrl": "." } }');
    writeFileSync(inFolder('app/size.ts'), "export enum Size { Short = 'short', Long = 'long' }");
    writeFileSync(
      inFolder('app/sizes.ts'),
      `import { Size } from 'size';
      import { wordsOf } from './wordsOf';
      export { reduce } from './lengths';
      export function map(_: string, contents: string, emit: (key: Size, value: number) => void) {
        for (const word of wordsOf(contents)) emit(word.length > 3 ? Size.Long : Size.Short, 1);
      }`,
    );
    const { code, stderr } = await runJob('', 'sizes', 'app/sizes.ts');
    expect(`${stderr}${code}`).toBe('0');
    expect(readOutputs(inFolder('sizes'))).toEqual(['long 2', 'short 4']);
  });
});
