/** Simulates an operator who requests a membership change until a leader accepts it. */
import type { MembersChange } from '../../actors/membersFormat.js';
import { votersOf } from '../../machines/change.js';
import type { Configuration } from '../../machines/configuration.js';
import type { ServerId } from '../../machines/entry.js';
import { leaderOf, type SimulatedServer } from '../simulatedServer.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { Heal } from './heal.js';
import type { Mattered } from './lasting.js';

/** Retry interval, in ms. */
const askAgainMs = 10;

/**
 * Requests the servers in `to` as members until healed. Calls `onAccepted` once a leader accepts.
 */
export function wishForMembers(
  servers: readonly SimulatedServer[],
  clock: VirtualClock,
  to: readonly number[],
  begun: Mattered,
): Heal {
  const wanted = [...new Set(to.map((number) => servers[number % servers.length]!.id))];
  let isOver = false;
  /** The first request includes removed servers, to exercise its rejection. */
  let isModest = false;
  const ask = () => {
    if (isOver) return;
    clock.schedule(askAgainMs, ask);
    const leader = leaderOf(servers);
    leader?.whenRunning(() => {
      const configuration = leader.actor?.snapshot?.context.configuration;
      const difference = configuration && differenceTo(wanted, configuration, isModest);
      if (difference === undefined || isOver) return;
      leader.actor!.changeMembers(difference, (refusal) => {
        isModest = refusal !== undefined;
        if (isModest || isOver) return;
        isOver = true;
        begun();
      });
    });
  };
  ask();
  return () => {
    isOver = true;
  };
}

/** Returns the change from `configuration` to the wanted members, if any is needed. */
function differenceTo(
  wanted: readonly ServerId[],
  c: Configuration,
  isModest: boolean,
): MembersChange | undefined {
  const voters = votersOf(c);
  const possible = isModest ? wanted.filter((id) => !c.retired.includes(id)) : wanted;
  const add = possible.filter((id) => !voters.includes(id));
  const remove = voters.filter((id) => !possible.includes(id));
  if (add.length + remove.length > 0) {
    return { add: Object.fromEntries(add.map((id) => [id, id])), remove };
  }
  // Cancel the addition of learners that are not wanted.
  const learning = c.wanted.filter((id) => !voters.includes(id));
  return learning.length === 0 ? undefined : { remove: learning };
}
