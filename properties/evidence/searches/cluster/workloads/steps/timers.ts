/** Delayed events, deadlines, and activities that race with timers and with cancellations. */

import {
  type AnyEventObject,
  type AnyStateMachine,
  assign,
  createMachine,
  enqueueActions,
} from 'xstate';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import { now } from '../../../../../../services/replicated/sandbox/stepContext.js';
import {
  type ActivityCall,
  activity,
} from '../../../../../../services/replicated/step/activity.js';
import { at } from '../../../../../../services/replicated/step/deadline.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import {
  check,
  checkEqual,
  isRejected,
  patient,
} from '../../../../../../testSupport/runs/programChecks.js';
import { faultPhaseMs, succeedAfterFaults, until, type Workload, type World } from '../../world.js';

/** Rings once for each `set`, and records the time. */
const bell = createMachine({
  context: { count: 0, rung: [] as any[] },
  on: {
    set: {
      actions: enqueueActions(({ context: { count }, event: { ms }, enqueue }: any) => {
        enqueue.assign({ count: count + 1 });
        enqueue.raise({ type: 'ring', number: count, dueMs: now() + ms }, { delay: ms });
      }),
    },
    ring: {
      actions: assign({
        rung: ({ context, event }) => [...context.rung, { ...event, atMs: now() }],
      }),
    },
  },
});

/**
 * Has one deadline, which each `move` sets anew. A `move` after the ring enters the state again.
 * Each ring records the latest deadline, and the number of the entry.
 */
const alarm = createMachine(
  {
    // The first deadline is beyond the run, so the alarm rings only if its timer moves.
    context: { count: 0, dueMs: Date.UTC(2500, 0), rung: [] },
    initial: 'waiting',
    states: {
      waiting: {
        entry: assign({ count: ({ context }: any) => context.count + 1 }),
        after: {
          due: {
            actions: assign({
              rung: ({ context: { rung, ...latest } }: any) => [
                ...rung,
                { ...latest, atMs: now() },
              ],
            }),
          },
        },
        on: {
          move: [
            {
              guard: ({ context }: any) => context.rung.length === context.count,
              target: 'waiting',
              reenter: true,
              actions: 'move',
            },
            { actions: 'move' },
          ],
        },
      },
    },
  } as never,
  {
    actions: { move: assign({ dueMs: ({ event }: any) => now() + event.ms }) },
    delays: { due: at(({ context }: any) => context.dueMs) },
  } as never,
);

/** Delivers one parcel at a time. A delivery that fails, is late or is recalled begins again. */
function createCourier(deliver: (call: ActivityCall<number>) => Promise<number>): AnyStateMachine {
  const record = assign(({ context, event }: any) => ({
    ages: [...context.ages, context.round - event.output],
  }));
  return createMachine({
    context: { count: 0, round: 0, ages: [] },
    initial: 'idle',
    on: { send: { actions: assign({ count: ({ context }: any) => context.count + 1 }) } },
    states: {
      idle: {
        always: {
          guard: ({ context }: any) => context.ages.length < context.count,
          target: 'busy',
        },
      },
      busy: {
        entry: assign({ round: ({ context }: any) => context.round + 1 }),
        invoke: {
          id: 'deliver',
          src: activity(deliver),
          input: ({ context }: any) => context.round,
          onDone: { target: 'idle', actions: record },
          onError: 'resting',
        },
        on: { recall: 'resting' },
        after: { 300: 'resting' },
      },
      resting: { after: { 20: 'idle' } },
    },
  } as never);
}

export function timerWorkload(dice: Dice): Workload {
  let pause: World['sleep'];
  const courier = createCourier(async ({ input }) => {
    await pause(dice.pick([0, 20, 120, 295]));
    check(!dice.oneIn(5), 'the delivery has failed');
    return input;
  });
  const machines = replicate({ bell, alarm, courier });

  /** The instances count what they have accepted, so only the last call must succeed. */
  async function send(
    world: World,
    machine: string,
    draw: () => AnyEventObject,
    list: string,
  ): Promise<any[]> {
    const calls = world.dice.list(4, 10, async () => {
      await world.sleep(world.below(faultPhaseMs));
      await world.client.actor(machine, world.dice.pick(['a', 'b'])).execute(draw(), patient);
    });
    await Promise.allSettled(calls);
    await succeedAfterFaults(world, async () => {
      const event = draw();
      const call = world.client.actor(machine, 'a').execute(event, patient);
      return !(await isRejected(call)) && event.type !== 'recall';
    });
    let contexts: any[] = [];
    const hasEnded = async (): Promise<boolean> =>
      (contexts = await world.cluster.contextsOf(machine)).every(
        (it) => it[list].length >= it.count,
      );
    await until(world, hasEnded, `each ${machine} ends its work`);
    check(
      contexts.some(({ count }) => count > 0),
      `no ${machine} has counted a call`,
    );
    return contexts;
  }

  async function ring(world: World): Promise<void> {
    const draw = () => ({ type: 'set', ms: world.dice.pick([0, 20, 150, 600]) });
    for (const { count, rung } of await send(world, 'bell', draw, 'rung')) {
      const numbers = new Set(rung.map(({ number }: any) => number));
      check(numbers.size === count && rung.length === count, 'a bell rang twice:', rung);
      for (const [n, { atMs, dueMs }] of rung.entries()) {
        const isOvertaken = rung[n - 1]?.atMs === atMs && rung[n - 1].dueMs > dueMs;
        check(atMs >= dueMs && !isOvertaken, 'a bell rang early or out of order:', rung);
      }
    }
  }

  async function move(world: World): Promise<void> {
    const draw = () => ({ type: 'move', ms: world.dice.pick([-50, 0, 150, 600, 2_000]) });
    for (const { count, rung } of await send(world, 'alarm', draw, 'rung')) {
      const entries = Array.from({ length: count }, (_, n) => n + 1);
      const rungEntries = rung.map((it: any) => it.count);
      checkEqual('the entries in which an alarm rang', rungEntries, entries);
      const isEarly = rung.some(({ atMs, dueMs }: any) => atMs < dueMs);
      check(!isEarly, 'an alarm rang before its latest deadline:', rung);
    }
  }

  async function deliver(world: World): Promise<void> {
    pause = world.sleep;
    const draw = () => ({ type: world.dice.pick(['send', 'send', 'recall']) });
    for (const { count, ages } of await send(world, 'courier', draw, 'ages'))
      checkEqual('the ages of the outcomes, in invocations', ages, Array(count).fill(0));
  }

  return {
    code: () => machines,
    programs: {
      'Timers Fire Once': ring,
      'Deadlines Fire Once at Their Latest Value': move,
      'One Outcome Counts': deliver,
    },
  };
}
