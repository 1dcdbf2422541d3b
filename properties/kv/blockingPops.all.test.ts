/** Runs producers and blocked consumers under the faults and moves of the key-value search. */
import { expect, it } from 'vitest';
import type { GroupsLaw } from '../../sim/groups/groupsLaw.js';
import { simulateGroups } from '../../sim/groups/simulatedGroups.js';
import type { WorkloadContext } from '../../sim/groups/workload.js';
import { drawn } from '../search/campaign.js';
import { hasPermanentFault } from '../shards/groupSituations.js';
import { triesAll } from '../support/sampling.js';
import { kvSchedules } from './kvSchedules.js';
import { type KvCase, kvSimulation } from './playKv.js';
import { encodeRequests, ReplyParser, type RespValue } from './respClient.js';

const runCount = Number(process.env.BLOCKING_RUNS ?? (triesAll ? 8 : 1));
const elementCount = 40;
/** The schedules move the slots of these tags. */
const keys = ['{a}jobs', '{b}jobs'];
const retryMs = 100;

class Traffic {
  readonly acknowledged: string[] = [];
  readonly received: string[] = [];
  /** The pops whose connection closed. Each may have taken an element. */
  closedCount = 0;
  #pendingPushCount = elementCount;

  constructor(private readonly context: WorkloadContext) {
    const { clock } = context;
    for (let i = 0; i < elementCount; i++) clock.schedule(700 + 70 * i, () => this.#produce(i));
    for (let i = 0; i < 3; i++) clock.schedule(600, () => this.#consume(i));
  }

  get problem(): string | undefined {
    if (this.#pendingPushCount > 0) return 'a push has no outcome';
    const missing = this.acknowledged.filter((element) => !this.received.includes(element));
    return missing.length > this.closedCount ? `${missing.join()} reached no consumer` : undefined;
  }

  #produce(number: number): void {
    const element = `job${number}`;
    this.#send(number, ['RPUSH', keys[number % 2]!, element], (reply) => {
      this.#pendingPushCount--;
      if (typeof reply === 'number') this.acknowledged.push(element);
    });
  }

  #consume(target: number): void {
    const isSent = this.#send(target, ['BLPOP', ...keys, target === 0 ? '0.3' : '0'], (reply) => {
      if (Array.isArray(reply)) this.received.push(reply[1] as string);
      else if (reply === undefined) this.closedCount++;
      this.context.clock.schedule(Array.isArray(reply) ? 0 : retryMs, () => this.#consume(target));
    });
    if (!isSent) this.closedCount--;
  }

  /** Sends a command on a new connection. `done` receives undefined if that closes, or fails. */
  #send(target: number, words: string[], done: (reply: RespValue | undefined) => void): boolean {
    const processes = this.context.processes();
    const parser = new ReplyParser();
    let isDone = false;
    const finish = (reply?: RespValue): void => {
      if (isDone) return;
      isDone = true;
      socket?.destroy();
      done(reply);
    };
    const socket = processes[target % processes.length]!.connect({
      onData: (chunk) => parser.push(chunk).forEach((reply) => finish(reply)),
      onClose: () => finish(),
    });
    if (socket === undefined) finish();
    else socket.send(encodeRequests([words]));
    return socket !== undefined;
  }
}

it('delivers each element to one blocked client, unless its connection closes', () => {
  let [checkedCount, deliveredCount] = [0, 0];
  for (let run = 0; checkedCount < runCount; run++) {
    const { schedule, seed } = drawn(kvSchedules({ groups: 1 + (run % 3) }), 1, run) as KvCase;
    if ((schedule.losses?.length ?? 0) > 0 || hasPermanentFault(schedule)) continue;
    // Only the operator remains, because FLUSHALL would remove elements.
    const load = schedule.load.filter(({ command }) => command?.[0]?.startsWith('RAFTCHART PLAN'));
    const options = kvSimulation({ schedule: { ...schedule, load }, seed });
    let traffic!: Traffic;
    const delivery: GroupsLaw = {
      name: 'Delivery',
      sentence: 'Once the faults are over, blocked clients receive the remaining elements.',
      watch: () => ({
        sometimes: {},
        isWaiting: () => traffic.problem !== undefined,
        allLeftAlone: () => traffic.problem,
      }),
    };
    const { violations } = simulateGroups({
      ...options,
      groupsLaws: [...options.groupsLaws!, delivery],
      workload(context) {
        traffic = new Traffic(context);
        return options.workload!(context);
      },
    });
    expect(violations, `run ${run}`).toEqual([]);
    expect(traffic.problem, `run ${run}`).toBeUndefined();
    expect(new Set(traffic.received).size, `run ${run}`).toBe(traffic.received.length);
    deliveredCount += traffic.received.length;
    checkedCount++;
  }
  expect(deliveredCount).toBeGreaterThan(10 * runCount);
});
