/**
 * Deploys: what a server does while its machines differ from the charts in the log.
 *
 * Any code may follow. Such a server checks whether the instances fit its machines (`fitCheck.ts`),
 * and is not ready unless they do, which halts a rolling restart. If it is elected, it holds the
 * entries that need steps, asks the members for their code, and takes the first case that applies:
 *
 * 1. A majority has its code, and the instances fit: it activates its own charts.
 * 2. A member has the active code: it hands its leadership over.
 * 3. The instances have fitted on some member, and the switch is reversible or has a majority: it
 *    activates its own charts. An instance that has stopped fitting fails.
 * 4. Otherwise it refuses the steps, which have no effect, until one of these cases applies.
 *
 * A version with `before` needs none of this, since its servers have the active code too. The same
 * loop polls the members. With `autoUpgrade`, it runs the same check once all have the new version,
 * and proposes the switch. Otherwise a client does both (`requestUpgrade.ts`).
 *
 * An edit of actions alone is no deploy. The leader only records their labels, with which the next
 * deploy compares its own (`actionLabels.ts`). It records the context fields in the same way when
 * the group reaches feature level 10. From then on, an edit of those fields is a deploy.
 *
 * A rollback is another deploy. Only a version cannot fall, because `migrate` has no inverse.
 */

import type { LeaderContext } from '../../../../actors/applying/leaderContext.js';
import type { LogAhead } from '../../../../actors/applying/logAhead.js';
import { rankSuccessors } from '../../../../actors/membership/successors.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import type {
  ServerVersions,
  VersionStatus,
  VersionsByServer,
} from '../../../../actors/versionStatus.js';
import type { Upgrader } from '../../log/applying/upgrader.js';
import type { Instance } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { type GroupMemory, reserveFraction } from '../../model/state/memoryBudget.js';
import {
  type Activation,
  baseLayoutOf,
  type ChartSet,
  deployIdOf,
  recordedAt,
  type StoredCharts,
} from '../../model/state/storedCharts.js';
import type { SystemCommand } from '../../model/systemCommand.js';
import { BackgroundCheck, type Obstacle } from '../../step/adapting/fitCheck.js';
import { oncePerShape } from '../../step/adapting/fittingShapes.js';
import { addGrowth, describeShortage, roomFor } from '../../step/adapting/migrationGrowth.js';
import { chartSetOf } from '../../step/adapting/skeleton.js';
import type { MachineRelease, Releases } from '../../step/machineVersions.js';
import { leaderStatus } from './describeVersions.js';

export interface DeploymentHost {
  readonly log: Pick<
    LogAhead<unknown>,
    'clock' | 'term' | 'commitIndex' | 'pollVersions' | 'whenAwake' | 'handOver'
  >;
  readonly releases: Releases;
  readonly tryInstance: Upgrader['tryInstance'];
  /** The charts that the instances follow if the log records none. Default: the server's own. */
  readonly assumedCharts?: ChartSet | undefined;
  getStore(): InstanceStore;
  getMemory(): GroupMemory | undefined;
  /** Whether the server is applying the entries that it had at its start. */
  isReplaying(): boolean;
  onUnfit(reason: string): void;
}

/** A leader's efforts in one term to find a server that can run the machines. */
interface Search {
  readonly term: number;
  sinceMs: number;
  servers: VersionsByServer | undefined;
  /** When to poll the members again, in monotonic ms. Infinity during a poll. */
  nextPollMs: number;
  handOverCount: number;
}

const pollMs = 250;
/** A server with more committed entries to apply is still catching up. */
const lagMax = 1_024;
/** How long a leader holds entries while it tries to hand over or to reach its members, in ms. */
const holdMsMax = 4_000;

/** Whether the code in `releases` has the charts that are active in `store`. */
export function hasCodeFor(
  { charts, machinesVersion }: InstanceStore,
  releases: Releases,
): boolean {
  const code = releases.codeFor(machinesVersion);
  const isSameVersion = machinesVersion === 0 || machinesVersion === code.version;
  return isSameVersion && charts?.isActive(chartSetOf(code)) === true;
}

/**
 * Throws if a deploy edits an active chart that has no labels of actions, since it could not tell
 * which actions and timers are new. A leader with the active code records the labels.
 */
function assertLabelled(instance: Instance, charts: StoredCharts, target: ChartSet): void {
  const chart = charts.hasActiveLayout(instance) ? charts.chartOf(instance) : undefined;
  if (chart === undefined || chart.actions !== undefined) return;
  const next = target.charts.find(({ name }) => name === chart.name);
  if (next === undefined) return;
  if (target.version === charts.version && baseLayoutOf(next.layout) === baseLayoutOf(chart.layout))
    return;
  const remedy = 'start the servers once with unchanged machines, and then deploy';
  throw new Error(`an earlier release of raftchart has stored its chart; ${remedy}`);
}

export class Deployment {
  readonly #host: DeploymentHost;
  readonly #startedMs: number;
  #check: { readonly id: string; readonly fit: BackgroundCheck } | undefined;
  /** Why the instances do not fit, as of the latest pass of the check. */
  #obstacle: string | undefined;
  /** How many instances did not fit in that pass. */
  #unfitCount = 0;
  #hasWarned = false;
  /** The index of the latest entry that the server has come to; 0 before the first. */
  #index = 0;
  /** Whether a deploy has replaced this server's charts while it ran. It then stays ready. */
  #isSuperseded = false;
  #isCheckScheduled = false;
  #search: Search | undefined;
  /** The stored charts that have been found to have this server's details, and at which level. */
  #labelled: Pick<InstanceStore, 'charts' | 'semanticsLevel'> | undefined;
  #leader: LeaderContext<SystemCommand> | undefined;
  /** Whether this server leads, and has a version with `before`. */
  #isStaging = false;
  #cancelTimer: Cancel | undefined;

  constructor(host: DeploymentHost) {
    this.#host = host;
    this.#startedMs = host.log.clock.wallMs();
  }

  /** Whether the log needs other machines than this server has. */
  get lacksCode(): boolean {
    const store = this.#host.getStore();
    return (
      store.logsResults && store.machinesVersion > 0 && !hasCodeFor(store, this.#host.releases)
    );
  }

  /** The instances that do not fit, once the check has covered the current state. */
  get unfit(): readonly Obstacle[] | undefined {
    const fit = this.#check?.fit;
    return fit?.isCurrent === true ? [...fit.unfit.values()] : undefined;
  }

  /** What the progress of a deploy shows of this server, besides its code. */
  get role(): Pick<ServerVersions, 'startedAtMs' | 'isLeading' | 'isSuperseded'> {
    return {
      startedAtMs: this.#startedMs,
      ...(this.#leader !== undefined && { isLeading: true }),
      ...(this.#isSuperseded && { isSuperseded: true }),
    };
  }

  /** Why this server cannot take over, if that is known. */
  get #blockedBy(): string | undefined {
    if (!this.lacksCode) return undefined;
    if (!this.#isOutdated) return this.#obstacle;
    const [active, own] = [this.#host.getStore().machinesVersion, this.#code.version];
    const remedy = `deploy version ${active}, or give these machines a higher version`;
    return `the log is at version ${active} of the machines, and this server has ${own}: ${remedy}`;
  }

  /** Returns the status of the whole group, if this server polls it for a version with `before`. */
  groupStatus(own: ServerVersions): VersionStatus | undefined {
    const { term, servers } = this.#search ?? {};
    if (!this.#isStaging || !servers || term !== this.#leader?.term || own.active === 0)
      return undefined;
    const blockedBy = this.#isUpgradeDue ? this.#obstacle : undefined;
    return leaderStatus(own, servers, this.#host.releases.newest.autoUpgrade === true, blockedBy);
  }

  /** Adds this server's part in a deploy to its status. */
  describe(status: VersionStatus, replaysWithCode: boolean): VersionStatus {
    const noting = (note: string) => ({ ...status, summary: `${status.summary}; ${note}` });
    if (replaysWithCode)
      return { ...noting('a restart needs unchanged machines'), needsOldCode: true };
    if (!this.lacksCode) return status;
    const blockedBy = this.#blockedBy;
    const own = {
      ...noting(blockedBy ?? 'this server has other charts'),
      ...(blockedBy && { blockedBy }),
      ...(this.#check?.fit.hasPassed && { fittedCharts: this.#check.id }),
    };
    if (this.#isSuperseded || (blockedBy === undefined && this.#check?.fit.hasResult)) return own;
    // Probes need no token, and only the obstacle quotes keys and errors.
    const isPrivate = blockedBy === this.#obstacle && this.#unfitCount > 0;
    const reason = isPrivate ? `${this.#unfitCount} cannot continue; its log says why` : blockedBy;
    const problem = blockedBy && `cannot run the instances: ${reason}`;
    return { ...own, notReady: problem ?? 'is checking the instances against its machines' };
  }

  /** Call it before each entry, and with 0 after a restore. */
  onEntry(index: number): void {
    this.#index = index;
  }

  /** Call it before the store is replaced. */
  releaseStore(): void {
    this.#check = undefined;
  }

  /** Call it before other charts become active, with the log time of that entry. */
  beforeActivation({ relabels }: Pick<Activation, 'relabels'>, logTimeMs: number): void {
    if (relabels) {
      // Whether the instances fit depends on the labels.
      this.#check = undefined;
      return;
    }
    const hasCode = hasCodeFor(this.#host.getStore(), this.#host.releases);
    this.#isSuperseded ||= hasCode && logTimeMs >= this.#startedMs;
  }

  /** Call it whenever the state may have changed. */
  reconcile(): void {
    if (!this.lacksCode) {
      if (!this.#isUpgradeDue) this.#check = this.#obstacle = undefined;
      if (!this.#isStaging) this.#search = undefined;
      this.#hasWarned = false;
      if (this.#leader !== undefined && this.#relabelling()) this.#planAfter(0);
      return;
    }
    // That the instances of an old snapshot fit says nothing about those at the time of the deploy.
    const fit = this.#check?.fit;
    if (fit !== undefined && this.#host.isReplaying())
      fit.passedVersionMin = fit.host.store.version;
    if (!this.#isSuperseded) this.#checkSoon();
    if (this.#leader !== undefined) this.#planAfter(0);
  }

  /** Runs the leader's loop, until the returned function is called. */
  lead(leader: LeaderContext<SystemCommand>): () => void {
    this.#leader = leader;
    this.#isStaging = this.#host.releases.all().length > 1;
    this.reconcile();
    if (this.#isStaging) this.#planAfter(0);
    return () => {
      this.#cancelTimer?.();
      this.#leader = this.#cancelTimer = undefined;
      this.#isStaging = false;
    };
  }

  /** On the leader: returns the charts to activate before the next entry, or `wait` to hold it. */
  plan(): Activation | 'wait' | undefined {
    const { log, releases, assumedCharts } = this.#host;
    const store = this.#host.getStore();
    if (hasCodeFor(store, releases)) return this.#relabelling();
    const set = recordedAt(
      store.semanticsLevel,
      chartSetOf(releases.codeFor(store.machinesVersion)),
    );
    if (store.machinesVersion === 0)
      return this.#activationOf(set, store.servesAnyShard ? set.version : 0);
    if (store.charts === undefined)
      return this.#activationOf(assumedCharts ?? set, store.machinesVersion);
    const search = this.#pollMembers();
    const fit = this.#fitCheck();
    fit?.update(true);
    if (search.servers === undefined) return 'wait';
    const members = [...search.servers];
    const isMajority = (test: (versions: ServerVersions) => boolean | undefined): boolean =>
      2 * members.filter(([, versions]) => versions && test(versions)).length > members.length;
    const id = deployIdOf(set, store.charts);
    const hasMajority = isMajority(({ chartSets }) => chartSets?.includes(id));
    const activation = this.#activationOf(set, set.version);
    const fits = fit?.fits === true;
    if (hasMajority && fits) return fit.isCurrent ? activation : 'wait';
    const holders = rankSuccessors(
      search.servers,
      (it) => it !== undefined && this.#hasActiveCode(it),
    ).able;
    const holder = holders[search.handOverCount % holders.length];
    if (holder !== undefined && log.handOver(holder)) search.handOverCount++;
    const isInformed = isMajority(() => true);
    const isHolding = log.clock.monotonicMs() < search.sinceMs + holdMsMax;
    if (isHolding && (holder !== undefined || !isInformed)) return 'wait';
    if (fit === undefined || !isInformed) return undefined;
    if (!fit.hasResult) return 'wait';
    // No member may have the active code, so a migration that has fitted before gets the reserve.
    const room = roomFor(store, this.#host.getMemory(), reserveFraction);
    if (describeShortage(fit.totalGrowth, room) !== undefined) return undefined;
    const isSafe = (hasMajority || set.version === store.machinesVersion) && (fits || !holder);
    const hasPassed = fit.hasPassed || members.some(([, it]) => it?.fittedCharts === id);
    if (fits && !hasPassed) return 'wait';
    return hasPassed && isSafe ? activation : undefined;
  }

  /** Returns the activation that records the labels of this server's actions, if one is needed. */
  #relabelling(): Activation | undefined {
    const { releases } = this.#host;
    const store = this.#host.getStore();
    const { charts, machinesVersion: release, semanticsLevel } = store;
    const known = this.#labelled;
    if (known?.semanticsLevel === semanticsLevel && known.charts === charts) return undefined;
    if (store.isBelowFloor) return undefined;
    if (release === 0 || !hasCodeFor(store, releases)) return undefined;
    const set = charts!.relabelledBy(
      recordedAt(semanticsLevel, chartSetOf(releases.codeFor(release))),
    );
    if (set === undefined) this.#labelled = { charts, semanticsLevel };
    return set && { set, release, adapts: false, relabels: true };
  }

  /** The machines to which this server would switch the log. */
  get #code(): MachineRelease {
    const { releases } = this.#host;
    return this.#isUpgradeDue
      ? releases.newest
      : releases.codeFor(this.#host.getStore().machinesVersion);
  }

  /** Whether `autoUpgrade` awaits only the check of the instances. */
  get #isUpgradeDue(): boolean {
    const { version, autoUpgrade } = this.#host.releases.newest;
    const servers = this.#search?.servers;
    if (!this.#isStaging || !autoUpgrade || !servers || this.lacksCode) return false;
    const { machinesVersion, upgradedFrom } = this.#host.getStore();
    const isPending = machinesVersion > 0 && machinesVersion < version && upgradedFrom === 0;
    return isPending && [...servers.values()].every((it) => it?.deployed === version);
  }

  get #isOutdated(): boolean {
    const { releases } = this.#host;
    return !releases.isDevelopment && this.#code.version < this.#host.getStore().machinesVersion;
  }

  #hasActiveCode({ chartSets, deployed }: ServerVersions): boolean {
    const { charts, machinesVersion } = this.#host.getStore();
    // Shards from a group of an earlier release can bring a version without its charts.
    if (charts!.version !== machinesVersion) return this.#isOutdated && deployed >= machinesVersion;
    return chartSets?.includes(charts!.deployId) === true;
  }

  #activationOf(set: ChartSet, machinesVersion: number): Activation {
    const { index, charts, failed } = this.#host.getStore();
    const isEdited = (machine: string): boolean => {
      const layout = set.charts.find(({ name }) => name === machine)?.layout;
      return layout === undefined || (charts && layout !== charts.machines.get(machine)?.layout)!;
    };
    const adapts =
      failed.size > 0 ||
      index.buckets().some((bucket) => bucket.release !== set.version || isEdited(bucket.machine));
    return { set, release: machinesVersion, adapts };
  }

  /** Starts the check once the server has caught up, since a replay passes through older charts. */
  #checkSoon(): void {
    const { log } = this.#host;
    if (this.#check?.fit.host.store === this.#host.getStore())
      return this.#fitCheck()?.update(false);
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    log.clock.schedule(pollMs, () => {
      this.#isCheckScheduled = false;
      // A later entry calls this method again.
      if (!this.lacksCode || (this.#index > 0 && log.commitIndex() > this.#index + lagMax)) return;
      this.#fitCheck()?.update(false);
      this.#warn();
    });
  }

  #planAfter(delayMs: number): void {
    this.#cancelTimer ??= this.#host.log.clock.schedule(delayMs, () => {
      this.#cancelTimer = undefined;
      if (!this.lacksCode && !this.#isStaging && !this.#relabelling()) return;
      // A leader with the active code holds no entries, so its time to hold them has not begun.
      if (!this.lacksCode && this.#isStaging)
        this.#pollMembers().sinceMs = this.#host.log.clock.monotonicMs();
      const plan = this.lacksCode ? this.plan() : this.#relabelling();
      // This entry needs a seal, so that an idle group switches too.
      if (typeof plan === 'object') this.#leader?.propose({ kind: 'flush' });
      const planAgain = (): void => {
        if (this.#leader !== undefined) this.#planAfter(plan === 'wait' ? pollMs / 10 : pollMs);
      };
      // The versions of the members cannot change while a test cluster is idle.
      const { log } = this.#host;
      if (this.lacksCode || this.#isUpgradeDue || log.whenAwake === undefined) planAgain();
      else log.whenAwake(planAgain);
    });
  }

  #pollMembers(): Search {
    const { log } = this.#host;
    const [term, nowMs] = [log.term(), log.clock.monotonicMs()];
    if (this.#search?.term !== term)
      this.#search = { term, sinceMs: nowMs, servers: undefined, nextPollMs: 0, handOverCount: 0 };
    const search = this.#search;
    if (nowMs < search.nextPollMs) return search;
    search.nextPollMs = Number.POSITIVE_INFINITY;
    log.pollVersions((servers) => {
      search.servers = servers;
      search.nextPollMs = log.clock.monotonicMs() + pollMs;
      // Only a fresh poll starts an upgrade, since a member may lose the code during the check.
      const fit = this.#search === search && this.#isUpgradeDue ? this.#fitCheck() : undefined;
      fit?.update(false);
      if (fit?.fits !== true) return;
      const [release, since] = [this.#code.version, fit.checkedVersion];
      this.#leader?.propose({ kind: 'upgrade', release, since });
    });
    return search;
  }

  /** Returns the check of the instances, unless this server's version is too old for any. */
  #fitCheck(): BackgroundCheck | undefined {
    const { log, tryInstance } = this.#host;
    const { isDevelopment } = this.#host.releases;
    const [store, code, { lacksCode }] = [this.#host.getStore(), this.#code, this];
    if (this.#isOutdated || store.isPlaceholder) return undefined;
    if (lacksCode && store.charts === undefined) return undefined;
    const id = deployIdOf(chartSetOf(code), store.charts);
    if (this.#check?.id === id && this.#check.fit.host.store === store) return this.#check.fit;
    const fit: BackgroundCheck = new BackgroundCheck({
      clock: log.clock,
      store,
      tryInstance: oncePerShape(
        store,
        recordedAt(store.semanticsLevel, chartSetOf(code)),
        // An instance that the active charts could not adapt either is no reason to keep those.
        (it) => {
          if (lacksCode && it.failure?.refusedBy !== undefined) return false;
          if (lacksCode && !isDevelopment) assertLabelled(it, store.charts!, chartSetOf(code));
          return tryInstance(it, code);
        },
        (growth) => growth && (fit.growth = addGrowth(fit.growth, growth)),
      ),
      shortageOf: (growth) => describeShortage(growth, roomFor(store, this.#host.getMemory())),
      isNeeded: () =>
        this.#check?.fit === fit && this.#host.getStore() === store && this.#code === code,
      onPassEnded: () => {
        this.#obstacle = fit.refusalOf(code.version)?.replaceAll('\n', ' ');
        this.#unfitCount = Object.values(fit.findings().unfit).reduce((sum, n) => sum + n, 0);
        this.#warn();
      },
    });
    this.#check = { id, fit };
    return fit;
  }

  #warn(): void {
    const blockedBy = this.#blockedBy;
    if (blockedBy === undefined || this.#hasWarned || this.#isSuperseded) return;
    this.#hasWarned = true;
    this.#host.onUnfit(blockedBy);
  }
}
