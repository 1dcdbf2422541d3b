/** Decides which log entries and reads take so long that they run in time slices. */

import type { Steps } from '../../../actors/applying/slicing.js';
import type { Reply } from '../../platform/redis/protocol/reply.js';
import type { ShardSlicing } from '../../platform/sharding/shardable/shardSlicing.js';
import { mayExceedLimits, onlyReads, slotScopeOf, workOf } from './commands/commandTraits.js';
import { startQuery } from './commands/execution.js';
import type { EntryLimits } from './entryLimits.js';
import type { Keyspace } from './keyspace.js';
import { operation } from './kvCommand.js';
import type { KeyspaceWrite, PreparedKeyspace } from './preparedKeyspace.js';

/**
 * A command runs in slices if it touches at least this many keys (about 4 ms of work). Slicing
 * freezes the keyspace, so the next write to each leaf must copy it. For shorter commands, that
 * copying is not worth it.
 */
export const longWorkMinDefault = 8_192;

/**
 * A read of the whole keyspace is sliced once its work reaches this fraction of the usual
 * threshold. Such requests are so short that a thousand of them can arrive in one tick.
 */
const keyspaceReadFraction = 1 / 32;

/** The work of removing the expired keys of one leaf. */
const expiryWorkPerLeaf = 32;
/** A command needs at least this many bytes of arguments to cause one unit of `Work`. */
const bytesPerWork = 2;
/** The most commands of one entry that run in advance. Each may copy the `KeyCreations` filter. */
const preparedCommandsMax = 8;
/** The metered steps that correspond to one unit of `Work`. */
const stepsPerWork = 25;

export function storeSlicing(
  keyspace: PreparedKeyspace,
  versionBase: number,
  longWorkMin: number,
  servesAllSlots: () => boolean,
  limits: () => EntryLimits | undefined,
): ShardSlicing<Uint8Array, Reply> {
  const isLong = (command: Uint8Array) => workOf(keyspace.visible, command) >= longWorkMin;
  const writesOf = (kind: KeyspaceWrite['kind'], parts: readonly Uint8Array[], index: number) =>
    parts.map((bytes) => ({
      kind,
      bytes,
      version: versionBase + index,
      servesAllSlots: servesAllSlots(),
      limits: limits(),
    }));
  return {
    isLarge: (command) => command.length >= longWorkMin * bytesPerWork || limits() !== undefined,
    votesByRunning: (command) => limits() !== undefined && mayExceedLimits(command),
    prepare(commands, index, at) {
      const timeMs = Math.floor(at);
      const isMassExpiry = keyspace.latest.hasDueLeaves(timeMs, longWorkMin / expiryWorkPerLeaf);
      if (limits() !== undefined && commands.length > 0) {
        // The meter shows whether an entry with limits is long, so it needs no estimate.
        const writes = writesOf('command', commands, index);
        if (isMassExpiry) return keyspace.prepare(timeMs, writes);
        return keyspace.tryOrPrepare(timeMs, writes, longWorkMin * stepsPerWork);
      }
      if (commands.some(isLong)) {
        const firstCommands = commands.slice(0, preparedCommandsMax);
        return keyspace.prepare(timeMs, writesOf('command', firstCommands, index));
      }
      return isMassExpiry ? keyspace.prepare(timeMs, []) : undefined;
    },
    prepareTake: (chunks, index, at) =>
      keyspace.prepare(Math.floor(at), writesOf('chunk', chunks, index)),
    isLongRead(request) {
      const opcode = request[0] ?? 0;
      // WATCH must go through `query`, which may have to start tracking key creations.
      if (opcode === operation.versions || !onlyReads(request)) return false;
      const work = workOf(keyspace.visible, request);
      return work > 0 && work >= longWorkMin * (slotScopeOf(opcode) ? keyspaceReadFraction : 1);
    },
    read: (request) => readFrom(keyspace.visible.view(), request, servesAllSlots()),
  };
}

function* readFrom(view: Keyspace, request: Uint8Array, servesAllSlots: boolean): Steps<Reply> {
  const replyOrSteps = startQuery(view, request, servesAllSlots);
  return replyOrSteps instanceof Uint8Array ? replyOrSteps : yield* replyOrSteps;
}
