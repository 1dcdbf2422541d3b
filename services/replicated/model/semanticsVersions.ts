/**
 * Semantics levels, stored as `rules`: versions of this package's step semantics. Servers of two
 * releases may share a cluster and must compute the same state, so the log records which rules
 * apply. A leader raises the log to the floor at once, and to newer rules once every server
 * supports them.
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
 *    of their charts.
 * 7. The reason of a rejection, and not its text, decides whether an id remembers it. `retry` does
 *    not deliver an event whose sender was told of a timeout. An object without a prototype
 *    stays so.
 * 8. Paused and failed instances have the same inbox. The output of a child that has missed its
 *    cancellation reaches the parent as `@undelivered`. An activity gets its idempotency key when
 *    it is invoked, and not with its first claim. A state records its finished work.
 * 9. A receiver that has failed or throws keeps the messages that their senders do not take back.
 *    A call's own messages are delivered before any others. An id can serve a `start` and an event.
 *    A deploy enters the states that it adds, and compares timers by their transitions.
 * 10. A finished instance leaves a record of its key, and only `start` creates a workflow. A call
 *    is rejected if no transition takes its event, or if its id was used for another event. A
 *    message that is not applied returns or is kept, whatever the reason, and without a limit.
 *    The output of a child that has missed its cancellation is the event `@lateOutput`. A state
 *    keeps shared objects, changes in place and the classes of errors.
 *    A delay must be a number. An instance does not fit a deploy that adds a field which it lacks.
 *    A guard that returns a promise throws, and a new key has no control character.
 *    A wide parent may take the outcomes of several children in one step.
 *
 * Up to rules 8, the command `upgrade` encodes the rules in the version number of the machines,
 * above any valid version, and so do snapshots below format 4. A server that does not know those
 * rules therefore stops with RAFT_VERSION and asks for newer code. From rules 9 on, the command has
 * the field `rules`, and its version number is a constant that stops those servers in the same way.
 */

import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import { capabilities, floorLevel } from '../../../actors/capabilities.js';
import { backoffMs } from '../../../actors/time/retry.js';
import type { InstanceStore } from './state/instanceStore.js';
import type { SystemCommand, UpgradeCommand } from './systemCommand.js';

/** The first version of the step semantics in which an instance is a system of actors. */
export const actorSystemSemantics: number = capabilities.actorSystems;

export const newestSemantics: number = capabilities.safeCalls;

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
export function encodeVersions({ release: machinesVersion, rules: level }: StoredVersions): number {
  return (level - 1) * versionsMax + machinesVersion;
}

export function decodeVersions(encoded: number): StoredVersions {
  return { release: encoded % versionsMax, rules: Math.floor(encoded / versionsMax) + 1 };
}

/** The `release` of an `upgrade` command that has the field `rules`. */
const separateRulesMark = encodeVersions({ release: 0, rules: capabilities.separateRules });

/** Returns the versions that an `upgrade` command names. */
export function versionsOf({
  release: machinesVersion,
  rules: level,
}: UpgradeCommand): StoredVersions {
  return machinesVersion === separateRulesMark && Number.isSafeInteger(level)
    ? { release: 0, rules: level! }
    : decodeVersions(machinesVersion);
}

/**
 * Returns the command that adopts the newest semantics that the level allows, and at least those of
 * the floor, if one is needed.
 */
export function semanticsUpgradeCommand(
  { semanticsLevel }: Pick<InstanceStore, 'semanticsLevel'>,
  featureLevel: number,
): SystemCommand | undefined {
  const level = Math.max(floorLevel, Math.min(featureLevel, newestSemantics));
  return semanticsLevel < level
    ? { kind: 'upgrade', release: separateRulesMark, rules: level }
    : undefined;
}

/**
 * While this server leads, polls the cluster's feature level and proposes the newest step semantics
 * once that level allows them. Polling is needed because a server may connect after the election,
 * or restart with newer code, and because the command of `elected` may have been refused. Returns a
 * function that stops the polling.
 */
export function adoptNewestSemantics(
  leaderContext: LeaderContext<SystemCommand>,
  getInstanceStore: () => InstanceStore,
): () => void {
  const levelMax = leaderContext.level === undefined ? floorLevel : newestSemantics;
  let cancel = () => {};
  const schedulePoll = (pollCount: number) => {
    if (getInstanceStore().semanticsLevel >= levelMax) return;
    cancel = leaderContext.clock.schedule(backoffMs('featureLevel', pollCount), () => {
      const level = leaderContext.level?.() ?? floorLevel;
      const command = semanticsUpgradeCommand(getInstanceStore(), level);
      if (command !== undefined) leaderContext.propose(command);
      // A proposal gets the longest interval to take effect.
      schedulePoll(command === undefined ? pollCount + 1 : Number.POSITIVE_INFINITY);
    });
  };
  schedulePoll(0);
  return () => cancel();
}
