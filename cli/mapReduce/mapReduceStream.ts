/** `raftchart mapreduce map` and `reduce`: Unix filters for Hadoop Streaming, Spark or a shell. */

import { resolve } from 'node:path';
import process from 'node:process';
import { streamMap, streamReduce } from '../../services/mapReduce/tasks/nodeHadoopStreaming.js';
import { AppRefused, builtInApps, loadApp } from '../../services/mapReduce/tasks/nodeLoadApp.js';
import { readPairs } from '../../services/mapReduce/tasks/nodeSortedRunReader.js';
import { pipeSource } from '../../services/mapReduce/tasks/nodeStdinReader.js';
import { addErrorLocation } from '../../services/platform/loading/nodeErrorLocation.js';
import { throwAsCliError } from '../cliError.js';
import type { StreamOptions } from './mapReduceOptions.js';

/** The exit code that a shell reports for SIGPIPE. */
const brokenPipeExitCode = 128 + 13;

/** Runs map or reduce from standard input to standard output. Rejects with a `CliError`. */
export async function mapReduceStream(
  type: 'map' | 'reduce',
  { app: name, set, separator, encoding }: StreamOptions,
): Promise<void> {
  const { stdout } = process;
  // Redirect whatever the user's app prints to stderr, so that stdout carries only the result.
  Object.defineProperty(process, 'stdout', { value: process.stderr });
  const isBuiltIn = (builtInApps as readonly string[]).includes(name);
  const app = await loadApp(isBuiltIn ? name : resolve(name), set).catch((error: unknown) => {
    if (error instanceof AppRefused) throwAsCliError(error);
    throw error;
  });
  const streamFinished =
    type === 'map'
      ? streamMap(app, process.stdin, stdout, encoding)
      : streamReduce(app, readPairs(pipeSource), stdout, separator);
  await streamFinished.catch((error: unknown) => {
    // EPIPE means that the next program in the pipeline has closed the pipe. Node ignores SIGPIPE,
    // so exit with the code that this signal would have caused.
    if ((error as NodeJS.ErrnoException).code === 'EPIPE') process.exit(brokenPipeExitCode);
    // An app's exception is a user error, not a bug in this program.
    throwAsCliError(addErrorLocation(error));
  });
}
