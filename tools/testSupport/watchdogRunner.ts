/**
 * A vitest runner that names a test that hangs, and ends its process.
 *
 * Vitest's own timeouts are timers in the thread that runs the tests. They never fire during a
 * synchronous loop or a blocking call, and they do not cover the import of a test file. So this
 * runner reports each step to a watchdog thread, which kills the process if no further step comes.
 * Vitest then fails the run, and continues with the remaining files in a new process.
 *
 * The runner also removes the tests that belong to another command.
 */
import { setInterval } from 'node:timers';
import { Worker } from 'node:worker_threads';
import {
  inject,
  type RunnerTask,
  type RunnerTestFile,
  type RunnerTestSuite,
  TestRunner,
} from 'vitest';
import { type Selection, selectionOf } from '../testModes.js';
// A runner is loaded once for each process, but a setup file would run again for each test file.
import './equalBytes.js';

/** The watchdog waits longer than vitest's timeouts, which fail only one test and go first. */
const timeoutFactor = 1.5;

const watchdog = new Worker(new URL('./watchdogThread.js', import.meta.url), { execArgv: [] });
watchdog.unref();
let idleTimer: NodeJS.Timeout | undefined;

export default class WatchdogRunner extends TestRunner {
  /** The tests that have started and not ended. There are several only if they are concurrent. */
  readonly #runningTests = new Set<RunnerTask>();
  #lastFile = '';
  #reportTests: ((files: RunnerTestFile[]) => unknown) | undefined;
  declare onCollected?: (files: RunnerTestFile[]) => unknown;

  override onCollectStart(file: RunnerTestFile): void {
    clearInterval(idleTimer);
    this.#lastFile = file.name;
    this.#watch(`the import of ${file.name}`);
    super.onCollectStart(file);
  }

  onBeforeCollect(): void {
    // Vitest wraps `onCollected` to report the tests before it calls the runner's own method.
    this.#reportTests ??= this.onCollected;
    this.onCollected = (files) => {
      for (const file of files)
        keepSelected(file, selectionOf(this.config.root, file.name, inject('mode')));
      return this.#reportTests?.(files);
    };
  }

  override onBeforeRunSuite(suite: RunnerTestSuite): Promise<void> {
    this.#watch(`a beforeAll hook of ${suite.fullName}`);
    return super.onBeforeRunSuite(suite);
  }

  override onBeforeRunTask(test: RunnerTask): Promise<void> {
    if (test.mode === 'run' || test.mode === 'queued') this.#runningTests.add(test);
    this.#watchAfter(test);
    return super.onBeforeRunTask(test);
  }

  override onAfterRunTask(test: RunnerTask): void {
    this.#runningTests.delete(test);
    this.#watchAfter(test);
    super.onAfterRunTask(test);
  }

  override onAfterRunSuite(suite: RunnerTestSuite): Promise<void> {
    this.#watchAfter(suite);
    return super.onAfterRunSuite(suite);
  }

  override onAfterRunFiles(files: RunnerTestFile[]): void {
    // The process may wait for its next file for any time, but its event loop must keep turning.
    const watchIdle = () => this.#watch(`code that ${this.#lastFile} left running`);
    watchIdle();
    idleTimer = setInterval(watchIdle, 500).unref();
    super.onAfterRunFiles(files);
  }

  /** Watches the running tests, or else the hooks that follow `task`. */
  #watchAfter(task: RunnerTask): void {
    // Vitest does not call `onAfterRunTask` for a test that skips itself.
    const running = [...this.#runningTests].filter(({ result }) => result?.state !== 'skip');
    const hook = `an afterAll hook of ${(task.suite ?? task.file).fullName}`;
    this.#watch(running.map((test) => `the test ${test.fullName}`).join(' or ') || hook);
  }

  #watch(step: string): void {
    // `--test-timeout 0`, which a debugger needs, turns the watchdog off too.
    const limitMs = timeoutFactor * this.config.testTimeout;
    if (limitMs > 0) watchdog.postMessage({ step, limitMs }, []);
  }
}

/** Removes the tests outside a selection. Vitest's own filters would report them as skipped. */
function keepSelected(suite: RunnerTestSuite, selection: Selection): void {
  if (selection === 'every') return;
  const isKept = (task: RunnerTask): boolean => {
    if (task.type === 'test') return selection === (task.tags?.includes('slow') ? 'slow' : 'quick');
    // An empty suite stays, so that vitest reports it.
    if (task.tasks.length === 0) return true;
    keepSelected(task, selection);
    return task.tasks.length > 0;
  };
  suite.tasks = suite.tasks.filter(isKept);
}
