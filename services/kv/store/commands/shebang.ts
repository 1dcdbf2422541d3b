/** Reads the flags in the first line of a script, such as `#!lua flags=no-writes`. */
import { ReplyError } from '../../../platform/redis/protocol/errors.js';
import { errorReply } from '../../../platform/redis/protocol/reply.js';

const knownFlags = new Set([
  'no-writes',
  'allow-oom',
  'allow-stale',
  'no-cluster',
  'allow-cross-slot-keys',
]);
const shebangBytesMax = 1024;

export interface Shebang {
  readonly flags: readonly string[];
  /** The length of the line, without its line break. */
  readonly length: number;
}

function throwReplyError(message: string): never {
  throw new ReplyError(errorReply(`ERR ${message}`));
}

/** Parses a script's `#!` line, or returns undefined if it has none. Throws `ReplyError`. */
export function readShebang(source: string): Shebang | undefined {
  if (!source.startsWith('#!')) return undefined;
  const length = source.indexOf('\n');
  if (length < 0 || length > shebangBytesMax) throwReplyError('Invalid script shebang');
  const [engine, ...options] = source.slice(0, length).match(/[^ \t\r]+/gu)!;
  if (engine !== '#!lua') throwReplyError(`Unexpected engine in script shebang: ${engine}`);
  const flags = options.flatMap((option) => {
    if (!option.startsWith('flags=')) throwReplyError(`Unknown lua shebang option: ${option}`);
    return option === 'flags=' ? [] : option.slice('flags='.length).split(',');
  });
  const unknownFlag = flags.find((flag) => !knownFlags.has(flag));
  if (unknownFlag !== undefined)
    throwReplyError(`Unexpected flag in script shebang: ${unknownFlag}`);
  return { flags, length };
}
