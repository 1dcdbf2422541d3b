/** A server process whose disk, clock and event loop a test can disturb over IPC. */
import process from 'node:process';
import { mainPath, userEnvironment } from '../../../cli/commandRun.fixture.js';
import { ManagedProcess } from '../../../cli/managedProcess.js';
import { patienceMs } from '../../../properties/support/eventually.js';

const faultsUrl = new URL('./nodeFaults.mjs', import.meta.url).href;

/** The disk's behaviour until the next disk fault. */
export type DiskFault =
  | { readonly type: 'healthy' }
  /** Each write and sync is delayed by `ms`. */
  | { readonly type: 'slow'; readonly ms: number }
  /** Writes and syncs are queued until the fault is lifted. */
  | { readonly type: 'hanging' }
  /** Writes to new files fail; preallocated files can still be written. */
  | { readonly type: 'full' }
  /** Log writes fail, and write nothing. */
  | { readonly type: 'failingWrites'; readonly code: string }
  /** Log writes reach the file, but report failure. */
  | { readonly type: 'failingSyncs'; readonly code: string };

export type Fault =
  /** Injects nothing; queries the delay that the real machine caused. */
  | { readonly type: 'none' }
  | { readonly type: 'disk'; readonly disk: DiskFault }
  /** Blocks the event loop once. */
  | { readonly type: 'stall'; readonly ms: number }
  /** Offsets the wall clock until the next clock fault. */
  | { readonly type: 'clock'; readonly shiftMs: number };

/** A command with arguments that runs `node`, such as `env` or `unshare`. */
export type Wrapping = readonly string[];

/** A `raftchart serve` process with nodeFaults.mjs preloaded. */
export class IllServer extends ManagedProcess {
  #faults = 0;

  /** `args` are the arguments of `serve`. */
  constructor(words: readonly string[], wrapping: Wrapping = []) {
    const node = [process.execPath, '--import', faultsUrl, mainPath, 'serve', ...words];
    super([...wrapping, ...node], { env: userEnvironment(), ipc: true });
  }

  /** Resolves when the fault is active, or, for a stall, when it is over. */
  async suffers(fault: Fault): Promise<void> {
    await this.#tell(fault);
  }

  /**
   * Returns the longest event-loop or disk delay that the real machine caused since the previous
   * call.
   */
  hinderedMs(): Promise<number> {
    return this.#tell({ type: 'none' });
  }

  disk(disk: DiskFault): Promise<void> {
    return this.suffers({ type: 'disk', disk });
  }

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
