/**
 * Draws the disks of a cluster that has a past: several terms, changes of members that may be
 * unfinished, servers that lag or hold entries of a deposed leader, and snapshots. The past obeys
 * Raft's rules, but is written directly, so a run spends none of its steps on it.
 */
import {
  type Configuration,
  configuration,
  encodeConfiguration,
  type Member,
} from '../../machines/state/configuration.js';
import { noSnapshot } from '../../machines/state/context.js';
import { type Entry, type EntryKind, proposal, type ServerId } from '../../machines/state/entry.js';
import {
  changeState,
  changeTo,
  jointConfiguration,
  settledConfiguration,
  votersOf,
} from '../../machines/state/membershipChange.js';
import type { Dice } from '../runs/dice.js';
import { type Disk, RaftOracle } from './raftOracle.js';

export const serverIds: readonly ServerId[] = ['s1', 's2', 's3', 's4', 's5', 's6', 's7'];

export const knownMembers: readonly Member[] = serverIds.map((id) => ({
  id,
  storeId: id,
  address: id,
  role: 'voter',
}));

/** Returns the voters of a change that removes and adds up to two servers each. */
export function drawVoters(dice: Dice, config: Configuration): ServerId[] {
  const voters = votersOf(config);
  const fresh = serverIds.filter((id) => !voters.includes(id) && !config.retired.includes(id));
  const added = fresh.slice(0, dice.between(0, 2));
  const keptMin = Math.max(added.length > 0 ? 0 : 1, voters.length - 2);
  return [...dice.subset(keptMin, voters.length, voters), ...added];
}

export function drawPast(dice: Dice): { disks: Map<ServerId, Disk>; oracle: RaftOracle } {
  const disks = new Map<ServerId, Disk>(
    serverIds.map((id) => [
      id,
      { currentTerm: 0, votedFor: undefined, entries: new Map(), snapshot: noSnapshot },
    ]),
  );
  const log: Entry[] = [];
  let config = configuration(0, knownMembers.slice(0, dice.pick([2, 3, 3, 3, 4, 5])));
  let [leader, term, committed] = ['s1', 1, 0];

  const nextEntry = (kind: EntryKind, members?: Configuration): Entry => ({
    ...proposal(kind, members && encodeConfiguration(members)),
    index: log.length + 1,
    term,
    stampMs: 0,
  });
  const nextMembers = (): Configuration => {
    const state = changeState(config);
    if (state === 'settled') return changeTo(config, drawVoters(dice, config), knownMembers);
    return state === 'joint' ? settledConfiguration(config) : jointConfiguration(config);
  };
  const copyLogTo = (id: ServerId): void => {
    const disk = disks.get(id)!;
    if (disk.currentTerm < term) Object.assign(disk, { currentTerm: term, votedFor: undefined });
    disk.entries.clear();
    for (const entry of log) disk.entries.set(entry.index, entry);
  };
  const append = (entry: Entry): void => {
    log.push(entry);
    copyLogTo(leader);
    for (const { id } of config.members) if (dice.oneIn(3)) copyLogTo(id);
  };
  const drawQuorum = (): ServerId[] =>
    config.voters.flatMap((set) => dice.subset((set.length >> 1) + 1, set.length, set));
  const commit = (): void => {
    for (const id of drawQuorum()) copyLogTo(id);
    committed = log.length;
  };
  const changeMembers = (): void => {
    commit();
    config = nextMembers();
    append(nextEntry('configuration', config));
  };
  const elect = (): void => {
    commit();
    const quorum = drawQuorum();
    if (!quorum.includes(leader)) {
      const unsent = dice.oneIn(2)
        ? nextEntry('command')
        : nextEntry('configuration', nextMembers());
      disks.get(leader)!.entries.set(unsent.index, unsent);
    }
    leader = dice.pick(quorum);
    copyLogTo(leader);
    term++;
    for (const id of quorum) Object.assign(disks.get(id)!, { currentTerm: term, votedFor: leader });
    append(nextEntry('noOp'));
  };
  const write = (): void => append(nextEntry('command'));

  log.push(nextEntry('configuration', config));
  for (const { id } of config.members) copyLogTo(id);
  elect();
  for (let count = dice.between(0, 8); count > 0; count--)
    dice.pick([write, write, changeMembers, changeMembers, elect])();

  const oracle = new RaftOracle(log.slice(0, committed), disks);
  for (const disk of disks.values()) {
    const held = log.slice(0, committed).filter((it) => disk.entries.get(it.index) === it).length;
    if (held > 0 && !dice.oneIn(3))
      disk.snapshot = oracle.snapshotAt(dice.pick([held, dice.between(1, held)]));
  }
  return { disks, oracle };
}
