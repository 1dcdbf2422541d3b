/**
 * The faults of the search `cluster`. Those of networks, processes, disks and clocks are the
 * simulator's. This file draws them, and adds the ones that need machines or an operator.
 */

import type { GroupWindow } from '../../../../sim/groups/groupsSchedule.js';
import type { Heal } from '../../../../sim/heal.js';
import type { Dice } from '../../../../testSupport/runs/dice.js';
import { faultOf, type SketchedKind } from '../../../search/faultGenerators.js';
import { groupFaultKinds } from '../../../services/shards/clusterFaults.js';
import type { Layout } from './hostCluster.js';
import { faultPhaseMs, type World } from './world.js';

/** What a fault can do besides what a workload can. */
export interface FaultContext extends World {
  /** Runs `work` while the patient connection has no command in flight. */
  readonly withoutCalls: (work: () => Promise<void>) => Promise<void>;
  readonly onDeploy: () => void;
}

async function during({ sleep }: World, ms: number, heal: Heal): Promise<void> {
  await sleep(ms);
  heal();
}

/** Each function injects a fault for about `ms`, and resolves when it has ended. */
export const hostedFaults = {
  /** Moves the shard of some instance or key to another group, alone or with its neighbours. */
  async move({ cluster, dice }) {
    const shards = cluster.busyShards;
    const first = shards.length > 0 ? dice.pick(shards) : 0;
    cluster.moveAway(first, Math.min(cluster.shardCount - 1, first + dice.pick([0, 0, 40])));
  },
  cutOff: (world, ms) =>
    during(world, ms, world.cluster.cutOff(world.dice.pick(world.cluster.groups))),
  lostResponses: (world, ms) =>
    during(
      world,
      ms,
      world.cluster.loseResponses(() => world.dice.oneIn(3)),
    ),
  slowSteps: (world, ms) =>
    during(world, ms, world.cluster.slowSteps(world.dice.pick([2, 10, 25]))),
  /** The data exceeds the limit. Machines may still have their reserve for work in progress. */
  fullMemory(world, ms) {
    const { cluster, dice } = world;
    const { store, processes } = cluster;
    const fill = (): Heal =>
      store
        ? store.limitMemory(
            dice.oneIn(3) ? [dice.pick(processes)] : processes,
            dice.pick([1, 1, 2_000]),
          )
        : cluster.fillMemory(dice.pick([0.1, 0.4]));
    // The store's requests come in bursts, which a short fault would miss.
    return world.withoutCalls(() => during(world, store ? ms + 600 : ms, fill()));
  },
  /** Deploys version 2 to one process after another, or to all at once. A store only restarts. */
  async deploy({ cluster, dice, install, sleep, onDeploy }, ms) {
    const { processes } = cluster;
    onDeploy();
    if (dice.oneIn(3)) {
      await install(1, processes);
      return;
    }
    // A move can bring version 2 to a group whose processes all lack it, and that group then
    // rejects events. Only the workloads with deploys of their own allow for that.
    const isSplit = cluster.groupsOf(0).length < cluster.groups.length;
    const resumeMoves = isSplit && !cluster.store ? await cluster.suspendMoves() : undefined;
    for (const process of dice.subset(processes.length, processes.length, processes))
      await install(1, [process]).then(() => sleep(ms / 2));
    resumeMoves?.();
  },
} satisfies Record<string, (world: FaultContext, ms: number) => Promise<void>>;

export type HostedFault = keyof typeof hostedFaults;

export const drawDurationMs = (dice: Dice): number =>
  dice.between(1, dice.pick([40, 600, 600, 1_200]));

export const leaderKinds: readonly SketchedKind[] = ['crash', 'pause', 'isolate', 'transfer'];
const clockKinds: readonly SketchedKind[] = ['clockJump', 'strobe', 'drift'];
export const abstractKinds: readonly SketchedKind[] = [
  'crashAll',
  'outOfMemory',
  'deafen',
  'mute',
  'loss',
];

/** Draws faults of a few kinds (swarm testing). Most of them hit a leader. */
export function drawWindows(
  dice: Dice,
  { groups, servers, abstractLog }: Layout,
  hasWrongClocks: boolean,
): GroupWindow[] {
  const others = abstractLog
    ? abstractKinds
    : groupFaultKinds.filter((it) => !clockKinds.includes(it));
  const kinds = [
    ...dice.subset(1, 3, leaderKinds),
    ...dice.subset(0, 3, others),
    ...(hasWrongClocks ? clockKinds : []),
  ];
  return dice.list(0, 7, () => {
    const server = dice.oneIn(3) ? dice.between(0, servers - 1) : 'leader';
    const sizes = { percent: dice.between(5, 50), ms: dice.between(1, 300) };
    const fault = faultOf(dice.pick(kinds), { server, side: [0], ...sizes });
    return {
      at: dice.between(0, dice.pick([500, faultPhaseMs, faultPhaseMs])),
      ...(dice.oneIn(3) && { when: dice.pick(['answerer', 'answerer', 'elected', 'snapshotter']) }),
      dur: drawDurationMs(dice),
      group: dice.pick(groups),
      // A jump of hours would end the sessions of calls in flight.
      fault: 'ms' in fault ? { ...fault, ms: dice.between(-2_000, 2_000) } : fault,
    };
  });
}
