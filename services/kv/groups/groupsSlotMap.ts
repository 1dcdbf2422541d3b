/** Builds the slot map for cluster-aware clients from the statuses of the groups. */
import type { Clock } from '../../../actors/time/clock.js';
import type { ServerId } from '../../../machines/entry.js';
import { joined, type Shards } from '../../shards/shardRanges.js';
import type { ShardStatus } from '../../shards/shardStatus.js';
import type { PortOutcome } from '../redis/commandPort.js';
import { errorReply, type Reply } from '../redis/reply.js';
import type { SlotGroup, SlotMap, SlotProcess } from '../redis/slotMap.js';
import { slotCodec, slotsOf } from '../store/slots.js';
import type { GroupAccess, HostedGroup } from './hostedGroup.js';
import { processId } from './processId.js';
import type { SlotWhereabouts } from './routingTable.js';

/** Timeout for a status query to a remote group, in ms. */
const patienceMs = 1_000;
/** How long a remote group's status is cached, in ms. */
const freshMs = 1_000;
const never = Number.NEGATIVE_INFINITY;

export interface GroupsSlotMapOptions {
  readonly hosted: readonly HostedGroup[];
  readonly whereabouts: SlotWhereabouts;
  readonly access: (group: string) => GroupAccess;
  readonly clock: Clock;
}

/** The cached status of a group that this process does not host. */
interface Heard {
  status: ShardStatus | undefined;
  heardMs: number;
  /** Callbacks that wait for the status query in flight. */
  readonly waiting: (() => void)[];
}

export class GroupsSlotMap implements SlotMap {
  readonly #options: GroupsSlotMapOptions;
  readonly #elsewhere = new Map<string, Heard>();

  constructor(options: GroupsSlotMapOptions) {
    this.#options = options;
  }

  get id(): string {
    const [first] = inOrder(this.#options.hosted.map(({ name, serverId }) => [name, serverId]));
    return processId(...first!);
  }

  get planNumber(): number {
    return this.#options.whereabouts.plan.number;
  }

  groups(done: (groups: readonly SlotGroup[]) => void): void {
    const names = this.#namesElsewhere();
    let left = names.length + 1;
    const heard = () => {
      if (--left === 0) done(this.#known());
    };
    for (const name of names) this.#hear(name, heard);
    heard();
  }

  ownSlots(): readonly Shards[] | undefined {
    const { hosted, whereabouts } = this.#options;
    if (this.planNumber === 0) return undefined;
    const slots = whereabouts.all();
    const led = hosted.filter((group) => group.leaderId() === group.serverId);
    return joined(led.flatMap(({ name }) => slots.get(name) ?? []));
  }

  redirectFor(command: Uint8Array): Reply | undefined {
    const { hosted, whereabouts } = this.#options;
    const slots = slotsOf(command);
    if (slots === 'all' || slots.length === 0) return undefined;
    const [slot = 0] = slots;
    const group = whereabouts.groupOf(slot);
    if (slots.some((other) => whereabouts.groupOf(other) !== group)) return undefined;
    const own = hosted.find(({ name }) => name === group);
    // Until the remote leader's address is known, this process forwards the command itself.
    if (own === undefined) this.#hear(group, () => {});
    const status = own?.shardStatus() ?? this.#elsewhere.get(group)?.status;
    const { fronts = {}, leader } = status ?? {};
    // Only trust a leader that announced itself in the log. Other hints could cause redirect loops.
    const isSure = own === undefined || (own.leaderId() === leader && leader !== own.serverId);
    const address = isSure && leader !== undefined ? fronts[leader] : undefined;
    return address === undefined ? undefined : errorReply(`MOVED ${slot} ${address}`);
  }

  #namesElsewhere(): readonly string[] {
    const { hosted, whereabouts } = this.#options;
    const { groups, leaving = {} } = whereabouts.plan;
    const isElsewhere = (name: string) => !hosted.some((group) => group.name === name);
    return [...Object.keys(groups), ...Object.keys(leaving)].filter(isElsewhere);
  }

  /** Queries a remote group's status, unless the cached one is fresh. */
  #hear(name: string, done: () => void): void {
    const { access, clock, whereabouts } = this.#options;
    const heard = this.#elsewhere.get(name) ?? { status: undefined, heardMs: never, waiting: [] };
    this.#elsewhere.set(name, heard);
    if (clock.monotonicMs() - heard.heardMs < freshMs) return done();
    if (heard.waiting.push(done) > 1) return;
    const end = () => {
      for (const waiting of heard.waiting.splice(0)) waiting();
    };
    const cancel = clock.schedule(patienceMs, end);
    access(name).query(slotCodec.statusQuery, (outcome) => {
      cancel();
      const status = statusIn(outcome);
      if (status !== undefined) {
        whereabouts.hear(name, status);
        heard.status = status;
        heard.heardMs = clock.monotonicMs();
      }
      end();
    });
  }

  /**
   * Builds the map from the known statuses. This process stands in for a group with no known
   * address, since it can forward any command.
   */
  #known(): readonly SlotGroup[] {
    const { hosted, whereabouts } = this.#options;
    const statuses = new Map<string, ShardStatus>();
    for (const [name, { status }] of this.#elsewhere) {
      if (status !== undefined) statuses.set(name, status);
    }
    for (const group of hosted) statuses.set(group.name, group.shardStatus());
    const ids = idsOf(statuses);
    return inOrder([...whereabouts.all()]).map(([name, slots]) => {
      const own = hosted.find((group) => group.name === name);
      const { fronts = {}, leader } = statuses.get(name) ?? {};
      const isServed = own === undefined ? this.#hasAnswered(name) : own.leaderId() !== undefined;
      // Without a known leader, name this process: it is up, and waits for the election.
      const first = own === undefined ? leader : (own.leaderId() ?? own.serverId);
      const processes = processesOf(fronts, first, ids);
      const self = { id: this.id, address: undefined };
      return { name, slots, isServed, processes: processes.length === 0 ? [self] : processes };
    });
  }

  #hasAnswered(name: string): boolean {
    const { heardMs = never } = this.#elsewhere.get(name) ?? {};
    return this.#options.clock.monotonicMs() - heardMs < freshMs + patienceMs;
  }
}

/** Sorts by group name in creation order: `main`, `main/2`, `main/10`. */
function inOrder<T>(byName: readonly (readonly [name: string, T])[]) {
  return byName.toSorted(([a], [b]) => a.length - b.length || (a < b ? -1 : 1));
}

/** Maps front-end addresses to process ids. A process's id derives from its first group. */
function idsOf(statuses: ReadonlyMap<string, ShardStatus>): ReadonlyMap<string, string> {
  const ids = new Map<string, string>();
  for (const [group, { fronts }] of inOrder([...statuses])) {
    for (const [server, address] of Object.entries(fronts)) {
      if (!ids.has(address)) ids.set(address, processId(group, server));
    }
  }
  return ids;
}

/** A group's processes, with the leader first. */
function processesOf(
  fronts: ShardStatus['fronts'],
  leader: ServerId | undefined,
  ids: ReadonlyMap<string, string>,
): readonly SlotProcess[] {
  return Object.keys(fronts)
    .toSorted((a, b) => Number(b === leader) - Number(a === leader))
    .map((server) => ({ id: ids.get(fronts[server]!)!, address: fronts[server]! }));
}

function statusIn(outcome: PortOutcome): ShardStatus | undefined {
  if (outcome.type !== 'done') return undefined;
  const status = slotCodec.readAnswer(outcome.value);
  return status !== undefined && 'owned' in status ? status : undefined;
}
