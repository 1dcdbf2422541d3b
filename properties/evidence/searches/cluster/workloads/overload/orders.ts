/** Workflows that fill a small memory, and need several times as much before they can end. */

import { assign, createMachine } from 'xstate';
import { type Replicated, replicate } from '../../../../../../services/replicated/replicate.js';
import { activity } from '../../../../../../services/replicated/step/activity.js';
import { instance } from '../../../../../../services/replicated/step/messages/instanceLogic.js';
import { reply } from '../../../../../../services/replicated/step/messages/reply.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import {
  check,
  checkEqual,
  outcomeOf,
  Violated,
} from '../../../../../../testSupport/runs/programChecks.js';
import { postponed, until, type Workload, type World } from '../../world.js';

const limitBytes = 20_000;
const [concurrency, finishersMax] = [8, 2];
/** An order takes at most this much more than at its start. */
const growthBytes = 3_500;
/** The reserve, the attempts that were running when it ended, and the finishers. */
const peakBytes = 1.25 * limitBytes + (concurrency + finishersMax) * growthBytes;

export function orderWorkload(dice: Dice): Workload {
  const receipt = dice.pick(['x'.repeat(3_000), '€'.repeat(1_000), '😀\ud800'.repeat(300)]);
  let world: World;
  let openBank: () => void;
  const bank = new Promise<void>((resolve) => (openBank = resolve));
  const shipped = new Map<string, string>();
  const [hasKeys, hasCheckpoints, hasChild] = [dice.oneIn(3), dice.oneIn(3), dice.oneIn(3)];
  const byKey = { key: ({ key }: any): string => key.at(-1), limit: 1, total: concurrency };
  const options = { concurrency: hasKeys ? byKey : concurrency, interruptionsMax: Infinity };
  const charge = activity<any, any>(async ({ input: { key } }) => {
    await bank;
    void checkOutcome(key).catch(() => {});
    return receipt;
  }, options);
  const ship = activity<any, any>(async ({ input, saveCheckpoint }) => {
    if (hasCheckpoints) await saveCheckpoint('packed');
    await world.sleep(60);
    shipped.set(input.key, input.end);
    return 'label';
  }, options);
  const invoke = (src: string, target: string) => ({
    invoke: {
      src,
      input: ({ context }: any) => ({ key: context.key, end: context.charge?.slice(-6) }),
      onDone: { target, actions: assign({ [src]: ({ event }: any) => event.output }) },
    },
  });
  const order = createMachine(
    {
      context: ({ input }: any) => input,
      initial: 'charging',
      on: { approve: { actions: [assign({ isApproved: true }), reply('approved')] } },
      states: {
        charging: invoke('charge', 'shipping'),
        shipping: invoke('ship', 'sent'),
        sent: hasChild
          ? { invoke: { src: 'parcel', onDone: 'closed' } }
          : { after: { 150: 'closed' } },
        closed: { type: 'final' },
      },
    } as never,
    { actors: { charge, ship, parcel: instance('parcel') } } as never,
  );
  const parcel = createMachine({
    initial: 'sent',
    states: { sent: { after: { 150: 'arrived' } }, arrived: { type: 'final' } },
  });
  const machines: Replicated<any> = replicate({ order, parcel }, { finalKeptMs: 1 });
  const logicOf = (key: string) => machines.actor(world.connection, 'order', key);
  const start = (key: string) => outcomeOf(logicOf(key).start({ input: { key } }));

  async function checkOutcome(key: string): Promise<void> {
    await world.sleep(100);
    if (!world.hasFaults && (await logicOf(key).read()).value === 'charging')
      world.fail(new Violated('Full Memory Keeps Outcomes', `${key} was charged in vain`));
  }

  /** Each leader has attempts and finishers of its own, so only one leader's peak is bounded. */
  function checkBudget(): void {
    for (const { usage } of world.cluster.started.flatMap(({ servers }) => servers)) {
      const { bytes, heldBytes } = usage;
      if (bytes > Math.max(heldBytes, limitBytes) || (!world.hasFaults && bytes > peakBytes))
        throw new Violated('Data Stays in Its Budget', `${bytes} bytes, ${heldBytes} of them held`);
    }
  }

  async function fillAndDrain(given: World): Promise<void> {
    world = given;
    const keys = Array.from({ length: 40 }, (_, n) => `o${n}`);
    const outcomes = await Promise.all(keys.map(start));
    const accepted = keys.filter((_, n) => outcomes[n] === 'applied');
    checkEqual(
      'the outcomes',
      new Set(outcomes),
      new Set(['applied', postponed]),
      'Full Memory Stops Growth',
    );
    const approval = await logicOf(accepted[0]!).execute({ type: 'approve' });
    checkEqual('an approval', approval.reply, 'approved');
    openBank();
    for (let polls = 0; (await machines.count(world.connection)).total > 0; polls++) {
      check(polls < 400, 'the accepted orders do not end');
      checkBudget();
      await world.sleep(50);
    }
    const ends = Object.fromEntries(accepted.map((key) => [key, receipt.slice(-6)]));
    checkEqual('the shipped orders', Object.fromEntries(shipped), ends);
    await until(world, async () => (await start('new')) === 'applied', 'a new order starts');
  }

  return {
    code: () => machines,
    dataBytes: limitBytes,
    // A small budget for each entry would delay outcomes too.
    limits: { finishersMax, workPerEntryMax: 2 ** 21 },
    programs: { 'A Full Cluster Recovers': fillAndDrain },
  };
}
