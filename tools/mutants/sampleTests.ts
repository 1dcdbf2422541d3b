/**
 * Runs tests against a mechanical mutant. They run in a temporary copy of the project, whose build
 * and package contain the mutant, so it also reaches the processes that a test starts.
 */

import { spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { packageModules } from '../bundling/packageModules.js';
import { loadCoverage } from '../search/branchCoverage.js';
import { compiledUrl, coreFolders, projectUrl } from '../search/measuredCode.js';
import { modeOfSlowFile } from '../testModes.js';
import { executionsOf, mutatedModule, type SampledMutant } from './mutantSample.js';

export type TestVerdict =
  | { readonly by: 'test'; readonly test: string }
  | { readonly by?: undefined; readonly tested: readonly string[] };

const project = fileURLToPath(projectUrl);
const slowFilesMax = 2;

export class SampleTests {
  readonly #coverages = loadCoverage('tests');
  readonly #testFiles = [...coreFolders, 'properties/'].flatMap((folder) =>
    readdirSync(path.join(project, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.test.ts'))
      .map((name) => folder + name),
  );
  readonly #chosenFiles: readonly string[] | undefined;
  readonly #copy: string;
  /** Whether each set of test files passes without a mutant. */
  readonly #baselines = new Map<string, boolean>();

  constructor(chosenFiles: readonly string[] | undefined) {
    if (chosenFiles === undefined && this.#coverages.length === 0)
      throw new RangeError('no coverage of the tests: run `npm run search:untested` first');
    this.#chosenFiles = chosenFiles;
    this.#copy = mkdtempSync(path.join(tmpdir(), 'raftchart-mutant-'));
    const filter = (file: string) =>
      !/^(?:\.git|\.\w+-\w{6}|data|reports)$|node_modules$/u.test(path.relative(project, file));
    cpSync(project, this.#copy, { recursive: true, filter });
    symlinkSync(path.join(project, 'node_modules'), path.join(this.#copy, 'node_modules'));
  }

  async judge(mutant: SampledMutant): Promise<TestVerdict> {
    const batches = this.#chosenFiles?.map((file) => [file]) ?? this.#nearestTests(mutant);
    for (const files of batches) {
      const failed = await this.#failedFiles(files, mutant);
      if (failed.length === 0) continue;
      const test = failed.join(' ');
      if (!this.#baselines.has(test))
        this.#baselines.set(test, (await this.#failedFiles(failed)).length === 0);
      if (this.#baselines.get(test)) return { by: 'test', test };
      process.stderr.write(`${test} fails without a mutant\n`);
    }
    return { tested: batches.flat() };
  }

  close(): void {
    rmSync(this.#copy, { recursive: true, force: true });
  }

  /** Quick tests that execute the mutated branch, then such slow ones, or else the nearest. */
  #nearestTests(mutant: SampledMutant): string[][] {
    const nearness = (file: string) =>
      file.split('').findIndex((letter, n) => letter !== mutant.file[n]);
    const [executions] = executionsOf(mutant, this.#coverages);
    const isSlow = (file: string) => /\.(?:all|e2e)\.test\.ts$/u.test(file);
    const executing = this.#coverages
      .filter(({ name }) => executions?.has(name))
      .sort((a, b) => nearness(b.name) - nearness(a.name) || a.ms - b.ms)
      .map(({ name }) => name);
    const folder = path.posix.dirname(mutant.file);
    const neighbours = readdirSync(path.join(project, folder))
      .map((name) => `${folder}/${name}`)
      .sort((a, b) => nearness(b) - nearness(a));
    // The coverage of slow tests is rarely measured, so their imports stand in for it.
    const imported = `/${path.posix.basename(mutant.file, '.ts')}.js'`;
    const importing = this.#testFiles
      .filter((file) => readFileSync(path.join(project, file), 'utf8').includes(imported))
      .sort((a, b) => nearness(b) - nearness(a));
    // The coverage can miss the calls of a function, so the module's own test always runs.
    const own = neighbours.filter((file) => file === mutant.file.replace(/\.ts$/u, '.test.ts'));
    const quick = [...new Set([...own, ...executing])].filter((file) => !isSlow(file));
    const slow = [
      ...new Set([...executing, ...importing.filter(isSlow).slice(0, 1), ...neighbours]),
    ]
      .filter(isSlow)
      .slice(0, slowFilesMax);
    // Vitest orders the files of a batch itself, so the nearest get batches of their own.
    const quickBatches = [quick.slice(0, 2), quick.slice(2, 12), quick.slice(12)];
    return [...quickBatches, ...slow.map((file) => [file])].filter((files) => files.length > 0);
  }

  async #failedFiles(files: readonly string[], mutant?: SampledMutant): Promise<readonly string[]> {
    const build = path.join(this.#copy, '.build');
    const install = ({ file }: SampledMutant, code: string | Buffer) =>
      writeFileSync(path.join(build, file.replace(/\.ts$/u, '.js')), code);
    if (mutant !== undefined) install(mutant, mutatedModule(mutant));
    if (files[0]!.includes('.e2e.'))
      for (const [name, code] of await packageModules(build))
        writeFileSync(path.join(this.#copy, 'dist', name), code);
    // Without a new stamp, vitest would build again.
    writeFileSync(path.join(build, '.built'), String(Date.now()));
    const mode = modeOfSlowFile(files[0]!) ?? 'unskipped';
    const vitest = `node_modules/vitest/vitest.mjs run --mode ${mode} --bail 1 --maxWorkers 1`;
    const { status, stderr } = spawnSync(
      process.execPath,
      [...vitest.split(' '), '--test-timeout=60000', ...files],
      {
        cwd: this.#copy,
        encoding: 'utf8',
        stdio: ['ignore', 'ignore', 'pipe'],
        maxBuffer: 2 ** 28,
      },
    );
    if (mutant !== undefined) install(mutant, readFileSync(compiledUrl(mutant.file)));
    if (status === 0) return [];
    const named = files.filter((file) => stderr.includes(file));
    return named.length > 0 ? named : files;
  }
}
