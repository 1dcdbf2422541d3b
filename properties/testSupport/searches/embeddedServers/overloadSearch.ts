/**
 * The workload of the search `sessions` that overloads replicated actors. Steps take virtual time,
 * and calls arrive at a multiple of the capacity, or in a burst of one or many pages.
 * Every server and client has its own clock.
 * Throughput and waits are checked without faults. An election, or more than a few
 * unknown outcomes, need a fault near them. A run without faults ends with a transfer of leadership
 * under a backlog. A seed determines a run.
 */

import { assign, createMachine } from 'xstate';
import { jsonCodec } from '../../../../actors/applying/stateMachine.js';
import { AsyncClient } from '../../../../actors/client/asyncClient.js';
import type { RequestPort } from '../../../../actors/client/sessionClient.js';
import { noTimeoutMs } from '../../../../actors/overload/waitingCalls.js';
import type { RaftError } from '../../../../actors/raftError.js';
import {
  bootstrapServer,
  createServer,
  internalsOf,
  type Server,
} from '../../../../actors/server.js';
import { memoryStore } from '../../../../actors/store/memoryStore.js';
import type { Clock } from '../../../../actors/time/clock.js';
import { sleep } from '../../../../actors/time/retry.js';
import type { ForwardRequest } from '../../../../actors/transport/transport.js';
import { proposal } from '../../../../machines/state/entry.js';
import { shardedConnection } from '../../../../services/replicated/client/shardedConnection.js';
import { toStored } from '../../../../services/replicated/model/state/commandCodec.js';
import type { SystemCommand } from '../../../../services/replicated/model/systemCommand.js';
import {
  interrupterOption,
  type Replicated,
  replicate,
} from '../../../../services/replicated/replicate.js';
import { sharded } from '../../../../services/sharding/shards/sharded.js';
import { serverRandom } from '../../../../sim/random.js';
import { nextEventLoopTick } from '../../../../testing/nodeTick.js';
import { SimulatedInterrupter } from '../../actorProbes/simulatedInterrupter.js';
import { ManualClock } from '../../manualClock.js';
import { Dice } from '../../runs/dice.js';
import { assertNothingLingers } from '../../runs/nodeLeftovers.js';
import { FaultTimes } from '../../runs/programChecks.js';
import { clusterName, inMemory } from '../../virtualNode/networks.js';

const ids = ['s1', 's2', 's3'];
const loadMs = 9_000;
const endMs = 240_000;
/** The work ahead of an urgent command, at the cost of the latest ones (guarantee-checks.md). */
const windowMsMax = 400;

/** Commands of operators, workers, activities and messages. None of them adds to a ledger. */
const urgentCommands: readonly SystemCommand[] = [
  { kind: 'repair', operation: 'resume', machine: 'ledger', key: '0' },
  { kind: 'erase', machine: 'ledger', key: 'gone' },
  {
    kind: 'heartbeat',
    worker: 'w',
    release: 1,
    activities: {},
    concurrency: 0,
    leaseMs: 1_000,
    hasLeft: true,
  },
  { kind: 'claim', numbers: [] },
  { kind: 'assign', assignments: [] },
  { kind: 'begin', claims: [] },
  { kind: 'report', number: 1, token: 1, after: 0, reports: [] },
  { kind: 'settle', number: 1, token: 1 },
  { kind: 'settleAll', outcomes: [] },
  { kind: 'deliver', messages: [] },
  { kind: 'deliverExtended', messages: [] },
  { kind: 'delivered', watermarks: [] },
  { kind: 'flush' },
];

export function drawOverload(seed: number) {
  const dice = new Dice(seed);
  return {
    /** The store's front end sends without a session. */
    caller: dice.pick(['sessionless', 'direct', 'routed'] as const),
    load: dice.pick([2, 5, 'burst', 'pages'] as const),
    stepMs: dice.between(10, 25),
    clientCount: dice.pick<number>([1, 3]),
    keyCount: dice.pick<number>([1, 40, 999]),
    timeoutMs: dice.pick<number | undefined>([undefined, 3_000, 5_000]),
    hasFaults: dice.oneIn(2),
    /** Whether the calls before the load cost nothing, so that the leader's estimate is wrong. */
    startsCheap: dice.oneIn(3),
    /** Whether the faults include clocks that run at different speeds. */
    hasDrift: dice.oneIn(2),
  };
}

type Options = ReturnType<typeof drawOverload>;

/** Plays one run. Returns a description of what went wrong, if anything did. */
export async function playOverload(
  seed: number,
  options = drawOverload(seed),
): Promise<string | undefined> {
  const clock = new ManualClock();
  let end: { readonly violation?: string } | undefined;
  new OverloadRun(seed, options, clock).play().then(
    () => (end = {}),
    (error: Error) => (end = { violation: error.message }),
  );
  while (clock.monotonicMs() < endMs) {
    await nextEventLoopTick();
    if (end !== undefined) return end.violation;
    if (clock.deferred === 0) clock.stall(5);
    clock.wake();
    clock.turn();
  }
  return 'Progress: a call hangs';
}

function check(holds: boolean, law: string, problem: string): void {
  if (!holds) throw new Error(`${law}: ${problem}`);
}

class OverloadRun {
  readonly #options: Options;
  readonly #clock: ManualClock;
  readonly #dice: Dice;
  readonly #network: ReturnType<typeof inMemory>;
  readonly #machines: Replicated<any>;
  readonly #servers: Server<any, any, any, any>[] = [];
  readonly #callers: ((key: string, id: number, timeoutMs?: number) => Promise<string>)[] = [];
  /** The outcome of each call, by its id. */
  readonly #outcomes: string[] = [];
  readonly #faults = new FaultTimes(() => this.#clock.monotonicMs());
  /** A lost response or a drift explains an unknown outcome, but no election. */
  readonly #losses = new FaultTimes(() => this.#clock.monotonicMs());
  readonly #unexplained = { elections: 0, unknownCalls: 0 };

  constructor(seed: number, options: Options, clock: ManualClock) {
    [this.#options, this.#clock, this.#dice] = [options, clock, new Dice(seed + 1)];
    this.#network = inMemory(clock, undefined);
    const ledger = createMachine({
      context: { ids: '' },
      on: {
        add: {
          actions: assign(({ context, event }) => {
            if (!options.startsCheap || event.id >= options.clientCount)
              clock.stall(event.ms ?? options.stepMs);
            return { ids: `${context.ids} ${event.id}` };
          }),
        },
      },
    });
    const interrupter = () =>
      Object.assign(new SimulatedInterrupter(), { nowMs: () => clock.monotonicMs() });
    this.#machines = replicate({ ledger }, { [interrupterOption]: interrupter } as never);
  }

  async play(): Promise<void> {
    const { load, clientCount, hasFaults, startsCheap } = this.#options;
    for (const id of ids) await this.#startServer(id);
    await sleep(this.#clock, 1_000);
    const losesResponses = hasFaults && this.#dice.oneIn(2);
    for (let n = 0; n < clientCount; n++) this.#addCaller(losesResponses);
    for (let n = 0; n < clientCount; n++) await this.#call();
    const stopWatching = this.#watchTerms();
    // A load that fills the log delays the urgent command too, so its failure is reported first.
    const results = await Promise.allSettled([
      typeof load === 'number' ? this.#offer(load) : this.#sendBurst(load === 'pages'),
      hasFaults ? this.#injectFaults() : this.#sendUrgent(this.#dice.between(3_000, 5_000), 1_500),
    ]);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    if (!hasFaults) await this.#overtakeQueue(1);
    if (!hasFaults && startsCheap) await this.#overtakeQueue(this.#dice.between(2, 4));
    stopWatching();
    check(this.#unexplained.elections === 0, 'Calls Wait Their Turn', 'an election has no cause');
    if (!hasFaults) await this.#transferUnderBacklog();
    await this.#checkLedger();
    await assertNothingLingers(this.#clock, () => this.#servers.map(internalsOf));
    await Promise.all(this.#servers.map((server) => server.stop()));
  }

  #watchTerms(): () => void {
    let { term } = this.#servers[0]!.status();
    const subscriptions = this.#servers.map((server) =>
      server.events$.subscribe(() => {
        if (server.status().term <= term) return;
        term = server.status().term;
        if (!this.#faults.explain(this.#clock.monotonicMs())) this.#unexplained.elections++;
      }),
    );
    return () => {
      for (const subscription of subscriptions) subscription.unsubscribe();
    };
  }

  /** Checks a figure of the whole load, which any fault or a fast clock can spoil. */
  #expect(holds: boolean, problem: string): void {
    check(holds || this.#options.hasFaults, 'Calls Wait Their Turn', problem);
  }

  /** Returns a clock with another origin. With faults, it may run at another speed. */
  #drawClock(): Clock {
    const [clock, offsetMs] = [this.#clock, this.#dice.between(0, 1e6)];
    const drawnSpeed = this.#options.hasFaults ? this.#dice.pick([0.75, 1, 1.5]) : 1;
    const speed = this.#options.hasDrift ? drawnSpeed : 1;
    // A caller with a faster clock gives up before the leader's deadline for a refusal.
    if (speed !== 1) this.#losses.add(endMs);
    return {
      monotonicMs: () => offsetMs + speed * clock.monotonicMs(),
      wallMs: () => (offsetMs % 500) + clock.wallMs(),
      schedule: (ms, run) => clock.schedule(ms / speed, run),
      defer: (run) => clock.defer(run),
    };
  }

  async #startServer(id: string): Promise<void> {
    const clock = this.#drawClock();
    const member = {
      id,
      cluster: clusterName,
      servers: Object.fromEntries(ids.map((other) => [other, other])),
      store: memoryStore({ defer: (run) => clock.defer(run) }),
      random: serverRandom(this.#dice.between(0, 2 ** 30), 0),
    };
    await bootstrapServer(member);
    const neighbours = { execute: () => Promise.reject(new Error('there is one group')) };
    const stateMachine =
      this.#options.caller === 'routed'
        ? sharded<any, any, any, any>(this.#machines, { group: 'main', isFirst: true, neighbours })
        : this.#machines;
    const transport = this.#network.transport(id);
    this.#servers.push(
      createServer<any, any, any, any>({ ...member, clock, transport, stateMachine }),
    );
    await this.#servers.at(-1)!.start();
  }

  #addCaller(losesResponses: boolean): void {
    const { caller } = this.#options;
    const [server, clock] = [this.#dice.pick(this.#servers), this.#drawClock()];
    const port: RequestPort = {
      request: (request, done) => {
        const isResponseLost = losesResponses && this.#dice.oneIn(8);
        internalsOf(server).port.request(request, (response) =>
          isResponseLost ? this.#losses.add(0) : done(response),
        );
      },
    };
    const client = Object.assign(new AsyncClient<any, any, any, any>({ port, clock }), { clock });
    const groups = { names: () => ['main'], connectionTo: () => client };
    const connection = caller === 'routed' ? shardedConnection(groups, clock) : client;
    this.#callers.push((key, id, timeoutMs = this.#options.timeoutMs) => {
      const event = { type: 'add', id };
      if (caller === 'sessionless')
        return sendOnce(server, { machine: 'ledger', key, event }, timeoutMs ?? noTimeoutMs);
      return this.#machines
        .actor(connection, 'ledger', key)
        .execute(event, { timeoutMs })
        .then(
          () => 'done',
          (error: RaftError) => error.outcome,
        );
    });
  }

  async #call(): Promise<void> {
    const id = this.#outcomes.push('pending') - 1;
    const caller = this.#callers[id % this.#callers.length]!;
    const startMs = this.#clock.monotonicMs();
    this.#outcomes[id] = await caller(`${id % this.#options.keyCount}`, id);
    const hasCause = this.#faults.explain(startMs) || this.#losses.explain(startMs);
    if (this.#outcomes[id] === 'unknown' && !hasCause) this.#unexplained.unknownCalls++;
  }

  #count(outcome: string): number {
    return this.#outcomes.filter((it) => it === outcome).length;
  }

  /** Undefined if calls wait for as long as their queue advances. */
  get #timeoutMs(): number | undefined {
    return this.#options.timeoutMs ?? (this.#options.caller === 'direct' ? 5_000 : undefined);
  }

  async #sendBurst(hasPages: boolean): Promise<void> {
    const { caller, startsCheap, stepMs } = this.#options;
    // A wrong estimate lets a whole pipeline into the log, where it has 5 s (limits.md).
    const longestMs = caller === 'sessionless' && startsCheap && !hasPages ? 5_000 : 15_000;
    const count = Math.floor((0.8 * (this.#timeoutMs ?? longestMs)) / stepMs);
    await Promise.all(await this.#spread(count, hasPages ? 4_000 : 0));
    const failedCount = this.#outcomes.length - this.#count('done');
    this.#expect(failedCount === 0, `${failedCount} calls of a burst failed`);
  }

  /** Makes calls at an even rate, and resolves when it has made the last one. */
  async #spread(count: number, ms: number): Promise<Promise<void>[]> {
    const [clock, calls]: [Clock, Promise<void>[]] = [this.#clock, []];
    for (const startMs = clock.monotonicMs(); calls.length < count; await sleep(clock, 10))
      while (calls.length < count && (calls.length / count) * ms <= clock.monotonicMs() - startMs)
        calls.push(this.#call());
    return calls;
  }

  async #offer(factor: number): Promise<void> {
    const [{ caller, stepMs }, timeoutMs] = [this.#options, this.#timeoutMs];
    // At five times the capacity, the oldest call has waited for 10 s after 12.5 s at the latest.
    const fillsQueue = caller === 'routed' && timeoutMs === undefined && factor === 5;
    const ms = fillsQueue ? 14_000 : loadMs;
    const calls = await this.#spread((factor * ms) / stepMs, ms);
    const share = (this.#count('done') * stepMs) / ms;
    this.#expect(share >= 0.8, `only ${share} of the capacity succeeded`);
    if (timeoutMs === undefined) {
      await Promise.all(calls);
      const first = this.#outcomes.indexOf('notDone');
      const isRight = fillsQueue ? first > (factor * 9_500) / stepMs : first < 0;
      this.#expect(isRight, `the first refusal is at call ${first} of ${calls.length}`);
    } else {
      await sleep(this.#clock, timeoutMs + 500);
      this.#expect(this.#count('pending') === 0, 'calls outlast their timeout');
    }
    await Promise.all(calls);
    const { unknownCalls } = this.#unexplained;
    const problem = `${unknownCalls} of ${calls.length} calls are unknown without a cause`;
    check(unknownCalls < calls.length / 100, 'Calls Wait Their Turn', problem);
  }

  /** Sessions take turns anyway, so only commands without one show the priority. */
  async #overtakeQueue(slowdown: number): Promise<void> {
    const { stepMs } = this.#options;
    // The bound refers to the latest commands, which could otherwise be the cheap urgent ones.
    await this.#sendWork(200, stepMs / slowdown);
    await Promise.all([
      this.#sendWork(2_500, stepMs),
      this.#sendUrgent(10, slowdown * windowMsMax),
    ]);
  }

  async #sendWork(totalMs: number, ms: number): Promise<void> {
    const calls = Array.from({ length: totalMs / ms }, async () => {
      const id = this.#outcomes.push('pending') - 1;
      const command = { machine: 'ledger', key: '0', event: { type: 'add', id, ms } };
      this.#outcomes[id] = await sendOnce(this.#servers[0]!, command);
    });
    await Promise.all(calls);
  }

  async #sendUrgent(afterMs: number, msMax: number): Promise<void> {
    await sleep(this.#clock, afterMs);
    const startMs = this.#clock.monotonicMs();
    const calls = urgentCommands.map(async (command) => {
      const outcome = await sendOnce(this.#dice.pick(this.#servers), toStored(command));
      const ms = this.#clock.monotonicMs() - startMs;
      const problem = `${command.kind} is ${outcome} after ${ms} ms`;
      check(outcome === 'done' && ms <= msMax, 'Accepted Work Goes First', problem);
    });
    await Promise.all(calls);
  }

  /** The backlog outlasts a client's patience and its window, so retries mix with new commands. */
  async #transferUnderBacklog(): Promise<void> {
    const calls = Array.from({ length: 400 }, async (_, n) => {
      const id = this.#outcomes.push('pending') - 1;
      const caller = n % 8 === 7 ? this.#callers.length - 1 : 0;
      this.#outcomes[id] = await this.#callers[caller]!(`ordered ${caller}`, id, 30_000);
    });
    await sleep(this.#clock, this.#dice.between(1_800, 256 * this.#options.stepMs));
    const leader = this.#servers.find((server) => server.status().role === 'leader')!;
    await Promise.all([...calls, leader.transferLeadership().catch(() => {})]);
  }

  async #injectFaults(): Promise<void> {
    for (let count = 0; count < 2; count++) {
      await sleep(this.#clock, this.#dice.between(0, loadMs / 2));
      const leader = this.#servers.find((server) => server.status().role === 'leader');
      const durationMs = this.#dice.between(0, 1_000);
      this.#faults.add(durationMs);
      if (this.#dice.oneIn(2)) leader?.transferLeadership().catch(() => {});
      const heal = this.#network.isolate(this.#dice.pick(ids), ids);
      await sleep(this.#clock, durationMs);
      // Long steps can delay the end of the fault.
      this.#faults.add(0);
      heal();
    }
  }

  async #checkLedger(): Promise<void> {
    // A call that has ended too early may still be on its way.
    await sleep(this.#clock, 2_000);
    const { instances } = await this.#machines.list(this.#servers[0]!, {
      limit: 1_000,
      timeoutMs: 30_000,
    });
    const counts = this.#outcomes.map(() => 0);
    for (const { key, snapshot } of instances) {
      const applied: number[] = snapshot.context.ids.split(' ').slice(1).map(Number);
      for (const id of applied) counts[id]!++;
      const late = applied.find((id, n) => id < applied[n - 1]!);
      const isOrdered = late === undefined || !key.startsWith('ordered');
      check(isOrdered, 'Commands Keep Their Order', `call ${late} was overtaken`);
    }
    for (const [id, outcome] of this.#outcomes.entries()) {
      const count = counts[id]!;
      const isTrue = outcome === 'unknown' ? count <= 1 : count === Number(outcome === 'done');
      check(
        isTrue,
        'Refused Calls Have No Effect',
        `call ${id} is ${outcome}, and ran ${count} times`,
      );
    }
  }
}

/** Sends a command without a session, and resolves with the type of its response. */
function sendOnce(server: object, command: object, timeoutMs?: number): Promise<string> {
  const request = {
    ...proposal('command', jsonCodec.encode(command)),
    timeoutMs,
  } as ForwardRequest;
  return new Promise((resolve) =>
    internalsOf(server).port.request(request, ({ type }) => resolve(type)),
  );
}
