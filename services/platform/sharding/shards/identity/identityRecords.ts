/** A group's replicated records of its identity and its recovery; see `groupIdentity.ts`. */
import type { ServerId } from '../../../../../machines/state/entry.js';

export interface GroupIdentity {
  /** The group's random, permanent id. Absent if a recovery lost the entry that assigned it. */
  readonly id?: string | undefined;
  /** The confirmed address of each server. */
  readonly sites?: Readonly<Record<ServerId, string>>;
  /** The new addresses of moved servers, until a server that has not moved confirms them. */
  readonly displaced?: Readonly<Record<ServerId, string>>;
}

/** The state of a group between the rollback of its log and the reconciliation of ownership. */
export interface GroupRecovery {
  /** A random id for this recovery, since the same backup may be recovered several times. */
  readonly id: string;
  /** The log time of the last surviving entry, in ms since 1970. Absent if it is not known. */
  readonly asOfMs?: number | undefined;
  /** The number of the newest plan in the surviving log. */
  readonly plan: number;
  /** Whether the transactions that the rollback has interrupted are finished. */
  readonly isSettled?: boolean;
  /** Planner only: the groups with which the provisional plan has been compared. */
  readonly comparedWith?: readonly string[];
  /** Planner only: whether it has issued a plan that supersedes any that the rollback erased. */
  readonly hasTakenOver?: boolean;
  /** For each source group, the ids of the moves that were accepted in the surviving log. */
  readonly taken: Readonly<Record<string, readonly number[]>>;
}
