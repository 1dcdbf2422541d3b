/** Adds subscribers and publishers to the schedules of the key-value search. */
import { expect, it } from 'vitest';
import { simulateGroups } from '../../sim/groups/simulatedGroups.js';
import type { WorkloadContext } from '../../sim/groups/workload.js';
import { drawn } from '../search/campaign.js';
import { triesAll } from '../testSupport/sampling.js';
import { kvSchedules } from './kvSchedules.js';
import { type KvCase, kvSimulation } from './playKv.js';
import { encodeRequests, ReplyParser, type RespValue } from './respClient.js';

const runCount = Number(process.env.PUBSUB_RUNS ?? (triesAll ? 8 : 1));
const messageCount = 60;

interface Subscription {
  /** The number of messages that had been sent when the subscription was acknowledged. */
  since?: number;
  readonly received: number[];
  isClosed: boolean;
}

/** Every 50 ms, publishes a number through the next process, and replaces closed subscribers. */
class Traffic {
  readonly subscriptions: Subscription[] = [];
  /** For each acknowledged message, the number of messages that had been sent by then. */
  readonly acknowledged = new Map<number, number>();
  readonly #current = new Map<number, Subscription>();
  #sentCount = 0;

  constructor(private readonly context: WorkloadContext) {
    for (let i = 0; i < messageCount; i++) context.clock.schedule(700 + 50 * i, () => this.#step());
  }

  #step(): void {
    const { length } = this.context.processes();
    for (let i = 0; i < length; i++) if (this.#current.get(i)?.isClosed ?? true) this.#subscribe(i);
    const number = this.#sentCount++;
    this.#send(number % length, ['PUBLISH', 'news', String(number)], (reply) => {
      if (typeof reply === 'number') this.acknowledged.set(number, this.#sentCount);
    });
  }

  #subscribe(target: number): void {
    const subscription: Subscription = { received: [], isClosed: false };
    const request = target % 2 === 0 ? ['SUBSCRIBE', 'news'] : ['PSUBSCRIBE', 'n*'];
    const onReply = (reply: RespValue) => {
      if (!Array.isArray(reply)) subscription.isClosed = true;
      else if (subscription.since === undefined) subscription.since = this.#sentCount;
      else subscription.received.push(Number(reply.at(-1)));
    };
    if (!this.#send(target, request, onReply, () => (subscription.isClosed = true))) return;
    this.#current.set(target, subscription);
    this.subscriptions.push(subscription);
  }

  #send(target: number, words: string[], onReply: (reply: RespValue) => void, onClose = () => {}) {
    const parser = new ReplyParser();
    const onData = (chunk: Uint8Array) => parser.push(chunk).forEach(onReply);
    const socket = this.context.processes()[target]!.connect({ onData, onClose });
    socket?.send(encodeRequests([words]));
    return socket !== undefined;
  }
}

it('delivers each message once and in one order, without a silent gap', () => {
  let deliveredCount = 0;
  for (let run = 0; run < runCount; run++) {
    // With one group, all messages are in one log from the start.
    const testCase = drawn(kvSchedules({ groups: 1 }), 1, run) as KvCase;
    if ((testCase.schedule.losses?.length ?? 0) > 0) continue;
    const options = kvSimulation(testCase);
    let traffic!: Traffic;
    const { violations } = simulateGroups({
      ...options,
      workload(context) {
        traffic = new Traffic(context);
        return options.workload!(context);
      },
    });
    expect(violations, `run ${run}`).toEqual([]);
    for (const { since = Infinity, received } of traffic.subscriptions) {
      deliveredCount += received.length;
      expect(new Set(received).size, `run ${run}`).toBe(received.length);
      // A message that was acknowledged before a received one was sent must precede that one.
      for (const [number, sentByThen] of traffic.acknowledged) {
        const later = received.findIndex((other) => other >= sentByThen);
        if (number >= since && later >= 0)
          expect(received.slice(0, later), `run ${run}`).toContain(number);
      }
      for (const other of traffic.subscriptions) {
        expect(received.filter((number) => other.received.includes(number))).toEqual(
          other.received.filter((number) => received.includes(number)),
        );
      }
    }
  }
  expect(deliveredCount).toBeGreaterThan(20 * runCount);
});
