/** `raftchart backup`: downloads a backup through one process, and verifies it while writing. */

import { createHash } from 'node:crypto';
import type { Address } from '../../../actors/transport/address.js';
import { addressText } from '../../../actors/transport/address.js';
import { verifyBackup } from '../../../services/platform/operations/backup/backup.js';
import {
  BackupDecoder,
  type BackupHeader,
} from '../../../services/platform/operations/backup/backupFormat.js';
import { CliError, throwAsCliError } from '../../cliError.js';
import { countText } from '../../terminal/formatCount.js';
import { errorCodeOf } from '../client/errorCodes.js';
import { ConnectionError, RedisConnection, replyError } from '../client/redisClient.js';
import { textOf } from '../client/resp.js';
import type { ServersOptions } from '../client/serverReports.js';
import { sizeText } from '../shards/shardsTable.js';
import { decompress } from './decompress.js';
import { isPipe, openInput, Progress, runInterruptible, writeOutput } from './streams.js';

export interface BackupCommandOptions extends ServersOptions {
  readonly verify?: boolean;
}

/** Timeout for the cluster to capture its state. It covers 10 s of retries and a last attempt. */
const captureTimeoutMs = 45_000;
const readTimeoutMs = 15_000;
/** Maximum number of times that an interrupted backup starts over. */
const restartsMax = 3;

/** The error for a download that broke off because the process serving it lost a server. */
class BackupInterrupted extends CliError {}

/**
 * Writes a backup to `file`. On failure, rejects with a {@link CliError} and leaves any existing
 * file unchanged.
 */
export async function backUp(file: string, options: BackupCommandOptions): Promise<void> {
  if (options.verify === true) return verify(file);
  const isPiped = await isPipe(file);
  const download = await runInterruptible((signal) =>
    downloadFromAny(file, isPiped, options, signal),
  );
  const summary = `${file}: ${download.summary()}`;
  if (isPiped) console.error(summary);
  else console.log(summary);
}

/** Tries each `--connect` address in turn until a backup succeeds or all of them have failed. */
async function downloadFromAny(
  file: string,
  isPiped: boolean,
  options: ServersOptions,
  signal: AbortSignal,
): Promise<Download> {
  const { connect: addresses } = options;
  let restartCount = 0;
  let startErrors: CliError[] = [];
  for (let attempt = 0; ; attempt++) {
    const address = addresses[attempt % addresses.length]!;
    const connection = new RedisConnection(address, options, signal);
    const download = new Download(connection);
    try {
      await download.start();
      await writeOutput(file, download.chunks());
      return download;
    } catch (error) {
      if (signal.aborted || !(error instanceof CliError)) throw error;
      const isConnectionLost = error instanceof ConnectionError;
      // If the backup did not start, try the next process, which may be able to reach all groups.
      if (download.bytes === 0) {
        if (startErrors.push(error) < addresses.length) continue;
        throw startErrors.find((other) => !(other instanceof ConnectionError)) ?? startErrors[0]!;
      }
      if (!isConnectionLost && !(error instanceof BackupInterrupted)) throw error;
      const cause = isConnectionLost
        ? `${addressText(address)} failed (${error.reason})`
        : error.message;
      if (isPiped || ++restartCount > restartsMax)
        throw new CliError(`the backup was interrupted: ${cause}; run the command again`);
      download.progress.clear();
      console.error(`${cause}; starting over`);
      startErrors = [];
    } finally {
      download.progress.clear();
      connection.close();
    }
  }
}

/** One attempt to download a backup from one process. */
class Download {
  readonly progress = new Progress();
  bytes = 0;
  readonly #connection: RedisConnection;
  readonly #decoder = new BackupDecoder(() => {});
  readonly #hash = createHash('sha256');
  #chunk: Uint8Array = new Uint8Array(0);

  constructor(connection: RedisConnection) {
    this.#connection = connection;
  }

  /** Asks the cluster to capture its state. */
  async start(): Promise<void> {
    this.#chunk = await this.#fetch(captureTimeoutMs);
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    for (; this.#chunk.length > 0; this.#chunk = await this.#fetch(readTimeoutMs)) {
      this.#hash.update(this.#chunk);
      this.progress.update(() => `received ${sizeText(this.bytes)} in ${this.progress.seconds} s`);
      yield this.#chunk;
    }
  }

  summary(): string {
    const size = `${sizeText(this.bytes)} in ${this.progress.seconds} s`;
    const content = describeBackup(this.#decoder.finish());
    return `${content}, ${size}, SHA-256 ${this.#hash.digest('hex')}`;
  }

  async #fetch(timeoutMs: number): Promise<Uint8Array> {
    const command = ['RAFTCHART', 'BACKUP', String(this.bytes)];
    const [reply] = await this.#connection.send([command], timeoutMs);
    if (reply?.type !== 'bytes') throw errorOf(this.#connection.address, textOf(reply));
    try {
      if (reply.bytes.length === 0) this.#decoder.finish();
      else this.#decoder.push(reply.bytes);
    } catch (error) {
      throwAsCliError(error);
    }
    this.bytes += reply.bytes.length;
    return reply.bytes;
  }
}

function errorOf(address: Address, text: string): CliError {
  const server = `the server at ${addressText(address)}`;
  const code = errorCodeOf(text);
  if (code === 'TRYAGAIN') return new BackupInterrupted(text.slice('TRYAGAIN '.length));
  if (code === 'UNKNOWN_COMMAND') return new CliError(`${server} is not a raftchart server`);
  if (code === 'UNKNOWN_SUBCOMMAND')
    return new CliError(`${server} runs a release without backups; upgrade it first`);
  return replyError(address, text);
}

async function verify(file: string): Promise<void> {
  const hash = createHash('sha256');
  const header = await verifyBackup(async function* () {
    for await (const chunk of decompress(openInput(file))) {
      hash.update(chunk);
      yield chunk;
    }
  }).catch((error: Error) => throwAsCliError(new Error(`${file}: ${error.message}`)));
  console.log(`${file} is intact: ${describeBackup(header)}, SHA-256 ${hash.digest('hex')}`);
}

export function describeBackup({ groups, createdMs }: BackupHeader): string {
  return `${countText(groups.length, 'group')} as of ${new Date(createdMs).toISOString()}`;
}
