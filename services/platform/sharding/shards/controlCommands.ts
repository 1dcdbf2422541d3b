/**
 * Sharding's control commands and their results; `sharded.ts` describes the protocol. Commands are
 * stored in the groups' logs, so field names and values are part of the stored format.
 */
import { decoder, encoder } from '../../../../actors/wire/utf8.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import type { Shards } from '../shardable/shardRanges.js';
import type { SiteReport } from './identity/groupIdentity.js';
import type { PlanAmendment } from './planning/amendPlan.js';
import type { ShardsEvent } from './planning/nextConfiguration.js';
import type { ShardConfiguration } from './shardConfiguration.js';
import type { ShardStatus } from './shardStatus.js';

interface MoveIdentity {
  /** The source group. */
  readonly from: string;
  /** The move id: the index of its `begin` entry in the source's log. */
  readonly move: number;
  /** The source's incarnation: how often it has left the plan and been drained. Default: 0. */
  readonly life?: number;
  /** Low watermark: all of the source's moves with lower ids have ended. */
  readonly floor: number;
  /**
   * The attempt number. A retry sends all chunks again under a higher number. Chunks of different
   * attempts cannot be mixed, because data may have expired between the attempts.
   */
  readonly attempt: number;
}

/**
 * A control command. A move consists of `begin` at the source, `stage` and `decide` at the
 * destination, and `end` at the source. `plan` and `follow` change and distribute the plan.
 */
export type ShardOrder =
  | (Shards & { readonly order: 'begin'; readonly to: string })
  /** Sends a chunk, which is stored until the move is decided. `place` is its index, from 0. */
  | (MoveIdentity & { readonly order: 'stage'; readonly place: number; readonly bytes: Uint8Array })
  /** Sends the last chunk and asks to accept or reject the move. `pieces` is the chunk count. */
  | (MoveIdentity &
      Shards & { readonly order: 'decide'; readonly pieces: number; readonly bytes: Uint8Array })
  | { readonly order: 'end'; readonly move: number; readonly isTaken: boolean }
  /** Changes the plan. Only the planner, initially the first group, accepts it. */
  | { readonly order: 'plan'; readonly event: ShardsEvent }
  /** Distributes a configuration. A group adopts it if it supersedes the current one. */
  | { readonly order: 'follow'; readonly configuration: ShardConfiguration }
  /** Publishes a server's Redis address (`host:port`). An empty `front` withdraws it. */
  | {
      readonly order: 'announce';
      readonly server: ServerId;
      readonly front: string;
      readonly isLeader?: boolean;
    }
  | { readonly order: 'amend'; readonly amendment: PlanAmendment }
  | IdentityCommand;

/** A control command that changes a group's identity or recovery state (`groupIdentity.ts`). */
export type IdentityCommand =
  /** Gives the group its id, unless it has one. Needs feature level 4. */
  | { readonly order: 'identify'; readonly id: string }
  | (SiteReport & { readonly order: 'site' })
  /** Starts a recovery. Ignored if the group no longer serves the `disputed` shards. */
  | { readonly order: 'recover'; readonly id: string; readonly disputed?: Shards }
  /** Starts a recovery. It represents the log entry that `raftchart recover` appended. */
  | { readonly order: 'recovered'; readonly id: string }
  /** Records that the provisional plan was compared with the plan of `group` and remains valid. */
  | { readonly order: 'compared'; readonly id: string; readonly group: string }
  /** Records that the transactions which the rollback interrupted are finished. */
  | { readonly order: 'settle'; readonly id: string };

export type ShardOrderOf<T extends ShardOrder['order']> = Extract<ShardOrder, { order: T }>;

export type MoveCommand = ShardOrderOf<'begin' | 'stage' | 'decide' | 'end'>;

/** The result of a control command, which is the same on every server. */
export type ShardVerdict =
  | { readonly verdict: 'begun'; readonly move: number }
  | { readonly verdict: 'staged' | 'ended' }
  /** The destination accepted or rejected the move. A retry gets the same decision. */
  | { readonly verdict: 'taken' | 'refused' }
  /** The destination lacks some chunks, so it has neither accepted nor rejected the move. */
  | { readonly verdict: 'incomplete' }
  /** The command is stale: the move has ended, or the attempt was superseded. */
  | { readonly verdict: 'over' }
  /** The source rejected the move. */
  | { readonly verdict: 'notBegun'; readonly reason: string }
  | { readonly verdict: 'planned'; readonly configuration: ShardConfiguration }
  /** The plan is unchanged. `planner` is set if another group holds the plan. */
  | { readonly verdict: 'notPlanned'; readonly reason: string; readonly planner?: string }
  /** The response to `follow`, with the group's status. The group may already have a newer plan. */
  | { readonly verdict: 'followed'; readonly status: ShardStatus }
  | { readonly verdict: 'announced' | 'recorded' }
  /** The command had no effect. A move that gets this result is retried. */
  | { readonly verdict: 'rejected'; readonly reason: string }
  /** The address was not announced, because no shard plan exists yet. */
  | { readonly verdict: 'notAnnounced'; readonly reason: string };

/** The opcode of control commands. No other binary command may start with it. */
const controlOpcode = 120;
const headerBytes = 1 + 4;

/** Encodes a control command: opcode, JSON length (u32, big-endian), JSON text, raw chunk. */
export function encodeShardOrder(controlCommand: ShardOrder): Uint8Array {
  const { bytes = noBytes, ...header } = controlCommand as ShardOrder & {
    readonly bytes?: Uint8Array;
  };
  const text = encoder.encode(JSON.stringify(header));
  const command = new Uint8Array(headerBytes + text.length + bytes.length);
  command[0] = controlOpcode;
  new DataView(command.buffer).setUint32(1, text.length);
  command.set(text, headerBytes);
  command.set(bytes, headerBytes + text.length);
  return command;
}

/** The inverse of {@link encodeShardOrder}. Returns undefined for any other command. */
export function decodeShardOrder(command: Uint8Array): ShardOrder | undefined {
  if (command[0] !== controlOpcode) return undefined;
  const view = new DataView(command.buffer, command.byteOffset, command.length);
  const end = headerBytes + view.getUint32(1);
  const text = decoder.decode(command.subarray(headerBytes, end));
  const header = JSON.parse(text) as ShardOrder;
  return carriesChunk(header) ? { ...header, bytes: command.subarray(end) } : header;
}

export function carriesChunk(
  controlCommand: ShardOrder,
): controlCommand is ShardOrderOf<'stage' | 'decide'> {
  return controlCommand.order === 'stage' || controlCommand.order === 'decide';
}

const noBytes = new Uint8Array(0);
