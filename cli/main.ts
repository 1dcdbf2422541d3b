/** Entry point of the CLI: runs the command in this process's arguments, and sets the exit code. */
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { CommanderError } from 'commander';
import { UnsupportedXstate } from '../actors/xstateVersion.js';
import { addErrorLocation } from '../services/platform/loading/nodeErrorLocation.js';
import { type Actions, actions } from './actions.js';
import { CliError } from './cliError.js';
import { program } from './program.js';
import { checkOutput } from './terminal/checkOutput.js';
import { timeLeftForHandlersMs } from './terminal/moduleHandlers.js';

const exitCodes = { failed: 1, badUsage: 2 } as const;

/** How long a user's module may take to finish its pending writes after a command. */
const drainMs = 3_000;
const forcedExitNotice =
  'raftchart: exiting, although your module still has a timer or a connection; ' +
  'writes that it has not awaited may be lost\n';

/**
 * Exits after a command, because a user's module may have started timers or sockets. A command with
 * `--drain-ms` waits only for the module's own signal handlers, and only for the rest of that time.
 */
async function exitAfter(
  command: Promise<void>,
  flags?: { readonly drainMs: number },
): Promise<void> {
  // The filters of MapReduce replace `process.stdout` once they are loaded.
  const { stdout, stderr } = process;
  await command.catch(reportError);
  const notice = flags === undefined && !process.exitCode ? forcedExitNotice : '';
  // The callbacks let a pipe take the last lines first.
  const exit = (): unknown => stdout.write('', () => stderr.write(notice, () => process.exit()));
  setTimeout(exit, flags === undefined ? drainMs : timeLeftForHandlersMs(flags.drainMs)).unref();
}

/** The commands that load a user's module into this process. */
const exitingActions: Partial<Actions> = {
  // These run no activity, map or reduce in this process, so the exit cuts none short.
  checkActors: (file, options) => exitAfter(actions.checkActors(file, options)),
  runJob: (files, options) => exitAfter(actions.runJob(files, options)),
  // A filter has awaited every call of the app.
  runFilter: (type, options) => exitAfter(actions.runFilter(type, options)),
  // These have waited for their activities, and one that they have given up must not continue.
  runWorker: (file, flags) => exitAfter(actions.runWorker(file, flags), flags),
  serve: (options) =>
    options.machines === undefined
      ? actions.serve(options)
      : exitAfter(actions.serve(options), options),
};

/** Reads the version from package.json, relative to this module's build in dist/cli. */
function readVersion(): string {
  const text = readFileSync(new URL('../../package.json', import.meta.url), 'utf8');
  return (JSON.parse(text) as { version: string }).version;
}

function reportError(error: unknown): void {
  if (error instanceof CommanderError) {
    // Commander has already printed its message. --help and --version throw with exit code 0.
    process.exitCode = error.exitCode === 0 ? 0 : exitCodes.badUsage;
    return;
  }
  const cliError = asCliError(error);
  process.exitCode = cliError?.exitCode ?? exitCodes.failed;
  if (cliError !== undefined) {
    console.error(`raftchart: ${cliError.message}`);
    return;
  }
  const { message, stack = '' } = error instanceof Error ? error : new Error(String(error));
  // Print the summary last. When a server fails, `raftchart start` shows only the server's last
  // line of output as the reason.
  console.error(`${stack}\nraftchart: internal error, please report it: ${message}`);
}

/**
 * Returns the error as a `CliError`. Returns undefined if the error indicates a bug in this
 * program. An uncaught error from a user's module does not count as such a bug.
 */
function asCliError(error: unknown): CliError | undefined {
  if (error instanceof CliError) return error;
  if (error instanceof UnsupportedXstate) return new CliError(error.message);
  const userError = addErrorLocation(error);
  return userError === error ? undefined : new CliError((userError as Error).message);
}

function main(): void {
  checkOutput();
  process.on('uncaughtException', (error) => {
    reportError(error);
    process.exit();
  });
  let isFinished = false;
  process.on('beforeExit', () => {
    if (!isFinished)
      reportError(new CliError('exiting early: a module awaits a promise that never settles'));
    isFinished = true;
  });
  const raftchart = program(readVersion(), { ...actions, ...exitingActions });
  const commandFinished = raftchart.parseAsync().catch(reportError);
  void commandFinished.finally(() => {
    isFinished = true;
  });
}

main();
