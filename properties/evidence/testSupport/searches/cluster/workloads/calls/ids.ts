/** Repeats ids at random ages, on servers that differ in their retention and memory. */

import { assign, createMachine } from 'xstate';
import { toStored } from '../../../../../../../services/replicated/model/state/commandCodec.js';
import type { SendResult } from '../../../../../../../services/replicated/model/state/instanceCommand.js';
import { replicate } from '../../../../../../../services/replicated/replicate.js';
import type { Dice } from '../../../../runs/dice.js';
import { check, checkEqual } from '../../../../runs/programChecks.js';
import { until, type Workload, type World } from '../../world.js';

const keptMsMin = 400;

const till = createMachine({
  context: { isOdd: 0 },
  on: {
    pay: { actions: assign({ isOdd: ({ context }) => 1 - context.isOdd }) },
    fail: {
      actions: assign(() => {
        throw new Error('no € left');
      }),
    },
  },
});

interface IdPlan {
  /** The `idKeptMs` of each server, and the bytes that it has for ids. */
  readonly retentionsMs: readonly number[];
  readonly limitsBytes: readonly number[];
}

export function drawIdPlan(dice: Dice): IdPlan {
  const limitsBytes = dice.oneIn(2) ? [1e9] : [100, 400];
  return {
    retentionsMs: dice.list(3, 3, () => dice.pick([1_500, 1_800])),
    limitsBytes: dice.list(3, 3, () => dice.pick(limitsBytes)),
  };
}

/** An id applies again only after its retention, or after a shorter one that a metric reports. */
async function repeatIds(world: World, { retentionsMs, limitsBytes }: IdPlan): Promise<void> {
  const { connection, dice, cluster, sleep } = world;
  const hasMemory = limitsBytes[0]! > 1e6;
  const send = (key: string, fields: object): Promise<SendResult> =>
    connection.execute(
      toStored({ kind: 'send', machine: 'till', key, ...fields }) as never,
    ) as never;
  const idsAt = (ms: number) =>
    cluster.started.map(({ servers }) => servers[0]!.instanceStatistics(ms).ids!);
  const keys = ['a', 'b'];
  for (const key of keys) await send(key, { events: [], start: {} });
  const originals = new Map<string, SendResult>();
  for (let n = 0; n < 40; n++) {
    await sleep(dice.between(0, 180));
    const [key, id] = [dice.pick(keys), `${dice.between(0, n >> 2)}`];
    const events = dice.list(1, 2, () => ({ type: dice.pick(['pay', 'pay', 'fail', 'other']) }));
    const result = await send(key, { id, events }).catch((error: Error) =>
      check(!hasMemory && error.message.includes('ids'), 'an id was refused:', error.message),
    );
    if (result === undefined) continue;
    const original = originals.get(key + id);
    if (result.duplicate === true) {
      const [actual, expected] = [result, original].map((it) => [it?.index, it?.outcomes]);
      checkEqual('a duplicate', actual, expected);
      continue;
    }
    originals.set(key + id, result);
    const ageMs = result.at - (original?.at ?? Number.NEGATIVE_INFINITY);
    if (retentionsMs.some((ms) => ageMs >= ms)) continue;
    check(!hasMemory && ageMs >= keptMsMin, 'an id applied again after', ageMs);
    const isReported = () => idsAt(result.at).some((it) => it.isShortened && it.keptMs <= ageMs);
    await until(world, isReported, 'a metric shows the shorter retention');
  }
  await until(
    world,
    () => idsAt(0).every(({ bytes }) => bytes === 0),
    'an idle group frees its ids',
  );
  const isAccepted = () => send('a', { id: 'last', events: [] }).then(Boolean, () => false);
  await until(world, isAccepted, 'new ids are accepted again');
}

export function idWorkload(dice: Dice): Workload {
  const plan = drawIdPlan(dice);
  const limits = {
    keptMsMin,
    expiredPerEntryMax: dice.pick([1, 3, 100]),
    bytesPerLine: dice.pick([31, 1_000]),
  };

  return {
    limits,
    code: (_, process) => replicate({ till }, { idKeptMs: plan.retentionsMs[process!.number] }),
    onStart({ number: n, servers }) {
      const instances = servers[0]!;
      const memory = {
        get usedBytes(): number {
          return instances.instanceStatistics(0).ids!.bytes;
        },
        get leastFreeBytes(): number {
          return plan.limitsBytes[n]! - this.usedBytes;
        },
      };
      Object.assign(instances, { memory });
    },
    programs: { 'Ids Last for Their Retention': (world) => repeatIds(world, plan) },
  };
}
