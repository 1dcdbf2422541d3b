/** A server process whose disk, clock and event loop a test can disturb over IPC. */
import process from 'node:process';
import { ManagedProcess } from '../../../cli/managedProcess.js';
import { mainPath, userEnvironment } from '../../../cli/testSupport/commandRun.fixture.js';
import { hangTimeoutMs } from '../../../testSupport/eventually.js';

const faultsUrl = new URL('./nodeFaults.fixture.mjs', import.meta.url).href;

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

export type InjectedFault =
  /** Injects nothing; queries the delay that the real machine caused. */
  | { readonly type: 'none' }
  | { readonly type: 'disk'; readonly disk: DiskFault }
  /** Blocks the event loop once. */
  | { readonly type: 'stall'; readonly ms: number }
  /** Advances both clocks, as if the machine had been suspended. */
  | { readonly type: 'skip'; readonly ms: number }
  /** Sets the free space that the file system reports. */
  | { readonly type: 'space'; readonly freeFraction: number }
  /** Offsets the wall clock until the next clock fault. */
  | { readonly type: 'clock'; readonly shiftMs: number };

/** A command with arguments that runs `node`, such as `env` or `unshare`. */
export type WrapperCommand = readonly string[];

/** A `raftchart serve` process with nodeFaults.fixture.mjs preloaded. */
export class FaultyServer extends ManagedProcess {
  #lastMessageNumber = 0;

  /** `args` are the arguments of `serve`. */
  constructor(args: readonly string[], wrapperCommand: WrapperCommand = []) {
    const node = [process.execPath, '--import', faultsUrl, mainPath, 'serve', ...args];
    super([...wrapperCommand, ...node], { env: userEnvironment(), ipc: true });
  }

  /** Resolves when the fault is active, or, for a stall, when it is over. */
  async inject(fault: InjectedFault): Promise<void> {
    await this.#sendFault(fault);
  }

  /**
   * Returns the longest event-loop or disk delay that the real machine caused since the previous
   * call.
   */
  machineDelayMs(): Promise<number> {
    return this.#sendFault({ type: 'none' });
  }

  setDisk(disk: DiskFault): Promise<void> {
    return this.inject({ type: 'disk', disk });
  }

  async waitUntilListening(): Promise<void> {
    await this.waitForOutput(/: up; /u, hangTimeoutMs);
  }

  #sendFault(fault: InjectedFault): Promise<number> {
    const number = ++this.#lastMessageNumber;
    return new Promise((resolve, reject) => {
      const onMessage = (message: unknown): void => {
        const response = message as { readonly number: number; readonly ms: number };
        if (response.number !== number) return;
        this.child.off('message', onMessage);
        resolve(response.ms);
      };
      this.child.on('message', onMessage);
      this.child.send({ number, fault }, (error) => error === null || reject(error));
    });
  }
}
