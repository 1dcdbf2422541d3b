/** Adapts the generic shard router to the redirects, errors and batches of the key-value store. */
import type { PortOutcome, PortSuccess } from '../../platform/redis/commandPort.js';
import {
  commandFromFields,
  firstQueryOpcode,
} from '../../platform/redis/protocol/commandEncoding.js';
import { FieldReader } from '../../platform/redis/protocol/fields.js';
import { errorReply, type Reply, replyType } from '../../platform/redis/protocol/reply.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import type { ShardObjection } from '../../platform/sharding/shardable/shardable.js';
import {
  ShardRouter,
  type ShardRouterOptions,
} from '../../platform/sharding/shards/routing/shardRouter.js';
import type { Batching } from '../../platform/sharding/shards/routing/shardSequencer.js';
import type { ShardStatus } from '../../platform/sharding/shards/shardStatus.js';
import { operationsByOpcode } from '../store/commands/commandTable.js';
import { mayHaveLongReply } from '../store/commands/commandTraits.js';
import { operation } from '../store/kvCommand.js';
import { decodeRedirect } from '../store/slots.js';

export type SlotRouter = ShardRouter<Uint8Array, PortOutcome>;

export type SlotRouterOptions = Omit<
  ShardRouterOptions<Uint8Array, PortOutcome>,
  'redirectOf' | 'annotate' | 'timedOut' | 'batching'
>;

export function slotRouter(options: SlotRouterOptions): SlotRouter {
  return new ShardRouter({
    ...options,
    redirectOf,
    annotate: (outcome, logName, wasRedirected) =>
      outcome.type === 'done'
        ? { type: 'done', index: outcome.index, value: outcome.value, logName, wasRedirected }
        : outcome,
    timedOut,
    batching: storeBatching,
  });
}

/** Returns the redirect if a group rejected a request because its slots moved or are busy. */
export function redirectOf(outcome: PortOutcome): ShardObjection | undefined {
  return outcome.type === 'done' ? decodeRedirect(outcome.value) : undefined;
}

/** Returns the status in the outcome of `slotCodec.statusQuery`, if there is one. */
export function statusOf(outcome: PortOutcome): ShardStatus | undefined {
  const status = outcome.type === 'done' ? slotCodec.readAnswer(outcome.value) : undefined;
  return status !== undefined && 'owned' in status ? status : undefined;
}

/** Wraps a reply that no single log entry produced, so its log index is 0. */
export function outcomeWithReply(value: Reply): PortOutcome {
  return { type: 'done', index: 0, value };
}

/** Wraps a reply merged from several reads. `wasSplit` says whether a redirect split any read. */
export function mergedResultOf(
  value: Reply,
  parts: readonly PortSuccess[],
  wasSplit: boolean,
): PortSuccess {
  return {
    type: 'done',
    index: 0,
    value,
    readStates: parts.map(({ logName, index }) => ({
      logName,
      firstIndex: index,
      lastIndex: index,
    })),
    wasRedirected: wasSplit || parts.some(({ wasRedirected }) => wasRedirected),
  };
}

function timedOut({ why, shard }: ShardObjection): PortOutcome {
  const error =
    why === 'busy'
      ? `TRYAGAIN slot ${shard} is migrating`
      : `CLUSTERDOWN no group was found that has slot ${shard}`;
  return outcomeWithReply(errorReply(`${error}; nothing was done, try again`));
}

export const storeBatching: Batching<Uint8Array, PortOutcome> = {
  sizeOf: (command) => command.length,
  // Reads can be batched, because a batch stops before its replies get too long. Writes with raw
  // arguments, such as scripts, can too, because they limit their own replies. WATCH cannot be
  // batched: a later write in the same entry would leave the key's version unchanged.
  mayBatch: (command) =>
    (command[0]! >= firstQueryOpcode && command[0] !== operation.versions) ||
    (command[0]! < firstQueryOpcode && !mayHaveLongReply(command)) ||
    operationsByOpcode[command[0]!]?.hasRawArguments === true,
  // The reply to a read can be megabytes long, and a batch would copy it on every server.
  mayMixShards: (command) => command[0]! < firstQueryOpcode && !mayHaveLongReply(command),
  join: (commands) => commandFromFields(operation.batch, 0, commands),
  split(outcome, length) {
    // If the batch failed, every command gets that failure.
    if (outcome.type !== 'done' || outcome.value[0] !== replyType.array) {
      return Array.from({ length }, () => outcome);
    }
    const outcomes: PortOutcome[] = [];
    const { index, value } = outcome;
    const reader = new FieldReader(value, 1);
    while (reader.hasMore) outcomes.push({ type: 'done', index, value: reader.field() });
    return outcomes;
  },
};
