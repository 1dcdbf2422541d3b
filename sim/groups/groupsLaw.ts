/** Invariants that span several groups. */

import type { StateMachine } from '../../actors/applying/stateMachine.js';
import type { Law } from '../law.js';
import type { Operation } from '../run.js';
import type { Timeline } from '../timeline.js';
import type { GroupLoss } from './groupsSchedule.js';

/** The state machine of a server, just after it has applied an entry. */
export interface AppliedInGroup {
  readonly group: string;
  readonly index: number;
  /** The payload of the entry. */
  readonly bytes?: Uint8Array;
  /** The timestamp of the entry, in ms since 1970. */
  readonly stampMs?: number;
  /** @internal */
  readonly timeline?: Timeline;
  readonly machine: StateMachine<any, any, any, any>;
}

/**
 * Checks one invariant during a run. Each hook returns a short description of a violation, or
 * undefined. A checker that needs only the history of operations also works in single-group runs.
 */
export interface GroupsWatch {
  appliedIn?(applied: AppliedInGroup): string | undefined;
  /**
   * Called when a group has permanently lost its majority. If a server survives, calls of
   * `appliedIn` resume at the entry that makes the survivor the only member. `appliedIn` may then
   * see a log index for the second time.
   */
  groupLost?(loss: GroupLoss): void;
  /** Called once all temporary faults have ended and every group has had time to recover. */
  faultsEnded?(): void;
  /** Whether the checker still waits for pending work. If so, the run's final phase continues. */
  isWaiting?(): boolean;
  /** Checks liveness after the faults, once every group has had a quorum for long enough. */
  allLeftAlone?(): string | undefined;
  /** Called at the end of a run without violations, with the history of all client operations. */
  ended?(history: readonly Operation[]): string | undefined;
  /** Coverage counters: how often each situation that exercises the invariant occurred. */
  readonly sometimes: Readonly<Record<string, number>>;
}

export interface GroupsLaw extends Pick<Law, 'name' | 'sentence'> {
  /** Creates the checker for one run. */
  watch(): GroupsWatch;
}
