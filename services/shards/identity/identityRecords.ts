/** A group's replicated records of its identity and its recovery; see `groupIdentity.ts`. */
import type { ServerId } from '../../../machines/entry.js';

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
  /** The groups whose plans this group, as the planner, has compared with its provisional one. */
  readonly comparedWith?: readonly string[];
  /** Whether this group, as the planner, has superseded the plans that it may have lost. */
  readonly hasTakenOver?: boolean;
  /** The ids of the incoming moves that the surviving log accepted, by source group. */
  readonly taken: Readonly<Record<string, readonly number[]>>;
}
