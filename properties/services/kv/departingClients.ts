/**
 * Checks that an element which is popped for a departed client returns to its key. Under faults
 * such an element may be lost, so the check runs at the end, on keys of its own. Each client closes
 * its connection a few ms after the push that wakes it, while its pop may be in flight to the log.
 */
import { decoder } from '../../../actors/wire/utf8.js';
import type { AppliedInGroup, GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import type { WorkloadContext } from '../../../sim/groups/workload.js';
import { sendOnNewConnection } from './plainConnection.js';
import type { RespValue } from './respClient.js';

/** The requests that wait, push and read, for each kind of pop. A pop leaves some elements. */
const kinds = [
  ['BLPOP # 0', 'RPUSH # element y z', 'LRANGE # 0 -1'],
  ['BRPOP # 0', 'RPUSH # element y z', 'LRANGE # 0 -1'],
  ['BLMPOP 0 1 # LEFT COUNT 2', 'RPUSH # element y z', 'LRANGE # 0 -1'],
  ['BZPOPMIN # 0', 'ZADD # 1 element 2 y 3 z', 'ZRANGE # 0 -1'],
] as const;

/** The time that a client gets to block, and an element to return, in ms. */
const settleMs = 60;
/** A process learns of a closed connection within this time, in ms. */
const noticeMs = 1;
const readsMax = 20;

interface Departure {
  readonly key: string;
  /** When each entry that names the key was first applied, from the push on, in ms. */
  readonly entriesMs: number[];
  isPushed: boolean;
  closedMs: number;
  onPushApplied(): void;
}

export class DepartingClients {
  readonly law: GroupsLaw;
  readonly #context: WorkloadContext;
  readonly #pending = new Set<Departure>();
  readonly #lastIndexes = new Map<string, number>();
  readonly #sometimes = { 'a popped element was put back after its client disconnected': 0 };
  #violation: string | undefined;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.law = {
      name: 'Returned Elements',
      sentence: 'An element that is popped for a client that has left returns to its place.',
      watch: () => ({
        sometimes: this.#sometimes,
        appliedIn: (applied) => this.#onEntry(applied),
        isWaiting: () => this.#pending.size > 0,
        ended: () => this.#violation,
      }),
    };
  }

  start(): void {
    // The groups differ in latency, so each kind gets another delay in each run.
    const salt = Math.floor(this.#context.clock.nowMs * 16);
    for (const [n, kind] of kinds.entries()) this.#depart(n, kind, ((salt + 3 * n) % 12) / 2);
  }

  #onEntry({ group, index, bytes }: AppliedInGroup): undefined {
    if (this.#pending.size === 0 || index <= (this.#lastIndexes.get(group) ?? 0)) return;
    this.#lastIndexes.set(group, index);
    const text = decoder.decode(bytes);
    for (const departure of this.#pending) {
      if (!text.includes(departure.key)) continue;
      if (departure.isPushed) departure.entriesMs.push(this.#context.clock.nowMs);
      else if (text.includes(`${departure.key}!`)) departure.onPushApplied();
    }
  }

  #depart(n: number, [wait, push, read]: readonly string[], delayMs: number): void {
    const { clock } = this.#context;
    const key = `departure${n}`;
    const send = (request: string, onReply: (reply: RespValue) => void) => {
      const words = request.replace('#', key).replace('element', `${key}!`).split(' ');
      return sendOnNewConnection(this.#context, n, words, onReply);
    };
    const end = () => void this.#pending.delete(departure);
    const socket = send(wait!, end);
    if (socket === undefined) return;
    const verify = (readCount: number) =>
      send(read!, (reply) => {
        const { entriesMs, closedMs } = departure;
        // If the process did not know yet, it has sent the element, and cannot take it back.
        const mayBeSent = entriesMs.some((ms) => ms <= closedMs + noticeMs);
        if (!Array.isArray(reply) || mayBeSent) return end();
        if (reply.join() === `${key}!,y,z`) {
          if (entriesMs.length > 1)
            this.#sometimes['a popped element was put back after its client disconnected']++;
          return end();
        }
        if (readCount < readsMax) return verifyLater(readCount + 1);
        this.#violation = `after the client of ${wait} left, ${read} gives [${reply.join()}]`;
        return end();
      });
    const verifyLater = (readCount: number): void => {
      clock.schedule(settleMs, () => verify(readCount));
    };
    const departure: Departure = {
      key,
      entriesMs: [],
      isPushed: false,
      closedMs: 0,
      onPushApplied() {
        departure.isPushed = true;
        clock.schedule(delayMs, () => {
          departure.closedMs = clock.nowMs;
          socket.destroy();
          verifyLater(1);
        });
      },
    };
    this.#pending.add(departure);
    clock.schedule(settleMs, () => send(push!, (reply) => typeof reply === 'number' || end()));
  }
}
