/** Finds the command of a request, ignoring case, without allocating a string. */

import type { Request } from '../protocol/request.js';
import type { RedisCommand } from '../session.js';

export type CommandLookup = (request: Request) => RedisCommand | undefined;

export function commandLookup(commands: readonly RedisCommand[]): CommandLookup {
  const nameLengthMax = commands.reduce((max, { name }) => Math.max(max, name.length), 0);
  const commandsByHash = indexByHash(commands);
  return (request) => {
    const start = request.starts[0]!;
    const end = request.ends[0]!;
    const { bytes } = request;
    let hash = end - start;
    if (hash > nameLengthMax) return undefined;
    for (let offset = start; offset < end; offset++) hash = nextHash(hash, bytes[offset]! | 0x20);
    const match = commandsByHash.get(hash);
    if (match === undefined) return undefined;
    const { name } = match;
    if (name.length !== end - start) return undefined;
    for (let offset = start; offset < end; offset++) {
      if (lowerCase(bytes[offset]!) !== name.charCodeAt(offset - start)) return undefined;
    }
    return match;
  };
}

/**
 * Adds a byte to the hash of a command name. The mask keeps the hash a small integer, which V8 does
 * not box.
 */
const nextHash = (hash: number, byte: number) => (hash * 31 + byte) & 0xfffffff;

const lowerCase = (byte: number) => (byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte);

function indexByHash(commands: readonly RedisCommand[]): ReadonlyMap<number, RedisCommand> {
  const table = new Map<number, RedisCommand>();
  for (const entry of commands) {
    let hash = entry.name.length;
    for (const character of entry.name) hash = nextHash(hash, character.charCodeAt(0) | 0x20);
    const collidingCommand = table.get(hash);
    if (collidingCommand !== undefined) {
      throw new Error(
        `'${entry.name}' and '${collidingCommand.name}' have the same hash: change nextHash.`,
      );
    }
    table.set(hash, entry);
  }
  return table;
}
