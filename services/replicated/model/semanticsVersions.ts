/**
 * Semantics levels, stored as `rules`: versions of this package's step semantics. Servers of two
 * releases may share a cluster and must compute the same state, so the log records which rules
 * apply. The leader moves the log to newer rules once every server supports them.
 *
 * 1. The first release. If a machine throws on an event from a timer or an activity, the event is
 *    dropped. A machine that ends in an error is removed like a final one. A delayed `raise`
 *    replaces an earlier one with the same id.
 * 2. In both error cases the instance fails, and is retained until `retry` or `forget`. Every
 *    delayed `raise` fires, as in XState.
 * 4. An instance is a system of actors, with children. `Date` and `Math.random` give log time and
 *    seeded values. An upgrade of the machines adapts running timers and invocations.
 * 5. The time of a step, the work of an entry and the interrupted attempts of an activity are
 *    bounded. A step that finds the outbox full waits, instead of failing its instance. An entry
 *    is applied only once the log holds a seal of its result.
 * 6. Only the leader runs the machines. The log holds the results of their steps, and the structure
 *    of their charts. A state machine that cannot read ahead in its log stays at version 5.
 * 7. The reason of a rejection, and not its text, decides whether an id remembers it. `retry` does
 *    not deliver an event whose sender was told of a timeout. An object without a prototype
 *    stays so.
 * 8. Paused and failed instances have the same inbox. The output of a child that has missed its
 *    cancellation reaches the parent as `@undelivered`. An activity gets its idempotency key when
 *    it is invoked, and not with its first claim. A state records its finished work.
 *
 * The command `upgrade` and snapshots below format 4 encode the rules in the version number of the
 * machines, above any valid version. A server of the first release therefore stops with
 * RAFT_VERSION and asks for newer code. That number is a safe integer only up to rules 9.
 */

import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import { capabilities } from '../../../actors/capabilities.js';
import { backoffMs } from '../../../actors/time/retry.js';
import type { InstanceStore } from './state/instanceStore.js';
import type { SystemCommand } from './systemCommand.js';

/** The first version of the step semantics in which an instance is a system of actors. */
export const actorSystemSemantics: number = capabilities.actorSystems;

export const newestSemantics: number = capabilities.inboxes;

/** All versions of the step semantics. Each has the number of the feature level that added it. */
const semanticsLevels = [
  capabilities.basics,
  capabilities.failedInstances,
  actorSystemSemantics,
  capabilities.boundedSteps,
  capabilities.loggedResults,
  capabilities.rejectionReasons,
  newestSemantics,
];

/** Every version number of the machines must be below this value. */
export const versionsMax = 10 ** 15;

export interface StoredVersions {
  /** The version of the machines that the log uses; 0 if the log has not recorded one yet. */
  readonly release: number;
  readonly rules: number;
}

/**
 * Encodes the version of the machines and the version of the step semantics (`rules`) in one
 * number. If `rules` is 1, the result equals the version of the machines.
 */
export function encodeRelease({ release, rules }: StoredVersions): number {
  return (rules - 1) * versionsMax + release;
}

export function decodeRelease(encoded: number): StoredVersions {
  return { release: encoded % versionsMax, rules: Math.floor(encoded / versionsMax) + 1 };
}

/** Returns the command that adopts the newest semantics that the level allows, if one is needed. */
export function semanticsUpgradeCommand(
  { semanticsLevel }: InstanceStore,
  featureLevel: number,
): SystemCommand | undefined {
  const allowedLevel = semanticsLevels.findLast((version) => version <= featureLevel) ?? 1;
  if (semanticsLevel >= allowedLevel) return undefined;
  return { kind: 'upgrade', release: encodeRelease({ release: 0, rules: allowedLevel }) };
}

/**
 * While this server leads, polls the cluster's feature level and proposes the newest step semantics
 * once that level allows them. Polling is needed because a server may connect after the election,
 * or restart with newer code. Returns a function that stops the polling.
 */
export function adoptNewestSemantics(
  leaderContext: LeaderContext<SystemCommand>,
  getInstanceStore: () => InstanceStore,
  semanticsLevelMax: number,
): () => void {
  let cancel = () => {};
  const schedulePoll = (pollCount: number) => {
    if (leaderContext.level === undefined || getInstanceStore().semanticsLevel >= semanticsLevelMax)
      return;
    cancel = leaderContext.clock.schedule(backoffMs('featureLevel', pollCount), () => {
      const level = Math.min(semanticsLevelMax, leaderContext.level!());
      const command = semanticsUpgradeCommand(getInstanceStore(), level);
      if (command !== undefined) leaderContext.propose(command);
      // A proposal gets the longest interval to take effect.
      schedulePoll(command === undefined ? pollCount + 1 : Number.POSITIVE_INFINITY);
    });
  };
  schedulePoll(0);
  return () => cancel();
}
