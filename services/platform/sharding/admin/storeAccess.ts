/**
 * What shard administration needs from the store that it administers: a client for each group, and
 * the encoding of a few requests. The store supplies both, so this folder imports no store.
 */

import type { MembersReport } from '../../../../actors/membersFormat.js';
import type { RequestOutcome } from '../../../../machines/state/outcome.js';
import type { Shards } from '../shardable/shardRanges.js';
import type { ShardVerdict } from '../shards/controlCommands.js';
import type { GroupPeers } from '../shards/identity/groupPeers.js';
import type { ShardCodec } from '../shards/shardCodec.js';
import type { ShardStatus } from '../shards/shardStatus.js';

/** A group's reply and the log index at which it was computed, or the reason why there is none. */
export type GroupOutcome = RequestOutcome<{ readonly index: number; readonly value: Uint8Array }>;

/** A client for one group, hosted or remote. Each call completes exactly once. */
export interface GroupClient {
  execute(command: Uint8Array, done: (outcome: GroupOutcome) => void): void;
  query(query: Uint8Array, done: (outcome: GroupOutcome) => void): void;
  /** Fetches the group's members. `done` receives undefined if no server responds. */
  members(done: (report: MembersReport | undefined) => void): void;
}

/** Encodes the requests of shard administration for one store, and decodes the replies. */
export interface AdminCodec extends ShardCodec<Uint8Array, Uint8Array> {
  readonly slotCount: number;
  /** The query for the number of keys in a group. */
  readonly countQuery: Uint8Array;
  readCount(reply: Uint8Array): number;
  /** Returns the query for the size of each range. */
  sizesQuery(ranges: readonly Shards[]): Uint8Array;
  /** Returns undefined if the group runs a release that cannot measure slots. */
  readSizes(
    reply: Uint8Array,
  ): readonly { readonly keys: number; readonly bytes: number }[] | undefined;
  /** Returns the message of an error reply. */
  readError(reply: Uint8Array): string;
}

/** Implements the requests between groups on top of their clients. */
export function groupPeers(
  codec: ShardCodec<Uint8Array, Uint8Array>,
  connectionTo: (group: string) => Pick<GroupClient, 'execute' | 'query'>,
): GroupPeers {
  const transactionCodec = codec.transactions!;
  const resultOf = (outcome: GroupOutcome) =>
    outcome.type === 'done' ? codec.readAnswer(outcome.value) : undefined;
  return {
    status: (group, done) =>
      connectionTo(group).query(codec.statusQuery, (outcome) =>
        done(resultOf(outcome) as ShardStatus | undefined),
      ),
    control: (group, command, done) =>
      connectionTo(group).execute(codec.order(command), (outcome) =>
        done(resultOf(outcome) as ShardVerdict | undefined),
      ),
    endTransaction: (group, command, done) =>
      connectionTo(group).execute(transactionCodec.order(command), (outcome) =>
        done(outcome.type === 'done' ? transactionCodec.readAnswer(outcome.value) : undefined),
      ),
  };
}
