/** Defines how `status()` reports the versions of a state machine's code. */
import type { ServerId } from '../machines/state/entry.js';

/** The versions of the machines on one server. */
export interface ServerVersions {
  /** The version that the log uses, as far as this server has applied it; 0 if it has none yet. */
  readonly active: number;
  /** The newest version whose code this server has. */
  readonly deployed: number;
  /** The oldest version whose code this server needs to run, or to replay its log. */
  readonly oldestNeeded: number;
  /** @internal The hashes of the sets of charts whose code this server has. */
  readonly chartSets?: readonly string[];
  /** @internal The hash of its inactive charts, if all instances have fitted them at some time. */
  readonly fittedCharts?: string;
  /** @internal When the server started, in ms since 1970. */
  readonly startedAtMs?: number;
  /** @internal */
  readonly isLeading?: true;
  /** @internal Set if a deploy has replaced the server's charts while it ran. */
  readonly isSuperseded?: true;
  /** @internal False if the process has interrupted a step, or is stopping. */
  readonly wantsToLead?: boolean;
  /** @internal Only a poll of the members has it. */
  readonly purge?: PurgeStatus;
}

/** @internal How far a server has purged its files since its start (`snapshots/logPurge.ts`). */
export interface PurgeStatus {
  readonly appliedIndex: number;
  /** The latest entry that has asked for a purge, and the latest whose purge is complete. */
  readonly requestedIndex: number;
  readonly purgedIndex: number;
  /** The entry that the server must apply before it can continue. The log may end before it. */
  readonly neededIndex: number;
  /** Why the purge cannot continue. */
  readonly problem?: string | undefined;
}

/** The versions of replicated machines, and the progress of an upgrade. */
export interface VersionStatus extends ServerVersions {
  /** Whether every member can do without `before`. Only a leader that has `before` reports it. */
  readonly canRemoveBefore?: boolean;
  /** Why this server's machines cannot take over, or why its automatic upgrade is refused. */
  readonly blockedBy?: string;
  /**
   * @internal Why the server must not count as ready, so that a rolling restart waits for it.
   * Anybody may read it, so it holds no key or value.
   */
  readonly notReady?: string;
  /** @internal Whether a restart would run the machines on past entries. */
  readonly needsOldCode?: boolean;
  /** One sentence for the operator: the active version, and what happens or may be done next. */
  readonly summary: string;
}

/** The versions of each member. Undefined for one that does not respond. */
export type VersionsByServer = ReadonlyMap<ServerId, ServerVersions | undefined>;
