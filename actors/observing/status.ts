/** A server's status report, for operators, dashboards and tests. */

import type { Role } from '../../machines/server.js';
import { type Configuration, noConfiguration } from '../../machines/state/configuration.js';
import type { DiskCondition, ServerContext } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Log } from '../../machines/state/log.js';
import type { Progress } from '../../machines/state/progress.js';
import type { Failures } from '../failedActors.js';
import type { VersionStatus } from '../versionStatus.js';

export interface Status {
  readonly id: ServerId;
  readonly role: Role | 'stopped';
  readonly term: number;
  readonly leaderId: ServerId | undefined;
  readonly commitIndex: number;
  readonly lastApplied: number;
  readonly lastIndex: number;
  /** Index of the last entry that compaction has discarded. The log starts after it. */
  readonly baseIndex: number;
  /** Last index that the newest snapshot covers; 0 if there is no snapshot. */
  readonly snapshotIndex: number;
  /** Log time: the timestamp of the last applied entry, in ms since 1970; initially 0. */
  readonly logTimeMs: number;
  /** How far the host's clock is ahead of this server's time, in ms; absent if within 1 s. */
  readonly clockAheadMs?: number;
  /** Number of open client sessions. */
  readonly sessions: number;
  readonly disk: DiskCondition;
  /** Target of the leadership transfer in progress, if any. */
  readonly transferTo: ServerId | undefined;
  /** The cluster members according to this server's log. */
  readonly members: readonly MemberStatus[];
  /** Index of the configuration entry that defines `members`. */
  readonly membersIndex: number;
  /** The ids of the members once the change in progress completes; empty if there is no change. */
  readonly membersWanted: readonly ServerId[];
  /** Replication status of each follower, by id. Empty unless this server is the leader. */
  readonly followers: Readonly<Record<ServerId, FollowerStatus>>;
  /** Failed instances of replicated machines, as known to this server. */
  readonly failures?: Failures;
  /** The versions of replicated machines. */
  readonly versions?: VersionStatus;
  /** The server's version of raftchart. */
  readonly release?: string;
  readonly featureLevel?: {
    /** The level whose features the group may use; 0 while it is unknown. */
    readonly active: number;
    /** The level of this server's release. */
    readonly supported: number;
    /** The lower level that this server holds, if it holds one. */
    readonly held?: number;
    /** The level whose rules the applied log follows, if the state machine reports one. */
    readonly logged?: number;
  };
}

/** A cluster member. A learner does not vote yet; a leaving member votes until it is removed. */
export interface MemberStatus {
  readonly id: ServerId;
  readonly address: string;
  readonly role: 'voter' | 'learner' | 'leaving';
  /** Number of the leader's entries that the member lacks. Reported only by the leader. */
  readonly lagEntries?: number;
}

/** The leader's view of a follower. */
export interface FollowerStatus {
  readonly state: Progress['state'];
  /** Highest index known to be durable on the follower and to match the leader's log. */
  readonly matchIndex: number;
  /** Number of the leader's entries that the follower lacks. */
  readonly lagEntries: number;
  /** Bytes of the entries that the follower lacks, extrapolated from the first 4,096 entries. */
  readonly lagBytes: number;
  /** Age of the oldest entry that the follower lacks, in ms. */
  readonly lagMs: number;
  /** Time since the follower's last response, in ms. */
  readonly silentMs: number;
  /** Byte offset of the snapshot transfer in progress, if any. */
  readonly snapshotOffset: number | undefined;
}

/** Derives the status fields from the Raft state. They are zero until the server has started. */
export function statusOf(context: ServerContext | undefined, monotonicMs: number, wallMs: number) {
  const followers = context === undefined ? {} : followersOf(context, monotonicMs, wallMs);
  const { members, ...membership } = membersStatusOf(context?.configuration ?? noConfiguration);
  return {
    term: context?.currentTerm ?? 0,
    leaderId: context?.leaderId,
    commitIndex: context?.commitIndex ?? 0,
    lastIndex: context?.log.lastIndex ?? 0,
    baseIndex: context?.log.base.index ?? 0,
    snapshotIndex: context?.snapshot.base.index ?? 0,
    transferTo: context?.leadership?.transfer?.to,
    ...membership,
    members: context?.leadership === undefined ? members : withLag(members, followers),
    followers,
  };
}

/** Adds each member's lag. The leader is not among the followers, and has a lag of 0. */
function withLag(
  members: readonly MemberStatus[],
  followers: Readonly<Record<ServerId, FollowerStatus>>,
): readonly MemberStatus[] {
  return members.map((member) => ({
    ...member,
    lagEntries: followers[member.id]?.lagEntries ?? 0,
  }));
}

export function membersStatusOf(configuration: Configuration) {
  return {
    members: membersOf(configuration),
    membersIndex: configuration.index,
    membersWanted: configuration.wanted,
  };
}

/** Lists all servers that receive the log, with their roles. */
export function membersOf({ members, outgoing }: Configuration): readonly MemberStatus[] {
  const currentMembers = members.map(({ id, address, role }) => ({ id, address, role }));
  const leavingMembers = outgoing.filter(({ id }) => !members.some((member) => member.id === id));
  return [
    ...currentMembers,
    ...leavingMembers.map(({ id, address }) => ({ id, address, role: 'leaving' as const })),
  ];
}

/** Returns the status of each follower; empty unless this server is the leader. */
function followersOf(
  { leadership, log }: ServerContext,
  monotonicMs: number,
  wallMs: number,
): Readonly<Record<ServerId, FollowerStatus>> {
  const followers = Object.entries(leadership?.progress ?? {}).map(([id, progress]) => {
    const { state, matchIndex, contactMs, installing } = progress;
    const lagEntries = log.lastIndex - matchIndex;
    const follower: FollowerStatus = {
      state,
      matchIndex,
      lagEntries,
      lagBytes: bytesAfter(log, matchIndex),
      lagMs:
        lagEntries === 0
          ? 0
          : Math.max(0, wallMs - (firstTimestampAfter(log, matchIndex) ?? wallMs)),
      silentMs: Math.max(0, Math.round(monotonicMs - contactMs)),
      snapshotOffset: installing?.offset,
    };
    return [id, follower] as const;
  });
  return Object.fromEntries(followers);
}

/**
 * Returns the timestamp of the first entry after `index` that has one. Entries before the log's
 * first command have no timestamp.
 */
function firstTimestampAfter(log: Log, index: number): number | undefined {
  const oldestEntry = log.entryAt(Math.max(index + 1, log.firstIndex)) ?? log.base;
  if (oldestEntry.stampMs > 0) return oldestEntry.stampMs;
  return log.slice(index + 1, lagSampleEntriesMax).find(({ stampMs }) => stampMs > 0)?.stampMs;
}

const lagSampleEntriesMax = 4_096;

function bytesAfter(log: Log, index: number): number {
  const lagEntries = log.lastIndex - index;
  const entries = log.slice(index + 1, lagSampleEntriesMax);
  if (entries.length === 0) return 0;
  const bytes = entries.reduce((sum, entry) => sum + entry.bytes.length, 0);
  return Math.round((bytes / entries.length) * lagEntries);
}
