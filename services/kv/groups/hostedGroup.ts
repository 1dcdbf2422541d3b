/** The groups of a sharded cluster as one process sees them: some of them it hosts. */
import type { ServerId } from '../../../machines/entry.js';
import type { ShardStatus } from '../../shards/shardStatus.js';
import type { CommandPort, PortResult } from '../redis/commandPort.js';

/** One group's log and state: commands take effect in the order in which they are given. */
export interface GroupAccess extends Pick<CommandPort, 'execute' | 'query'> {
  /** Answers at once, from the state here as it is, which may be an old one. */
  peek?(query: Uint8Array): PortResult;
  /** Nothing more is given in this turn: what was need not wait for it. */
  flush?(): void;
}

/** A group of which this process hosts a server. */
export interface HostedGroup {
  readonly name: string;
  /** This process's server in it. */
  readonly serverId: ServerId;
  readonly port: GroupAccess;
  /** What this server has applied: the same reference as long as nothing has changed. */
  shardStatus(): ShardStatus;
  /** The server that leads it, as far as this one knows. */
  leaderId(): ServerId | undefined;
}
