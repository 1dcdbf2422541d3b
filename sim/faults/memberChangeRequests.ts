/** Simulates an operator who requests a membership change until a leader accepts it. */

import type { MembersChange } from '../../actors/membersFormat.js';
import type { Configuration } from '../../machines/state/configuration.js';
import type { ServerId } from '../../machines/state/entry.js';
import { votersOf } from '../../machines/state/membershipChange.js';
import type { Heal, OnFaultEffect } from '../heal.js';
import { leaderOf, type SimulatedServer } from '../simulatedServer.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { Fault } from './fault.js';

const retryIntervalMs = 10;

/**
 * Keeps requesting that the servers numbered in `to` become the members. Once a leader accepts the
 * change, the requests stop and `onAccepted` is called. Calling the returned function also stops
 * the requests.
 */
export function requestMembers(
  servers: readonly SimulatedServer[],
  clock: VirtualClock,
  { to, move }: Extract<Fault, { kind: 'change' }>,
  onAccepted: OnFaultEffect,
): Heal {
  const wantedIds = [...new Set(to.map((number) => servers[number % servers.length]!.id))];
  let isDone = false;
  /** The first request may re-add removed servers, to test that the leader rejects that. */
  let skipsRemoved = false;
  const requestChange = () => {
    if (isDone) return;
    clock.schedule(retryIntervalMs, requestChange);
    const leader = leaderOf(servers);
    leader?.whenRunning(() => {
      const configuration = leader.actor?.snapshot?.context.configuration;
      if (configuration === undefined) return;
      const change =
        membershipChangeTo(wantedIds, configuration, skipsRemoved) ?? (move && { move });
      if (change === undefined || isDone) return;
      leader.actor!.changeMembers(change, (rejection) => {
        skipsRemoved = rejection !== undefined;
        if (skipsRemoved || isDone) return;
        isDone = true;
        onAccepted();
      });
    });
  };
  requestChange();
  return () => {
    isDone = true;
  };
}

/** Returns the change from `configuration` to the wanted members, if any is needed. */
function membershipChangeTo(
  wantedIds: readonly ServerId[],
  configuration: Configuration,
  skipsRemoved: boolean,
): MembersChange | undefined {
  const voters = votersOf(configuration);
  const targetIds = skipsRemoved
    ? wantedIds.filter((id) => !configuration.retired.includes(id))
    : wantedIds;
  const add = targetIds.filter((id) => !voters.includes(id));
  const remove = voters.filter((id) => !targetIds.includes(id));
  if (add.length + remove.length > 0) {
    return { add: Object.fromEntries(add.map((id) => [id, id])), remove };
  }
  // Cancel the addition of learners that are not wanted.
  const learners = configuration.wanted.filter((id) => !voters.includes(id));
  return learners.length === 0 ? undefined : { remove: learners };
}
