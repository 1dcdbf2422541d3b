/** Starts the servers and workers of one cluster, and reports every exit that was not expected. */
import { readFileSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { ManagedProcess } from '../../../cli/managedProcess.js';
import { waitFor } from '../../../cli/polling.js';
import { spawnNode } from '../../harness/processes.js';
import type { ProcessUsage } from './probe.js';
import { hangMs, type Timeline, unlessHung } from './timeline.js';

type Watched = Pick<ManagedProcess, 'ended' | 'lastLines' | 'kill'>;

export class Supervisor {
  readonly #folder: string;
  readonly #timeline: Timeline;
  readonly #expectedExits = new WeakMap<Watched, 0 | 'SIGKILL'>();
  readonly #running = new Map<ManagedProcess, { name: string; timesNs: readonly number[] }>();

  constructor(folder: string, timeline: Timeline) {
    this.#folder = folder;
    this.#timeline = timeline;
  }

  /** Runs Node with the probe, and appends its output to `<name>.log`. */
  spawn(name: string, args: readonly string[]): ManagedProcess {
    const probe = new URL(`probe.js?folder=${encodeURIComponent(this.#folder)}`, import.meta.url);
    const child = spawnNode([`--import=${probe.href}`, ...args], join(this.#folder, `${name}.log`));
    this.#timeline.note(`${name} starts as process ${child.pid}`);
    this.#running.set(child, { name, timesNs: [0, 0] });
    void this.watch(name, child).then(() => this.#running.delete(child));
    return child;
  }

  async watch(name: string, child: Watched): Promise<void> {
    const status = await child.ended;
    if (status === this.#expectedExits.get(child)) this.#timeline.note(`${name} ended: ${status}`);
    else this.#timeline.violate(`unexpected exit of ${name} (${status}): ${child.lastLines(5)}`);
  }

  expectExit(child: Watched, status: 0 | 'SIGKILL'): void {
    this.#expectedExits.set(child, status);
  }

  stop(child: Watched, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.expectExit(child, signal === 'SIGTERM' ? 0 : signal);
    return unlessHung(`an exit after ${signal}`, child.kill(signal));
  }

  /** Notes how long each main thread ran and waited for a processor, which shows starvation. */
  noteProcessorTimes(): void {
    const texts = [...this.#running].flatMap(([child, { name, timesNs: before }]) => {
      try {
        const timesNs = readFileSync(`/proc/${child.pid}/schedstat`, 'utf8')
          .split(' ', 2)
          .map(Number);
        this.#running.set(child, { name, timesNs });
        return `${name} ${timesNs.map((ns, n) => Math.round((ns - before[n]!) / 1e6)).join('/')}`;
      } catch {
        // The process has just ended.
        return [];
      }
    });
    this.#timeline.note(`ms running/starved: ${texts.join(', ')}`);
  }

  async usageOf(child: ManagedProcess): Promise<ProcessUsage> {
    const path = join(this.#folder, `${child.pid}.json`);
    child.signal('SIGUSR2');
    const text = await waitFor(path, hangMs, () => readFile(path, 'utf8').catch(() => undefined));
    await rm(path);
    return JSON.parse(text) as ProcessUsage;
  }
}
