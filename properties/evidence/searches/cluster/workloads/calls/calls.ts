/** Calls with short timeouts and signals, and more calls than the servers can take. */

import { assign, createMachine } from 'xstate';
import type { CallOptions } from '../../../../../../actors/client/asyncClient.js';
import type { RaftError } from '../../../../../../actors/raftError.js';
import { type Replicated, replicate } from '../../../../../../services/replicated/replicate.js';
import { burn } from '../../../../../../testSupport/actorProbes/simulatedInterrupter.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { patient, Violated } from '../../../../../../testSupport/runs/programChecks.js';
import { succeedAfterFaults, type Workload, type World } from '../../world.js';

const outcomeLaw = 'Outcomes of Events Are Reliable';

export const tally = createMachine({
  context: { ids: '' },
  on: {
    add: {
      actions: assign(({ context, event }) => {
        if (event.ms > 0) burn(event.ms);
        return { ids: `${context.ids} ${event.id}` };
      }),
    },
  },
});

/**
 * Compares the outcome of each call, by its id, with what the instances of `tally` have applied.
 * The successful calls of one sender must have kept their order.
 */
export async function checkTallies(
  { cluster, reach }: World,
  machine: string,
  outcomes: readonly string[],
  law: string,
  senderOf: (id: number) => unknown = () => 'the client',
): Promise<void> {
  const counts = outcomes.map(() => 0);
  for (const { ids } of await cluster.contextsOf(machine)) {
    const latest = new Map<unknown, number>();
    for (const id of (ids as string).split(' ').slice(1).map(Number)) {
      const sender = senderOf(id);
      if (++counts[id]! > 1 || outcomes[id] !== 'done' || sender === undefined) continue;
      if (id < (latest.get(sender) ?? 0))
        throw new Violated('Commands Keep Their Order', `${latest.get(sender)} overtook ${id}`);
      latest.set(sender, id);
    }
  }
  for (const [id, outcome] of outcomes.entries()) {
    const count = counts[id]!;
    if (outcome === 'unknown' ? count > 1 : count !== Number(outcome === 'done'))
      throw new Violated(law, `call ${id} is ${outcome}, and ran ${count} times`);
    reach(`a call was ${outcome}`);
  }
}

/** Numbers its calls, and checks their outcomes. */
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
    await Promise.all(this.#outcomes);
    await succeedAfterFaults(world, async () => {
      this.call(world, 'a', 0, patient);
      return (await this.#outcomes.at(-1)) === 'done';
    });
    await checkTallies(world, this.#name, await Promise.all(this.#outcomes), outcomeLaw);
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
