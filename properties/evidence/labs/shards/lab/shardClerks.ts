/**
 * The key-value clients of the scenarios, called clerks in the MIT labs. They send requests through
 * the production shard router, and record a history that is checked at the end.
 */

import type { CallOutcome } from '../../../../../machines/client/clientContext.js';
import { operation } from '../../../../../services/kv/store/kvCommand.js';
import { decodeRedirect } from '../../../../../services/kv/store/slots.js';
import { encodeCommand } from '../../../../../services/platform/redis/protocol/commandEncoding.js';
import { keySlot, slotCount } from '../../../../../services/platform/redis/protocol/keySlot.js';
import { slotCodec } from '../../../../../services/platform/redis/protocol/slotCodec.js';
import { OwnerLoader } from '../../../../../services/platform/sharding/shards/routing/ownerLoader.js';
import { ShardRouter } from '../../../../../services/platform/sharding/shards/routing/shardRouter.js';
import type { ShardStatus } from '../../../../../services/platform/sharding/shards/shardStatus.js';
import type { KvInput, KvValue } from '../../../../../sim/linearizability/kv.js';
import { exactClock } from '../../../../../sim/time/exactClock.js';
import { assertThat } from '../../../../protocols/labScenarios/lab/scenarioAssertions.js';
import type { Task } from '../../../../protocols/labScenarios/lab/task.js';
import { CallHistory } from '../../lab/callHistory.js';
import { type Clerk, clerkOf } from '../../lab/clerks.js';
import type { LabClient } from '../../lab/labClient.js';
import { groupName } from './controllerClients.js';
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

/** How long a client waits for a read before it refreshes its shard routing table, in ms. */
const readTimeoutMs = 500;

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
    const connection = new ClerkConnection(this.#lab);
    return clerkOf((input) => this.history.record(client, input, connection.send(input)));
  }

  /** Creates a client that sends every request to one group, and retries until it is served. */
  pinnedClerk(group: number): Clerk {
    const client = this.#clerkCount++;
    const connection = new ClerkConnection(this.#lab, groupName(group));
    return clerkOf((input) => this.history.record(client, input, connection.send(input)));
  }
}

/** One key-value client's shard router, and its sessions with the groups. */
class ClerkConnection {
  readonly #lab: ShardLab;
  readonly #clients = new Map<string, LabClient>();
  readonly #owners: OwnerLoader;
  readonly #router: ShardRouter<Uint8Array, CallOutcome>;

  constructor(lab: ShardLab, pinnedGroup?: string) {
    const clock = exactClock(lab.clock);
    const names = lab.groups.map((_, group) => groupName(group));
    this.#lab = lab;
    this.#owners = new OwnerLoader({
      groups: () => (pinnedGroup === undefined ? names : [pinnedGroup]),
      queryStatus: (group, done) =>
        this.#sendTo(group, 'query', slotCodec.statusQuery, (outcome) =>
          done(
            outcome.type === 'done'
              ? (slotCodec.readAnswer(outcome.bytes) as ShardStatus)
              : undefined,
          ),
        ),
      clock,
    });
    this.#router = new ShardRouter({
      routingTable: this.#owners.routingTable,
      clock,
      timeoutMs: Number.POSITIVE_INFINITY,
      send: (group, { kind, message }, done) =>
        this.#sendTo(pinnedGroup ?? group, kind === 'execute' ? 'command' : 'query', message, done),
      redirectOf: (outcome) =>
        outcome.type === 'done' ? decodeRedirect(outcome.bytes) : undefined,
    });
  }

  /** Runs an operation. A read that times out is repeated; a write has no timeout. */
  *send(input: KvInput): Task<KvValue> {
    for (;;) {
      let outcome!: CallOutcome;
      yield (resume) =>
        this.#owners.whenLoaded(() =>
          this.#route(input, (result) => {
            outcome = result;
            resume();
          }),
        );
      if (outcome.type === 'done') return parseReply(new TextDecoder().decode(outcome.bytes));
      assertThat(input.type === 'get', `${input.type}: ${outcome.type}`);
      this.#owners.reload();
    }
  }

  #route(input: KvInput, done: (outcome: CallOutcome) => void): void {
    const [message, shards] = [commandOf(input), [slotOf(input.key)]];
    if (input.type === 'get') this.#router.route({ kind: 'query', message, shards, done });
    else this.#router.execute(message, shards, done);
  }

  #sendTo(
    group: string,
    kind: 'command' | 'query',
    bytes: Uint8Array,
    done: (outcome: CallOutcome) => void,
  ): void {
    const client = this.#clients.get(group) ?? this.#lab.clientOf(group);
    this.#clients.set(group, client);
    function* request(): Task {
      done(yield* client.sendRequest(kind, bytes, kind === 'query' ? readTimeoutMs : undefined));
    }
    this.#lab.spawn(request());
  }
}
