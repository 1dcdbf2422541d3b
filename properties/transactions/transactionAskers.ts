/**
 * Simulated clients that coordinate their own transactions and may crash midway. Records the
 * history that they observe.
 */
import type { ShardObjection } from '../../services/shards/shardable.js';
import { jsonShardCodec } from '../../services/shards/shardCodec.js';
import { JointTransactions } from '../../services/transactions/jointTransactions.js';
import { SignsOfLife } from '../../services/transactions/signsOfLife.js';
import { type Transacted, transact } from '../../services/transactions/transact.js';
import type { AskGroup } from '../../services/transactions/transactionDriver.js';
import type {
  ParticipantResponse,
  ResultsByGroup,
  TransactionPart,
} from '../../services/transactions/transactionOrder.js';
import type { SimulatedGroups } from '../../sim/groups/simulatedGroups.js';
import { rightClock } from '../../sim/time/rightClock.js';
import type { ListStep, Transaction } from '../../sim/transactions/transaction.js';
import { ReadAskers } from './readAskers.js';
import { listShardOf, transactionOf } from './shardedLists.js';

/** A transaction that a client requests. */
export interface TransactionWish {
  readonly steps: readonly ListStep[];
  /** The client crashes after sending this many protocol commands. Undefined means never. */
  readonly diesAfter?: number | undefined;
}

type Steps = readonly ListStep[];
type Output = NonNullable<Transaction['output']>[number];

/** The transaction timeout, in virtual ms. */
const timeoutMs = 2_500;

const { transactions: codec } = jsonShardCodec;

export class TransactionAskers {
  readonly history: Transaction[] = [];
  /** The number of pending requests of clients that do not crash. */
  waiting = 0;
  /** The number of protocol commands sent so far. */
  orders = 0;
  /** Coverage counters. */
  readonly sometimes = {
    'several transactions were carried out as one': 0,
    'several groups were read without their logs': 0,
    'and that took more than one attempt': 0,
  };
  /** For clients that do not crash. Batches as soon as one transaction is in flight. */
  readonly #joint = new JointTransactions<ListStep, unknown>(1);
  readonly #groups: SimulatedGroups;
  readonly #names: readonly string[];
  readonly #signs = new Map<number, SignsOfLife<ListStep, unknown>>();
  /** The last known owner of each shard, shared by all clients. */
  readonly #owners = new Map<number, string>();
  readonly #reads: ReadAskers;

  constructor(groups: SimulatedGroups, names: readonly string[]) {
    this.#groups = groups;
    this.#names = names;
    const groupOf = (shard: number) => this.#groupOf(shard);
    this.#reads = new ReadAskers({ groups, groupOf, moved: this.#moved });
  }

  ask(client: number, wish: TransactionWish): void {
    const [step, ...others] = wish.steps;
    const isPlain = others.length === 0 && wish.diesAfter === undefined;
    const isRead = wish.diesAfter === undefined && wish.steps.every(({ type }) => type === 'read');
    if (isPlain) this.#askPlainly(client, step!);
    else if (isRead) this.#read(client, wish);
    else this.#transact(client, wish);
  }

  /** Runs a read-only transaction, falling back to a locking one if validation keeps failing. */
  #read(client: number, wish: TransactionWish): void {
    const called = this.#groups.nowMs;
    this.waiting++;
    this.#reads.read(client, wish.steps, (seen) => {
      this.waiting--;
      if (seen.type === 'changing') return this.#transact(client, wish, called);
      if (seen.type === 'silent') return;
      const { whole: output, isRepeated } = seen;
      const returned = this.#groups.nowMs;
      this.history.push({ client, input: wish, called, returned, outcome: 'done', output });
      this.sometimes['several groups were read without their logs']++;
      if (isRepeated) this.sometimes['and that took more than one attempt']++;
    });
  }

  /** Sends a single step as an ordinary command, which may conflict with locks. */
  #askPlainly(client: number, step: ListStep): void {
    const { history } = this;
    const called = this.#groups.nowMs;
    const place = history.length;
    history.push({ client, input: { steps: [step] }, called, outcome: 'unknown' });
    this.waiting++;
    this.#groups.request({ client, command: step }, ({ outcome, output }) => {
      this.waiting--;
      history[place] = { ...history[place]!, returned: this.#groups.nowMs, outcome };
      if (outcome === 'done') history[place] = { ...history[place], output: [output as Output] };
    });
  }

  readonly #moved = ({ shard, to }: Pick<ShardObjection, 'shard' | 'to'>) => {
    this.#owners.set(shard, to === '' ? this.#anotherThan(shard) : to);
  };

  #transact(
    client: number,
    { steps, diesAfter }: TransactionWish,
    called = this.#groups.nowMs,
  ): void {
    let places: ReadonlyMap<string, readonly number[]> = new Map();
    const { history } = this;
    const asked = { client, input: { steps }, called };
    const place = history.push({ ...asked, outcome: 'unknown' }) - 1;
    if (diesAfter === undefined) this.waiting++;
    const done = (outcome: Transacted<unknown>) => {
      if (diesAfter === undefined) this.waiting--;
      const returned = this.#groups.nowMs;
      history[place] = { ...asked, returned, ...seen(outcome, places) };
    };
    const clock = rightClock(this.#groups.clock);
    const options = {
      parts: () => {
        places = this.#placesOf(steps);
        return [...places].map(([group, own]) => ({ group, commands: own.map((i) => steps[i]!) }));
      },
      moved: this.#moved,
      signs: this.#signsFor(client, diesAfter),
      clock,
      timeoutMs,
    };
    if (diesAfter !== undefined) return transact<ListStep, unknown>(options, done);
    const groups = [...this.#placesOf(steps).keys()];
    this.#joint.transact({ ...options, groups, size: steps.length }, done);
  }

  /** Returns a client's liveness probe. Clients that do not crash reuse theirs. */
  #signsFor(client: number, diesAfter: number | undefined): SignsOfLife<ListStep, unknown> {
    const clock = rightClock(this.#groups.clock);
    const known = diesAfter === undefined ? this.#signs.get(client) : undefined;
    const signs = known ?? new SignsOfLife(this.#mortal(client, diesAfter), clock);
    if (diesAfter === undefined) this.#signs.set(client, signs);
    return signs;
  }

  #groupOf(shard: number): string {
    return this.#owners.get(shard) ?? this.#names[0]!;
  }

  #anotherThan(shard: number): string {
    const next = this.#names.indexOf(this.#groupOf(shard)) + 1;
    return this.#names[next % this.#names.length]!;
  }

  #placesOf(steps: Steps): ReadonlyMap<string, readonly number[]> {
    const places = new Map<string, number[]>();
    for (const [place, step] of steps.entries()) {
      const group = this.#groupOf(listShardOf(step));
      places.set(group, [...(places.get(group) ?? []), place]);
    }
    return places;
  }

  /** A sender that crashes after `commandsMax` commands. The last one is still delivered. */
  #mortal(client: number, ordersMax = Number.POSITIVE_INFINITY): AskGroup<ListStep, unknown> {
    let orders = 0;
    return (group, order, heard) => {
      if (++orders > ordersMax) return;
      this.orders++;
      if (order.order === 'begin' && namesIn(order.parts).size > 1) {
        this.sometimes['several transactions were carried out as one']++;
      }
      const command = codec!.order(order);
      this.#groups.request({ client, group, command }, ({ outcome, output }) => {
        if (orders < ordersMax) heard(answerOf(outcome, output));
      });
    };
  }
}

/** The ids of the transactions that append in these parts. */
function namesIn(parts: readonly TransactionPart<ListStep>[]): ReadonlySet<string> {
  const steps = parts.flatMap(({ commands }) => commands);
  return new Set(
    steps.flatMap((step) => (step.type === 'append' ? transactionOf(step.value) : [])),
  );
}

function answerOf(outcome: Transaction['outcome'], output: unknown): ParticipantResponse<unknown> {
  const verdict = outcome === 'done' ? codec!.readAnswer(output) : undefined;
  return verdict ?? { verdict: outcome === 'notDone' ? 'notDone' : 'unknown', reason: '' };
}

/** Converts a transaction's outcome into the fields of its history entry. */
function seen(
  outcome: Transacted<unknown>,
  places: ReadonlyMap<string, readonly number[]>,
): Pick<Transaction, 'outcome' | 'output'> {
  if (outcome.type !== 'done') {
    return { outcome: outcome.type === 'unknown' ? 'unknown' : 'notDone' };
  }
  const output: Output[] = [];
  for (const [group, own] of places) {
    for (const [i, place] of own.entries()) output[place] = outputOf(outcome.answers, group, i);
  }
  return { outcome: 'done', output };
}

function outputOf(answers: ResultsByGroup<unknown>, group: string, place: number): Output {
  const answer = answers[group]![place]!;
  return 'result' in answer ? (answer.result as Output) : null;
}
