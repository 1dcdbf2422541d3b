/**
 * Reports a server that has stopped on an error. Such a server releases its sockets and timers, so
 * its process would otherwise end as if all were well.
 */

interface Platform {
  readonly console: { error(label: string, error: unknown): void };
  readonly process?: {
    exitCode?: number | string | undefined;
    on?(event: 'beforeExit', listener: () => void): void;
    off?(event: 'beforeExit', listener: () => void): void;
  };
}

const platform = globalThis as unknown as Platform;

/** The names of the failed servers that the app has neither stopped nor replaced. */
const unhandledFailures = new Set<string>();

function setExitCode(): void {
  platform.process!.exitCode ??= 1;
}

/** Prints the error. If the process then runs out of work, its exit code is 1. */
export function reportFailure(name: string, error: Error): void {
  platform.console.error(`The raftchart server ${name} has stopped:`, error);
  if (unhandledFailures.size === 0) platform.process?.on?.('beforeExit', setExitCode);
  unhandledFailures.add(name);
}

/** Leaves the exit code alone, because the app has stopped the server or has started it again. */
export function clearFailure(name: string): void {
  if (unhandledFailures.delete(name) && unhandledFailures.size === 0)
    platform.process?.off?.('beforeExit', setExitCode);
}
