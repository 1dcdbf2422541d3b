/**
 * Clerks, the labs' term for store clients. They route each key to its group, follow redirects, and
 * record a history that is checked at the end.
 */
import { slotCodec } from '../../../services/kv/store/slots.js';
import { type ShardConfiguration, unplanned } from '../../../services/shards/shardConfiguration.js';
import { ownerOf } from '../../../services/shards/shardRanges.js';
import type { ShardStatus } from '../../../services/shards/shardStatus.js';
import type { KvInput, KvValue } from '../../../sim/linearizability/kv.js';
import { type Clerk, clerkOf } from '../../../sim/scenarios/clerks.js';
import { CallHistory } from '../../../sim/scenarios/lab/callHistory.js';
import type { LabClient } from '../../../sim/scenarios/lab/labClient.js';
import { assertThat } from '../../../sim/scenarios/lab/scenarioFailed.js';
import type { Task } from '../../../sim/scenarios/lab/task.js';
import { commandOf, isQuery, valueOf } from './commandOf.js';
import { slotOf } from './evenKeys.js';
import { nameOf } from './groupNames.js';
import type { ShardLab } from './shardLab.js';

/** The read timeout, in ms, after which a clerk reloads the plan. */
const silenceMs = 500;
/** The delay before a retry or before following a redirect, in ms. */
const comeBackMs = 5;
/** The delay before reloading the plan after a redirect without a destination, in ms. */
const lostMs = 50;

export class ShardClerks {
  readonly history: CallHistory;
  readonly #lab: ShardLab;
  #made = 0;

  constructor(lab: ShardLab) {
    this.#lab = lab;
    this.history = new CallHistory(lab.clock);
  }

  clerk(): Clerk {
    const client = this.#made++;
    const way = new Way(this.#lab);
    return clerkOf((input) => this.history.record(client, input, way.ask(input)));
  }

  /** A clerk that sends all requests to one group, retrying until that serves them. */
  stubborn(group: number): Clerk {
    const client = this.#made++;
    const way = new Way(this.#lab, nameOf(group));
    return clerkOf((input) => this.history.record(client, input, way.ask(input)));
  }
}

/** Routes one clerk's requests to the groups that own the keys. */
class Way {
  readonly #lab: ShardLab;
  readonly #only: string | undefined;
  readonly #clients = new Map<string, LabClient>();
  /** The slot owners learned from redirects since the plan was loaded. */
  readonly #told = new Map<number, string>();
  #plan: ShardConfiguration | undefined;

  constructor(lab: ShardLab, only?: string) {
    this.#lab = lab;
    this.#only = only;
  }

  *ask(input: KvInput): Task<KvValue> {
    const slot = slotOf(input.key);
    for (;;) {
      const group = this.#only ?? (yield* this.#groupOf(slot));
      const reply = yield* this.#askOnce(group, input);
      if (reply === undefined) {
        this.#forget();
        continue;
      }
      if (reply.startsWith('-TRYAGAIN')) {
        yield comeBackMs;
        continue;
      }
      const moved = /^-MOVED \d+ (\S*)/u.exec(reply);
      if (moved === null) return valueOf(reply);
      const [, to = ''] = moved;
      if (to === '') this.#forget();
      else this.#told.set(slot, to);
      yield to === '' ? lostMs : comeBackMs;
    }
  }

  /** Returns undefined if a read times out. Writes have no timeout, since they may have applied. */
  *#askOnce(group: string, input: KvInput): Task<string | undefined> {
    const kind = isQuery(input) ? 'query' : 'command';
    const timeoutMs = kind === 'query' ? silenceMs : undefined;
    const outcome = yield* this.#clientOf(group).ask(kind, commandOf(input), timeoutMs);
    if (outcome.type === 'done') return new TextDecoder().decode(outcome.bytes);
    assertThat(kind === 'query', `${input.type}: ${outcome.type}`);
    return undefined;
  }

  /** A slot's owner. Without a plan, that is the first group. */
  *#groupOf(slot: number): Task<string> {
    this.#plan ??= yield* this.#askForPlan();
    return this.#told.get(slot) ?? ownerOf(this.#plan.ranges, slot) ?? nameOf(0);
  }

  /** Loads the plan from the first group that responds with one. */
  *#askForPlan(): Task<ShardConfiguration> {
    for (const group of this.#lab.groups.keys()) {
      const client = this.#clientOf(nameOf(group));
      const outcome = yield* client.ask('query', slotCodec.statusQuery, silenceMs);
      if (outcome.type !== 'done') continue;
      const { plan } = slotCodec.readAnswer(outcome.bytes) as ShardStatus;
      if (plan.number > 0) return plan;
    }
    return unplanned;
  }

  #clientOf(group: string): LabClient {
    const known = this.#clients.get(group);
    if (known !== undefined) return known;
    const client = this.#lab.clientOf(group);
    this.#clients.set(group, client);
    return client;
  }

  /** Clears the routing information, so that the plan is reloaded. */
  #forget(): void {
    this.#plan = undefined;
    this.#told.clear();
  }
}
