/**
 * The store clients of the scenarios, called clerks in the MIT labs. They route each key to its
 * group, follow redirects, and record a history that is checked at the end.
 */
import { keySlot, slotCount } from '../../../services/kv/store/keySlot.js';
import { encodeCommand, operation } from '../../../services/kv/store/kvCommand.js';
import { slotCodec } from '../../../services/kv/store/slots.js';
import { ownerOf } from '../../../services/shardable/shardRanges.js';
import { type ShardConfiguration, unplanned } from '../../../services/shards/shardConfiguration.js';
import type { ShardStatus } from '../../../services/shards/shardStatus.js';
import type { KvInput, KvValue } from '../../../sim/linearizability/kv.js';
import { type Clerk, clerkOf } from '../../../sim/scenarios/clerks.js';
import { CallHistory } from '../../../sim/scenarios/lab/callHistory.js';
import type { LabClient } from '../../../sim/scenarios/lab/labClient.js';
import { assertThat } from '../../../sim/scenarios/lab/scenarioAssertions.js';
import type { Task } from '../../../sim/scenarios/lab/task.js';
import { groupName } from './labController.js';
import type { ShardLab } from './shardLab.js';

const utf8 = new TextEncoder();

export function slotOf(key: string): number {
  return keySlot(utf8.encode(key));
}

/** Returns one key from each of `count` equal slot ranges. */
export function evenKeys(count: number): readonly string[] {
  const keys = new Map<number, string>();
  for (let candidate = 0; keys.size < count; candidate++) {
    const key = `key ${candidate}`;
    const shard = Math.floor((slotOf(key) * count) / slotCount);
    if (!keys.has(shard)) keys.set(shard, key);
  }
  return Array.from({ length: count }, (_, shard) => keys.get(shard)!);
}

const opcodes = { get: operation.get, put: operation.set, append: operation.append } as const;

function commandOf(input: KvInput): Uint8Array {
  const value = input.type === 'get' ? [] : [utf8.encode(input.value)];
  return encodeCommand(opcodes[input.type], 0, utf8.encode(input.key), ...value);
}

/** Parses a reply. Returns null for a missing key and for writes. */
function parseReply(reply: string): KvValue {
  assertThat(!reply.startsWith('-'), `the store answered ${reply}`);
  return reply.startsWith('$') ? reply.slice(1) : null;
}

/** How long a client waits for a read before it reloads the shard plan, in ms. */
const readTimeoutMs = 500;
/** The delay before a retry or before following a redirect, in ms. */
const retryDelayMs = 5;
/**
 * The delay, in ms, before a client reloads the plan after getting a redirect that names no group.
 */
const reloadDelayMs = 50;

export class ShardClerks {
  readonly history: CallHistory;
  readonly #lab: ShardLab;
  #clerkCount = 0;

  constructor(lab: ShardLab) {
    this.#lab = lab;
    this.history = new CallHistory(lab.clock);
  }

  clerk(): Clerk {
    const client = this.#clerkCount++;
    const router = new ClerkRouter(this.#lab);
    return clerkOf((input) => this.history.record(client, input, router.send(input)));
  }

  /**
   * Creates a client that sends all requests to one group, and retries until that group serves
   * them.
   */
  pinnedClerk(group: number): Clerk {
    const client = this.#clerkCount++;
    const router = new ClerkRouter(this.#lab, groupName(group));
    return clerkOf((input) => this.history.record(client, input, router.send(input)));
  }
}

/** Routes one clerk's requests to the groups that own the keys. */
class ClerkRouter {
  readonly #lab: ShardLab;
  readonly #pinnedGroup: string | undefined;
  readonly #clients = new Map<string, LabClient>();
  /** The slot owners learned from redirects since the plan was loaded. */
  readonly #redirects = new Map<number, string>();
  #plan: ShardConfiguration | undefined;

  constructor(lab: ShardLab, pinnedGroup?: string) {
    this.#lab = lab;
    this.#pinnedGroup = pinnedGroup;
  }

  *send(input: KvInput): Task<KvValue> {
    const slot = slotOf(input.key);
    for (;;) {
      const group = this.#pinnedGroup ?? (yield* this.#groupOf(slot));
      const reply = yield* this.#sendOnce(group, input);
      if (reply === undefined) {
        this.#clearRoutes();
        continue;
      }
      if (reply.startsWith('-TRYAGAIN')) {
        yield retryDelayMs;
        continue;
      }
      const redirectMatch = /^-MOVED \d+ (\S*)/u.exec(reply);
      if (redirectMatch === null) return parseReply(reply);
      const [, to = ''] = redirectMatch;
      if (to === '') this.#clearRoutes();
      else this.#redirects.set(slot, to);
      yield to === '' ? reloadDelayMs : retryDelayMs;
    }
  }

  /**
   * Sends one request. Returns undefined if a read times out. Writes have no timeout, because a
   * write that timed out might still have been applied.
   */
  *#sendOnce(group: string, input: KvInput): Task<string | undefined> {
    const kind = input.type === 'get' ? 'query' : 'command';
    const timeoutMs = kind === 'query' ? readTimeoutMs : undefined;
    const outcome = yield* this.#clientOf(group).sendRequest(kind, commandOf(input), timeoutMs);
    if (outcome.type === 'done') return new TextDecoder().decode(outcome.bytes);
    assertThat(kind === 'query', `${input.type}: ${outcome.type}`);
    return undefined;
  }

  /**
   * Returns the group that owns a slot. While there is no plan, the first group owns every slot.
   */
  *#groupOf(slot: number): Task<string> {
    this.#plan ??= yield* this.#loadPlan();
    return this.#redirects.get(slot) ?? ownerOf(this.#plan.ranges, slot) ?? groupName(0);
  }

  /** Asks the groups for the plan in turn, and returns the first plan received. */
  *#loadPlan(): Task<ShardConfiguration> {
    for (const group of this.#lab.groups.keys()) {
      const client = this.#clientOf(groupName(group));
      const outcome = yield* client.sendRequest('query', slotCodec.statusQuery, readTimeoutMs);
      if (outcome.type !== 'done') continue;
      const { plan } = slotCodec.readAnswer(outcome.bytes) as ShardStatus;
      if (plan.number > 0) return plan;
    }
    return unplanned;
  }

  #clientOf(group: string): LabClient {
    const existing = this.#clients.get(group);
    if (existing !== undefined) return existing;
    const client = this.#lab.clientOf(group);
    this.#clients.set(group, client);
    return client;
  }

  /** Clears the routing information, so that the plan is reloaded. */
  #clearRoutes(): void {
    this.#plan = undefined;
    this.#redirects.clear();
  }
}
