/**
 * The child process that runs the ordinary searches on a mechanical mutant. It announces each case
 * before it plays it, so the parent also knows the case that crashes it or never ends.
 */
import { register } from 'node:module';
import process from 'node:process';
import { Worker } from 'node:worker_threads';
import { processorMs } from '../search/processorTime.js';
import type { SearchCase } from '../search/runningSearch.js';

export interface SampleRequest {
  /** The mutated contents of built files, by URL. */
  readonly sources: Readonly<Record<string, string>>;
  /** The workloads to run, each with its share of the time. */
  readonly shares: ReadonlyMap<string, number>;
  readonly seed: number;
  readonly msMax: number;
  /** A case to play instead of a drawn one. */
  readonly testCase?: SearchCase;
}

export interface SampleProgress {
  readonly search?: string;
  readonly testCase?: SearchCase;
  /** The processor time since the modules were loaded. */
  readonly ms: number;
  readonly failure?: string;
}

/** A run that takes this much processor time counts as an endless loop. */
const runMsMax = 20_000;

/** Ends the process with SIGALRM, unless it gets a message every `runMsMax`. */
const watchdog = new Worker(
  `let start = process.cpuUsage();
  require('node:worker_threads').parentPort.on('message', () => { start = process.cpuUsage(); });
  setInterval(() => {
    if (process.cpuUsage(start).user > ${runMsMax * 1_000}) process.kill(process.pid, 'SIGALRM');
  }, 500);`,
  { eval: true, execArgv: [] },
);
watchdog.unref();

async function report(progress: SampleProgress): Promise<void> {
  watchdog.postMessage(undefined, []);
  const error = await new Promise((resolve) => process.send!(progress, resolve));
  if (error) process.exit(1);
  await new Promise(setImmediate);
}

async function runSearches(request: SampleRequest): Promise<void> {
  const { sources, shares, seed, msMax } = request;
  register('../../properties/evidence/testSupport/mutants/nodeMutantLoad.js', import.meta.url, {
    data: sources,
  });
  const { allWorkloads } = await import(
    '../../properties/evidence/testSupport/searches/allSearches.js'
  );
  const { RunningSearch, nextInTurn } = await import('../search/runningSearch.js');
  const searches = [...shares].map(([name, share]) => {
    const workload = { ...allWorkloads.find((it) => it.name === name)!, share };
    return new RunningSearch({ workload, seed, shrinkRunsMax: 0 });
  });
  const startMs = processorMs();
  let failure: string | undefined;
  do {
    const [search, runStartMs] = [nextInTurn(searches), processorMs()];
    const testCase = request.testCase ?? search.draw();
    await report({ search: search.name, testCase, ms: runStartMs - startMs });
    const found = await search.play(testCase);
    failure = typeof found === 'object' ? `${found.law}: ${found.detail}` : found;
    search.usedMs += processorMs() - runStartMs;
  } while (failure === undefined && processorMs() - startMs < msMax);
  await report({ ms: processorMs() - startMs, failure });
}

// If a run waits for a promise that nothing will settle, Node exits with an error code.
await runSearches(await new Promise<SampleRequest>((resolve) => process.once('message', resolve)));
process.exit(0);
