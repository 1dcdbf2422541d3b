/**
 * Writes one value that takes several commands. On a server the value is built under a staging key,
 * and renamed when it is complete, so the real key never holds a part of it.
 */
import { stringBytesMax } from '../../../services/kv/store/commands/command.js';
import { CliError } from '../../cliError.js';
import type { RedisCommand } from '../client/resp.js';
import { batchBytes, KeySkipped, type Pages, sizeOf, stringCommands } from './readCollection.js';
import { stagingKeyOf } from './stagingKey.js';

export interface KeySink {
  /** Whether the commands run on a server, as opposed to being written to a file. */
  readonly isServer: boolean;
  /**
   * Runs the commands. Resolves with the error of each rejected command, by position. Rejects with
   * {@link WriteUncertain} if only some may have run.
   */
  write(commands: readonly RedisCommand[]): Promise<ReadonlyMap<number, string>>;
}

/** The error for a write with an unknown outcome. Its keys are then copied again from scratch. */
export class WriteUncertain extends CliError {}

export interface ExpiringKey {
  readonly key: Uint8Array;
  /** The key's expiry time, in ms since 1970; undefined if the key does not expire. */
  readonly expiresAt: string | undefined;
}

/** A staging key expires this long after its latest write, in case the import is interrupted. */
export const stagingLifetimeMs = 600_000;

/** Returns the index of the first key in a command that a {@link KeySink} gets. */
export function keyIndexOf([name]: RedisCommand): number {
  if (name === 'EVAL') return 3;
  return name === 'XGROUP' ? 2 : 1;
}

/**
 * Replaces a key by the value that `read` builds under the name `target`. Resolves with false if
 * `read` yields nothing. Rejects with {@link KeySkipped} if the sink rejects a command.
 */
export async function writeKey(
  sink: KeySink,
  { key, expiresAt }: ExpiringKey,
  read: (target: Uint8Array) => Pages,
): Promise<boolean> {
  const isStaged = sink.isServer;
  const target = isStaged ? stagingKeyOf(key) : key;
  let lastWriteMs: number | undefined;
  const write = async (commands: readonly RedisCommand[]): Promise<void> => {
    const idleMs = Date.now() - (lastWriteMs ?? Date.now());
    if (isStaged && idleMs > stagingLifetimeMs / 2)
      throw new WriteUncertain('the copy of a key has stalled');
    lastWriteMs = Date.now();
    const [rejection] = await sink.write(commands);
    if (rejection === undefined) return;
    const [position, reason] = rejection;
    // An expiry time in the past has removed the staging key.
    const hasExpired =
      expiresAt !== undefined && commands[position]![0] === 'RENAME' && /no such key/u.test(reason);
    if (!hasExpired) throw new KeySkipped(reason);
    await write([['DEL', key]]);
  };
  const renew = ['PEXPIRE', target, String(stagingLifetimeMs)];
  // The first renewal covers a pipeline that is cut short.
  const writePart = (page: readonly RedisCommand[]): Promise<void> =>
    write(isStaged ? [...page.toSpliced(1, 0, renew), renew] : page);
  try {
    // Hold each page back until the next is read, so that a small key needs only one write.
    let page: readonly RedisCommand[] | undefined;
    for await (const next of read(target)) {
      if (page !== undefined) await writePart(page);
      const start = page === undefined && !isStaged ? [['DEL', key]] : [];
      page = [...start, ...next.flatMap(withinCommandLimit)];
    }
    if (page === undefined) return false;
    // RENAME may share a pipeline with the value only if a rejection leaves nothing to rename.
    if (isStaged && (lastWriteMs !== undefined || page.length > 1)) {
      await writePart(page);
      page = expiresAt === undefined ? [['PERSIST', target]] : [];
    }
    const expiry = expiresAt === undefined ? [] : [['PEXPIREAT', target, expiresAt]];
    await write([...page, ...expiry, ...(isStaged ? [['RENAME', target, key]] : [])]);
    return true;
  } catch (error) {
    // If the sink has failed, the original error says so, and the staging key expires.
    if (lastWriteMs !== undefined) await sink.write([['DEL', target]]).catch(() => {});
    throw error;
  }
}

/** An upper bound on the bytes that one word adds to a command in the log, besides its own. */
const wordOverheadBytes = 5;

/**
 * Returns commands with the effect of `command`. The largest elements that raftchart stores do not
 * fit into a command together with their key, so a script takes them from a temporary string.
 */
function withinCommandLimit(command: RedisCommand): readonly RedisCommand[] {
  if (sizeOf(command) + wordOverheadBytes * command.length <= stringBytesMax) return [command];
  const [name, key, ...words] = command;
  const index = words.findIndex(({ length }) => length > batchBytes);
  if (index < 0 || keyIndexOf(command) !== 1 || sizeOf(words) > stringBytesMax) return [command];
  const holder = stagingKeyOf(key as Uint8Array);
  const [first, ...appends] = stringCommands(holder, words[index] as Uint8Array);
  const script =
    `ARGV[${index + 1}] = redis.call('GETDEL', KEYS[2]) ` +
    `return redis.call('${name as string}', KEYS[1], unpack(ARGV))`;
  return [
    [...first!, 'PX', String(stagingLifetimeMs)],
    ...appends,
    ['EVAL', script, '2', key!, holder, ...words.with(index, '')],
  ];
}
