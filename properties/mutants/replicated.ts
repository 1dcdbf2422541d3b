/** Mutants of replicated actors: bugs in messages, activities, upgrades and moves of instances. */

import { actorLawNames } from '../testSupport/actorSearch/actorLaws.js';
import { repairLawName } from '../testSupport/actorSearch/repairs.js';
import type { Mutant } from './mutant.js';
import { layerSpace, type SearchSpace } from './searchSpace.js';
import { replaceIn } from './sourceReplacement.js';

const actorSpace: SearchSpace = { ...layerSpace('actors'), msMin: 30_000 };

const { events, messages, timers, activities, progress } = actorLawNames;
const transferFile = 'sharding/shardTransfer.ts';

/** Builds a mutant from one text replacement. `file` is relative to `services/replicated`. */
function mutant(
  id: string,
  bug: string,
  breaks: readonly string[],
  [file, find, replace]: readonly [file: string, find: string, replace: string],
): Mutant {
  const text = replaceIn(`services/replicated/${file}`, find, replace);
  return { id, bug, breaks, text, searchSpace: actorSpace };
}

export const replicatedMutants: readonly Mutant[] = [
  mutant(
    'watermarks-left-behind',
    'A move leaves behind the numbers of the messages that a shard has applied.',
    [messages],
    [transferFile, 'store.outbox.watermarks(isIncluded)', '[]'],
  ),
  mutant(
    'outbox-left-behind',
    'A move leaves behind the waiting messages of a shard.',
    [messages],
    [transferFile, '(from) => from === shard', '() => false'],
  ),
  mutant(
    'histories-left-behind',
    'A move leaves behind the histories of a shard.',
    [repairLawName],
    [transferFile, '[...store.histories.ofShard(shard)]', '[]'],
  ),
  mutant(
    'ids-left-behind',
    'A move leaves behind the ids of the events that a shard has applied.',
    [events],
    [transferFile, 'isIncluded(shardOfAddress(address))', 'false'],
  ),
  mutant(
    'chunk-skips-record',
    'The next chunk of a move begins one record too late.',
    [events, messages, activities, progress],
    [transferFile, 'encode([section, offset])', 'encode([section, offset + 1])'],
  ),
  mutant(
    'activity-id-changes',
    'Each claim gives an activity a new id.',
    [activities],
    ['activities/activityClaims.ts', 'claim, uid, attempt', 'claim, uid: uid + index, attempt'],
  ),
  mutant(
    'token-falls',
    'The fencing tokens of an instance start lower after a move.',
    [activities],
    [transferFile, 'source.token - index', '0'],
  ),
  mutant(
    'claim-moves',
    'An activity keeps the claim of its old group when it moves.',
    [progress],
    [transferFile, 'withoutClaim(activity, instance)', 'activity'],
  ),
  mutant(
    'upgrade-restarts-timer',
    'An upgrade counts a changed delay from the upgrade, not from the entry into the state.',
    [timers],
    ['upgrades/adaptInstance.ts', 'Math.min(nowMs, timer.dueMs - delayMs)', 'nowMs'],
  ),
  mutant(
    'arrivals-not-upgraded',
    'Instances that move to a group with a newer version are not adapted to it.',
    [timers, progress],
    [transferFile, 'olderVersions.length === 0 ?', 'true ?'],
  ),
];
