/** Ensures that every exit of `serve` logs its reason, and that no failure exits with 0. */
import process from 'node:process';
import type { LogLevel } from '../../../services/platform/operations/monitoring/logger.js';

export class ExitReporter {
  readonly #log: (level: LogLevel, message: string) => void;
  #unexpectedReason = 'code in the process called process.exit()';
  #isReported = false;

  constructor(log: (level: LogLevel, message: string) => void) {
    this.#log = log;
    process.on('beforeExit', () => {
      this.#unexpectedReason = 'its event loop ran empty';
    });
    process.on('uncaughtExceptionMonitor', (error) => {
      this.#unexpectedReason = `of the uncaught ${String(error)}`;
    });
    process.on('exit', (code) => {
      if (!this.#isReported)
        this.fail(`exiting unexpectedly, because ${this.#unexpectedReason}`, code || 1);
    });
  }

  /** Reports a stop on request. Without a reason, `start` has asked, and nothing is logged. */
  succeed(reason: string | undefined): void {
    if (this.#isReported) return;
    this.#isReported = true;
    if (reason !== undefined) this.#log('info', `stopped, because ${reason}`);
  }

  /** Reports a failure. Without a message, the caller prints the error. */
  fail(message?: string, exitCode = 1): void {
    this.#isReported = true;
    process.exitCode = exitCode;
    if (message !== undefined) this.#log('error', message);
  }

  /** Reports a failure, and exits at once. */
  abort(message: string): never {
    this.fail(message);
    process.exit();
  }
}
