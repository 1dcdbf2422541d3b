/**
 * What a server knows: Figure 2's state, and the little that a real server needs beside it.
 */
import {
  type Configuration,
  decodeConfiguration,
  type Member,
  noConfiguration,
} from './configuration.js';
import type { Effect } from './effects.js';
import type { Entry, Proposal, ServerId } from './entry.js';
import type { Installation } from './installation.js';
import type { Leadership } from './leadership.js';
import { Log, type LogBase, logStart } from './log.js';
import type { Message } from './messages.js';
import type { Settings } from './settings.js';

/**
 * Everything up to `base.index`, as a snapshot that is in place, and who belonged to the cluster.
 */
export interface Snapshot {
  readonly base: LogBase;
  readonly configuration: Configuration;
}

export const noSnapshot: Snapshot = { base: logStart, configuration: noConfiguration };

/** How the disk is: a server whose disk is not `ok` shuns office. */
export type DiskCondition =
  | 'ok'
  /** A write has been under way for longer than an election timeout. */
  | 'stalled'
  /** There is no room for more than term and vote. */
  | 'full';

/**
 * How slow this server's world is, as measured lately, ms: what it may expect of an election
 * follows from it. What takes no time worth mentioning is 0.
 */
export interface Pace {
  /** From a write until it is durable. */
  readonly syncMs: number;
  /** How late the process comes to what is due: others on busy machines do, too. */
  readonly pauseMs: number;
  /** How long a process may say nothing that has much to do on a machine as crowded as this one. */
  readonly crowdMs: number;
  /** From the question whether an election could be won until enough have said so. */
  readonly roundTripMs: number;
  /** Between two messages of a leader that was well. */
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

  /** Volatile state on all servers. What is applied is the actor's to know. */
  readonly commitIndex: number;
  /** The latest configuration in the log, committed or not (§6). */
  readonly configuration: Configuration;
  readonly leaderId: ServerId | undefined;
  /** When the leader was last heard, ms on the monotonic clock, and in which term. */
  readonly leaderContactMs: number;
  readonly leaderContactTerm: number;

  /** Number of the latest write, and of the latest that changed term or vote. */
  readonly writeNumber: number;
  readonly voteNumber: number;
  /** The own disk is known to hold the log as it is, up to there. */
  readonly savedIndex: number;
  /** Only writes from this one on tell more of that: the log has replaced what others held. */
  readonly savedSince: number;

  /** Who granted and who refused, in this election or pre-vote. */
  readonly votesGranted: readonly ServerId[];
  readonly votesRefused: readonly ServerId[];
  /** Elections that it has stood for since it heard a leader or voted for another. */
  readonly campaigns: number;
  /** Since when it asks for pre-votes, ms on the monotonic clock; undefined while it does not. */
  readonly askingSinceMs: number | undefined;
  /** Whether it has let a pre-candidate go first since it heard a leader or stood itself. */
  readonly hasYielded: boolean;

  readonly leadership: Leadership | undefined;

  /** The newest snapshot in place. The log may begin before it. */
  readonly snapshot: Snapshot;
  /** The snapshot that is being received, if one is. */
  readonly installation: Installation | undefined;
  readonly disk: DiskCondition;
  readonly pace: Pace;
}

/** What a server starts from: what its store held. */
export interface ServerInput {
  readonly id: ServerId;
  readonly settings: Settings;
  readonly currentTerm: number;
  readonly votedFor: ServerId | undefined;
  readonly base: LogBase;
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot;
  /** Now, ms on its monotonic clock. */
  readonly nowMs: number;
}

/** All that happens to a server. `atMs` is when it took it up, on its monotonic clock. */
export type ServerEvent =
  | Message
  | { readonly type: 'timer.election'; readonly atMs: number }
  | { readonly type: 'timer.heartbeat'; readonly atMs: number }
  /** The process stood still, and has not read yet what came in meanwhile. */
  | { readonly type: 'heartbeatOverdue'; readonly atMs: number }
  /** Every write up to `number` is durable; `lastIndex` is where the log ended with that write. */
  | {
      readonly type: 'persisted';
      readonly number: number;
      readonly lastIndex: number;
      readonly atMs: number;
    }
  /**
   * Clients want these appended (raft.tla ClientRequest); `wallMs` is the clock to stamp them by.
   */
  | {
      readonly type: 'ClientRequest';
      readonly proposals: readonly Proposal[];
      readonly wallMs: number;
      readonly atMs: number;
    }
  /** Reads, named `batch` by the actor, ask from which index on they may be answered. */
  | { readonly type: 'ReadRequest'; readonly batch: number; readonly atMs: number }
  /** Somebody wants another server to lead: the one named, or the one that is furthest. */
  | {
      readonly type: 'TransferLeadership';
      readonly to: ServerId | undefined;
      readonly atMs: number;
    }
  /**
   * Somebody wants others to belong to the cluster (§6). `known` has all servers, old and new, as
   * the leader knows them; the change is refused unless the latest configuration is the one at
   * `ifIndex`, if that is given.
   */
  | {
      readonly type: 'ChangeMembers';
      readonly wanted: readonly ServerId[];
      readonly known: readonly Member[];
      /** With whom the cluster was founded, for the record. */
      readonly founding: string;
      readonly ifIndex: number | undefined;
      readonly atMs: number;
    }
  /** A snapshot of our own is in place. */
  | { readonly type: 'snapshotTaken'; readonly snapshot: Snapshot; readonly atMs: number }
  /** The piece of a snapshot that ends before `offset` is put aside. */
  | {
      readonly type: 'chunkStored';
      readonly base: LogBase;
      readonly offset: number;
      readonly atMs: number;
    }
  /** A snapshot was received whole, and is in place. */
  | { readonly type: 'snapshotStored'; readonly snapshot: Snapshot; readonly atMs: number }
  /** The snapshot that was being received cannot be: no room, or its bytes are wrong. */
  | { readonly type: 'snapshotFailed'; readonly base: LogBase; readonly atMs: number }
  | { readonly type: 'diskChanged'; readonly disk: DiskCondition; readonly atMs: number }
  /** Of a long message of that server another piece has arrived. */
  | { readonly type: 'pieceArrived'; readonly from: ServerId; readonly atMs: number }
  /** The connection on which that server speaks has ended, and there is no other. */
  | { readonly type: 'connectionEnded'; readonly from: ServerId; readonly atMs: number }
  /** Writes, the process or its machine have become slower, or quicker. */
  | {
      readonly type: 'paceMeasured';
      readonly syncMs: number;
      readonly pauseMs: number;
      readonly crowdMs: number;
      readonly atMs: number;
    };

export type EventOf<T extends ServerEvent['type']> = Extract<ServerEvent, { type: T }>;

/** What a rule answers: what changes, and what is to be done. */
export interface Outcome {
  readonly patch: Partial<ServerContext>;
  readonly effects: readonly Effect[];
}

/** Restart (raft.tla): term, vote and log survive, the rest begins anew. */
export function initialContext({ input }: { input: ServerInput }): ServerContext {
  const log = Log.empty(input.base).append(input.entries);
  return {
    id: input.id,
    settings: input.settings,
    currentTerm: input.currentTerm,
    votedFor: input.votedFor,
    log,
    commitIndex: input.snapshot.base.index,
    configuration: latestConfiguration(log, input.snapshot),
    leaderId: undefined,
    // Before it stopped it may have promised a leader silence, which a lease then rests on.
    leaderContactMs: input.settings.leaseReads ? input.nowMs : Number.NEGATIVE_INFINITY,
    leaderContactTerm: 0,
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

/**
 * The configuration that the log ends with (§6: "a server always uses the latest configuration in
 * its log"), or that of the snapshot before it.
 */
export function latestConfiguration(log: Log, snapshot: Snapshot): Configuration {
  for (let index = log.lastIndex; index >= log.firstIndex; index--) {
    const entry = log.entryAt(index)!;
    if (entry.kind === 'configuration') return decodeConfiguration(index, entry.bytes);
  }
  return snapshot.configuration;
}
