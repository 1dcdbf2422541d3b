/**
 * The hostile neighbours of the peers: instances whose steps are slow or endless,
 * or whose activity never ends, and small limits that make the peers run into backpressure.
 */
import { assign, createMachine } from 'xstate';
import type { MachineRequest } from '../../../properties/services/shards/machineModel.js';
import { shardOf } from '../../../services/replicated/log/sharding/shardsOfRequest.js';
import type {
  SendCommand,
  SendResult,
} from '../../../services/replicated/model/state/instanceCommand.js';
import { activity } from '../../../services/replicated/step/activity.js';
import type { GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import type { Operation } from '../../../sim/run.js';
import type { LimitOverrides } from '../limitOverrides.js';
import { burn } from '../simulatedInterrupter.js';

/**
 * The cost of a hazard's step, in ms. Servers are up to 1.4 times slower, so those in the middle
 * end on some servers and time out on others.
 */
export const hazardCostsMs = [0, 40, 150, 300, 450, 550, 1e12] as const;

const hang = activity(() => new Promise(() => {}), { interruptionsMax: 1 });

export const hazardMachine = createMachine(
  {
    context: { spins: 0 },
    invoke: { src: 'hang', onError: { actions: 'count' } },
    on: { spin: { actions: 'count' } },
  },
  {
    actors: { hang },
    actions: {
      count: assign(({ context, event }) => {
        burn((event as { costMs?: number }).costMs ?? 0);
        return { spins: context.spins + 1 };
      }),
    },
  },
);

/** Returns the command for the `n`th hazard. Its instance shares no shard with a peer. */
export function hazardCommand(
  n: number,
  costMs: number,
  peerShards: readonly number[],
): SendCommand {
  let key = `h${n}`;
  while (peerShards.includes(shardOf('hazard', key))) key += '+';
  return { kind: 'send', machine: 'hazard', key, id: key, events: [{ type: 'spin', costMs }] };
}

export const hazardLawName = 'Only Slow Steps Time Out';

export function hazardLaw(): GroupsLaw {
  const sometimes = {
    'an endless step timed out': 0,
    'a step near the limit timed out': 0,
    'a step near the limit was applied': 0,
  };
  const check = ({ input, output }: Operation) => {
    const { machine, key, events } = (input as MachineRequest).commands![0] as SendCommand;
    const [result] = (output ?? []) as readonly SendResult[];
    if (machine !== 'hazard' || result?.outcomes === undefined) return undefined;
    const { costMs } = events[0] as { readonly costMs: number };
    const [outcome] = result.outcomes;
    const isEndless = costMs > 1_000;
    if (!('error' in outcome!)) {
      if (costMs >= 300) sometimes['a step near the limit was applied']++;
      return isEndless ? `${key} has applied an endless step` : undefined;
    }
    sometimes[isEndless ? 'an endless step timed out' : 'a step near the limit timed out']++;
    const isNamed = outcome.error.startsWith(
      `hazard/${key} timed out after 500 ms on the event spin`,
    );
    if (costMs >= 300 && isNamed && result.snapshot?.status === 'error') return undefined;
    return `a step of ${costMs} ms left ${key} ${result.snapshot?.status}: ${outcome.error}`;
  };
  return {
    name: hazardLawName,
    sentence: 'An endless step fails its instance, and a step within the limit is applied.',
    watch: () => ({
      sometimes,
      ended: (history) => history.map(check).find((problem) => problem !== undefined),
    }),
  };
}

/** Limits so small that a few messages fill an outbox, and a few steps an entry. */
export const tightLimits: LimitOverrides = {
  patchedLengthMin: 100,
  workPerEntryMax: 3_000,
  timerHoldMs: 50,
  outboxLengthMax: 300,
  outboxLengthForRepliesMax: 6_000,
  reservedLengthPerShard: 1,
  chainLengthMax: 1,
};
