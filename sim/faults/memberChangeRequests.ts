/** Somebody who wants other members, and asks whoever leads until the change has begun. */
import type { MembersChange } from '../../actors/membersFormat.js';
import { votersOf } from '../../machines/change.js';
import type { Configuration } from '../../machines/configuration.js';
import type { ServerId } from '../../machines/entry.js';
import { leaderOf, type SimulatedServer } from '../simulatedServer.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { Heal } from './heal.js';
import type { Mattered } from './lasting.js';

/** Whoever is refused asks again so much later. */
const askAgainMs = 10;

/** Wants these servers, by their numbers, until it heals; `begun` is called when it gets them. */
export function wishForMembers(
  servers: readonly SimulatedServer[],
  clock: VirtualClock,
  to: readonly number[],
  begun: Mattered,
): Heal {
  const wanted = [...new Set(to.map((number) => servers[number % servers.length]!.id))];
  let isOver = false;
  /** Whoever was removed is asked for at first, and refused. */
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

/** What leads from a configuration to these members; or to those that were never removed. */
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
  // Somebody may be about to come who is not wanted: that is taken back.
  const learning = c.wanted.filter((id) => !voters.includes(id));
  return learning.length === 0 ? undefined : { remove: learning };
}
