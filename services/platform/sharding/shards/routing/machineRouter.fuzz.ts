/**
 * Sends bursts of commands, transactions and reads through a client's router to real groups, while
 * shards move and connections refuse, lose or hold requests. Each call adds one bit to counters,
 * so the sums show what ran in which order. Outcomes must be true and punctual, and have a cause.
 */

import { RaftError } from '../../../../../actors/raftError.js';
import {
  attempt,
  checkSame,
  complete,
} from '../../../../../properties/evidence/searches/components/checks.js';
import { type Dice } from '../../../../../testSupport/runs/dice.js';
import { check } from '../../../../../testSupport/runs/programChecks.js';
import { allShards, RollbackGroups } from '../../testSupport/rollbackGroups.fixture.js';
import { type Add, shardedCounters } from '../../testSupport/shardedCounters.fixture.js';
import { LivenessProbe } from '../../transactions/livenessProbe.js';
import { TransactionBatcher } from '../../transactions/transactionBatcher.js';
import { jsonShardCodec } from '../shardCodec.js';
import { overloadError } from './groupQueue.js';
import { GroupSplit } from './groupSplit.js';
import { MachineRouter, type MachineRouterOptions } from './machineRouter.js';
import { OwnerLoader } from './ownerLoader.js';
import { type Settled } from './routedCall.js';

interface Call {
  readonly kind: 'execute' | 'transaction' | 'batched' | 'read';
  readonly shards: readonly number[];
  readonly bit: number;
  /** The calls whose effects this one must see, if they succeed. */
  readonly after: readonly Call[];
  sums?: readonly number[];
  outcome?: string;
}

/** The faults that a router must hide, and those that may end a call. */
const mildFaults = ['overload', 'tooLarge', 'shortBatch', 'move'] as const;
const severeFaults = ['lostRequest', 'lostResponse', 'unavailable', 'hang'] as const;
type Fault = (typeof mildFaults | typeof severeFaults)[number];

const timeoutMs = 5_000;
const codec = jsonShardCodec.transactions!;
const hasBit = (sum: number, { bit }: Call): boolean => Math.floor(sum / bit) % 2 === 1;

export function playShardCalls(dice: Dice): void {
  new CallRun(dice).play();
}

class CallRun {
  readonly #dice: Dice;
  readonly #cluster = new RollbackGroups(['a', 'b', 'c']);
  readonly #faults: readonly Fault[];
  readonly #faultsEndMs: number;
  readonly #calls: Call[] = [];
  readonly #owners: OwnerLoader;
  readonly #router: MachineRouter<any, any, any, any>;
  readonly #batcher = new TransactionBatcher<Add, any>(1);

  constructor(dice: Dice) {
    const [cluster, { clock }] = [this.#cluster, this.#cluster];
    this.#dice = dice;
    this.#faults = [...dice.subset(0, 3, mildFaults), ...dice.subset(0, 1, severeFaults)];
    this.#faultsEndMs = clock.monotonicMs() + (this.#isSevere ? dice.pick([400, 7_000]) : 400);
    this.#owners = new OwnerLoader({
      clock,
      shardCount: dice.pick([0, allShards.length]),
      groups: () => ['a', 'b', 'c'],
      queryStatus: (name, done) => cluster.send(name, ({ status }) => status, done),
    });
    const options = {
      machine: shardedCounters(),
      codec: jsonShardCodec,
      clock,
      timeoutMs,
      batching: true,
    };
    const { routingTable } = this.#owners;
    this.#router = new MachineRouter<any, any, any, any>({
      ...options,
      routingTable,
      idleTimeoutMs: timeoutMs,
      send: this.#send,
    });
  }

  get #isSevere(): boolean {
    return severeFaults.some((fault) => this.#faults.includes(fault));
  }

  play(): void {
    const [dice, cluster, calls] = [this.#dice, this.#cluster, this.#calls];
    const [kinds, shards] = [
      dice.subset(1, 3, ['execute', 'execute', 'transaction', 'batched', 'read']),
      dice.subset(3, 5, allShards),
    ];
    if (!dice.oneIn(4))
      checkSame(
        'a load of the owners',
        complete(cluster.clock, 2, (done) => this.#owners.whenLoaded(done)),
        [true],
      );
    for (const count = dice.between(3, 45); calls.length < count;) {
      const kind = dice.pick(kinds);
      this.#start(kind, kind === 'execute' ? [dice.pick(shards)] : dice.subset(2, 3, shards));
      if (dice.oneIn(8) && this.#faults.includes('move'))
        cluster.move(dice.pick(shards), dice.pick(cluster.groups).name);
      if (dice.oneIn(4)) cluster.clock.advance(dice.pick([0, 1, 3, 20]));
    }
    const isBusy = () =>
      calls.some(({ outcome }) => !outcome) ||
      cluster.groups.some(({ status }) => status.transactions ?? status.open[0]);
    do {
      cluster.clock.advance(500);
      check(cluster.clock.monotonicMs() < 30_000, 'calls or locks remain after', this.#faults);
    } while (isBusy());
    const totals = allShards.map((shard) => cluster.add(shard, 0)!);
    const applied = calls.filter((call) => hasBit(totals[call.shards[0]!]!, call));
    const sumOf = (shard: number) =>
      applied.reduce((sum, it) => sum + (it.shards.includes(shard) ? it.bit : 0), 0);
    checkSame('the sums of whole calls', totals, allShards.map(sumOf));
    for (const call of calls) {
      if (call.outcome !== 'unknown' && call.kind !== 'read')
        checkSame('an outcome', call.outcome, applied.includes(call) ? 'done' : 'notDone');
      for (const other of call.sums ? applied : []) {
        const seen = call.shards.flatMap((shard, n) =>
          other.shards.includes(shard) ? hasBit(call.sums![n]!, other) : [],
        );
        const isEarlier =
          other === call || (call.after.includes(other) && other.outcome === 'done');
        check(
          !seen.includes(false) || !(isEarlier || seen.includes(true)),
          'a call misses all or part of an earlier one',
        );
      }
    }
  }

  #start(kind: Call['kind'], shards: readonly number[]): void {
    const [dice, { clock }, router] = [this.#dice, this.#cluster, this.#router];
    const after = this.#calls.filter(
      (it) => it.outcome || (kind === 'execute' && it.kind === kind),
    );
    const call: Call = { kind, shards, bit: 2 ** this.#calls.length, after };
    const [commands, startMs] = [
      shards.map((shard) => ({ shard, by: call.bit })),
      clock.monotonicMs(),
    ];
    const limitMs = kind === 'execute' && dice.oneIn(3) ? dice.pick([1, 2, 5, 200]) : Infinity;
    const done = (result: Settled<any>): void => {
      const elapsedMs = clock.monotonicMs() - startMs;
      check(call.outcome === undefined, 'a call ends twice');
      check(elapsedMs <= limitMs + 50, 'a call outlasts its timeout or its abort');
      if ('value' in result)
        return void Object.assign(call, { outcome: 'done', sums: [result.value].flat() });
      const { code, outcome = 'notDone', message } = result.error as Partial<RaftError>;
      const isRefused = code === 'RAFT_OVERLOADED' && (limitMs < Infinity || this.#isSevere);
      const isLost =
        this.#isSevere &&
        (outcome === 'unknown' ||
          message === 'injected' ||
          kind === 'read' ||
          elapsedMs >= timeoutMs);
      check(
        elapsedMs >= limitMs || isRefused || isLost,
        'a call fails without a cause:',
        kind,
        message,
        this.#faults,
      );
      call.outcome = outcome;
    };
    this.#calls.push(call);
    if (kind === 'batched') return this.#batch(commands, done);
    if (kind !== 'execute') return router[kind](commands, done);
    if (limitMs === Infinity) return router.execute(commands[0], done);
    const controller = new AbortController();
    clock.schedule(limitMs, () => controller.abort('aborted'));
    router.execute(
      commands[0],
      done,
      dice.pick([{ timeoutMs: limitMs }, { signal: controller.signal }]),
    );
  }

  #batch(commands: readonly Add[], done: (result: Settled) => void): void {
    const [{ routingTable }, { clock }] = [this.#owners, this.#cluster];
    const split = new GroupSplit(commands, ({ shard }) => shard, routingTable);
    const probe = new LivenessProbe<Add, any>(
      (group, step, respond) =>
        this.#send(group, 'execute', codec.order(step), (it: any) =>
          respond(codec.readAnswer(it.value) ?? { verdict: it.error.outcome, reason: '' }),
        ),
      clock,
    );
    const [groups, size] = [
      split.parts().map(({ group }) => group),
      this.#dice.pick([1, 1, 1, 2 ** 17]),
    ];
    const onRedirect = routingTable.learnRedirect.bind(routingTable);
    this.#batcher.transact(
      { parts: () => split.parts(), onRedirect, probe, clock, timeoutMs, groups, size },
      (it) => {
        if (it.type !== 'done') done({ error: { outcome: it.type } });
        else
          done({
            value: split.merge<any>((group) => it.answers[group]!).map(({ result }) => result),
          });
      },
    );
  }

  readonly #send: MachineRouterOptions<any, any, any>['send'] = (
    name,
    kind,
    request,
    done,
    options,
  ) => {
    const [dice, { clock }, step] = [this.#dice, this.#cluster, codec.readOrder(request)];
    const isFaulty = clock.monotonicMs() < this.#faultsEndMs && (name === 'c' || dice.oneIn(3));
    const fault = isFaulty && this.#faults.length > 0 ? dice.pick(this.#faults) : undefined;
    const fail = (ms: number, error: Error): void => void clock.schedule(ms, () => done({ error }));
    const lose = (ms: number) => fail(ms, new RaftError('RAFT_TIMEOUT', 'unknown', 'injected'));
    const batch = step?.order === 'run' && step.isDivisible ? step : undefined;
    if (fault === 'overload' && kind === 'execute') return fail(1, overloadError());
    if (fault === 'tooLarge' && batch)
      return fail(1, new RaftError('RAFT_TOO_LARGE', 'notDone', ''));
    if (fault === 'unavailable')
      return fail(30, new RaftError('RAFT_TIMEOUT', 'notDone', 'injected'));
    if (fault === 'lostRequest') return lose(Math.min(300, options?.timeoutMs ?? 300));
    const isShort = fault === 'shortBatch' && batch !== undefined;
    const sent = isShort
      ? codec.order({
          ...batch,
          commands: batch.commands.slice(0, dice.between(1, batch.commands.length - 1)),
        })
      : request;
    this.#cluster.send(
      name,
      (group) => attempt(() => (kind === 'execute' ? group.apply(sent) : group.query(sent))),
      (value) => {
        if (fault === 'lostResponse' || fault === 'hang')
          return lose(fault === 'hang' ? 6_500 : 30);
        if (value instanceof Error)
          return done({ error: new RaftError('RAFT_APPLY_THREW', 'done', value.message) });
        const refusal = { result: { reason: 'overloaded', error: overloadError().message } };
        if (isShort && dice.oneIn(2)) (codec.readAnswer(value) as any).answers?.push(refusal);
        done({ value });
      },
    );
  };
}
