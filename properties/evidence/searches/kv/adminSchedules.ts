/**
 * Adds the operator's commands and tiny limits to a schedule.
 *
 * Each command is part of a crowded tick: the leader pauses for a few ms, so that the command, the
 * pipelines of several clients and the messages of its peers all reach it in one event-loop tick.
 */
import * as fc from 'fast-check';
import type { MembersChange } from '../../../../actors/membersFormat.js';
import type { RedisLimits } from '../../../../services/platform/redis/limits.js';
import { serverAddresses, sitesOf } from '../../../../sim/groups/groupPlacement.js';
import type { GroupLoadItem, GroupWindow } from '../../../../sim/groups/groupsSchedule.js';
import { blockingOf, parseRequest } from '../../../services/kv/kvCommands.js';
import type { KvSchedule } from '../../../services/kv/kvSchedules.js';
import type { Pipeline } from '../../../services/kv/loadWriter.js';
import { pickGroup } from '../../../services/shards/clusterFaults.js';
import { hasPermanentFault } from '../../../services/shards/groupSituations.js';

export interface AimedRequest extends GroupLoadItem<Pipeline> {
  /** The client connects to the process that leads this group at the time. */
  readonly leaderOf?: string;
}

export interface AdminSchedule extends KvSchedule {
  readonly load: readonly AimedRequest[];
  readonly redisLimits?: Partial<RedisLimits>;
  readonly drainMs?: number;
}

type Part = Pick<AdminSchedule, 'load' | 'windows'>;
type ValueOf<A> = A extends fc.Arbitrary<infer T> ? T : never;

/** `@` stands for a group, and `#` for a server's number. */
const transfers = ['RAFTCHART TRANSFER s# @', 'RAFTCHART TRANSFER s# @', 'RAFTCHART TRANSFER'];
const chores = [
  ...['SNAPSHOT', 'SNAPSHOT @', 'STATUS @', 'MEMBERS @', 'SHARDS', 'GROUPS', 'CHECK'].map(
    (text) => `RAFTCHART ${text}`,
  ),
  'RAFTCHART PREVIEW {"type":"leave","groups":["@"]}',
  'CLIENT UNBLOCK #',
  'CLIENT LIST',
  'CONFIG GET max*',
  'CONFIG RESETSTAT',
  'CONFIG SET busy-reply-threshold 1',
  'CONFIG SET slowlog-log-slower-than 0',
  'SLOWLOG GET',
  'SLOWLOG LEN',
  'SLOWLOG RESET',
];

const changeKinds = ['add', 'add', 'replace', 'replace', 'remove', 'cancel', 'move'] as const;

/** Clients get numbers from here on. The distance exceeds the number of processes. */
const firstClient = 3_000;
const clientDistance = 30;

/**
 * A group that has left gets no further plans, so its processes cannot find a group whose servers
 * are all replaced. A blocking pop there fails only after 30 s, and only then does the next command
 * of its connection begin. Returns a quiet period that covers the pops of any one client, in ms.
 */
function outdatedPlanQuietMs(load: readonly AimedRequest[]): number {
  const popCounts = new Map<number, number>();
  for (const { client, command = [] } of load) {
    const pops = command.filter((request) => blockingOf(parseRequest(request)) !== undefined);
    popCounts.set(client, (popCounts.get(client) ?? 0) + pops.length);
  }
  return 15_000 + 30_000 * Math.max(1, ...popCounts.values());
}

const time = fc.integer({ min: 1_000, max: 2_500 });

const arbitraryTick = fc.record({
  at: time,
  group: fc.nat(99),
  server: fc.nat(99),
  clientCount: fc.integer({ min: 1, max: 3 }),
  /** When the command is sent, relative to the pipelines. A change begins with a handshake. */
  commandDelayMs: fc.constantFrom(-1, -1, 0, 1, 1),
  pauseMs: fc.constantFrom(0, 3, 3, 6),
});
type Tick = ValueOf<typeof arbitraryTick>;

const some = <T>(item: fc.Arbitrary<T>, maxLength: number) =>
  fc.array(item, { maxLength, size: 'max' });

const arbitraryDraft = fc.record({
  transfers: some(fc.tuple(arbitraryTick, fc.constantFrom(...transfers), fc.boolean()), 2),
  chores: some(
    fc.tuple(arbitraryTick, fc.shuffledSubarray(chores, { minLength: 1, maxLength: 4 })),
    2,
  ),
  changes: some(fc.tuple(arbitraryTick, fc.constantFrom(...changeKinds)), 2),
  shortage: fc.option(
    fc.record({
      at: time,
      dur: fc.constantFrom(30, 400),
      bytes: fc.constantFrom(1, 1, 2_000),
      isEverywhere: fc.boolean(),
    }),
    { freq: 2 },
  ),
  sizeLimit: fc.constantFrom({}, {}, { commandBytesMax: 200 }, { commandBytesMax: 2_000 }),
  windowLimit: fc.constantFrom({}, {}, {}, { unansweredMax: 2 }),
  drain: fc.constantFrom({}, { drainMs: 1 }),
  oversizedAt: time,
});
type Draft = ValueOf<typeof arbitraryDraft>;

export function withAdministration<S extends KvSchedule>(
  schedules: fc.Arbitrary<S>,
): fc.Arbitrary<S & AdminSchedule> {
  return fc.tuple(schedules, fc.noBias(arbitraryDraft)).map(([schedule, draft]) => {
    const redisLimits: Partial<RedisLimits> = { ...draft.sizeLimit, ...draft.windowLimit };
    const writer = new AdminWriter(schedule);
    const changes = mayChangeMembers(schedule) ? writer.changes(draft.changes) : [];
    const parts: readonly Part[] = [
      schedule,
      ...changes,
      ...draft.transfers.map((transfer) => writer.transfer(...transfer)),
      ...draft.chores.map((chore) => writer.crowdedTick(...chore)),
      { load: writer.shortage(draft.shortage), windows: [] },
      { load: writer.largeWrites(draft.oversizedAt, redisLimits.commandBytesMax), windows: [] },
    ];
    const load = parts.flatMap((part) => part.load).sort((a, b) => a.at - b.at);
    const mayOutdatePlan = changes.length > 0 && hasLeavingGroup(schedule);
    return {
      ...schedule,
      ...(changes.length > 0 && { founders: schedule.servers, servers: writer.serverCount }),
      ...(mayOutdatePlan && { quietMs: outdatedPlanQuietMs(load) }),
      ...draft.drain,
      redisLimits,
      load,
      windows: parts.flatMap(({ windows }) => windows).sort((a, b) => a.at - b.at),
    };
  });
}

/** Lasting faults are drawn so that the initial members keep a quorum, which others may not. */
function mayChangeMembers(schedule: KvSchedule): boolean {
  return (schedule.losses ?? []).length === 0 && !hasPermanentFault(schedule);
}

function hasLeavingGroup({ load }: KvSchedule): boolean {
  return load.some(({ command = [] }) => command.some((text) => text.includes('"type":"leave"')));
}

class AdminWriter {
  /** The servers of a group, including those that wait to be added. */
  serverCount: number;
  readonly #schedule: KvSchedule;
  #clientCount = 0;

  constructor(schedule: KvSchedule) {
    this.#schedule = schedule;
    this.serverCount = schedule.servers;
  }

  /** Each client reads a key, and pipelines a write behind that read. */
  crowdedTick(tick: Tick, forms: readonly string[]): Part {
    const { at, clientCount, commandDelayMs, pauseMs } = tick;
    const group = pickGroup(this.#schedule.groups, tick.group);
    const server = String(1 + (tick.server % this.serverCount));
    const command = forms.map((form) => form.replace('@', group).replace('#', server));
    const pipelines = Array.from({ length: clientCount }, (_, n) => {
      const client = this.#newClient();
      return { at, client, command: [`GET crowd${n}`, `APPEND crowd${n} v8${client}.`] };
    });
    const load = [...pipelines, { at: at + commandDelayMs, client: this.#newClient(), command }];
    const pause: GroupWindow = {
      at,
      dur: pauseMs,
      group,
      fault: { kind: 'pause', server: 'leader' },
    };
    return {
      load: load.map((item) => ({ ...item, leaderOf: group })),
      windows: pauseMs > 0 ? [pause] : [],
    };
  }

  transfer(tick: Tick, form: string, isTargetDown: boolean): Part {
    const { load, windows } = this.crowdedTick(tick, [form]);
    const group = pickGroup(this.#schedule.groups, tick.group);
    const fault = { kind: 'kill', server: tick.server % this.serverCount } as const;
    const kills =
      isTargetDown && this.serverCount > 2 ? [{ at: tick.at - 5, dur: 400, group, fault }] : [];
    return { load, windows: [...windows, ...kills] };
  }

  /** Changes all groups of one site, as `raftchart member` does. Faults may stop it halfway. */
  changes(drawn: Draft['changes']): Part[] {
    const { groups, servers } = this.#schedule;
    let members = Array.from({ length: servers }, (_, n) => `s${n + 1}`);
    return drawn
      .toSorted(([a], [b]) => a.at - b.at)
      .map(([tick, drawnKind]) => {
        const { group } = drawn[0]![0];
        const site = sitesOf(this.#schedule).find((names) =>
          names.includes(pickGroup(groups, group)),
        )!;
        // Other groups find a simulated server only at its first address.
        const isImpossible =
          drawnKind === 'move' ? groups.length > 1 : drawnKind === 'remove' && members.length === 1;
        const kind = isImpossible ? 'add' : drawnKind;
        const old = members[tick.server % members.length]!;
        const added = kind === 'remove' || kind === 'move' ? old : `s${++this.serverCount}`;
        if (kind === 'add' || kind === 'replace') members.push(added);
        if (kind === 'remove' || kind === 'replace') members = members.filter((id) => id !== old);
        const commands = site.flatMap((name) => {
          const addresses = serverAddresses({ ...this.#schedule, servers: this.serverCount }, name);
          const add = { [added]: addresses[added]! };
          const changes: readonly MembersChange[] = {
            add: [{ add }],
            replace: [{ add, remove: [old] }],
            remove: [{ remove: [old] }],
            cancel: [{ add }, { remove: [added] }],
            move: [{ move: { [old]: `127.0.9.1:${tick.at}` } }],
          }[kind];
          return changes.map((change) => `RAFTCHART CHANGE ${JSON.stringify(change)} ${name}`);
        });
        return this.crowdedTick({ ...tick, group: groups.indexOf(site[0]!) }, commands);
      });
  }

  /** Lowers `maxmemory` for a while, and sends writes that add and remove data meanwhile. */
  shortage(drawn: Draft['shortage']): AimedRequest[] {
    if (drawn === null) return [];
    const { at, dur, bytes, isEverywhere } = drawn;
    const length = isEverywhere ? this.serverCount * sitesOf(this.#schedule).length : 1;
    const client = this.#newClient() + (at % 3);
    const limits = (ms: number, limit: number) =>
      Array.from({ length }, (_, n) => ({
        at: ms,
        client: client + n,
        command: [`CONFIG SET maxmemory ${limit}`],
      }));
    const writes = [
      'SET scarce v700001.',
      'MULTI; DEL scarce; APPEND plenty v700002.; EXEC',
      'GETDEL scarce',
    ];
    return [
      { at: at - 30, client, command: ['SET scarce v700000.'] },
      ...limits(at, bytes),
      { at: at + 10, client, command: writes },
      ...limits(at + dur, 0),
    ];
  }

  /** Sends writes around the limit on a command's size, alone and as a transaction. */
  largeWrites(at: number, bytesMax: number | undefined): AimedRequest[] {
    if (bytesMax === undefined) return [];
    const append = (n: number, bytes: number) => `APPEND bulky v60000${n}.<${bytes}>`;
    const half = bytesMax / 2;
    const command = [
      append(1, half),
      append(2, bytesMax),
      `MULTI; ${append(3, half)}; ${append(4, half)}; EXEC`,
      'GET bulky',
    ];
    return [{ at, client: this.#newClient() + (at % 3), command }];
  }

  #newClient(): number {
    return firstClient + clientDistance * this.#clientCount++;
  }
}
