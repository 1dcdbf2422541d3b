/** Defines the leader context, which a state machine uses to do work only on the leader. */

import type { Clock } from '../time/clock.js';
import type { VersionsByServer } from '../versionStatus.js';

/** Leader context: passed to `StateMachine.lead`, and valid while the server is the leader. */
export interface LeaderContext<C> {
  readonly term: number;
  /** @internal Whether the leader of the previous term handed its leadership to this server. */
  readonly isTransferred?: boolean | undefined;
  /** @internal Identifies the restore that has created this cluster from a backup, if any. */
  readonly restoreTag?: string | undefined;
  /** The server's clock. */
  readonly clock: Clock;
  /**
   * Returns the lowest feature level among the servers. A server that has not connected counts as
   * having the level of the previous release.
   */
  level?(): number;
  /** @internal Asks all members for their versions. Calls `done` once, asynchronously. */
  pollVersions?(done: (versions: VersionsByServer) => void): void;
  /**
   * Appends a command to the log. `onSettled` is called once, asynchronously: with true when the
   * command has been applied locally, or with false if it failed or its outcome is unknown.
   * `onSettled` may run while an entry is being applied.
   */
  propose(command: C, onSettled?: (isApplied: boolean) => void): void;
}

/** The leader context's cleanup function, called when the server loses leadership or stops. */
export type LeaderCleanup = () => void;

/** Returns a context whose commands pass through `encode` before `context` proposes them. */
export function mapProposals<C, E>(
  context: LeaderContext<E>,
  encode: (command: C) => E,
): LeaderContext<C> {
  return {
    term: context.term,
    isTransferred: context.isTransferred,
    restoreTag: context.restoreTag,
    clock: context.clock,
    ...(context.level && { level: () => context.level!() }),
    ...(context.pollVersions && { pollVersions: (done) => context.pollVersions!(done) }),
    propose: (command, onSettled) => context.propose(encode(command), onSettled),
  };
}
