/**
 * The programs and files in the README and the documents: programs fit the types, and run where
 * they can; files are taken by our readers. `documentCommands.all.e2e.test.ts` has the commands.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { freePorts } from '../actors/transport/nodeFreePorts.fixture.js';
import { sampleOf } from '../properties/support/extent.js';
import { parseHistory } from '../sim/format/historyFormat.js';
import { parseSchedule } from '../sim/format/scheduleFormat.js';
import { type Block, documentBlocks, promisedWords } from './documentBlocks.fixture.js';
import { machine } from './documentMachines.fixture.js';

const run = promisify(execFile);
/** In place of the port 8080, on which anybody may listen. */
const web = String((await freePorts(1))[0]);
const root = fileURLToPath(new URL('..', import.meta.url));
const blocks = documentBlocks();
const of = (...languages: readonly string[]) =>
  blocks.filter(({ language }) => languages.includes(language));
const named = (some: readonly Block[]) => some.map((block) => [block.place, block] as const);

describe('the programs of the documents', () => {
  // In the project, so that they find it by its own name.
  const folder = mkdtempSync(`${root}.documents-`);
  const fileOf = ({ place }: Block) => `${folder}/${place.replaceAll(/\W/gu, '_')}`;
  const builtOf = (block: Block) => `${fileOf(block).replace(folder, `${folder}/built`)}.js`;
  const programs = of('ts', 'js');
  const runnable = programs.filter(({ checkedOnly }) => checkedOnly === undefined);
  const tests = runnable.filter(({ isTest }) => isTest);
  // What is saved as a file is run by the commands of its page.
  const alone = runnable.filter(({ isTest, file }) => !isTest && file === undefined);
  mkdirSync(`${folder}/built`);
  for (const block of programs) {
    const end = alone.includes(block) ? 'process.exit();\n' : '';
    const text = `${block.beginsWith}\n${block.text}\n${end}export {};\n`.replaceAll('8080', web);
    writeFileSync(block.language === 'ts' ? `${fileOf(block)}.ts` : builtOf(block), text);
  }
  const here = machine(`${folder}/here`, 'north/a');

  const compilerOptions = {
    target: 'es2023',
    module: 'nodenext',
    lib: ['es2023', 'esnext.disposable', 'dom'],
    strict: true,
    skipLibCheck: true,
    types: ['node'],
    rootDir: '.',
    outDir: 'built',
  };
  const config = { compilerOptions, include: ['*.ts'] };
  writeFileSync(`${folder}/tsconfig.json`, JSON.stringify(config));

  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it('fit the types', async () => {
    const tsc = `${root}node_modules/typescript/bin/tsc`;
    const compiling = run(process.execPath, [tsc, '-p', folder], { cwd: root });
    const { stdout } = await compiling.catch((error: { readonly stdout: string }) => error);
    expect(stdout).toBe('');
  });

  it.each(named(sampleOf(alone, 5)))('run as %s says, and print what it says', async (_, block) => {
    const { stdout } = await run(process.execPath, [builtOf(block)], { cwd: here });
    const lines = stdout.split('\n');
    for (const word of promisedWords(block.text)) expect(lines.shift()).toContain(word);
  });

  describe.each(named(tests))('pass as tests: %s', async (_, block) => {
    await import(`${fileOf(block)}.ts`);
  });
});

describe('the files of the documents', () => {
  const readers: readonly [RegExp, (text: string, place: string) => unknown][] = [
    [/^\{\s+"servers"/u, parseSchedule],
    [/"type":"trace"/u, (text) => text.split('\n').map((line) => JSON.parse(line) as unknown)],
    [/ line 1": \d/u, (text) => JSON.parse(text)],
    [/"steps":/u, (text, place) => parseHistory(text, 'transactions', place)],
    [/"outcome":"done"/u, (text, place) => parseHistory(text, 'kv', place)],
  ];

  it.each(named(of('json')))('%s is taken by its reader', (_, { text, place }) => {
    const reader = readers.find(([begins]) => begins.test(text))![1];
    expect(reader(text, place)).toBeTruthy();
  });
});
