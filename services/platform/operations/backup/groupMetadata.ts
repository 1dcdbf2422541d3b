/** Parses the shard metadata at the start of each group's state, and checks it across groups. */

import { maxOf } from '../../../../machines/basics/arrays.js';
import { type Shards, subtractRange } from '../../sharding/shardable/shardRanges.js';
import type { PackedGroupShards } from '../../sharding/shards/groupShardMetadata.js';
import { isRecovering, memberNames } from '../../sharding/shards/identity/groupIdentity.js';
import {
  incarnationOf,
  pendingRecoveryOf,
  plannedIdOf,
  type ShardConfiguration,
  supersedes,
  unplanned,
} from '../../sharding/shards/shardConfiguration.js';
import { ShardedRestore } from '../../sharding/shards/shardedSnapshot.js';

/** Parses the shard metadata at the start of a group's snapshot, and ignores the rest. */
export class MetadataParser {
  /** The parsed metadata. Undefined if the machine is not sharded, or only ever had one group. */
  metadata: PackedGroupShards | undefined;
  /** The number of bytes before the state machine's own snapshot. */
  metadataBytes = 0;
  #isComplete = false;
  #hasReachedState = false;
  readonly #parser = new ShardedRestore(
    {
      restore: () => {},
      beginRestore: () => ({
        push: (state) => {
          this.#hasReachedState = true;
          this.metadataBytes -= state.length;
        },
        finish: () => {},
      }),
    },
    (metadata) => {
      this.metadata = metadata;
    },
  );

  get isComplete(): boolean {
    return this.#isComplete;
  }

  push(chunk: Uint8Array): void {
    if (this.#isComplete) return;
    this.metadataBytes += chunk.length;
    this.#parser.push(chunk);
    if (this.#hasReachedState) this.finish();
  }

  /** Ends the parsing. Call it after the last chunk of the group's state. Idempotent. */
  finish(): void {
    if (!this.#isComplete) this.#parser.finish();
    this.#isComplete = true;
  }
}

export type MetadataByGroup = ReadonlyMap<string, PackedGroupShards | undefined>;

/**
 * Checks that the groups' metadata describes a complete, working cluster. Returns an error message,
 * or undefined if it does. Unfinished moves and transactions are allowed, because the restored
 * cluster finishes them.
 */
export function validateGroups(groups: MetadataByGroup): string | undefined {
  if ([...groups.values()].every((metadata) => metadata === undefined)) return undefined;
  const plan = [...groups.values()].reduce<ShardConfiguration>(
    (newest, metadata) =>
      metadata?.plan && supersedes(metadata.plan, newest) ? metadata.plan : newest,
    unplanned,
  );
  if (pendingRecoveryOf(plan) !== undefined)
    return 'the cluster is recovering from the loss of a group';
  for (const [name, metadata] of groups) {
    if (metadata && isRecovering({ recovery: metadata.recovery, plan: metadata.plan ?? unplanned }))
      return `group ${name} is reconciling its shards after a recovery`;
  }
  for (const name of memberNames(plan)) {
    if (!groups.has(name)) return `group ${name} belongs to the cluster, but was not included`;
    const { plan: ownPlan = unplanned, identity } = groups.get(name) ?? {};
    const id = plannedIdOf(plan, name);
    if (ownPlan.epoch !== plan.epoch || (id !== undefined && id !== identity?.id))
      return `another group answers in place of ${name}`;
    if (supersedes(plan, ownPlan)) return `group ${name} has not received the newest plan`;
  }
  return validateOwners(groups, plan);
}

/** Checks that every shard has exactly one owner. */
function validateOwners(groups: MetadataByGroup, plan: ShardConfiguration): string | undefined {
  const movedRanges = [...groups.values()].flatMap((metadata) => metadata?.gone ?? []);
  const lastKnownShard = maxOf([0, ...[...movedRanges, ...plan.ranges].map(({ last }) => last)]);
  const ranges = [...groups.keys()]
    .filter((name) => !Object.hasOwn(plan.lost ?? {}, name))
    .flatMap((name) => shardsOf(name, groups))
    .sort((a, b) => a.first - b.first);
  let nextShard = 0;
  for (const { first, last } of ranges) {
    if (first < nextShard) return `shard ${first} has two owners`;
    if (first > nextShard) break;
    nextShard = last + 1;
  }
  const isCovered = nextShard > maxOf([lastKnownShard, ...ranges.map(({ last }) => last)]);
  return isCovered || nextShard === Number.POSITIVE_INFINITY
    ? validateMoves(groups)
    : `shard ${nextShard} is in a group that was not included`;
}

/** Checks that the backup has the destination group of each unfinished shard move. */
function validateMoves(groups: MetadataByGroup): string | undefined {
  const move = [...groups.values()]
    .flatMap((metadata) => metadata?.open ?? [])
    .find(({ to }) => !groups.has(to));
  return move && `shard ${move.first} is moving to group ${move.to}, which was not included`;
}

/** Returns a group's shards, except those that another group has already accepted in a move. */
function shardsOf(name: string, groups: MetadataByGroup): readonly Shards[] {
  const metadata = groups.get(name);
  if (metadata === undefined) return [{ first: 0, last: Number.POSITIVE_INFINITY }];
  const incarnation = metadata.plan === undefined ? 0 : incarnationOf(metadata.plan, name);
  const acceptedMoves = metadata.open.filter(({ to, move }) =>
    groups
      .get(to)
      ?.sources.find((source) => source.group === name && (source.life ?? 0) === incarnation)
      ?.decided.some(([decidedMove, verdict]) => decidedMove === move && verdict === 'taken'),
  );
  return acceptedMoves.reduce<readonly Shards[]>(subtractRange, metadata.owned);
}
