/** One server as a process of its own, whose world can be made worse from outside. */
import process from 'node:process';
import { mainPath, userEnvironment } from '../../../cli/commandRun.fixture.js';
import { ManagedProcess } from '../../../cli/managedProcess.js';
import { patienceMs } from '../../../properties/support/eventually.js';

const faultsUrl = new URL('./nodeFaults.mjs', import.meta.url).href;

/** What a disk is like from now on. */
export type DiskFault =
  | { readonly type: 'well' }
  /** Each write and sync takes so much longer. */
  | { readonly type: 'slow'; readonly ms: number }
  /** Writes and syncs are not begun until it is otherwise again. */
  | { readonly type: 'hanging' }
  /** No new file can be filled; what is allocated can be written. */
  | { readonly type: 'full' }
  /** Writes to the log fail, and nothing of them is written. */
  | { readonly type: 'failingWrites'; readonly code: string }
  /** Writes to the log are written, and fail all the same. */
  | { readonly type: 'failingSyncs'; readonly code: string };

/** What befalls a process. */
export type Fault =
  /** Nothing: it answers how long the machine itself was unkind to it. */
  | { readonly type: 'none' }
  | { readonly type: 'disk'; readonly disk: DiskFault }
  /** The event loop stands still once. */
  | { readonly type: 'stall'; readonly ms: number }
  /** The wall clock is off by so much from now on. */
  | { readonly type: 'clock'; readonly shiftMs: number };

/** How to run a command in a world that is worse already: what comes before `node`. */
export type Wrapping = readonly string[];

/** A process of `raftchart serve`, from its start to its end. */
export class IllServer extends ManagedProcess {
  #faults = 0;

  /** Runs `raftchart serve` with further words. */
  constructor(words: readonly string[], wrapping: Wrapping = []) {
    const node = [process.execPath, '--import', faultsUrl, mainPath, 'serve', ...words];
    super([...wrapping, ...node], { env: userEnvironment(), ipc: true });
  }

  /** Answers when the fault is in force; after a stall, when that is over. */
  async suffers(fault: Fault): Promise<void> {
    await this.#tell(fault);
  }

  /**
   * The longest time, ms, for which it had no processor, or waited for its disk, since this was
   * asked last.
   */
  hinderedMs(): Promise<number> {
    return this.#tell({ type: 'none' });
  }

  disk(disk: DiskFault): Promise<void> {
    return this.suffers({ type: 'disk', disk });
  }

  /** Waits until it is up. */
  async listens(): Promise<void> {
    await this.waitForOutput(/: up; /u, patienceMs);
  }

  #tell(fault: Fault): Promise<number> {
    const number = ++this.#faults;
    return new Promise((resolve, reject) => {
      const heard = (message: unknown): void => {
        const answer = message as { readonly number: number; readonly ms: number };
        if (answer.number !== number) return;
        this.child.off('message', heard);
        resolve(answer.ms);
      };
      this.child.on('message', heard);
      this.child.send({ number, fault }, (error) => error === null || reject(error));
    });
  }
}
