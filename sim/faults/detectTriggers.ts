/** Detects the server steps that fire a fault trigger, which is an event that a fault waits for. */
import type { ServerStep } from '../../actors/serverActor.js';
import { maxOf, pushAll } from '../../machines/basics/arrays.js';
import { roleOf, type ServerSnapshot } from '../../machines/server.js';
import type { Persist } from '../../machines/state/effects.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Message } from '../../machines/state/messages.js';
import { leaderOf, type SimulatedServer } from '../simulatedServer.js';
import type { Deed } from './trigger.js';

/**
 * Returns the triggers that a step fires. Other triggers are detected elsewhere: votes by the
 * network, segment changes by the disk, and the rest by {@link durabilityTriggersOf}.
 */
export function triggersOf({ before, after, event, effects }: ServerStep): readonly Deed[] {
  if (before === undefined) return ['starter'];
  const triggers: Deed[] = [];
  const [wasLeader, isLeader] = [roleOf(before) === 'leader', roleOf(after) === 'leader'];
  if (isLeader && !wasLeader) triggers.push('elected');
  if (wasLeader && !isLeader) triggers.push('deposed');
  if (isLeader && after.context.commitIndex > before.context.commitIndex) {
    triggers.push('committer');
    if (commitsCommand(before, after)) triggers.push('answerer');
  }
  for (const effect of effects) {
    if (effect.type === 'persist') pushAll(triggers, writeTriggersOf(effect, before));
    if (effect.type === 'storeChunk' && (effect.offset === 0 || effect.isLast))
      triggers.push('receiver');
  }
  if (event?.type === 'snapshotTaken' || event?.type === 'snapshotStored')
    triggers.push('snapshotter');
  return triggers;
}

/**
 * Returns the trigger `quorum` if the step made an uncommitted entry durable on a quorum, or
 * `brink` if the entry is now one server short of a quorum.
 */
export function durabilityTriggersOf(
  { actor }: SimulatedServer,
  { event }: ServerStep,
  servers: readonly SimulatedServer[],
): readonly Deed[] {
  if (event?.type !== 'persisted' || event.lastIndex === 0) return [];
  const { lastIndex } = event;
  const leader = leaderOf(servers)?.actor?.snapshot?.context;
  const term = actor?.snapshot?.context.log.termAt(lastIndex);
  if (leader === undefined || lastIndex <= leader.commitIndex) return [];
  if (term === undefined || leader.log.termAt(lastIndex) !== term) return [];
  const serversWithEntry = servers.filter(
    (server) =>
      server.durableIndex >= lastIndex &&
      server.actor?.snapshot?.context.log.termAt(lastIndex) === term,
  );
  const shortfallOf = (voterSet: readonly ServerId[]) =>
    Math.floor(voterSet.length / 2) +
    1 -
    serversWithEntry.filter(({ id }) => voterSet.includes(id)).length;
  const quorumShortfall = maxOf(leader.configuration.voters.map(shortfallOf));
  if (quorumShortfall === 0) return ['quorum'];
  return quorumShortfall === 1 ? ['brink'] : [];
}

export function isVote(message: Message): boolean {
  return message.type === 'RequestVoteResponse' && message.voteGranted;
}

function writeTriggersOf({ entries }: Persist, { context }: ServerSnapshot): Deed[] {
  const first = entries[0];
  if (first === undefined) return [];
  return first.index <= context.log.lastIndex ? ['writer', 'truncator'] : ['writer'];
}

function commitsCommand(before: ServerSnapshot, after: ServerSnapshot): boolean {
  const { log, commitIndex } = after.context;
  const from = Math.max(before.context.commitIndex + 1, log.firstIndex);
  return log.slice(from, commitIndex - from + 1).some(({ kind }) => kind === 'command');
}
