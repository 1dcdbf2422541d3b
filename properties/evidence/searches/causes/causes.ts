/**
 * Derives from the timeline of a run (`sim/timeline.ts`) what its faults can explain.
 *
 * - An impairment is a period in which a fault hinders a server or a link.
 * - An outage is a period in which a group has no leader with an unimpaired quorum.
 */
import { isQuorum } from '../../../../machines/state/quorum.js';
import { defaultSettings, type Settings } from '../../../../machines/state/settings.js';
import type { Fault, FaultKind } from '../../../../sim/faults/fault.js';
import type { GroupsSchedule } from '../../../../sim/groups/groupsSchedule.js';
import { requestTimeoutMs } from '../../../../sim/processOptions.js';
import type { Operation } from '../../../../sim/run.js';
import type { Incident, IncidentKind, Period } from '../../../../sim/timeline.js';
import { always, gapsIn, lengthOf, prolonged, uncoveredMs, within } from './periods.js';

/** `cut` stops all messages, `loss` may also break connections, and `lag` never does. */
type Effect = 'down' | 'pause' | 'disk' | 'cut' | 'loss' | 'lag';

export interface Impairment extends Period {
  readonly effect: Effect;
  /** Whether it hinders one of two servers, or the link between them. */
  affects(a: number, b: number): boolean;
}

/** The other kinds explain nothing by themselves. Those that kill a server leave it `down`. */
const kindsByEffect: Readonly<Record<Effect, readonly FaultKind[]>> = {
  down: [],
  pause: ['pause', 'stall', 'longEntry', 'sluggish'],
  disk: ['slowDisk', 'stallDisk', 'fullDisk', 'failSync', 'failWrite'],
  cut: ['partition', 'isolate', 'mute', 'deafen', 'bridge', 'ring', 'flap', 'rejoin'],
  loss: ['loss', 'corruption'],
  lag: ['delay', 'latency', 'slowLink', 'clog', 'throttle', 'lossOf'],
};
const effects = Object.keys(kindsByEffect) as Effect[];

/** News passes from one server through its leader to all others within this time, in ms. */
const pollingMs = 2_500;

/** Returns how long the effect of a fault can outlast the fault, in ms. */
function aftermathMsOf(fault: Fault): number {
  if (fault.kind === 'rejoin') return Number.POSITIVE_INFINITY;
  // A server looks for free space once a second.
  if (fault.kind === 'fullDisk') return 1_000;
  if (fault.kind === 'latency') return 4 * fault.meanMs;
  if (fault.kind === 'delay') return fault.maxMs;
  return 'extraMs' in fault ? fault.extraMs : 0;
}

function linksOf(server: number): Impairment['affects'] {
  return (a, b) => a === server || b === server;
}

function reachOf({ fault, server }: Incident<'fault'>): Impairment['affects'] {
  if (fault.kind === 'partition')
    return (a, b) => fault.side.includes(a) !== fault.side.includes(b);
  return server === undefined || fault.kind === 'bridge' ? () => true : linksOf(server);
}

/** Whether a leader has a quorum without the followers for which `isLost` returns true. */
export function hasQuorum(
  { server, voters }: Incident<'leadership'>,
  isLost: (follower: number) => boolean,
): boolean {
  return isQuorum(voters, (id) => id === `s${server + 1}` || !isLost(Number(id.slice(1)) - 1));
}

/** `sites` must be set exactly if groups share processes. */
export type RunSetup = Partial<Omit<GroupsSchedule, 'windows'>> & {
  readonly servers: number;
};

export class Causes {
  readonly setup: RunSetup;
  readonly settings: Settings;
  readonly groups: readonly string[];
  readonly #incidents: readonly Incident[];
  readonly #impairments = new Map<string, readonly Impairment[]>();
  readonly #outages = new Map<string, readonly Period[]>();

  constructor(setup: RunSetup, incidents: readonly Incident[]) {
    this.setup = setup;
    this.settings = { ...defaultSettings, ...setup.settings };
    this.groups = setup.groups ?? [''];
    this.#incidents = incidents;
  }

  /** Returns the incidents of one kind, in one group or everywhere. */
  all<K extends IncidentKind>(kind: K, group?: string): Incident<K>[] {
    return this.#incidents.filter(
      (incident) => incident.kind === kind && incident.group === (group ?? incident.group),
    ) as Incident<K>[];
  }

  /** Returns the groups that share their processes with `group`, including itself. */
  siteOf(group: string): readonly string[] {
    return this.setup.sites?.find((site) => site.includes(group)) ?? [group];
  }

  /** Returns the faults of these kinds in the processes of a group. */
  faults(group: string, kinds: readonly FaultKind[]): Incident<'fault'>[] {
    return this.siteOf(group)
      .flatMap((name) => this.all('fault', name))
      .filter(({ fault }) => kinds.includes(fault.kind));
  }

  /** Returns the periods in which a server was no voter. A removed one stops at any time. */
  absences(group: string, server: number): Period[] {
    return this.all('leadership', group).filter(
      ({ voters }) => !voters.flat().includes(`s${server + 1}`),
    );
  }

  impairments(group: string): readonly Impairment[] {
    if (!this.#impairments.has(group)) this.#impairments.set(group, this.#findImpairments(group));
    return this.#impairments.get(group)!;
  }

  /** Returns the impairments of `server`, and of its link with the leader of their time. */
  impairmentsOf(group: string, server: number): Impairment[] {
    const leaderships = this.all('leadership', group);
    return this.impairments(group).filter(
      (impairment) =>
        impairment.affects(server, server) ||
        within(impairment, leaderships).some((leader) => impairment.affects(server, leader.server)),
    );
  }

  /** Includes the time before the first leader, and each transfer of the leadership. */
  outages(group: string): readonly Period[] {
    if (!this.#outages.has(group)) {
      const led = this.all('leadership', group).flatMap((leader) => this.#healthyPartsOf(leader));
      const changes = this.all('leadership', group).map(({ fromMs }) => ({
        fromMs,
        untilMs: fromMs,
      }));
      this.#outages.set(group, [
        ...gapsIn(always, led),
        ...changes,
        ...this.all('transfer', group),
      ]);
    }
    return this.#outages.get(group)!;
  }

  /** Returns the periods in which anything in a group can delay a client of any of its servers. */
  disturbances(group: string): Period[] {
    return [...this.outages(group), ...this.impairments(group)];
  }

  disturbancesAnywhere(): Period[] {
    return [
      ...this.groups.flatMap((group) => this.disturbances(group)),
      ...this.groups.flatMap((group) => this.recoveries(group)),
      ...this.all('cutOff'),
      ...this.all('noAddresses'),
    ];
  }

  /**
   * Returns when a request had to queue during `period` because of tiny limits: entries had piled
   * up, or other requests were being served.
   */
  backlogs(period: Period, history: readonly Operation[], group?: string): Period[] {
    if (!this.#isThrottled) return [];
    const turns = history.flatMap(({ outcome, returned = Infinity }) =>
      outcome === 'done' && period.fromMs < returned && returned < period.untilMs
        ? { fromMs: returned, untilMs: returned }
        : [],
    );
    return [...this.all('backlog', group), ...turns];
  }

  /**
   * Whether a server may still act during `period` on a state that held during `states`, such as
   * another server's full memory. A fault can keep the end of the state from it.
   */
  mayBeRemembered(states: readonly Period[], period: Period): boolean {
    return within({ ...period, fromMs: 0 }, states).some((state) => {
      const since = { fromMs: state.untilMs, untilMs: period.fromMs };
      if (lengthOf(since) <= pollingMs) return true;
      const faults = within({ ...period, fromMs: state.fromMs }, this.disturbancesAnywhere());
      return uncoveredMs(since, prolonged(faults, requestTimeoutMs)) <= pollingMs;
    });
  }

  /** Returns the largest factor by which a timer in a group can be fast or slow. */
  drift(group: string): number {
    return this.faults(group, ['drift']).reduce(
      (factor, { fault }) =>
        factor * (fault.kind === 'drift' ? 1 + Math.abs(fault.percent) / 100 : 1),
      1,
    );
  }

  /** Whether tiny limits or hasty retries let a few requests overload a healthy group. */
  get #isThrottled(): boolean {
    const { uncommittedBytesMax, messagesInFlightMax, entriesPerMessageMax, bytesPerMessageMax } =
      this.settings;
    const { patienceMs, requestsInFlightMax } = this.setup.clients ?? {};
    return (
      uncommittedBytesMax < defaultSettings.uncommittedBytesMax ||
      messagesInFlightMax * Math.min(entriesPerMessageMax, bytesPerMessageMax) <= 2 ||
      (patienceMs ?? requestsInFlightMax) !== undefined
    );
  }

  /** Whether a wall clock of a group has jumped by this time, which can expire its sessions. */
  hasWrongClock(group: string, atMs: number): boolean {
    return this.faults(group, ['clockJump', 'strobe']).some(({ fromMs }) => fromMs <= atMs);
  }

  /** Returns the periods in which a group moved a shard away, or any shard if none is given. */
  moves(group: string, shard?: number): Period[] {
    return this.#whileStatus(group, ({ moving }) =>
      moving.some(({ first, last }) => shard === undefined || (first <= shard && shard <= last)),
    );
  }

  /** Returns the periods in which a group served nothing, because it reconciled its shards. */
  recoveries(group: string): Period[] {
    return this.#whileStatus(group, ({ isRecovering }) => isRecovering);
  }

  /** Returns the groups to which a router with an old table could send a request for `shard`. */
  holdersOf(shard: number, untilMs: number): string[] {
    const contains = ({ first, last }: Record<'first' | 'last', number>) =>
      first <= shard && shard <= last;
    const holders = within({ fromMs: 0, untilMs }, this.all('shards')).flatMap((status) => [
      ...status.owned.filter(contains).map(() => status.group),
      ...status.moving.filter(contains).map(({ to }) => to),
    ]);
    return [...new Set([this.groups[0]!, ...holders])];
  }

  #whileStatus(group: string, holds: (status: Incident<'shards'>) => boolean): Period[] {
    return this.all('shards', group).flatMap((status, n, statuses) =>
      holds(status)
        ? { fromMs: status.fromMs, untilMs: statuses[n + 1]?.fromMs ?? always.untilMs }
        : [],
    );
  }

  #findImpairments(group: string): Impairment[] {
    const { servers } = this.setup;
    const numbers = Array.from({ length: servers }, (_, server) => server);
    const faults = effects.flatMap((effect) =>
      this.faults(group, kindsByEffect[effect])
        // The servers of a process have separate disks.
        .filter((incident) => effect !== 'disk' || incident.group === group)
        .map((incident) => ({ ...incident, effect })),
    );
    return [
      ...faults.map((incident): Impairment => {
        // Simultaneous delays add up.
        const delays = within(incident, faults).filter(({ effect }) => effect === incident.effect);
        const aftermathMs = [0, Infinity].includes(aftermathMsOf(incident.fault))
          ? aftermathMsOf(incident.fault)
          : delays.reduce((sum, { fault }) => sum + aftermathMsOf(fault), 0);
        return { ...incident, untilMs: incident.untilMs + aftermathMs, affects: reachOf(incident) };
      }),
      ...this.all('down', group).map(
        (down): Impairment => ({ ...down, effect: 'down', affects: linksOf(down.server) }),
      ),
      // A server that has yet to join, or has been removed, may hear nothing from the leader.
      ...numbers.flatMap((server) =>
        this.absences(group, server).map(
          (period): Impairment => ({ ...period, effect: 'cut', affects: linksOf(server) }),
        ),
      ),
      ...this.all('deviation', group).map(
        ({ fromMs, extraMs, from, to }): Impairment => ({
          fromMs,
          untilMs: fromMs + extraMs,
          effect: 'lag',
          affects: (a, b) => linksOf(from)(a, b) && linksOf(to)(a, b),
        }),
      ),
      ...this.all('busyDisk', group).map(
        (busy): Impairment => ({ ...busy, effect: 'disk', affects: linksOf(busy.server) }),
      ),
    ];
  }

  #healthyPartsOf(leader: Incident<'leadership'>): Period[] {
    // A follower resumes with the next heartbeat.
    const lasting = prolonged(this.impairments(leader.group), this.settings.heartbeatMs);
    const impairments = within(leader, lasting);
    const timesMs = [leader, ...impairments]
      .flatMap(({ fromMs, untilMs }) => [fromMs, untilMs])
      .filter((ms) => leader.fromMs <= ms && ms <= leader.untilMs);
    const boundsMs = [...new Set(timesMs)].sort((a, b) => a - b);
    return boundsMs.slice(1).flatMap((untilMs, n) => {
      const fromMs = boundsMs[n]!;
      const active = impairments.filter(
        (other) => other.fromMs < untilMs && fromMs < other.untilMs,
      );
      const isLost = (server: number) =>
        active.some((other) => other.affects(leader.server, server));
      return !isLost(leader.server) && hasQuorum(leader, isLost) ? { fromMs, untilMs } : [];
    });
  }
}
