/**
 * Counts with V8's block coverage how often this process executes each branch of the measured code.
 * The counts of each search and of each test file are saved in `reports/coverage`, where the report
 * and the mutant runner read them.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { branchesOf } from './branches.js';
import { compiledUrl, measuredFolders, projectUrl, shippedFiles } from './measuredCode.js';

/** For each source file, the executions of each branch, in the order of `branchesOf`. */
export type BranchCounts = Record<string, number[]>;

/** What one search or test file has executed. */
export interface Coverage {
  readonly name: string;
  /** The processor time that it used, in ms. */
  readonly ms: number;
  readonly counts: BranchCounts;
}

export type CoverageKind = 'searches' | 'tests';

export class BranchCounter {
  readonly #session = new Session();
  readonly #filesByUrl = new Map(
    shippedFiles(measuredFolders).map((file) => [compiledUrl(file).href, file]),
  );
  readonly #branchStarts = new Map<string, readonly number[]>();

  /** Starts counting. Call it before importing any measured code. */
  async start(): Promise<void> {
    this.#session.connect();
    await this.#session.post('Profiler.enable');
    await this.#session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
  }

  /** Adds the executions since the last call to `counts`. */
  async addTo(counts: BranchCounts): Promise<void> {
    const { result } = await this.#session.post('Profiler.takePreciseCoverage');
    for (const { url, functions } of result) {
      const file = this.#filesByUrl.get(url);
      if (file === undefined) continue;
      const starts =
        this.#branchStarts.get(file) ??
        branchesOf(readFileSync(compiledUrl(file), 'utf8')).map(({ start }) => start);
      this.#branchStarts.set(file, starts);
      counts[file] = starts.map((start, n) => countAt(functions, start) + (counts[file]?.[n] ?? 0));
    }
  }
}

/** Returns how often the code at `offset` ran. V8 lists outer functions and blocks first. */
export function countAt(functions: readonly Profiler.FunctionCoverage[], offset: number): number {
  // A function that begins at the offset is created there, not called.
  const owner = functions.findLast(
    ({ ranges }) => ranges[0]!.startOffset < offset && offset < ranges[0]!.endOffset,
  );
  const block = owner?.ranges.findLast(
    ({ startOffset, endOffset }) => startOffset <= offset && offset < endOffset,
  );
  return block?.count ?? 0;
}

function folderOf(kind: CoverageKind): URL {
  return new URL(`reports/coverage/${kind}/`, projectUrl);
}

export function clearCoverage(kind: CoverageKind): void {
  rmSync(folderOf(kind), { recursive: true, force: true });
}

export function saveCoverage(kind: CoverageKind, coverage: Coverage): void {
  mkdirSync(folderOf(kind), { recursive: true });
  const file = new URL(`${coverage.name.replaceAll('/', '+')}.json`, folderOf(kind));
  writeFileSync(file, JSON.stringify(coverage));
}

export function loadCoverage(kind: CoverageKind): Coverage[] {
  const names = existsSync(folderOf(kind)) ? readdirSync(folderOf(kind)) : [];
  return names.map((name) => JSON.parse(readFileSync(new URL(name, folderOf(kind)), 'utf8')));
}
