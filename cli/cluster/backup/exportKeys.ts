/** `raftchart export`: writes all keys as commands in the Redis protocol. */
import { PassThrough } from 'node:stream';
import { countText } from '../../terminal/formatCount.js';
import { connectToAny } from '../client/redisClient.js';
import { encodeCommands } from '../client/resp.js';
import type { ServersOptions } from '../client/serverReports.js';
import { KeyCopier } from './copyKeys.js';
import { runInterruptible, writeOutput } from './streams.js';
import type { KeySink } from './writeKey.js';

export interface ExportOptions extends ServersOptions {
  readonly match?: string;
}

const noRejections: ReadonlyMap<number, string> = new Map();

/** Writes all keys to `file`. Rejects with a `CliError` on failure or if the copy is incomplete. */
export function exportKeys(file: string, options: ExportOptions): Promise<void> {
  return runInterruptible(async (signal) => {
    const connection = await connectToAny(options.connect, options, signal);
    const output = new PassThrough();
    const sink: KeySink = {
      isServer: false,
      write: (commands) =>
        new Promise((resolve, reject) =>
          output.write(encodeCommands(commands), (error) =>
            error ? reject(error) : resolve(noRejections),
          ),
        ),
    };
    const source = { connection, access: options, database: 0, match: options.match, signal };
    const copier = new KeyCopier(source, sink);
    // A generator delays the copying until the output is open, and stops it on an output error.
    async function* chunks(): AsyncGenerator<Uint8Array> {
      copier.run().then(
        () => output.end(),
        (error: Error) => output.destroy(error),
      );
      yield* output;
    }
    await writeOutput(file, chunks());
    console.error(`exported ${countText(copier.keyCount, 'key')} in ${copier.progress.seconds} s`);
    copier.reportOmissions();
  });
}
