/** Simulated clients that coordinate their transactions, may crash, and record their history. */
import { jsonCodec } from '../../../../../actors/applying/stateMachine.js';
import {
  parseRedirect,
  type ShardObjection,
} from '../../../../../services/platform/sharding/shardable/shardable.js';
import { GroupSplit } from '../../../../../services/platform/sharding/shards/routing/groupSplit.js';
import { RoutingTable } from '../../../../../services/platform/sharding/shards/routing/routingTable.js';
import { jsonShardCodec } from '../../../../../services/platform/sharding/shards/shardCodec.js';
import type { SendCommand } from '../../../../../services/platform/sharding/transactions/coordinator.js';
import { LivenessProbe } from '../../../../../services/platform/sharding/transactions/livenessProbe.js';
import {
  type PartReadResult,
  type ReadOutcome,
  type ReadPart,
  readTransaction,
} from '../../../../../services/platform/sharding/transactions/readTransaction.js';
import { ReadValidationBatcher } from '../../../../../services/platform/sharding/transactions/readValidationBatcher.js';
import {
  type TransactionOutcome,
  transact,
} from '../../../../../services/platform/sharding/transactions/transact.js';
import { TransactionBatcher } from '../../../../../services/platform/sharding/transactions/transactionBatcher.js';
import type {
  ParticipantResponse,
  TransactionPart,
} from '../../../../../services/platform/sharding/transactions/transactionCommand.js';
import type { SimulatedGroups } from '../../../../../sim/groups/simulatedGroups.js';
import { exactClock } from '../../../../../sim/time/exactClock.js';
import type {
  ListStep,
  ListValue,
  Transaction,
} from '../../../../../sim/transactions/transaction.js';
import { listShardOf, transactionOf } from './shardedLists.js';

export interface TransactionRequest {
  readonly steps: readonly ListStep[];
  /** The client crashes after sending this many protocol commands. Undefined means never. */
  readonly diesAfter?: number | undefined;
  /** How long each message of the client is delayed, in ms. The list repeats. */
  readonly delaysMs?: readonly number[] | undefined;
  /** Each protocol command arrives a second time, this long after the first, in ms. */
  readonly duplicateAfterMs?: number | undefined;
  /** How long the transaction may wait for locks, in ms. */
  readonly timeoutMs?: number | undefined;
}

export interface TransactionClientOptions {
  /** One response in this many is lost, although its command was applied. Default: none. */
  readonly lossPeriod?: number;
  /** The group in which the clients expect each shard at first. Default: the first group. */
  readonly knownOwners?: readonly string[];
}

type Steps = readonly ListStep[];
/** Calls `send` once the client's next message has been delayed. */
type Delayer = (send: () => void) => void;
type Output = NonNullable<Transaction['output']>[number];

const defaultTimeoutMs = 2_500;

const { transactions: codec } = jsonShardCodec;

export class TransactionClients {
  readonly history: Transaction[] = [];
  /** The number of pending requests, not counting those of clients that are scheduled to crash. */
  pendingCount = 0;
  /** The number of transaction protocol commands sent so far. */
  sentCommandCount = 0;
  /** Coverage counters: how often each of these situations has occurred in the run. */
  readonly sometimes = {
    'several transactions were carried out as one': 0,
    'several groups were read without their logs': 0,
    'and that took more than one attempt': 0,
  };
  /** Batches new transactions while one is in flight. Faulty clients do not use it. */
  readonly #batcher = new TransactionBatcher<ListStep, unknown>(1);
  readonly #groups: SimulatedGroups;
  readonly #lossPeriod: number;
  readonly #probes = new Map<number, LivenessProbe<ListStep, unknown>>();
  /** The last known owner of each shard, shared by all clients. */
  readonly #routingTable: RoutingTable;
  readonly #reads: ReadClients;

  constructor(
    groups: SimulatedGroups,
    names: readonly string[],
    { lossPeriod = Infinity, knownOwners = [] }: TransactionClientOptions,
  ) {
    this.#groups = groups;
    this.#lossPeriod = lossPeriod;
    const routingTable = new RoutingTable({
      defaultGroup: () => names[0]!,
      onMoved(shard, to) {
        if (to !== '') return;
        const next = names.indexOf(routingTable.groupOf(shard)) + 1;
        routingTable.learnOwner(shard, names[next % names.length]!);
      },
    });
    for (const [shard, group] of knownOwners.entries()) routingTable.learnOwner(shard, group);
    this.#routingTable = routingTable;
    this.#reads = new ReadClients(groups, routingTable);
  }

  submit(client: number, request: TransactionRequest): void {
    const [step, ...others] = request.steps;
    const isSingleCommand = others.length === 0 && request.diesAfter === undefined;
    const isRead =
      request.diesAfter === undefined && request.steps.every(({ type }) => type === 'read');
    if (isSingleCommand) this.#sendCommand(client, step!);
    else if (isRead) this.#read(client, request);
    else this.#transact(client, request);
  }

  /** Reads without locks, and falls back to locking if the shards keep changing. */
  #read(client: number, request: TransactionRequest): void {
    const calledMs = this.#groups.nowMs;
    this.pendingCount++;
    this.#reads.read(client, request.steps, this.#delayerFor(request), (result) => {
      this.pendingCount--;
      if (result.type === 'changing') return this.#transact(client, request, calledMs);
      if (result.type === 'silent') return;
      const { whole: output, isRepeated } = result;
      const invocation = { client, input: request, called: calledMs };
      this.history.push({ ...invocation, returned: this.#groups.nowMs, outcome: 'done', output });
      this.sometimes['several groups were read without their logs']++;
      if (isRepeated) this.sometimes['and that took more than one attempt']++;
    });
  }

  /** Sends one step as a plain command, outside any transaction. Its shard may be locked. */
  #sendCommand(client: number, step: ListStep): void {
    const { history } = this;
    const calledMs = this.#groups.nowMs;
    const index = history.length;
    history.push({ client, input: { steps: [step] }, called: calledMs, outcome: 'unknown' });
    this.pendingCount++;
    this.#groups.request({ client, command: step }, ({ outcome, output }) => {
      this.pendingCount--;
      history[index] = { ...history[index]!, returned: this.#groups.nowMs, outcome };
      if (outcome === 'done') history[index] = { ...history[index], output: [output as Output] };
    });
  }

  #transact(client: number, request: TransactionRequest, calledMs = this.#groups.nowMs) {
    const { steps, diesAfter, timeoutMs = defaultTimeoutMs } = request;
    const split = new GroupSplit(steps, listShardOf, this.#routingTable);
    const { history } = this;
    const invocation = { client, input: { steps }, called: calledMs };
    const index = history.push({ ...invocation, outcome: 'unknown' }) - 1;
    if (diesAfter === undefined) this.pendingCount++;
    const done = (outcome: TransactionOutcome<unknown>) => {
      if (diesAfter === undefined) this.pendingCount--;
      const returnedMs = this.#groups.nowMs;
      history[index] = {
        ...invocation,
        returned: returnedMs,
        ...historyFieldsOf(outcome, split),
      };
    };
    const clock = exactClock(this.#groups.clock);
    const options = {
      parts: () => split.parts(),
      onRedirect: (redirect: ShardObjection) => this.#routingTable.learnRedirect(redirect),
      probe: this.#probeFor(client, request),
      clock,
      timeoutMs,
    };
    if (isFaulty(request)) return transact<ListStep, unknown>(options, done);
    const groups = split.parts().map(({ group }) => group);
    this.#batcher.transact({ ...options, groups, size: steps.length }, done);
  }

  /** Returns the liveness probe for a client's requests. A faulty client gets its own. */
  #probeFor(client: number, request: TransactionRequest): LivenessProbe<ListStep, unknown> {
    const clock = exactClock(this.#groups.clock);
    const existing = isFaulty(request) ? undefined : this.#probes.get(client);
    const probe = existing ?? new LivenessProbe(this.#senderFor(client, request), clock);
    if (!isFaulty(request)) this.#probes.set(client, probe);
    return probe;
  }

  /** Returns a sender with the faults of `request`: a crash, delays and duplicates. */
  #senderFor(client: number, request: TransactionRequest): SendCommand<ListStep, unknown> {
    const { diesAfter: commandsMax = Infinity, duplicateAfterMs } = request;
    const delay = this.#delayerFor(request);
    let sentCount = 0;
    return (group, protocolCommand, onResponse) => {
      if (++sentCount > commandsMax) return;
      const isLost = ++this.sentCommandCount % this.#lossPeriod === 0;
      const { order } = protocolCommand;
      if (order === 'begin' && transactionIdsIn(protocolCommand.parts).size > 1) {
        this.sometimes['several transactions were carried out as one']++;
      }
      const item = { client, group, command: codec!.order(protocolCommand) };
      delay(() => {
        this.#groups.request(item, ({ outcome, output }) => {
          if (isLost) this.#groups.group(group).timeline.record('lostResponse', {});
          const { verdict } = responseOf(outcome, output);
          // A second coordinator may have seen other votes. Its command must change no decision.
          if (duplicateAfterMs !== undefined && order === 'decide' && verdict === 'decided') {
            const opposite = { ...protocolCommand, isReady: !protocolCommand.isReady };
            this.#groups.request({ ...item, command: codec!.order(opposite) }, () => {});
          }
          if (sentCount < commandsMax) onResponse(responseOf(isLost ? 'unknown' : outcome, output));
        });
        // The first command of a transaction has no id yet, so a coordinator never repeats it.
        if (duplicateAfterMs === undefined || order === 'begin' || order === 'run') return;
        this.#groups.clock.schedule(duplicateAfterMs, () => this.#groups.request(item, () => {}));
      });
    };
  }

  #delayerFor({ delaysMs = [0] }: TransactionRequest): Delayer {
    let count = 0;
    return (send) => {
      const delayMs = delaysMs[count++ % delaysMs.length]!;
      if (delayMs === 0) send();
      else this.#groups.clock.schedule(delayMs, send);
    };
  }
}

function isFaulty({ diesAfter, delaysMs }: TransactionRequest): boolean {
  return diesAfter !== undefined || delaysMs !== undefined;
}

/** Returns the ids of the transactions that have an append step in `parts`. */
function transactionIdsIn(parts: readonly TransactionPart<ListStep>[]): ReadonlySet<string> {
  const steps = parts.flatMap(({ commands }) => commands);
  return new Set(
    steps.flatMap((step) => (step.type === 'append' ? transactionOf(step.value) : [])),
  );
}

function responseOf(
  outcome: Transaction['outcome'],
  output: unknown,
): ParticipantResponse<unknown> {
  const verdict = outcome === 'done' ? codec!.readAnswer(output) : undefined;
  return verdict ?? { verdict: outcome === 'notDone' ? 'notDone' : 'unknown', reason: '' };
}

/** Converts a transaction's outcome into the fields of its history entry. */
function historyFieldsOf(
  outcome: TransactionOutcome<unknown>,
  split: GroupSplit<ListStep>,
): Pick<Transaction, 'outcome' | 'output'> {
  if (outcome.type !== 'done') {
    return { outcome: outcome.type === 'unknown' ? 'unknown' : 'notDone' };
  }
  const output = split
    .merge((group) => outcome.answers[group]!)
    .map((result) => ('result' in result ? (result.result as Output) : null));
  return { outcome: 'done', output };
}

type List = readonly ListValue[];
type Part = ReadPart<{ readonly key: string }>;

const { readings: readCodec } = jsonShardCodec;

/**
 * Runs read-only transactions. Each client first reads from a local replica, as a process that
 * hosts a server of every group would. That replica may be stale or about to crash.
 */
class ReadClients {
  readonly #groups: SimulatedGroups;
  readonly #routingTable: RoutingTable;
  readonly #batchers = new Map<number, ReadValidationBatcher>();

  constructor(groups: SimulatedGroups, routingTable: RoutingTable) {
    this.#groups = groups;
    this.#routingTable = routingTable;
  }

  read(
    client: number,
    steps: Steps,
    delay: Delayer,
    done: (outcome: ReadOutcome<readonly List[]>) => void,
  ): void {
    const parts = () =>
      steps.map(({ key }): Part => {
        const shard = listShardOf({ key });
        return { group: this.#routingTable.groupOf(shard), query: { key }, shards: [shard] };
      });
    readTransaction<Part['query'], List, readonly List[]>(
      {
        clock: exactClock(this.#groups.clock),
        parts,
        readPart: (part, isFirst, onRead) =>
          delay(() => {
            const result = isFirst ? this.#readLocally(client, part) : undefined;
            if (result === undefined) this.#query(client, part, onRead);
            else onRead(result);
          }),
        join: (lists) => lists,
        validate: (...args) => delay(() => this.#batcherFor(client).validate(...args)),
      },
      done,
    );
  }

  /** Reads a server's local state. Returns undefined while the server is down or paused. */
  #readLocally(client: number, { group, query }: Part): PartReadResult<List> | undefined {
    const { servers } = this.#groups.group(group);
    const { actor, isPaused = true } = servers[client % servers.length] ?? {};
    if (actor === undefined || isPaused) return undefined;
    try {
      const list = actor.stateMachine.query!(jsonCodec.encode(query)) as List;
      return { index: actor.lastApplied, answer: list };
    } catch {
      return 'elsewhere';
    }
  }

  #query(client: number, { group, query }: Part, onRead: (result: PartReadResult<List>) => void) {
    this.#groups.request({ client, group, query }, ({ output }, outcome) => {
      if (outcome.type === 'done') return onRead({ index: outcome.index, answer: output as List });
      if (outcome.type !== 'threw') return onRead('silent');
      this.#routingTable.learnRedirect(parseRedirect(outcome)!);
      onRead('elsewhere');
    });
  }

  #batcherFor(client: number): ReadValidationBatcher {
    const groups = this.#groups;
    const batcher =
      this.#batchers.get(client) ??
      new ReadValidationBatcher((group, readings, onValidated) => {
        groups.request({ client, group, query: readCodec!.query(readings) }, ({ output }) =>
          onValidated(readCodec!.readAnswer(output)),
        );
      }, exactClock(groups.clock));
    this.#batchers.set(client, batcher);
    return batcher;
  }
}
