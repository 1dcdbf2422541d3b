/** Defines a Raft server's input events and its context: Figure 2's state, plus extensions. */

import { createPatcher } from '../basics/patch.js';
import {
  type Configuration,
  decodeConfiguration,
  type Member,
  noConfiguration,
} from './configuration.js';
import type { Effect } from './effects.js';
import type { Entry, ProposedEntry, ServerId } from './entry.js';
import type { Leadership } from './leadership.js';
import { Log, type LogBase, logStart } from './log.js';
import type { Message } from './messages.js';
import { isQuorum } from './quorum.js';
import type { Settings } from './settings.js';
import type { Installation } from './snapshotInstallation.js';

/** Metadata of a stored snapshot: the last entry it covers and the configuration at that entry. */
export interface Snapshot {
  readonly base: LogBase;
  readonly configuration: Configuration;
}

export const noSnapshot: Snapshot = { base: logStart, configuration: noConfiguration };

/** Disk health. A server whose disk is not `ok` does not campaign and gives up leadership. */
export type DiskCondition =
  | 'ok'
  /** A write has been in progress for longer than an election timeout. */
  | 'stalled'
  /** The disk is full, except for the space needed to save the term and vote. */
  | 'full';

/** Recently measured latencies, in ms, or 0 if negligible. They scale the election timeouts. */
export interface Pace {
  /** Time from issuing a write until it is durable. */
  readonly syncMs: number;
  /** The event-loop lag of this process. The other servers are assumed to lag as much. */
  readonly pauseMs: number;
  /** How long a process may have to wait for a CPU, estimated from the load on this host. */
  readonly crowdMs: number;
  /** Time from the start of a pre-vote until a quorum granted it. */
  readonly roundTripMs: number;
  /** Longest recent gap between two messages of a healthy leader. */
  readonly silenceMs: number;
}

export const quickPace: Pace = {
  syncMs: 0,
  pauseMs: 0,
  crowdMs: 0,
  roundTripMs: 0,
  silenceMs: 0,
};

export interface ServerContext {
  readonly id: ServerId;
  readonly settings: Settings;

  /** Persistent state on all servers (Figure 2). */
  readonly currentTerm: number;
  readonly votedFor: ServerId | undefined;
  readonly log: Log;

  /** Volatile state on all servers. The actor tracks `lastApplied`. */
  readonly commitIndex: number;
  /** The latest configuration in the log, committed or not (§6). */
  readonly configuration: Configuration;
  readonly leaderId: ServerId | undefined;
  /** When the leader's last message arrived (monotonic ms). `leaderContactTerm` is its term. */
  readonly leaderContactMs: number;
  readonly leaderContactTerm: number;
  /** When the grace period after a blocking entry ends (monotonic ms). */
  readonly graceEndMs: number;
  /** By this time, any lease that the server granted before its restart has ended. */
  readonly earlierLeaseEndMs: number;

  /** The sequence number of the latest disk write. The last term or vote write is `voteNumber`. */
  readonly writeNumber: number;
  readonly voteNumber: number;
  /** The highest index up to which the current log is durable on the local disk. */
  readonly savedIndex: number;
  /**
   * The sequence number of the first write since the log was last truncated. Earlier writes do not
   * raise `savedIndex` when they complete.
   */
  readonly savedSince: number;

  /** The servers that granted or rejected their vote in this election or pre-vote. */
  readonly votesGranted: readonly ServerId[];
  readonly votesRefused: readonly ServerId[];
  /** The number of elections started since this server heard from a leader or voted for another. */
  readonly campaigns: number;
  /** The start time of the pre-vote in progress, if any, in ms on the monotonic clock. */
  readonly askingSinceMs: number | undefined;
  /**
   * Whether this server has postponed its own election in favour of another candidate. Reset when
   * it starts an election or hears from a leader.
   */
  readonly hasYielded: boolean;

  readonly leadership: Leadership | undefined;

  /** The newest stored snapshot. The log may still hold entries that it covers. */
  readonly snapshot: Snapshot;
  /** The snapshot being received, if any. */
  readonly installation: Installation | undefined;
  readonly disk: DiskCondition;
  readonly pace: Pace;
}

/** The initial state of a server, as recovered from its store. */
export interface ServerInput {
  readonly id: ServerId;
  readonly settings: Settings;
  readonly currentTerm: number;
  readonly votedFor: ServerId | undefined;
  readonly base: LogBase;
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot;
  /** The current time, in ms on the monotonic clock. */
  readonly nowMs: number;
  /** The longest lease that the server may have granted before this start, in ms. Default 0. */
  readonly earlierLeaseMs?: number | undefined;
}

/** An input to the server. `atMs` is when the server processes it, on its monotonic clock. */
export type ServerEvent =
  | Message
  | { readonly type: 'timer.election'; readonly atMs: number }
  | { readonly type: 'timer.heartbeat'; readonly atMs: number }
  /** The process was paused, and has not yet read the messages that arrived meanwhile. */
  | { readonly type: 'heartbeatOverdue'; readonly atMs: number }
  /** Applying an entry has blocked the server. Its peers may be blocked for another `ms`. */
  | { readonly type: 'entryBlocked'; readonly ms: number; readonly atMs: number }
  /** A timer of the state machine is due, and only a new entry can fire it. */
  | { readonly type: 'tickDue'; readonly atMs: number }
  /** All writes up to sequence number `number` are durable. They end the log at `lastIndex`. */
  | {
      readonly type: 'persisted';
      readonly number: number;
      readonly lastIndex: number;
      readonly atMs: number;
    }
  /** Asks the leader to append proposals with the timestamp `wallMs` (raft.tla ClientRequest). */
  | {
      readonly type: 'ClientRequest';
      readonly proposals: readonly ProposedEntry[];
      readonly wallMs: number;
      readonly atMs: number;
    }
  /** Requests a read index for a batch of reads. `batch` is an id that the caller chooses. */
  | { readonly type: 'ReadRequest'; readonly batch: number; readonly atMs: number }
  /** Transfers leadership to `to`, or to the most up-to-date voter if `to` is undefined. */
  | {
      readonly type: 'TransferLeadership';
      readonly to: ServerId | undefined;
      readonly atMs: number;
    }
  /**
   * Starts a membership change (§6). `wanted` lists the voters after the change, and `known`
   * describes all old and new servers. If `ifIndex` is set, the change is rejected unless the
   * latest configuration has that index.
   */
  | {
      readonly type: 'ChangeMembers';
      readonly wanted: readonly ServerId[];
      readonly known: readonly Member[];
      /** The cluster's bootstrap fingerprint, stored in the new configuration. */
      readonly founding: string;
      readonly ifIndex: number | undefined;
      readonly atMs: number;
    }
  /** A local snapshot has been stored. */
  | {
      readonly type: 'snapshotTaken';
      readonly snapshot: Snapshot;
      readonly atMs: number;
      /** If set, no entry that the snapshot covers is kept for slow followers. */
      readonly dropsEntries?: boolean;
      /** @internal Lowers the setting of this name. */
      readonly trailingBytesMax?: number;
    }
  /** The snapshot chunk that ends at `offset` has been written. */
  | {
      readonly type: 'chunkStored';
      readonly base: LogBase;
      readonly offset: number;
      readonly atMs: number;
    }
  /** A received snapshot is complete and stored. */
  | { readonly type: 'snapshotStored'; readonly snapshot: Snapshot; readonly atMs: number }
  /**
   * A snapshot transfer failed. If `to` is absent, this server was the receiver, and either its
   * disk is full or the data is corrupt. If `to` is set, this server was sending a snapshot to that
   * follower but can no longer read it, and a newer snapshot exists.
   */
  | {
      readonly type: 'snapshotFailed';
      readonly base: LogBase;
      readonly to?: ServerId;
      readonly atMs: number;
    }
  | { readonly type: 'diskChanged'; readonly disk: DiskCondition; readonly atMs: number }
  /** Another fragment of a large message from `from` has arrived. */
  | { readonly type: 'pieceArrived'; readonly from: ServerId; readonly atMs: number }
  /** The last inbound connection from `from` has closed. */
  | { readonly type: 'connectionEnded'; readonly from: ServerId; readonly atMs: number }
  /** New measurements of fsync latency, event-loop lag and CPU contention. */
  | {
      readonly type: 'paceMeasured';
      readonly syncMs: number;
      readonly pauseMs: number;
      readonly crowdMs: number;
      readonly atMs: number;
    };

export type EventOf<T extends ServerEvent['type']> = Extract<ServerEvent, { type: T }>;

/** The result of a rule (the pure function behind an action): a context patch and effects. */
export interface RuleResult {
  readonly patch: Partial<ServerContext>;
  readonly effects: readonly Effect[];
}

/** Builds a server's initial context. Term, vote and log survive a restart (raft.tla Restart). */
export function initialContext({ input }: { input: ServerInput }): ServerContext {
  const log = Log.empty(input.base).append(input.entries);
  const configuration = latestConfiguration(log, input.snapshot);
  // Only a voter holds a lease, so a sole voter has granted none.
  const isSoleVoter = isQuorum(configuration.voters, (voter) => voter === input.id);
  const earlierLeaseMs = isSoleVoter ? 0 : (input.earlierLeaseMs ?? 0);
  return {
    id: input.id,
    settings: input.settings,
    currentTerm: input.currentTerm,
    votedFor: input.votedFor,
    log,
    commitIndex: input.snapshot.base.index,
    configuration,
    leaderId: undefined,
    // With lease reads, act as if a message from the leader had just arrived. The leader's lease
    // may rely on this server not voting, even across a restart.
    leaderContactMs: input.settings.leaseReads ? input.nowMs : Number.NEGATIVE_INFINITY,
    leaderContactTerm: 0,
    graceEndMs: Number.NEGATIVE_INFINITY,
    earlierLeaseEndMs: earlierLeaseMs > 0 ? input.nowMs + earlierLeaseMs : Number.NEGATIVE_INFINITY,
    writeNumber: 0,
    voteNumber: 0,
    savedIndex: log.lastIndex,
    savedSince: 0,
    votesGranted: [],
    votesRefused: [],
    campaigns: 0,
    askingSinceMs: undefined,
    hasYielded: false,
    leadership: undefined,
    snapshot: input.snapshot,
    installation: undefined,
    disk: 'ok',
    pace: quickPace,
  };
}

/** Returns the last configuration in the log, committed or not, or else the snapshot's (§6). */
export function latestConfiguration(log: Log, snapshot: Snapshot): Configuration {
  for (let index = log.lastIndex; index >= log.firstIndex; index--) {
    const entry = log.entryAt(index)!;
    if (entry.kind === 'configuration') return decodeConfiguration(index, entry.bytes);
  }
  return snapshot.configuration;
}

/** Copies the context with some fields changed. `patch.ts` explains why it avoids spread. */
export const patchContext = createPatcher<ServerContext>((context) => ({
  id: context.id,
  settings: context.settings,
  currentTerm: context.currentTerm,
  votedFor: context.votedFor,
  log: context.log,
  commitIndex: context.commitIndex,
  configuration: context.configuration,
  leaderId: context.leaderId,
  leaderContactMs: context.leaderContactMs,
  leaderContactTerm: context.leaderContactTerm,
  graceEndMs: context.graceEndMs,
  earlierLeaseEndMs: context.earlierLeaseEndMs,
  writeNumber: context.writeNumber,
  voteNumber: context.voteNumber,
  savedIndex: context.savedIndex,
  savedSince: context.savedSince,
  votesGranted: context.votesGranted,
  votesRefused: context.votesRefused,
  campaigns: context.campaigns,
  askingSinceMs: context.askingSinceMs,
  hasYielded: context.hasYielded,
  leadership: context.leadership,
  snapshot: context.snapshot,
  installation: context.installation,
  disk: context.disk,
  pace: context.pace,
}));
