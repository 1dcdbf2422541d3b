/** Redis clients. They only send: `../hostedStore.ts` checks the replies of all of them. */

import type { GroupLoadItem } from '../../../../../sim/groups/groupsSchedule.js';
import type { Dice } from '../../../../../testSupport/runs/dice.js';
import { pubSubRequest } from '../../../../services/kv/kvPubSub.js';
import {
  LoadWriter,
  type Pipeline,
  shapes,
  stringForms,
  type Theme,
} from '../../../../services/kv/loadWriter.js';
import { faultPhaseMs, nearBurst, type Workload, type World } from '../world.js';

/** Added to the numbers of a theme's clients and values, which must be unique in the run. */
const offsets: Readonly<Record<Theme, number>> = {
  strings: 1_000,
  scripts: 2_000,
  collections: 3_000,
  listAppend: 4_000,
  queues: 5_000,
};

/** Added to the numbers of the values again when a theme resumes after idle hours. */
const roundOffset = 10_000;

async function send(
  { cluster, sleep }: World,
  load: readonly GroupLoadItem<Pipeline>[],
): Promise<void> {
  const requests = load.map((it) => sleep(it.at).then(() => cluster.store!.clients.request(it)));
  await Promise.all([...requests, sleep(faultPhaseMs)]);
}

function drawLoad(
  theme: Theme,
  dice: Dice,
  isAlone: boolean,
  round: number,
): GroupLoadItem<Pipeline>[] {
  const choices = (): number => dice.between(1, 2 ** 30);
  const draft = {
    theme,
    choices: choices(),
    forms: dice.subset(2, 8, stringForms),
    // FLUSHALL would switch off the checks of the other workloads' lists and queues.
    shapes: dice.subset(2, 6, shapes).filter((shape) => isAlone || shape !== 'FLUSHALL'),
    keyCount: dice.pick([2, 3, 4]),
    fillerBytes: dice.pick([0, 0, 5_000]),
    elementBytes: dice.pick([0, 0, 700]),
    requests: dice.list(12, isAlone ? 40 : 20, () => ({
      time: { moment: null, ms: nearBurst(dice, dice.between(0, dice.pick([800, faultPhaseMs]))) },
      client: dice.between(0, 2),
      choices: choices(),
      length: dice.between(1, 4),
    })),
  };
  const firstValue = round * roundOffset + offsets[theme];
  const renumber = (line: string): string =>
    line.replaceAll(/\bv(\d+)\./gu, (_, n: string) => `v${firstValue + Number(n)}.`);
  return new LoadWriter(draft, ({ ms }) => Math.min(ms, faultPhaseMs)).write().map((item) => ({
    ...item,
    client: offsets[theme] + item.client,
    command: item.command!.map(renumber),
  }));
}

export function themeWorkload(theme: Theme, isAlone: boolean): Workload {
  let round = 0;
  return {
    programs: {
      Availability: (world) => send(world, drawLoad(theme, world.dice, isAlone, round++)),
    },
  };
}

export function pubSubWorkload(dice: Dice): Workload {
  const publish = (world: World): Promise<void> => {
    world.cluster.store!.clients.subscribe(
      dice.list(2, 4, () => ({
        at: nearBurst(dice, dice.between(0, faultPhaseMs)),
        target: dice.pick(world.cluster.processes),
        command: dice.pick(['SUBSCRIBE', 'PSUBSCRIBE']),
      })),
    );
    return send(world, [{ at: 0, client: 0, command: [pubSubRequest] }]);
  };
  return { programs: { Availability: publish } };
}
