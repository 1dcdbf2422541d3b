/**
 * Type-checks and runs the programs in the README, the manual and the doc comments, and parses the
 * JSON files. `documentCommands.all.e2e.test.ts` runs the shell commands.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../../cli/freePorts.js';
import { mainPath } from '../../cli/testSupport/commandRun.fixture.js';
import { parseHistory } from '../../sim/format/historyFormat.js';
import { parseSchedule } from '../../sim/format/scheduleFormat.js';
import { sampleOf } from '../../testSupport/sampling.js';
import {
  apiExamples,
  type Block,
  documentBlocks,
  expectedOutput,
  outputPattern,
} from './documentBlocks.fixture.js';
import { createCertificateFolder } from './documentMachines.fixture.js';

const run = promisify(execFile);
/** Free ports that replace the documented 8080 and 7300, and the 7401 of doc comments. */
const [httpPort = '', devPort = '', raftPort = ''] = (await freePorts(3)).map(String);
const root = fileURLToPath(new URL('../..', import.meta.url));
const blocks = documentBlocks();
const blocksIn = (...languages: readonly string[]) =>
  blocks.filter(({ language }) => languages.includes(language));
const withLocations = (selected: readonly Block[]) =>
  selected.map((block) => [block.location, block] as const);

describe('the programs of the documents', () => {
  // The folder is inside the project, so that the programs can import `raftchart` by name.
  const folder = mkdtempSync(`${root}.documents-`);
  /** Returns the path of a block below the folder. The blocks of a page can import each other. */
  const pathOf = ({ page, location, file, language }: Block) =>
    path.join(page.replaceAll(/\W/gu, '_'), file ?? `line${location.split(':')[1]}.${language}`);
  const builtOf = (block: Block) => `${folder}/built/${pathOf(block).replace(/\.ts$/u, '.js')}`;
  const programs = blocksIn('ts', 'js');
  const runnable = programs.filter(({ checkedOnly }) => checkedOnly === undefined);
  const tests = runnable.filter(({ isTest }) => isTest);
  // A block with a file name is run by the shell commands of its page.
  const standalone = runnable.filter(({ isTest, file }) => !isTest && file === undefined);
  const examples = apiExamples();
  for (const block of [...programs, ...examples]) {
    const file = path.join(folder, 'pages', pathOf(block));
    mkdirSync(path.dirname(file), { recursive: true });
    const text = examples.includes(block) ? block.text.replaceAll('7401', raftPort) : block.text;
    writeFileSync(
      file,
      `${text}\n`.replaceAll('8080', httpPort).replaceAll(':7300', `:${devPort}`),
    );
  }
  const workingFolder = createCertificateFolder(`${folder}/here`, 'north/a');

  const compilerOptions = {
    target: 'es2026',
    module: 'nodenext',
    lib: ['es2026', 'esnext.disposable', 'dom'],
    strict: true,
    skipLibCheck: true,
    types: ['node'],
    allowJs: true,
    rewriteRelativeImportExtensions: true,
    rootDir: 'pages',
    outDir: 'built',
  };
  const config = { compilerOptions, include: ['pages'] };
  writeFileSync(`${folder}/tsconfig.json`, JSON.stringify(config));

  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  let compilerErrors = '';

  beforeAll(async () => {
    const tsc = `${root}node_modules/typescript/bin/tsc`;
    const compiling = run(process.execPath, [tsc, '-p', folder], { cwd: root });
    const { stdout } = await compiling.catch((error: { readonly stdout: string }) => error);
    compilerErrors = stdout;
  });

  it('pass the type checker', () => {
    expect(compilerErrors).toBe('');
  });

  it('pass `raftchart lint`', async ({ signal }) => {
    // Two guides show faulty charts on purpose.
    const exempt = /\/(?:3-reference\/|internals\/|lint\.md|check-a-chart\.md)/u;
    const guides = programs.filter(({ page }) => !exempt.test(page));
    const charts = guides.filter(({ text }) => text.includes('createMachine('));
    // A page may replace a file, so each block gets one of its own.
    const files = charts.map((block) => {
      const name = `lint${block.location.split(':')[1]}.${block.language}`;
      const file = path.join(path.dirname(pathOf(block)), name);
      // `lint` runs the file, so it ends with the statement of its last machine.
      const [text] = /^[^]*(?=^.*createMachine\()[^]*?^\S.*;$/mu.exec(block.text) ?? [block.text];
      writeFileSync(path.join(folder, 'pages', file), text);
      return file;
    });
    const options = { cwd: `${folder}/pages`, signal };
    const linting = run(process.execPath, [mainPath, 'lint', '--strict', ...files], options);
    const { stdout, stderr } = await linting.catch((error: Awaited<typeof linting>) => error);
    expect(stdout + stderr).toMatch(/^raftchart: machines: \d+, findings: 0, accepted: \d+\n$/u);
  });

  /** Wraps statements in a development server for the machines of a page. */
  function withServer(page: string, statements: readonly string[]): readonly string[] {
    const module = programs.find((it) => it.page === page && it.file?.startsWith('machines.'))!;
    const options = { folder: `${builtOf(module)}.data`, port: Number(devPort) };
    return [
      "import { devServer } from 'raftchart/node';",
      `const { machines, access } = await import('${pathToFileURL(builtOf(module)).href}');`,
      `const server = await devServer(machines, { ...${JSON.stringify(options)}, access });`,
      ...statements,
      'await server.stop();',
    ];
  }

  /** Runs programs one after another in one process, and checks what each prints. */
  async function expectOutputs(selected: readonly Block[], cwd: string, signal: AbortSignal) {
    const separator = '--- next example';
    const imports = selected.map(
      (block) =>
        `console.log('${separator}'); await import('${pathToFileURL(builtOf(block)).href}');`,
    );
    const client = selected.find(({ text }) => text.includes(':7300'));
    const main = `${builtOf(selected[0]!)}.main.js`;
    writeFileSync(main, (client ? withServer(client.page, imports) : imports).join('\n'));
    const { stdout } = await run(process.execPath, [main], { cwd, signal });
    const outputs = stdout.split(`${separator}\n`).slice(1);
    selected.forEach(({ text, location, output }, i) => {
      if (output !== undefined) expect(outputs[i], location).toMatch(outputPattern(output));
      const lines = outputs[i]!.split('\n');
      for (const word of expectedOutput(text)) expect(lines.shift(), location).toContain(word);
    });
  }

  it.for(sampleOf([...new Set(standalone.map(({ page }) => page))], 5))(
    'run, print the documented output, and exit: %s',
    async (page, { signal }) => {
      const selected = standalone.filter((block) => block.page === page);
      await expectOutputs(selected, workingFolder, signal);
    },
  );

  it('include examples in doc comments, which run in one process and exit', async ({ signal }) => {
    expect(examples.length).toBeGreaterThan(50);
    mkdirSync(`${folder}/examples`);
    await expectOutputs(examples, `${folder}/examples`, signal);
  });

  describe.each(withLocations(tests))('pass as tests: %s', async (_, block) => {
    await import(path.join(folder, 'pages', pathOf(block)));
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

  it.each(withLocations(blocksIn('json')))(
    '%s is accepted by its parser',
    (_, { text, location: place }) => {
      const reader = readers.find(([pattern]) => pattern.test(text))![1];
      expect(reader(text, place)).toBeTruthy();
    },
  );
});
