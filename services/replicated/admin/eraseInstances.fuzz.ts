/**
 * Erases instances from model groups, in which one random obstacle lasts for a while or for good.
 *
 * A purge may begin only when the replicated state is free of the instances, and the grace period
 * is over. The result is complete if and only if the obstacle ends, and all members have purged.
 */

import { RaftError } from '../../../actors/raftError.js';
import { filledArray } from '../../../machines/basics/arrays.js';
import { type Dice } from '../../../testSupport/runs/dice.js';
import { checkEqual, outcomeOf } from '../../../testSupport/runs/programChecks.js';
import { VirtualTime } from '../../../testSupport/virtualTime.js';
import { type ActorConnection } from '../client/followChanges.js';
import { shardCount } from '../model/state/shardMapping.js';
import { erasureLimits } from './awaitPurge.js';
import { actorAdmin } from './createActorAdmin.js';

const obstacles = [
  'none',
  'exists',
  'message',
  'bounce',
  'moving',
  'moved',
  'unowned',
  'outage',
  'silent',
  'problem',
  'slow',
  'missed',
  'padding',
] as const;

interface ErasureWorld {
  readonly clock: VirtualTime;
  readonly groupCount: number;
  /** For each key, the number of commands that its receipts still need. */
  readonly receipts: Map<string, number>;
  readonly troubledKey: string;
  readonly violations: string[];
  isBlocked(...kinds: readonly (typeof obstacles)[number][]): boolean;
}

function modelGroup(
  world: ErasureWorld,
  isTroubled: boolean,
): ActorConnection & { isPurged(): boolean } {
  const { clock, receipts, groupCount, troubledKey } = world;
  const has: ErasureWorld['isBlocked'] = (...kinds) => isTroubled && world.isBlocked(...kinds);
  const stampsMs = [0];
  let [requestedIndex, neededIndex, moveCount] = [0, 0, 0];
  const isPurged = (): boolean =>
    requestedIndex > 0 && stampsMs.length > neededIndex && !has('silent', 'problem', 'slow');
  const purge = (resultsUntil: number, index: number): void => {
    const isClean = [...receipts.values()].every((it) => it <= 0) && !world.isBlocked('exists');
    const isEarly = clock.monotonicMs() < stampsMs[resultsUntil]! + erasureLimits.resultGraceMs;
    if (!isClean || isEarly) world.violations.push('a purge begins too early');
    if (resultsUntil === 0 || !has('missed')) requestedIndex = index;
    if (has('padding')) neededIndex = index + 3;
  };
  return {
    isPurged,
    async execute(command) {
      const { key, resultsUntil } = command as { key?: string; resultsUntil?: number };
      const index = stampsMs.push(clock.monotonicMs()) - 1;
      if (key === troubledKey && world.isBlocked('exists')) return { exists: true };
      if (key !== undefined)
        return { isPartial: receipts.set(key, receipts.get(key)! - 1).get(key)! > 0 };
      if (world.isBlocked('message', 'bounce', 'moving', 'moved', 'unowned'))
        world.violations.push('an obstacle is ignored');
      if (resultsUntil !== undefined) purge(resultsUntil, index);
      return { index };
    },
    async query(query) {
      const { inspect: kind, address } = query as Record<string, string>;
      if (kind === 'charts') return { inspected: { machines: [{ name: 'm', storedName: 'm' }] } };
      const isWaiting = has('message') || (has('bounce') && receipts.get(troubledKey)! <= 0);
      if (kind === 'messages')
        return { inspected: isWaiting && address === `m/${troubledKey}` ? [{}] : [] };
      if (has('outage')) throw new RaftError('RAFT_TIMEOUT', 'notDone', 'an outage');
      if (groupCount === 1 && has('none'))
        throw new RaftError('RAFT_APPLY_THREW', 'done', 'no shards');
      const owned = [{ first: has('unowned') ? 2 : 1, last: shardCount / groupCount }];
      return {
        owned,
        open: has('moving') ? [{}] : [],
        nextMove: has('moved') ? ++moveCount : moveCount,
      };
    },
    async watch() {
      const indexes = {
        appliedIndex: stampsMs.length - 1,
        requestedIndex,
        neededIndex,
        purgedIndex: isPurged() ? requestedIndex : 0,
      };
      const versions = {
        purge: { ...indexes, problem: has('problem') ? 'a full disk' : undefined },
      };
      return { members: [{ id: 's1', versions: has('silent') ? undefined : versions }] };
    },
  };
}

export async function playErasureRounds(dice: Dice): Promise<void> {
  const [clock, obstacle, groupCount] = [
    new VirtualTime(),
    dice.pick(obstacles),
    dice.between(1, 2),
  ];
  const passingMs: Record<string, number> = {
    message: 4_000,
    bounce: 1_000,
    moving: 2_000,
    moved: 500,
    silent: 9_000,
    problem: 6_000,
  };
  const endMs =
    obstacle === 'slow'
      ? dice.pick([12_000, 27_000])
      : dice.pick([passingMs[obstacle] ?? Infinity, Infinity]);
  const keys = dice.list(1, dice.pick([2, 40]), String);
  const world: ErasureWorld = {
    clock,
    groupCount,
    receipts: new Map(keys.map((key) => [key, dice.between(1, 3)])),
    troubledKey: dice.pick(keys),
    violations: [],
    isBlocked: (...kinds) => kinds.includes(obstacle) && clock.monotonicMs() < endMs,
  };
  const groups = dice.list(groupCount, groupCount, (n) => modelGroup(world, n === groupCount - 1));
  const admin = actorAdmin({ ...dice.pick(groups), clock, connections: () => groups });
  const wrong = dice.pick([
    { keys: [] },
    { keys: 'k' },
    { keys: filledArray(1_001, 'k') },
    { machine: 'x' },
    { key: 'k' },
  ]);
  for (const request of [
    { machine: 'm', keys, ...wrong },
    { cursor: dice.pick(['', 'group%201:0', 1]) },
  ])
    checkEqual(
      'a wrong erasure',
      await clock.finish(outcomeOf(admin.erase!(request as never))),
      'RangeError',
    );
  let result = await clock.finish(admin.erase!({ machine: 'm', keys }));
  checkEqual('whether there is a cursor', result.cursor !== undefined, endMs === 27_000);
  if (result.cursor !== undefined)
    result = await clock.finish(admin.erase!({ cursor: result.cursor }));
  checkEqual(`the violations with ${obstacle}`, world.violations, []);
  checkEqual(
    `isComplete with ${obstacle}`,
    result.isComplete,
    endMs < Infinity || ['none', 'missed', 'padding'].includes(obstacle),
  );
  checkEqual(
    'whether all members have purged',
    groups.every((it) => it.isPurged()),
    result.isComplete,
  );
}
