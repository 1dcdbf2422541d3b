/**
 * Trees of child instances in two groups need many times the
 * memory that the servers have. They must end within the budget.
 */

import { assign, createMachine, enqueueActions } from 'xstate';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { type Replicated, replicate } from '../../../../../../services/replicated/replicate.js';
import { activity } from '../../../../../../services/replicated/step/activity.js';
import { instance } from '../../../../../../services/replicated/step/messages/instanceLogic.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { groupNames, type HostCluster } from '../../hostCluster.js';
import type { Workload, World } from '../../world.js';

interface Forest {
  readonly roots: number;
  /** The number of children of each instance, from the root down. */
  readonly widths: readonly number[];
  /** The length of each input and of each output. A parent keeps all outputs until it ends. */
  readonly inputLength: number;
  readonly outputLength: number;
  readonly leafEnd: 'activity' | 'timer' | 'start';
  /** Whether the roots keep their outputs until a time at which all children could have ended. */
  readonly isHeld: boolean;
}

const [recovery, budget] = ['A Full Cluster Recovers', 'Data Stays in Its Budget'];
const [limitBytes, concurrency, finishersMax] = [40_000, 2, 2];
const heldUntilMs = 5_000;

function drawForest(dice: Dice): Forest {
  const shapes = [
    { roots: 1, widths: [4, 4, 4], inputLength: 3_000, outputLength: 0 },
    { roots: 1, widths: [2, 2, 2, 2, 2], inputLength: 1_000, outputLength: 3_000 },
    { roots: 3, widths: [4, 4], inputLength: 0, outputLength: 4_000 },
    { roots: 20, widths: [3], inputLength: 0, outputLength: 8_000 },
  ];
  const leafEnd = dice.pick(['activity', 'activity', 'timer', 'start'] as const);
  return { ...dice.pick(shapes), leafEnd, isHeld: dice.oneIn(2) };
}

function treeMachines(forest: Forest, getCluster: () => HostCluster): Replicated<any> {
  const output = ({ context: { leaves } }: any) => ({
    leaves,
    data: 'o'.repeat(forest.outputLength),
  });
  const src = activity(() => getCluster().sleep(20), { concurrency, interruptionsMax: Infinity });
  const ends = {
    activity: { invoke: { src, onDone: 'done' } },
    timer: { after: { 100: 'done' } },
    start: { always: 'done' },
  };
  const leaf = createMachine({
    context: { leaves: 1 },
    initial: 'working',
    states: { working: ends[forest.leafEnd], done: { type: 'final' } },
    output,
  });
  const spawn = enqueueActions(({ context: { depth }, enqueue }: any) => {
    const input = { depth: depth + 1, data: 'i'.repeat(forest.inputLength) };
    for (let n = 0; n < forest.widths[depth]!; n++)
      enqueue.spawnChild(input.depth < forest.widths.length ? 'branch' : 'leaf', { input });
  });
  const collect = assign(({ context, event }: any) => ({
    leaves: context.leaves + event.output.leaves,
    kept: [...context.kept, event.output.data],
  }));
  const isComplete = ({ context: { leaves, depth } }: any): boolean =>
    leaves === forest.widths.slice(depth).reduce((product, width) => product * width);
  const hold = (): number => Math.max(0, heldUntilMs - Math.ceil(getCluster().clock.monotonicMs()));
  const parent = (isRoot: boolean) =>
    createMachine(
      {
        context: ({ input }: any) => ({ depth: input?.depth ?? 0, leaves: 0, kept: [] }),
        initial: isRoot ? 'idle' : 'waiting',
        on: { 'xstate.done.actor.*': { actions: collect } },
        states: {
          idle: { after: { 500: 'waiting' } },
          waiting: {
            entry: spawn,
            always: { guard: isComplete, target: isRoot && forest.isHeld ? 'held' : 'done' },
          },
          held: { after: { hold: 'done' } },
          done: { type: 'final', entry: assign({ kept: [] }) },
        },
        output: isRoot ? undefined : output,
      } as never,
      { actors: { leaf: instance('leaf'), branch: instance('branch') }, delays: { hold } } as never,
    );
  return replicate({ root: parent(true), branch: parent(false), leaf }, { finalKeptMs: 1 });
}

/** The loans, and in each group the first finishers along a path of a tree, and a few leaves. */
function peakBytesOf({ widths, inputLength, outputLength }: Forest, groupCount: number): number {
  const parentBytes = Math.max(...widths) * (1_000 + 2 * inputLength + outputLength);
  const leafBytes = (concurrency + finishersMax) * 3 * outputLength;
  return 1.5 * limitBytes + groupCount * ((widths.length + 2) * parentBytes + leafBytes);
}

export function treeWorkload(dice: Dice): Workload {
  const [forest, isPaused, prefix] = [drawForest(dice), dice.oneIn(6), dice.between(0, 999)];
  const keys = Array.from({ length: forest.roots }, (_, n) => `${prefix}-${n}`);
  let cluster: HostCluster;
  const machines = treeMachines(forest, () => cluster);
  const stores = () => groupNames.map((group) => cluster.storeOf(group));

  async function pauseRoot({ connection, sleep }: World): Promise<void> {
    const [admin, root] = [actorAdmin(connection), { machine: 'root', key: dice.pick(keys) }];
    await sleep(dice.between(200, 700));
    await admin.pause(root);
    await sleep(1_000);
    await cluster.until(recovery, async () => {
      const { outcome, reason } = (await admin.resume(root)).instances[0]!;
      return outcome === 'done' || outcome === 'skipped' ? undefined : String(reason);
    });
  }

  function checkBudget(): void {
    const [first = 0, second = 0] = stores().map(({ heldBytes }) => heldBytes);
    const { length } = cluster.groupsOf(0);
    const bytes = length === 1 ? Math.max(first, second) : first + second;
    if (bytes > peakBytesOf(forest, length)) throw new Violated(budget, `${bytes} bytes`);
  }

  async function growAndEnd(world: World): Promise<void> {
    cluster = world.cluster;
    // A start that a fault delays may find the memory full.
    const starts = keys.map((key) => machines.actor(world.connection, 'root', key).start());
    await (world.hasFaults ? Promise.allSettled(starts) : Promise.all(starts));
    if (isPaused) await pauseRoot(world);
    const progress = (): string => String(stores().map(({ instanceCount }) => instanceCount));
    for (let counts = progress(); counts !== '0,0'; counts = progress()) {
      await cluster.until(recovery, () => {
        // Each leader has finishers of its own, so only one leader's peak is bounded.
        if (!world.hasFaults && !isPaused) checkBudget();
        return progress() === counts ? `${counts} instances stay` : undefined;
      });
    }
  }

  return {
    code: () => machines,
    dataBytes: limitBytes,
    limits: { finishersMax, smallBacklogBytes: 0 },
    programs: { [recovery]: growAndEnd },
    describe: () => [JSON.stringify(forest)],
  };
}
