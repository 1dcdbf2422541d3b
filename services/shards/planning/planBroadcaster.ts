/**
 * Broadcasts the plan from the leader of the planner, or of the group that has just handed that
 * role over. Each group receives a plan once. While groups are leaving or a lost group is being
 * recovered, the broadcaster also polls all groups for their shards.
 */
import type { Office } from '../../../actors/applying/office.js';
import type { Cancel } from '../../../actors/time/clock.js';
import type { ShardsEvent } from '../nextConfiguration.js';
import type { PlanTalk } from '../planExchange.js';
import type { ShardCodec } from '../shardCodec.js';
import type { ShardConfiguration } from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';

export interface PlanTellerOptions<C> {
  readonly office: Office<C>;
  /** The name of this group. */
  readonly group: string;
  readonly codec: ShardCodec<C, unknown>;
  readonly talk: Pick<PlanTalk<C>, 'tell'>;
  /** Returns this group's status. */
  readonly status: () => ShardStatus;
  /** Called when every group has received the plan or failed to respond. */
  readonly told: () => void;
}

/** Exponential backoff for resending the plan to an unresponsive group, in ms. */
const restMinMs = 200;
const restMaxMs = 5_000;

/** How long an unresponsive group may delay rebalancing, in ms. */
const patienceMs = 1_000;

/**
 * Poll interval during a drain or recovery, in ms. It grows by half each round up to the maximum,
 * because each poll is an entry in every group's log.
 */
const lookMinMs = 400;
const lookMaxMs = 10_000;

export class PlanTeller<C> {
  readonly #options: PlanTellerOptions<C>;
  #plan: ShardConfiguration | undefined;
  /** Each group's latest response to the current plan. Undefined if it did not respond. */
  readonly #heard = new Map<string, ShardStatus | undefined>();
  readonly #cancels = new Set<Cancel>();
  #isPatient = true;
  #isLooking = false;
  #lookMs = lookMinMs;
  #isStopped = false;

  constructor(options: PlanTellerOptions<C>) {
    this.#options = options;
    this.look();
  }

  /**
   * Whether moves may start: every group has received the plan or failed to respond. If this group
   * is then lost, the others know all groups that may own shards.
   */
  get hasToldAll(): boolean {
    return !this.#isPatient || this.#others().every((group) => this.#heard.has(group));
  }

  /** Broadcasts the plan if it has changed. Call after applying a control command or a snapshot. */
  look(): void {
    const { plan } = this.#options.status();
    if (plan === this.#plan) return;
    this.#stopAll();
    const { group } = this.#options;
    this.#plan = plan.planner === group || plan.passedOnBy === group ? plan : undefined;
    this.#heard.clear();
    this.#lookMs = lookMinMs;
    this.#isPatient = this.#plan !== undefined;
    if (this.#plan === undefined) return;
    for (const group of this.#everybody()) this.#tell(group, restMinMs);
    // There may be no other group to wait for.
    this.#later(0, () => this.#conclude());
    this.#later(patienceMs, () => {
      this.#isPatient = false;
      this.#options.told();
    });
  }

  /** Stops broadcasting, when this server steps down. */
  leave(): void {
    this.#isStopped = true;
    this.#stopAll();
  }

  #stopAll(): void {
    for (const cancel of this.#cancels) cancel();
    this.#cancels.clear();
    this.#isLooking = false;
  }

  /** All other groups that may own shards. */
  #others(): readonly string[] {
    const { groups = {}, leaving = {} } = this.#plan ?? {};
    const names = [...Object.keys(groups), ...Object.keys(leaving)];
    return names.filter((name) => name !== this.#options.group);
  }

  /** Includes lost groups, so that one that returns learns that it was declared lost. */
  #everybody(): readonly string[] {
    return [...this.#others(), ...Object.keys(this.#plan?.lost ?? {})];
  }

  #tell(group: string, restMs: number): void {
    const plan = this.#plan;
    this.#options.talk.tell(group, (status) => {
      if (this.#isStopped || this.#plan !== plan) return;
      const isNews = status !== undefined || !this.#heard.has(group);
      if (isNews) this.#heard.set(group, status);
      if (status === undefined) {
        this.#later(restMs, () => this.#tell(group, Math.min(2 * restMs, restMaxMs)));
      }
      if (!isNews) return;
      this.#conclude();
      if (this.hasToldAll) this.#options.told();
    });
  }

  #later(ms: number, run: () => void): void {
    const cancel = this.#options.office.clock.schedule(ms, () => {
      this.#cancels.delete(cancel);
      run();
    });
    this.#cancels.add(cancel);
  }

  /** Once all groups have reported, proposes the end of a recovery or drain, and polls again. */
  #conclude(): void {
    const { office, codec, group, status } = this.#options;
    const { planner, seeking, leaving = {} } = this.#plan!;
    const isSearch = seeking !== undefined || Object.keys(leaving).length > 0;
    if (planner !== group || !isSearch || this.#isLooking) return;
    const said = this.#others().map((name) => [name, this.#heard.get(name)] as const);
    if (said.some(([, one]) => one === undefined)) return;
    const all = new Map([[group, status()], ...(said as (readonly [string, ShardStatus])[])]);
    const event = seeking === undefined ? emptiedIn(all, leaving) : foundIn(all, seeking);
    if (event !== undefined) office.propose(codec.order({ order: 'plan', event }));
    this.#isLooking = true;
    this.#later(this.#lookMs, () => {
      this.#lookMs = Math.min(1.5 * this.#lookMs, lookMaxMs);
      this.#isLooking = false;
      for (const [name] of said) this.#heard.delete(name);
      for (const [name] of said) this.#tell(name, restMinMs);
      this.#conclude();
    });
  }
}

function foundIn(all: ReadonlyMap<string, ShardStatus>, seeking: number): ShardsEvent {
  const has = [...all].map(([name, { owned, open }]) => [name, { owned, open }]);
  return { type: 'found', seeking, has: Object.fromEntries(has) };
}

/** Returns an `emptied` event for the leaving groups that have no shards and none in flight. */
function emptiedIn(
  all: ReadonlyMap<string, ShardStatus>,
  leaving: ShardConfiguration['groups'],
): ShardsEvent | undefined {
  const awaited = new Set([...all.values()].flatMap(({ open }) => open.map(({ to }) => to)));
  const groups = Object.keys(leaving).filter((name) => {
    const { owned = [], open = [] } = all.get(name) ?? {};
    return owned.length + open.length === 0 && !awaited.has(name);
  });
  return groups.length === 0 ? undefined : { type: 'emptied', groups };
}
