/** Turns the termination signals into an AbortSignal, so that a command can stop cleanly. */
import process from 'node:process';
import { noteStopSignal } from './moduleHandlers.js';

const signalNames = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Traps SIGINT, SIGTERM and SIGHUP until it is disposed, so that they do not end the process. */
export class StopSignals {
  readonly #onSignal = (signal: NodeJS.Signals): void => {
    noteStopSignal(signal);
    this.#controller.abort();
  };
  readonly #controller = new AbortController();

  constructor() {
    for (const name of signalNames) process.prependListener(name, this.#onSignal);
  }

  /** An AbortSignal that aborts when the process receives its first termination signal. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  dispose(): void {
    for (const name of signalNames) process.off(name, this.#onSignal);
  }
}
