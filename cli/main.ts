/** Entry point of the CLI: runs the command in this process's arguments, and sets the exit code. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import process from 'node:process';
import { CommanderError } from 'commander';
import { addErrorLocation } from '../services/mapReduce/loading/nodeErrorLocation.js';
import type { Actions } from './actions.js';
import { CliError } from './cliError.js';
import { program } from './program.js';

const exitCodes = { failed: 1, badUsage: 2 } as const;

/** Commands are loaded lazily, so that a server does not load the simulator, for example. */
const actions: Actions = {
  start: async (options) => (await import('./cluster/startCluster.js')).startCluster(options),
  init: async (options) => (await import('./cluster/init.js')).init(options),
  serve: async (options) => (await loadServe()).serve(options),
  listMembers: async (options) =>
    (await import('./cluster/members/member.js')).listMembers(options),
  changeMembers: async (change, options) =>
    (await import('./cluster/members/member.js')).changeMembers(change, options),
  showShards: async (options) => (await import('./cluster/shards/shards.js')).showShards(options),
  changeShards: async (event, options) =>
    (await import('./cluster/shards/shards.js')).changeShards(event, options),
  repairShards: async (request, options) =>
    (await import('./cluster/shards/repair.js')).repairShards(request, options),
  recover: async (options) => (await import('./cluster/members/recover.js')).recover(options),
  status: async (options) => (await import('./cluster/status.js')).showStatus(options),
  transfer: async (options) => (await import('./cluster/transfer.js')).transferLeadership(options),
  snapshot: async (options) => (await import('./cluster/snapshot.js')).takeSnapshots(options),
  backup: async (file, options) =>
    (await import('./cluster/backup/backup.js')).backUp(file, options),
  restore: async (file, options) =>
    (await import('./cluster/backup/restore.js')).restore(file, options),
  importKeys: async (source, options) =>
    (await import('./cluster/backup/importKeys.js')).importKeys(source, options),
  exportKeys: async (file, options) =>
    (await import('./cluster/backup/exportKeys.js')).exportKeys(file, options),
  get: async (key, options) => (await import('./cluster/keyCommands.js')).getKey(key, options),
  set: async (key, value, options) =>
    (await import('./cluster/keyCommands.js')).setKey(key, value, options),
  playground: async (options) => (await import('./simulator/playground.js')).playground(options),
  simulate: async (options) => (await import('./simulator/simulate.js')).simulate(options),
  replay: async (file, options) => (await import('./simulator/replay.js')).replay(file, options),
  merge: async (files, options) => (await import('./simulator/merge.js')).merge(files, options),
  check: async (file, options) => (await import('./simulator/check.js')).check(file, options),
  explore: async (options) => (await import('./simulator/explore.js')).explore(options),
  mapreduce: async (command) => (await import('./mapReduce/mapReduce.js')).mapReduce(command),
  diagram: async (machine, options) => {
    await (await import('./diagram/diagram.js')).diagram(machine, options).catch(reportError);
    // Exit explicitly: the user's module may have started timers or sockets that keep the process
    // alive.
    process.exit();
  },
};

/**
 * Loads the `serve` command, which consists of hundreds of modules. Where Node can require an ES
 * module, its synchronous loader is used, because it takes a quarter less time than `import`.
 */
async function loadServe(): Promise<typeof import('./cluster/serve.js')> {
  if (!process.features.require_module) return import('./cluster/serve.js');
  return createRequire(import.meta.url)('./cluster/serve.js');
}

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
  const userError = addErrorLocation(error);
  return userError === error ? undefined : new CliError((userError as Error).message);
}

function main(): void {
  // Ignores EPIPE, so that a server keeps running after the process that reads its output exits.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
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
  const commandFinished = program(readVersion(), actions).parseAsync().catch(reportError);
  void commandFinished.finally(() => {
    isFinished = true;
  });
}

main();
