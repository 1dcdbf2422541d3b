/** Repeats ids and keys at random ages, on servers that differ in their retention and memory. */

import { assign, createMachine } from 'xstate';
import type { RaftError } from '../../../../../../actors/raftError.js';
import { sendRequest } from '../../../../../../services/replicated/client/sendRequest.js';
import { toStored } from '../../../../../../services/replicated/model/state/commandCodec.js';
import type {
  EventOutcome,
  SendResult,
} from '../../../../../../services/replicated/model/state/instanceCommand.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../../../../testSupport/runs/programChecks.js';
import { until, type Workload, type World } from '../../world.js';

const keptMsMin = 400;

export const idSituations: readonly string[] = [
  ...['an id', 'a brief id', 'a key'].map((it) => `${it} has expired`),
  'ids have filled the memory',
  'an instance was removed early',
];

const ticket = createMachine({ initial: 'used', states: { used: { type: 'final' } } });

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
  readonly finalKeptMs: number;
}

export function drawIdPlan(dice: Dice): IdPlan {
  const limitsBytes = dice.oneIn(2) ? [1e9] : [100, 400];
  return {
    retentionsMs: dice.list(3, 3, () => dice.pick([1_500, 1_800])),
    limitsBytes: dice.list(3, 3, () => dice.pick(limitsBytes)),
    finalKeptMs: dice.pick([100, 3_600_000]),
  };
}

const isTemporary = (outcome: EventOutcome): boolean =>
  'error' in outcome && outcome.reason === 'overloaded';

class IdTest {
  readonly #world: World;
  readonly #plan: IdPlan;
  /** The latest call that was applied under each key and id, wholly or in part. */
  readonly #originals = new Map<string, SendResult & { readonly events: readonly object[] }>();
  /** The log time at which the ticket was last seen. */
  #ticketMs = Number.NEGATIVE_INFINITY;

  constructor(world: World, plan: IdPlan) {
    [this.#world, this.#plan] = [world, plan];
  }

  async play(): Promise<void> {
    const world = this.#world;
    const { dice, cluster, sleep } = world;
    const keys = ['a', 'b'];
    for (const key of keys) await this.#send({ key, events: [], start: {} });
    for (let n = 0; n < 40; n++) {
      if (n % 3 === 0) await this.#startTicket();
      await sleep(dice.between(0, 180));
      await this.#repeatId(dice.pick(keys), dice.between(0, n >> 2));
    }
    const hasNoIds = () =>
      cluster.started.every(({ servers }) => servers[0]!.instanceStatistics(0).ids!.bytes === 0);
    await until(world, hasNoIds, 'an idle group frees its ids');
    const isAccepted = async () => Boolean(await this.#send({ key: 'a', id: 'last', events: [] }));
    await until(world, isAccepted, 'new ids are accepted again');
  }

  /** Resolves with undefined if the command is refused for lack of memory. */
  async #send(fields: object): Promise<SendResult | undefined> {
    const command = toStored({ kind: 'send', machine: 'till', ...fields } as never);
    try {
      return await sendRequest<SendResult>(this.#world.connection, 'execute', command);
    } catch (error) {
      if ((error as RaftError).reason !== 'overloaded') throw error;
      this.#checkRefusal(String(error));
      return undefined;
    }
  }

  #checkRefusal(message: string): void {
    check(this.#plan.limitsBytes[0]! < 1e6, 'a call was refused:', message);
    // The refusal of a step names the largest part of the data, which may be the instances.
    check(/idKeptMs|cannot grow/u.test(message), 'a refusal has another cause:', message);
    this.#world.reach('ids have filled the memory');
  }

  #checkAge(what: string, ageMs: number, keptMs = Math.min(...this.#plan.retentionsMs)): void {
    check(ageMs >= keptMs, `${what} has expired after`, ageMs);
    if (ageMs < Infinity) this.#world.reach(`${what} has expired`);
  }

  /** A key stays used for the retention from the removal of its instance, even an early one. */
  async #startTicket(): Promise<void> {
    const command = { machine: 'ticket', key: 'k', events: [], start: {} };
    const result = await this.#send(command).catch((error: RaftError) => {
      if (error.reason !== 'ended') throw error;
      if (this.#plan.finalKeptMs > 1e6) this.#world.reach('an instance was removed early');
      return error.reason;
    });
    if (result === 'ended') return;
    // Only a start with a free key needs memory. A later command bounds the time of its refusal.
    const { at } = result ?? (await this.#send({ key: 'a', events: [] }))!;
    if (result === undefined || result.created) this.#checkAge('a key', at - this.#ticketMs);
    if (result !== undefined) this.#ticketMs = at;
  }

  /** An id applies again only after its retention, however short the memory is. */
  async #repeatId(key: string, number: number): Promise<void> {
    const { dice } = this.#world;
    const [id, isBrief] = [`${number}`, number % 4 === 3];
    const original = this.#originals.get(key + id);
    const drawn = dice.list(1, 2, () => ({ type: dice.pick(['pay', 'pay', 'fail', 'other']) }));
    const events = original !== undefined && (isBrief || !dice.oneIn(4)) ? original.events : drawn;
    const result = await this.#send({ key, id, events, ...(isBrief && { isBrief }) });
    if (result === undefined) return;
    const { index, outcomes, duplicate, at } = result;
    if (outcomes.some((it) => 'error' in it && it.reason === 'idReused')) {
      const isOther = JSON.stringify(events) !== JSON.stringify(original?.events ?? events);
      return check(isOther, 'an id counts as reused by', events);
    }
    if (duplicate === true) {
      const expected = [original?.index, original?.outcomes, original?.events];
      return checkEqual('a duplicate', [index, outcomes, events], expected);
    }
    for (const it of outcomes) if ('error' in it && isTemporary(it)) this.#checkRefusal(it.error);
    // A call whose last event had to wait may be resumed at any time.
    if (original !== undefined && !isTemporary(original.outcomes.at(-1)!)) {
      if (isBrief) this.#checkAge('a brief id', at - original.at, keptMsMin);
      else this.#checkAge('an id', at - original.at);
    }
    this.#originals.set(key + id, { ...result, events });
  }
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
    code: (_, process) =>
      replicate(
        { till, ticket },
        { idKeptMs: plan.retentionsMs[process!.number], finalKeptMs: plan.finalKeptMs },
      ),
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
    programs: { 'Ids Last for Their Retention': (world) => new IdTest(world, plan).play() },
  };
}
