/**
 * The programs of the search `shards`: `ShardedClient`, `moveShards` and `planShards` with their
 * promises, against groups on the abstract log. `clientCalls.ts` checks the outcomes.
 */

import { AsyncClient, type CallOptions } from '../../../../actors/client/asyncClient.js';
import { RaftError } from '../../../../actors/raftError.js';
import type { Clock } from '../../../../actors/time/clock.js';
import { sleep } from '../../../../actors/time/retry.js';
import {
  planShards,
  type ShardConnection,
  shardsAt,
} from '../../../../services/platform/sharding/shards/moveShards.js';
import type { ProbeDestination } from '../../../../services/platform/sharding/shards/moves/destinations.js';
import type { ShardsEvent } from '../../../../services/platform/sharding/shards/planning/nextConfiguration.js';
import {
  jsonShardCodec,
  type ShardCodec,
} from '../../../../services/platform/sharding/shards/shardCodec.js';
import { sharded } from '../../../../services/platform/sharding/shards/sharded.js';
import { ShardedClient } from '../../../../services/platform/sharding/shards/shardedClient.js';
import { flushPromises } from '../../../../services/replicated/testSupport/simulatedClients.fixture.js';
import { ClientPort } from '../../../../sim/clients/clientPort.js';
import { simulatedClientSettings } from '../../../../sim/clients/sessionClients.js';
import { SimulatedGroups } from '../../../../sim/groups/simulatedGroups.js';
import { exactClock } from '../../../../sim/time/exactClock.js';
import { leadChecked } from '../../../../testSupport/runs/formerLeaders.js';
import { assertNothingLingers } from '../../../../testSupport/runs/nodeLeftovers.js';
import { Violated } from '../../../../testSupport/runs/programChecks.js';
import { oneOwner, statusView } from '../../../laws/shards/moveLaws.js';
import { perGroupLaws } from '../../../laws/shards/perGroupLaws.js';
import { joinEvent } from '../../../services/shards/planCommands.js';
import { shardDirections } from '../layers/moves/runShardSchedule.js';
import { ledMs } from '../layers/schedules/shortRun.js';
import {
  abortReason,
  checkCalls,
  clientLawNames,
  commandLengthMax,
  type EndedCall,
  type PlannedCall,
} from './clientCalls.js';
import { callsBeginMs, type ProgramRun, programRun } from './programRuns.js';
import {
  type List,
  type ListRequest,
  shardBytes,
  watchedLists,
  watchedShardCount,
} from './watchedLists.js';

type Client = ShardedClient<ListRequest, List, ListRequest, List>;

const runMsMax = 30_000;
/** The time in which a healthy group leaves, not counting its rate limit, in ms. */
const leaveMsMax = 400;
const allShards = Array.from({ length: watchedShardCount }, (_, shard) => shard);

/** Plays the run of a seed. Resolves with a description of its failure, if it has one. */
export function playClientPrograms(seed: number): Promise<string | undefined> {
  return new ClientPrograms(programRun(seed), seed).play();
}

class ClientPrograms {
  readonly #run: ProgramRun;
  readonly #groups: SimulatedGroups;
  readonly #clock: Clock;
  readonly #connections: Readonly<Record<string, ShardConnection<unknown>>>;
  /** The two clients of the drawn calls, and then the operator's. */
  readonly #clients: readonly Client[];
  readonly #calls: Promise<EndedCall>[] = [];
  /** The state machine of each server's latest start. */
  readonly #machines = new Map<string, object>();
  readonly #isCalm: boolean;
  #stoppedGroup: string | undefined;
  /** Whether a step may have settled a promise. */
  #hasProgramRun = true;
  #failure: string | undefined;

  constructor(run: ProgramRun, seed: number) {
    const { schedule, plan, batching, timeoutMs } = run;
    const probe: ProbeDestination = (_, done) => {
      const isFull = this.#groups.nowMs < plan!.fullUntilMs;
      done({ room: { bytes: (isFull ? 1 : 20) * shardBytes, server: 's1' } });
    };
    this.#run = run;
    this.#isCalm = schedule.windows.length + schedule.cutOffs!.length === 0;
    this.#groups = new SimulatedGroups({
      schedule,
      seed,
      stateMachine: ({ group, id, execute }) => {
        const machine = sharded(watchedLists, {
          group,
          isFirst: group === schedule.groups[0],
          neighbours: { execute },
          probe: plan && probe,
        })(id);
        this.#machines.set(`${group} ${id}`, machine);
        const fail = ({ message }: Violated) => void (this.#failure ??= message);
        return { ...machine, lead: (it) => leadChecked(it, (own) => machine.lead!(own), fail) };
      },
      directions: shardDirections,
      laws: perGroupLaws,
      groupsLaws: [oneOwner(statusView(watchedShardCount))],
    });
    const clock = exactClock(this.#groups.clock);
    this.#clock = {
      ...clock,
      schedule: (ms, callback) => clock.schedule(ms, () => this.#deliver(callback)),
      defer: (callback) => clock.defer(() => this.#deliver(callback)),
    };
    this.#connections = Object.fromEntries(
      schedule.groups.map((name) => [name, this.#connect(name)]),
    );
    const codec = { ...jsonShardCodec, readings: undefined } as ShardCodec<ListRequest, List>;
    this.#clients = [0, 1, 2].map(
      (number) =>
        new ShardedClient({
          groups: this.#connections,
          machine: watchedLists(),
          clock: this.#clock,
          batching,
          timeoutMs: number === 0 ? timeoutMs : undefined,
          codec: run.hasIndexedReads ? undefined : codec,
          commandFor: run.hasCommandFor ? (query: ListRequest) => query : undefined,
        }),
    );
  }

  async play(): Promise<string | undefined> {
    let hasEnded = false;
    void this.#main()
      .catch((error: unknown) =>
        error instanceof Violated
          ? error.message
          : `${clientLawNames.errors}: the operator got ${String(error)}`,
      )
      .then((failure) => {
        hasEnded = true;
        this.#failure ??= failure;
      });
    do {
      if (!this.#hasProgramRun) continue;
      this.#hasProgramRun = false;
      await flushPromises();
      if (hasEnded) return this.#failure;
    } while (this.#groups.nowMs < runMsMax && this.#groups.step());
    const { law = clientLawNames.progress, detail = 'a call or a move hangs' } =
      this.#groups.violation ?? {};
    return `${law}: ${detail}`;
  }

  async #main(): Promise<string | undefined> {
    const { calls, plan, schedule, batching, timeoutMs } = this.#run;
    await this.#sleepUntil(ledMs);
    if (plan === undefined) await this.#move({ first: 3, last: 5, to: schedule.groups[1]! });
    await Promise.all(this.#clients.map((client) => client.query({ shard: 0 })));
    await this.#sleepUntil(callsBeginMs);
    await Promise.all([this.#makeCalls(), this.#operate()]);
    const watched = calls.flatMap(({ method, requests }) => (method === 'watch' ? requests : []));
    for (const request of watched) await this.#endWatch(request);
    const ended = await Promise.all(this.#calls);
    if (plan !== undefined) await this.#retire(plan.leaving);
    else if (this.#isCalm && timeoutMs === undefined) await this.#transactWithoutGroup();
    const finalLists = await this.#clients[1]!.read(allShards.map((shard) => ({ shard })));
    await assertNothingLingers(this.#clock, () => [...this.#clients, ...this.#machines.values()]);
    const mayTimeOut = !this.#isCalm || timeoutMs !== undefined;
    return checkCalls({ calls: ended, finalLists, isBatching: batching === true, mayTimeOut });
  }

  async #makeCalls(): Promise<void> {
    for (const call of this.#run.calls) {
      await this.#sleepUntil(call.at);
      void this.#begin(call);
    }
  }

  /** Appends to a list until it is as long as a watch demands. */
  async #endWatch({ shard, length }: ListRequest): Promise<void> {
    for (;;) {
      const requests = [{ shard, value: `last ${this.#calls.length}` }];
      const { results } = await this.#begin({ at: 0, client: 2, method: 'execute', requests });
      if (results === undefined) await sleep(this.#clock, 100);
      else if (results[0]!.length > length!) return;
    }
  }

  #begin(call: PlannedCall): Promise<EndedCall> {
    const { method, requests, timeoutMs, abortAfterMs } = call;
    const [client, calledMs] = [this.#clients[call.client]!, this.#groups.nowMs];
    const controller = new AbortController();
    if (abortAfterMs !== undefined)
      this.#clock.schedule(abortAfterMs, () => controller.abort(abortReason));
    const options =
      (timeoutMs ?? abortAfterMs) === undefined
        ? undefined
        : { timeoutMs, signal: controller.signal };
    const promise =
      method === 'transaction' || method === 'read'
        ? client[method](requests)
        : client[method](requests[0]!, options).then((list) => [list]);
    const ended = promise
      .then(
        (results) => ({ results }),
        (error: unknown) => ({ error }),
      )
      .then((outcome) => ({ ...call, ...outcome, calledMs, returnedMs: this.#groups.nowMs }));
    this.#calls.push(ended);
    return ended;
  }

  async #operate(): Promise<void> {
    const { plan, moves, schedule } = this.#run;
    if (plan === undefined) {
      for (const move of moves) await this.#move(move);
      return;
    }
    await this.#carryOut(joinEvent(schedule.groups.slice(1)));
    this.#expect(this.#groups.nowMs >= plan.fullUntilMs, 'shards moved to a full group');
  }

  /** Moves shards. The call must succeed exactly if they have one owner, which is another group. */
  async #move(move: ProgramRun['moves'][number]): Promise<void> {
    const before = await this.#owners();
    const sources = new Set(before.slice(move.first, move.last + 1));
    const error = await this.#clients[2]!.move(move).catch(String);
    const expected =
      error === undefined ? before.slice().fill(move.to, move.first, move.last + 1) : before;
    const [after, text] = [
      await this.#owners(),
      `${JSON.stringify(move)} ended with ${error ?? 'success'}`,
    ];
    this.#expect(after.join() === expected.join(), `${text}, but the owners are ${after.join()}`);
    const isValid = sources.size === 1 && !sources.has(move.to);
    // The locks of a transaction that is delayed or abandoned keep a shard in place.
    const mayBeLocked = !this.#isCalm || this.#run.timeoutMs !== undefined;
    this.#expect(error === undefined ? isValid : !isValid || mayBeLocked, text);
  }

  /** A transaction must not start while one of its groups is unresponsive. */
  async #transactWithoutGroup(): Promise<void> {
    const groups = [...new Set(await this.#owners())].sort();
    if (groups.length < 2) return;
    const reads = allShards.map((shard) => ({ shard }));
    const client = new ShardedClient({
      groups: this.#connections,
      machine: watchedLists(),
      clock: this.#clock,
      timeoutMs: 50,
    });
    await client.query({ shard: 0 });
    this.#stoppedGroup = groups.at(-1);
    const outcome = await client.transaction(reads).then(
      () => 'done',
      (error: RaftError) => error.outcome,
    );
    this.#stoppedGroup = undefined;
    if (outcome !== 'notDone')
      this.#failure ??= `${clientLawNames.errors}: a transaction with a silent group is ${outcome}`;
  }

  /** Removes a group and stops its connection. A client must then find the new owners by itself. */
  async #retire(group: string): Promise<void> {
    const { bytesPerSecond } = this.#run.plan!;
    if (bytesPerSecond > 0) await this.#carryOut({ type: 'limit', bytesPerSecond });
    const { groups } = this.#run.schedule;
    const startMs = this.#groups.nowMs;
    await this.#carryOut({ type: 'leave', groups: [group] });
    // The group has at least two shards, and the second one waits for the bytes of the first.
    const allowedBytes = ((this.#groups.nowMs - startMs) * bytesPerSecond) / 1_000;
    if (bytesPerSecond > 0 && this.#isCalm)
      this.#expect(allowedBytes >= shardBytes, 'shards moved faster than the limit');
    if (!this.#isCalm) return;
    // The bytes of the group's last move before the limit may count too.
    const [ms, bytes] = [this.#groups.nowMs - startMs, watchedShardCount * shardBytes];
    const limitedMs = bytesPerSecond && (1_000 * bytes * (groups.length - 1)) / bytesPerSecond;
    // Only the locks of an abandoned transaction give a move a cause to back off.
    if (this.#run.timeoutMs === undefined)
      this.#expect(ms < limitedMs + leaveMsMax, `${group} took ${ms} ms to leave`);
    this.#stoppedGroup = group;
    await Promise.allSettled(allShards.map((shard) => this.#clients[1]!.query({ shard })));
    await sleep(this.#clock, 200);
  }

  async #carryOut(event: ShardsEvent): Promise<void> {
    const { ranges } = await planShards(this.#connections[this.#run.schedule.groups[0]!]!, event);
    const planned = allShards.map((shard) => ranges.find(({ last }) => shard <= last)!.group);
    while ((await this.#owners()).join() !== planned.join()) await sleep(this.#clock, 50);
  }

  /** Returns the owner of each shard. A shard that is moving may have two, or none. */
  async #owners(): Promise<string[]> {
    const { groups } = this.#run.schedule;
    const statuses = await Promise.all(groups.map((name) => shardsAt(this.#connections[name]!)));
    return allShards.map((shard) =>
      groups
        .filter((_, n) =>
          statuses[n]!.owned.some(({ first, last }) => first <= shard && shard <= last),
        )
        .join('+'),
    );
  }

  #expect(isTrue: boolean, problem: string): void {
    if (!isTrue) this.#failure ??= `${clientLawNames.moves}: ${problem}`;
  }

  async #sleepUntil(ms: number): Promise<void> {
    if (ms > this.#groups.nowMs) await sleep(this.#clock, ms - this.#groups.nowMs);
  }

  #deliver(callback: () => void): void {
    this.#hasProgramRun = true;
    callback();
  }

  #connect(group: string) {
    const {
      surroundings: { clock, network },
      servers,
    } = this.#groups.group(group);
    const port = new ClientPort({ client: 0, servers: servers.length, clock, network });
    const client = new AsyncClient<unknown, unknown, unknown, unknown>({
      port: {
        request: (request, done) =>
          port.request(request, (response) => this.#deliver(() => done(response))),
      },
      clock: this.#clock,
      settings: simulatedClientSettings,
    });
    const method =
      (name: 'execute' | 'query' | 'watch') => async (request: unknown, options?: CallOptions) => {
        if (group === this.#stoppedGroup)
          throw new RaftError('RAFT_STOPPED', 'notDone', `${group} has stopped`);
        if (JSON.stringify(request).length > commandLengthMax)
          throw new RaftError('RAFT_TOO_LARGE', 'notDone', 'the command is too large');
        return client[name](request, options);
      };
    return { execute: method('execute'), query: method('query'), watch: method('watch') };
  }
}
