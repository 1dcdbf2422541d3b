/** User-facing errors of the CLI: a one-line message and an exit code. */
import { oneLine } from '../actors/basics/sanitizeText.js';

/** Longer error messages are truncated. The CLI's own messages stay below this limit. */
const messageCharsMax = 1000;

interface CliErrorOptions extends ErrorOptions {
  /** The exit code of the process. Default: 1. */
  readonly exitCode?: number;
}

/** An expected error, as opposed to a bug. It is printed without a stack trace. */
export class CliError extends Error {
  readonly exitCode: number;

  /** The message should state what is wrong, where, and how to fix it. */
  constructor(message: string, { exitCode = 1, ...options }: CliErrorOptions = {}) {
    super(oneLine(message, messageCharsMax), options);
    this.name = 'CliError';
    this.exitCode = exitCode;
  }
}

/** Creates the error for wrong usage or input, which has exit code 2. */
export function badInput(message: string, cause?: unknown): CliError {
  return new CliError(message, { exitCode: 2, cause });
}

/** Maps the option names in library errors to the corresponding CLI flags. */
const flagsByOptionName = {
  plainTextBeyondLoopback: '--plain-text-beyond-loopback',
  'tls (ca, cert and key)': '--tls-ca, --tls-cert and --tls-key',
} as const;

/** Rethrows a library error as a {@link CliError}. Its message must be suitable for users. */
export function throwAsCliError(error: unknown): never {
  let message = error instanceof Error ? error.message : String(error);
  for (const [name, flag] of Object.entries(flagsByOptionName))
    message = message.replaceAll(name, flag);
  throw new CliError(message, { cause: error });
}
