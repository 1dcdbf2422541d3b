/**
 * Calls arrive at a multiple of a leader's capacity, or in a burst of one or many pages.
 *
 * Without faults, the load goes to one group, whose throughput and waits are checked, and the run
 * ends with transfers of leadership under a backlog. With faults, it goes to all groups. The load
 * itself excuses no election, and only a few unknown outcomes.
 */

import { jsonCodec } from '../../../../../../actors/applying/stateMachine.js';
import { AsyncClient } from '../../../../../../actors/client/asyncClient.js';
import type { RequestPort } from '../../../../../../actors/client/sessionClient.js';
import { noTimeoutMs } from '../../../../../../actors/overload/waitingCalls.js';
import type { RaftError } from '../../../../../../actors/raftError.js';
import type { Clock } from '../../../../../../actors/time/clock.js';
import { proposal } from '../../../../../../machines/state/entry.js';
import { shardedConnection } from '../../../../../../services/replicated/client/shardedConnection.js';
import { shardOf } from '../../../../../../services/replicated/log/sharding/shardsOfRequest.js';
import { toStored } from '../../../../../../services/replicated/model/state/commandCodec.js';
import type { SystemCommand } from '../../../../../../services/replicated/model/systemCommand.js';
import { type Replicated, replicate } from '../../../../../../services/replicated/replicate.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { check, Violated } from '../../../../../../testSupport/runs/programChecks.js';
import type { Workload, World } from '../../world.js';
import { checkTallies, tally } from '../calls/calls.js';

export const overloadMs = 9_000;
const machine = 'queueing';
const machines: Replicated<any> = replicate({ [machine]: tally });

/** The work ahead of an urgent command, at the cost of the latest ones (guarantee-checks.md). */
const windowMsMax = 400;
/** A leader reads the command, and the acknowledgement of its seal, after a slice of steps. */
const transitMs = 2 * 75;

/** Commands of operators, workers, activities and messages. None of them adds to a tally. */
const urgentCommands: readonly SystemCommand[] = [
  { kind: 'repair', operation: 'resume', machine, key: '0' },
  { kind: 'erase', machine, key: 'gone' },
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

export interface OverloadOptions {
  /** The store's front end sends without a session. */
  readonly caller: 'sessionless' | 'direct' | 'routed';
  readonly load: 2 | 5 | 'burst' | 'pages';
  readonly stepMs: number;
  readonly clientCount: number;
  readonly keyCount: number;
  readonly timeoutMs: number | undefined;
  /** Whether the calls before the load cost nothing, so that the leader's estimate is wrong. */
  readonly startsCheap: boolean;
  /** The speed of the clients' clocks in a run with faults. */
  readonly clockSpeed: number;
}

export function lastingOverloadWorkload(dice: Dice, _isAlone: boolean, given?: object): Workload {
  const options: OverloadOptions = {
    caller: dice.pick(['sessionless', 'direct', 'routed', 'routed']),
    load: dice.pick([2, 5, 'burst', 'pages']),
    stepMs: dice.between(10, 25),
    clientCount: dice.pick([1, 3]),
    keyCount: dice.pick([1, 40, 300]),
    timeoutMs: dice.pick([undefined, 3_000, 5_000]),
    startsCheap: dice.oneIn(3),
    clockSpeed: dice.pick([0.75, 1, 1, 1.5]),
    ...given,
  };
  return {
    code: () => machines,
    programs: { 'Calls Wait Their Turn': (world) => new Overload(world, options).play() },
    describe: () => [JSON.stringify(options)],
  };
}

/** Sends an event, and resolves with its outcome. */
type Send = (key: string, event: { type: string }, timeoutMs?: number) => Promise<string>;

class Overload {
  readonly #world: World;
  readonly #options: OverloadOptions;
  /** The group that is measured. */
  readonly #group: string;
  readonly #keys: readonly string[];
  readonly #clients: readonly Send[];
  /** The outcome of each call, by its id, and its sender if that must keep the call's order. */
  readonly #outcomes: string[] = [];
  readonly #senders: (Send | undefined)[] = [];
  #unexplainedCount = 0;

  constructor(world: World, options: OverloadOptions) {
    const { caller, clientCount, keyCount } = options;
    this.#world = world;
    this.#options = world.hasFaults ? options : { ...options, clockSpeed: 1 };
    this.#group = world.dice.pick(world.cluster.groups);
    this.#keys = Array.from({ length: keyCount }, (_, n) =>
      world.hasFaults ? `${n}` : this.#keyIn(this.#group, `${n}`),
    );
    this.#clients = Array.from({ length: clientCount }, () => this.#connect(caller));
  }

  async play(): Promise<void> {
    const { dice, hasFaults, healed, sleep } = this.#world;
    const { load, startsCheap, stepMs } = this.#options;
    for (const client of this.#clients)
      await this.#call(client, this.#keys[0]!, startsCheap ? 0 : stepMs);
    // A load that fills the log delays the urgent command too, so its failure is reported first.
    const results = await Promise.allSettled([
      typeof load === 'number' ? this.#offer(load) : this.#sendBurst(load === 'pages'),
      hasFaults ? healed : this.#sendUrgent(dice.between(3_000, 5_000), 1_500),
    ]);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    if (!hasFaults) {
      await this.#overtakeQueue(1);
      if (startsCheap) await this.#overtakeQueue(dice.between(2, 4));
      await this.#transferUnderBacklog();
    }
    // A call that has ended too early may still be in flight.
    await sleep(2_000);
    const law = 'Refused Calls Have No Effect';
    await checkTallies(this.#world, machine, this.#outcomes, law, (id) => this.#senders[id]);
  }

  get #nowMs(): number {
    return this.#world.cluster.clock.monotonicMs();
  }

  #ownerOf(key: string): string {
    return this.#world.cluster.ownerOf(shardOf(machine, key)) ?? this.#group;
  }

  #keyIn(group: string, prefix: string): string {
    for (let n = 0; ; n++) if (this.#ownerOf(`${prefix}.${n}`) === group) return `${prefix}.${n}`;
  }

  /** Only a routed client follows a move. The others send to the group that has the key. */
  #connect(caller: OverloadOptions['caller']): Send {
    const { cluster, dice } = this.#world;
    const ports = new Map(cluster.groups.map((group) => [group, cluster.openPatientPort(group)]));
    if (caller === 'sessionless')
      return (key, event, timeoutMs = noTimeoutMs) =>
        sendOnce(ports.get(this.#ownerOf(key))!, { machine, key, event }, timeoutMs);
    const [speed, offsetMs] = [this.#options.clockSpeed, dice.between(0, 1e6)];
    const clock: Clock = {
      ...cluster.clock,
      monotonicMs: () => offsetMs + speed * this.#nowMs,
      schedule: (ms, run) => cluster.clock.schedule(ms / speed, run),
    };
    const clients = [...ports.values()].map((port) =>
      Object.assign(new AsyncClient<any, any, any, any>({ port, clock }), { clock }),
    );
    const connectionTo = (group: string) => clients[cluster.groups.indexOf(group)]!;
    const router = shardedConnection({ names: () => cluster.groups, connectionTo }, clock);
    return (key, event, timeoutMs) =>
      machines
        .actor(caller === 'routed' ? router : connectionTo(this.#ownerOf(key)), machine, key)
        .execute(event, { timeoutMs })
        .then(
          () => 'done',
          // With `done`, the cluster has answered that it does not apply the event.
          ({ outcome }: RaftError) => (outcome === 'done' ? 'notDone' : outcome),
        );
  }

  async #call(send: Send, key: string, ms: number, timeoutMs?: number): Promise<void> {
    const [{ faults, hasFaults }, { caller, clockSpeed }] = [this.#world, this.#options];
    const [id, startMs] = [this.#outcomes.push('pending') - 1, this.#nowMs];
    const event = { type: 'add', id, ms };
    this.#senders[id] = caller === 'routed' || !hasFaults ? send : undefined;
    this.#outcomes[id] = await send(key, event, timeoutMs);
    // A caller with a faster clock gives up before the leader's deadline for a refusal.
    if (this.#outcomes[id] === 'unknown' && clockSpeed <= 1 && !faults.explain(startMs))
      this.#unexplainedCount++;
  }

  #count(outcome: string): number {
    return this.#outcomes.filter((it) => it === outcome).length;
  }

  /** Checks a figure of the whole load, which any fault can spoil. */
  #expect(holds: boolean, problem: string): void {
    check(holds || this.#world.hasFaults, problem);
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
    const { clientCount, keyCount, stepMs, timeoutMs } = this.#options;
    const calls: Promise<void>[] = [];
    for (const startMs = this.#nowMs; calls.length < count; await this.#world.sleep(10))
      for (let n = calls.length; n < count && (n / count) * ms <= this.#nowMs - startMs; n++) {
        const [client, key] = [this.#clients[n % clientCount]!, this.#keys[n % keyCount]!];
        calls.push(this.#call(client, key, stepMs, timeoutMs));
      }
    return calls;
  }

  async #offer(factor: number): Promise<void> {
    const [{ caller, stepMs }, timeoutMs] = [this.#options, this.#timeoutMs];
    // At five times the capacity, the oldest call has waited for 10 s after 12.5 s at the latest.
    const fillsQueue = caller === 'routed' && timeoutMs === undefined && factor === 5;
    const ms = fillsQueue ? 14_000 : overloadMs;
    const calls = await this.#spread((factor * ms) / stepMs, ms);
    const share = (this.#count('done') * stepMs) / ms;
    this.#expect(share >= 0.8, `only ${share} of the capacity succeeded`);
    if (timeoutMs === undefined) {
      await Promise.all(calls);
      const first = this.#outcomes.indexOf('notDone');
      const isRight = fillsQueue ? first > (factor * 9_500) / stepMs : first < 0;
      this.#expect(isRight, `the first refusal is at call ${first} of ${calls.length}`);
    } else {
      await this.#world.sleep(timeoutMs + 500);
      this.#expect(this.#count('pending') === 0, 'calls outlast their timeout');
    }
    await Promise.all(calls);
    const problem = `${this.#unexplainedCount} of ${calls.length} calls are unknown`;
    check(this.#unexplainedCount < calls.length / 100, `${problem} without a cause`);
  }

  /** Sessions take turns anyway, so only commands without one show the priority. */
  async #overtakeQueue(slowdown: number): Promise<void> {
    const { stepMs } = this.#options;
    const port = this.#world.cluster.openPatientPort(this.#group);
    const send: Send = (key, event) => sendOnce(port, { machine, key, event });
    const sendWork = (totalMs: number, ms: number) =>
      Promise.all(Array.from({ length: totalMs / ms }, () => this.#call(send, this.#keys[0]!, ms)));
    // The bound refers to the latest commands, which could otherwise be the cheap urgent ones.
    await sendWork(200, stepMs / slowdown);
    await Promise.all([
      sendWork(2_500, stepMs),
      this.#sendUrgent(10, slowdown * windowMsMax + transitMs, port),
    ]);
  }

  async #sendUrgent(
    afterMs: number,
    msMax: number,
    port = this.#world.cluster.openPatientPort(this.#group),
  ): Promise<void> {
    await this.#world.sleep(afterMs);
    const startMs = this.#nowMs;
    const calls = urgentCommands.map(async (command) => {
      const key = 'key' in command && { key: this.#keyIn(this.#group, command.key!) };
      const outcome = await sendOnce(port, toStored({ ...command, ...key }));
      const ms = this.#nowMs - startMs;
      const problem = `${command.kind} is ${outcome} after ${ms} ms`;
      if (outcome !== 'done' || ms > msMax) throw new Violated('Accepted Work Goes First', problem);
    });
    await Promise.all(calls);
  }

  /** The backlog outlasts a client's patience and its window, so retries mix with new commands. */
  async #transferUnderBacklog(): Promise<void> {
    const [{ cluster, dice, faults, sleep }, { stepMs }] = [this.#world, this.#options];
    if (cluster.processesOf(this.#group).length === 1) return;
    const calls = cluster.groups.flatMap((group) => {
      const key = this.#keyIn(group, 'ordered');
      return Array.from({ length: group === this.#group ? 400 : 150 }, (_, n) =>
        this.#call(this.#clients.at(n % 8 === 7 ? -1 : 0)!, key, stepMs, 30_000),
      );
    });
    await sleep(dice.between(1_800, 256 * stepMs));
    faults.add(0);
    for (const group of cluster.groups)
      cluster.transfer(group, cluster.leaderOf(group).process + 1);
    await Promise.all(calls);
  }
}

/** Sends a command without a session, and resolves with its outcome. */
function sendOnce(port: RequestPort, command: object, timeoutMs?: number): Promise<string> {
  const request = { ...proposal('command', jsonCodec.encode(command)), timeoutMs };
  return new Promise((resolve) =>
    port.request(request as never, ({ type }) => resolve(type === 'threw' ? 'notDone' : type)),
  );
}
