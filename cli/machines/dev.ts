/**
 * `raftchart dev`: runs a module's machines, and reloads them when one of its files is saved.
 *
 * Each edition of the module runs in a process of its own (`devProcess.ts`), so that no import is
 * stale and nothing that the old code opened stays open. The running edition stops only once the
 * new one has loaded.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, realpathSync } from 'node:fs';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { badInput, CliError } from '../cliError.js';
import { compiledMainPath } from '../managedProcess.js';
import { countText } from '../terminal/formatCount.js';
import { StopSignals } from '../terminal/stopSignals.js';
import type { DevOptions, DevOrder, DevReport } from './devProcess.js';
import { SourceWatcher } from './sourceWatcher.js';

/** A process that has not stopped after this many ms is killed, since its module may hang. */
const stopTimeoutMs = 30_000;

const offers = {
  forget: 'type "forget" to remove these instances',
  reset: 'type "reset" to delete all instances',
} as const;

/** Resolves after Ctrl-C. Rejects with a {@link CliError} if no edit could help the start. */
export async function dev(file: string, options: DevOptions): Promise<void> {
  if (!existsSync(file)) throw badInput(`there is no file ${file}`);
  const loop = new DevLoop(file, options);
  const { signal } = new StopSignals();
  const input = createInterface({ input: process.stdin }).on('line', (line) => loop.onLine(line));
  try {
    await Promise.race([once(signal, 'abort'), loop.run()]);
  } finally {
    input.close();
    await loop.stop();
  }
}

class DevLoop {
  readonly #file: string;
  readonly #options: DevOptions;
  readonly #watcher = new SourceWatcher(() => this.#load());
  /** The process that is loading the module, and the one that may use the data folder. */
  #loading: ChildProcess | undefined;
  #current: ChildProcess | undefined;
  /** Resolves when all earlier processes have released the data folder. */
  #released: Promise<unknown> = Promise.resolve();
  #nextOrder: DevOrder;
  #hasServed = false;
  #fail: (error: CliError) => void = () => {};

  constructor(file: string, options: DevOptions) {
    this.#file = file;
    this.#options = options;
    this.#nextOrder = options.reset === true ? 'reset' : 'keep';
  }

  run(): Promise<never> {
    this.#watcher.add([realpathSync(this.#file)]);
    this.#load();
    return new Promise((_, reject) => (this.#fail = reject));
  }

  onLine(line: string): void {
    const order = line.trim();
    if (order === 'forget' || order === 'reset') this.#order(order);
  }

  async stop(): Promise<void> {
    this.#watcher.close();
    this.#discardLoading();
    this.#retireCurrent();
    await this.#released;
  }

  #load(): void {
    const { data, port, origin: origins = [] } = this.#options;
    this.#discardLoading();
    const flags = [`--data=${data}`, `--port=${port}`, ...origins.map((it) => `--origin=${it}`)];
    const args = ['dev', '--supervised', ...flags, '--', this.#file];
    const child = fork(compiledMainPath, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    this.#loading = child;
    child.on('message', (report: DevReport) => this.#onReport(child, report));
    child.on('exit', (code, signal) => {
      if (child === this.#loading) this.#loading = undefined;
      else if (child === this.#current) this.#current = undefined;
      else return;
      this.#watcher.watchesAllModules = true;
      // These signals usually go to the whole process group, which then stops anyway.
      if (signal === 'SIGINT' || signal === 'SIGTERM') return;
      const ending = code === null ? `was killed by ${signal}` : 'has exited';
      console.error(`${this.#file} ${ending}; save a file to start it again`);
    });
  }

  #onReport(child: ChildProcess, report: DevReport): void {
    if (child !== (report.type === 'loaded' ? this.#loading : this.#current)) return;
    if (report.type === 'loaded') return this.#onLoaded(child, report.files, report.error);
    if (report.type === 'serving') return this.#onServing(report.url, report.instanceCount);
    const { error, remedies } = report;
    if (remedies.length === 0 && !this.#hasServed) return this.#fail(new CliError(error));
    const choices = remedies.map((order) => offers[order as keyof typeof offers]);
    console.error(
      `${error}\nThe server waits: ${['save another edit', ...choices].join(', or ')}.`,
    );
  }

  #onLoaded(child: ChildProcess, files: readonly string[], error: string | undefined): void {
    this.#watcher.add(files);
    this.#watcher.watchesAllModules = error !== undefined;
    if (error !== undefined) {
      this.#discardLoading();
      const next = this.#current ? 'the previous machines stay' : 'save a file to try again';
      return console.error(`${error}; ${next}`);
    }
    this.#retireCurrent();
    [this.#current, this.#loading] = [child, undefined];
    this.#order(this.#nextOrder);
    this.#nextOrder = 'keep';
  }

  #onServing(url: string, instanceCount: number): void {
    const instances = countText(instanceCount, 'instance');
    if (this.#hasServed) return console.log(`reloaded ${this.#file} with ${instances}`);
    this.#hasServed = true;
    console.log(`serving ${this.#file} with ${instances}; a save reloads it, and Ctrl-C stops it`);
    console.log(`console:     ${url}/#actors\nweb handler: ${url}/web`);
  }

  #order(order: DevOrder): void {
    const child = this.#current;
    void this.#released.then(() => child?.connected === true && child.send(order, () => {}));
  }

  #discardLoading(): void {
    this.#loading?.kill('SIGKILL');
    this.#loading = undefined;
  }

  #retireCurrent(): void {
    const child = this.#current;
    if (child === undefined) return;
    this.#current = undefined;
    const timer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
    const exited = once(child, 'exit').finally(() => clearTimeout(timer));
    this.#released = Promise.all([this.#released, exited]);
    if (child.connected) child.disconnect();
  }
}
