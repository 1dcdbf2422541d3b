/**
 * The parts that all short runs share: faults, shard moves and changes of the plan.
 *
 * A run costs about as much as its log entries. So it has a few requests on a few shards, all
 * within a short time, and one or two kinds of fault (swarm testing). Each fault begins just after
 * a request, or at the next commit of a command.
 */
import { filledArray } from '../../../../../machines/basics/arrays.js';
import type { ShardsEvent } from '../../../../../services/platform/sharding/shards/planning/nextConfiguration.js';
import type {
  GroupLoadItem,
  GroupsSchedule,
  GroupWindow,
} from '../../../../../sim/groups/groupsSchedule.js';
import type { Dice } from '../../../../../testSupport/runs/dice.js';
import { faultOf, type SketchedKind } from '../../../../search/faultGenerators.js';
import { joinEvent } from '../../../../services/shards/planCommands.js';
import { moveCommand } from '../moves/runShardSchedule.js';

/** The time by which each abstract log has appointed a leader, in virtual ms. */
export const ledMs = 60;
export const operatorClient = 9;
/** The time that a run gets to recover, in virtual ms. It ends as soon as it has recovered. */
const recoveryMs = 30_000;

/** The last requests wait this long, in ms, because idle time costs less than their retries. */
const settleMs = 250;

const singleServerKinds: readonly SketchedKind[] = [
  'crash',
  'crash',
  'pause',
  'isolate',
  'outOfMemory',
  'delay',
  'loss',
];
export const replicatedKinds: readonly SketchedKind[] = [
  ...singleServerKinds,
  'transfer',
  'transfer',
  'transfer',
  'isolate',
  'deafen',
  'deafen',
  'mute',
];

export interface RunOutline<C> {
  readonly groups: readonly string[];
  readonly servers: number;
  /** The requests that prepare the run. No fault aims at them. */
  readonly setup: readonly GroupLoadItem<C>[];
  readonly requests: readonly GroupLoadItem<C>[];
  /** How long the work of a request lasts, in ms. Faults begin within that time. */
  readonly workMs: number;
  /** The requests that look at the result of the others. */
  readonly last?: readonly Omit<GroupLoadItem<C>, 'at'>[];
  /** Faults that belong to the requests. A run with them gets at most one more. */
  readonly windows?: readonly GroupWindow[];
}

export function byTime(a: { readonly at: number }, b: { readonly at: number }): number {
  return a.at - b.at;
}

/** Completes an outline with faults and settings. */
export function shortRun<C>(dice: Dice, outline: RunOutline<C>): GroupsSchedule<C> {
  const { groups, servers, setup, requests, workMs, last = [], windows: given = [] } = outline;
  const kinds = dice.subset(1, 2, servers > 1 ? replicatedKinds : singleServerKinds);
  const period = () => ({
    at: dice.pick(requests).at + dice.between(0, dice.pick([2, workMs])),
    dur: dice.pick([1, 5, 30, 30, 120, 300]),
    group: dice.pick(groups),
  });
  const added = dice.list(0, given.length > 0 ? 1 : 4, (): GroupWindow => {
    const server = servers > 1 && dice.oneIn(3) ? 'follower' : 'leader';
    const fault = faultOf(dice.pick(kinds), { server, side: [0], percent: 40, ms: 20 });
    return { ...period(), fault, ...(dice.oneIn(2) && { when: 'answerer' }) };
  });
  const windows = [...given, ...added].sort(byTime);
  const forMs =
    [...requests, ...given].sort(byTime).at(-1)!.at + workMs + (last.length > 0 ? settleMs : 30);
  // Only a server that restarts or lags reads a snapshot.
  const hasSnapshots = windows.length > 0 && !dice.oneIn(given.length > 0 ? 4 : 2);
  return {
    abstractLog: true,
    groups,
    servers,
    forMs,
    quietMs: recoveryMs,
    settings: {
      leaseReads: dice.oneIn(4),
      ...(hasSnapshots && { snapshotAfterEntries: dice.pick([2, 4, 7]), trailingEntriesMax: 0 }),
    },
    ...(dice.oneIn(4) && { turns: { entriesPerTurnMax: 1, turnMs: 0.25 } }),
    windows,
    cutOffs: groups.length > 1 && dice.oneIn(4) ? [{ ...period(), dur: dice.pick([30, 300]) }] : [],
    load: [...setup, ...requests, ...last.map((item) => ({ ...item, at: forMs }))].sort(byTime),
    deviations: [],
  };
}

/** Writes moves that go straight to a group. Each assumes that the earlier ones have succeeded. */
export class DirectMoves {
  readonly #dice: Dice;
  readonly #groups: readonly string[];
  readonly #owners: string[];

  constructor(dice: Dice, groups: readonly string[], shardCount: number) {
    this.#dice = dice;
    this.#groups = groups;
    this.#owners = filledArray(shardCount, groups[0]!);
  }

  move(at: number, first: number, last: number, to: string): GroupLoadItem {
    const group = this.#owners[first]!;
    this.#owners.fill(to, first, last + 1);
    return { at, client: operatorClient, group, command: moveCommand({ first, last, to }) };
  }

  /** Returns a move at each time, of one of `shards` and perhaps of its neighbours. */
  draw(timesMs: readonly number[], shards: readonly number[]): GroupLoadItem[] {
    const [dice, owners] = [this.#dice, this.#owners];
    return timesMs
      .toSorted((a, b) => a - b)
      .flatMap((at) => {
        const shard = dice.pick(shards);
        const extend = (next: number) =>
          owners[next] === owners[shard] && dice.oneIn(3) ? next : shard;
        const [first, last] = [extend(shard - 1), extend(shard + 1)];
        const others = this.#groups.filter((group) => group !== owners[shard]);
        const move = this.move(at, first, last, dice.pick(others));
        if (!dice.oneIn(3)) return [move];
        // A rival's range may be moving, or belong to its group only in part.
        const [group, to] = dice.subset(2, 2, this.#groups) as [string, string];
        const rival = moveCommand({ first: Math.max(0, shard - dice.between(0, 1)), last, to });
        return [move, { ...move, at: at + dice.between(0, 25), group, command: rival }];
      });
  }
}

/** Returns a change of the plan: mostly a move of one of `shards`. */
export function planEvent(
  dice: Dice,
  groups: readonly string[],
  shards: readonly number[],
): ShardsEvent {
  const [group, shard] = [dice.pick(groups), dice.pick(shards)];
  if (!dice.oneIn(4)) return { type: 'move', first: shard, last: shard, group };
  return dice.oneIn(3) ? joinEvent([group]) : { type: 'leave', groups: [group] };
}
