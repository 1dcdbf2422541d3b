/** Calls with short timeouts and signals, and more calls than the servers can take. */

import { assign, createMachine } from 'xstate';
import type { CallOptions } from '../../../../../actors/client/asyncClient.js';
import type { RaftError } from '../../../../../actors/raftError.js';
import { type Replicated, replicate } from '../../../../../services/replicated/replicate.js';
import { burn } from '../../../actorProbes/simulatedInterrupter.js';
import type { Dice } from '../../../runs/dice.js';
import { check, patient, Violated } from '../../../runs/programChecks.js';
import { isIncreasing, succeedAfterFaults, type Workload, type World } from '../world.js';

const outcomeLaw = 'Outcomes of Events Are Reliable';

const tally = createMachine({
  context: { ids: [] as number[] },
  on: {
    add: {
      actions: assign(({ context, event }) => {
        if (event.ms > 0) burn(event.ms);
        return { ids: [...context.ids, event.id] };
      }),
    },
  },
});

/** Numbers its calls, and compares their outcomes with what the instances have applied. */
class Caller {
  readonly machines: Replicated<any>;
  readonly #name: string;
  readonly #outcomes: Promise<string>[] = [];

  constructor(name: string) {
    this.#name = name;
    this.machines = replicate({ [name]: tally });
  }

  /** The step of the call takes `ms`. */
  call(
    { client, cluster, faults, fail }: World,
    key: string,
    ms: number,
    options: CallOptions,
  ): void {
    const startMs = cluster.clock.monotonicMs();
    // An aborted call that has had no effect rejects with the reason of its signal.
    const onError = ({ outcome = 'notDone', message }: Partial<RaftError>): string => {
      if (options.timeoutMs! >= 400 && !options.signal?.aborted && !faults.explain(startMs))
        fail(new Violated('Failed Calls Need a Cause', message!));
      // The cluster has answered that it does not apply the event.
      return outcome === 'done' ? 'notDone' : outcome;
    };
    const event = { type: 'add', id: this.#outcomes.length, ms };
    const call = client.actor(this.#name, key).execute(event, options);
    this.#outcomes.push(call.then(() => 'done', onError));
  }

  async verify(world: World): Promise<void> {
    const { cluster, reach } = world;
    await Promise.all(this.#outcomes);
    await succeedAfterFaults(world, async () => {
      this.call(world, 'a', 0, patient);
      return (await this.#outcomes.at(-1)) === 'done';
    });
    const outcomes = await Promise.all(this.#outcomes);
    const lists = (await cluster.contextsOf(this.#name)).map(({ ids }): number[] => ids);
    const applied = lists.flat();
    for (const [id, outcome] of outcomes.entries()) {
      const { length } = applied.filter((other) => other === id);
      const isTrue = outcome === 'unknown' ? length <= 1 : length === Number(outcome === 'done');
      check(isTrue, `call ${id} is ${outcome}, and ran ${length} times`);
      reach(`a call was ${outcome}`);
    }
    for (const ids of lists)
      if (!isIncreasing(ids.filter((id) => outcomes[id] === 'done')))
        throw new Violated('Commands Keep Their Order', ids.join());
  }
}

export function callWorkload(): Workload {
  const caller = new Caller('tally');
  const callImpatiently = async (world: World): Promise<void> => {
    const { dice, sleep, below, hasFaults } = world;
    for (let round = hasFaults ? 20 : 6; round > 0; round--) {
      const controller = new AbortController();
      // Concurrent calls with the same timeout share a batch.
      const options = {
        timeoutMs: dice.pick([3, 40, 400, 700]),
        ...(dice.oneIn(6) && { signal: controller.signal }),
      };
      void sleep(below(10)).then(() => controller.abort());
      for (const key of ['a', 'b', 'c']) caller.call(world, key, 0, options);
      await sleep(below(250));
    }
    await caller.verify(world);
  };
  return { code: () => caller.machines, programs: { [outcomeLaw]: callImpatiently } };
}

/** Offers three seconds of work within one second. */
export function overloadWorkload(dice: Dice): Workload {
  const [caller, stepMs, keyCount] = [
    new Caller('queueing'),
    dice.between(15, 30),
    dice.pick([1, 3, 40]),
  ];
  const offer = async (world: World): Promise<void> => {
    const timeoutMs = dice.pick([1_000, 3_000, 30_000]);
    for (let n = 0; n < 3_000 / stepMs; n++) {
      caller.call(world, `${n % keyCount}`, stepMs, { timeoutMs });
      if (dice.oneIn(6)) await world.sleep(2 * stepMs);
    }
    await caller.verify(world);
  };
  return { code: () => caller.machines, programs: { [outcomeLaw]: offer } };
}
