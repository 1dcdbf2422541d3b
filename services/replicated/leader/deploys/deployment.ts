/**
 * Deploys: what a server does while its machines differ from the charts in the log.
 * `deployMachine.ts` has the rules, and this class gathers their facts and acts on them.
 *
 * Any code may follow. Such a server checks whether the instances fit its machines
 * (`deployCheck.ts`), and is not ready unless they do, which halts a rolling restart.
 *
 * A version with `before` needs none of this, since its servers have the active code too. The same
 * loop polls the members. With `autoUpgrade`, it runs the same check once all have the new version,
 * and proposes the switch. Otherwise a client does both (`requestUpgrade.ts`).
 *
 * A rollback is another deploy. Only a version cannot fall, because `migrate` has no inverse.
 */

import { initialTransition, type SnapshotFrom, transition } from 'xstate';
import type { LeaderContext } from '../../../../actors/applying/leaderContext.js';
import type { LogAhead } from '../../../../actors/applying/logAhead.js';
import { rankSuccessors } from '../../../../actors/membership/successors.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import type { ServerVersions, VersionStatus } from '../../../../actors/versionStatus.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import { reserveFraction } from '../../model/state/memoryBudget.js';
import { type Activation, type ChartSet, deployIdOf } from '../../model/state/storedCharts.js';
import type { SystemCommand } from '../../model/systemCommand.js';
import { BackgroundCheck, type Obstacle } from '../../step/adapting/fitCheck.js';
import { describeShortage, roomFor } from '../../step/adapting/migrationGrowth.js';
import type { VersionCode } from '../../step/machineVersions.js';
import { activationOf, hasCodeFor, ownChartsFor, Relabeller } from './activations.js';
import { DeployCheck, type DeployCheckHost } from './deployCheck.js';
import { type DeployEvent, type DeployFacts, deployMachine } from './deployMachine.js';
import { leaderStatus } from './describeVersions.js';
import { MemberPoll, pollMs, type Survey } from './memberPoll.js';

export interface DeploymentHost extends DeployCheckHost {
  readonly log: Pick<
    LogAhead<unknown>,
    'clock' | 'term' | 'commitIndex' | 'pollVersions' | 'whenAwake' | 'handOver'
  >;
  /** The charts that the instances follow if the log records none. Default: the server's own. */
  readonly assumedCharts?: ChartSet | undefined;
  /** Whether the server is applying the entries that it had at its start. */
  isReplaying(): boolean;
  onUnfit(reason: string): void;
}

/** A server with more committed entries to apply is still catching up. */
const lagMax = 1_024;
/** How long a leader holds entries while it tries to hand over or to reach its members, in ms. */
const holdMsMax = 4_000;

export class Deployment {
  readonly #host: DeploymentHost;
  readonly #startedMs: number;
  readonly #check: DeployCheck;
  readonly #poll: MemberPoll;
  readonly #relabeller: Relabeller;
  #state: SnapshotFrom<typeof deployMachine> = initialTransition(deployMachine)[0];
  /** The index of the latest entry that the server has come to; 0 before the first. */
  #index = 0;
  #leader: LeaderContext<SystemCommand> | undefined;
  #checkTimer: Cancel | undefined;
  #planTimer: Cancel | undefined;

  constructor(host: DeploymentHost) {
    this.#host = host;
    this.#startedMs = host.log.clock.wallMs();
    this.#check = new DeployCheck(
      host,
      () => this.#code,
      () => this.#reportIfBlocked(),
    );
    this.#poll = new MemberPoll(host.log, () => this.#upgradeIfDue());
    this.#relabeller = new Relabeller(host.codeVersions);
  }

  #send(event: DeployEvent): void {
    const [state, actions] = transition(deployMachine, this.#state, event);
    this.#state = state;
    for (const { type } of actions) {
      if (type === 'warn') this.#host.onUnfit(this.#blockedBy!);
      else this.#handOver();
    }
  }

  // ---- status

  /** Whether the log needs other machines than this server has. */
  get lacksCode(): boolean {
    const store = this.#host.getStore();
    return (
      store.logsResults && store.machinesVersion > 0 && !hasCodeFor(store, this.#host.codeVersions)
    );
  }

  /** The instances that do not fit, once the check has covered the current state. */
  get unfit(): readonly Obstacle[] | undefined {
    const fit = this.#check.current?.fit;
    return fit?.isCurrent === true ? [...fit.unfit.values()] : undefined;
  }

  /** What the progress of a deploy shows of this server, besides its code. */
  get role(): Pick<ServerVersions, 'startedAtMs' | 'isLeading' | 'isSuperseded'> {
    return {
      startedAtMs: this.#startedMs,
      ...(this.#state.value.role !== 'following' && { isLeading: true }),
      ...(this.#isSuperseded && { isSuperseded: true }),
    };
  }

  /** Why this server cannot take over, if that is known. */
  get #blockedBy(): string | undefined {
    if (!this.lacksCode) return undefined;
    if (!this.#isOutdated) return this.#check.obstacle;
    const [active, own] = [this.#host.getStore().machinesVersion, this.#code.version];
    const remedy = `deploy version ${active}, or give these machines a higher version`;
    return `the log is at version ${active} of the machines, and this server has ${own}: ${remedy}`;
  }

  /** Returns the status of the whole group, if this server polls it for a version with `before`. */
  groupStatus(own: ServerVersions): VersionStatus | undefined {
    const { term, servers } = this.#poll.survey ?? {};
    if (!this.#isStaging || !servers || term !== this.#leader?.term || own.active === 0)
      return undefined;
    const blockedBy = this.#isUpgradeDue ? this.#check.obstacle : undefined;
    return leaderStatus(
      own,
      servers,
      this.#host.codeVersions.newest.autoUpgrade === true,
      blockedBy,
    );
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
      ...(this.#check.current?.fit.hasPassed && { fittedCharts: this.#check.current.id }),
    };
    if (this.#isSuperseded || (blockedBy === undefined && this.#check.current?.fit.hasResult))
      return own;
    // Probes need no token, and only the obstacle quotes keys and errors.
    const isPrivate = blockedBy === this.#check.obstacle && this.#check.unfitCount > 0;
    const reason = isPrivate
      ? `${this.#check.unfitCount} cannot continue; its log says why`
      : blockedBy;
    const problem = blockedBy && `cannot run the instances: ${reason}`;
    return { ...own, notReady: problem ?? 'is checking the instances against its machines' };
  }

  get #isStaging(): boolean {
    return this.#state.value.role === 'staging';
  }

  get #isSuperseded(): boolean {
    return this.#state.value.standing === 'superseded';
  }

  /** The machines to which this server would switch the log. */
  get #code(): VersionCode {
    const { codeVersions } = this.#host;
    return this.#isUpgradeDue
      ? codeVersions.newest
      : codeVersions.codeFor(this.#host.getStore().machinesVersion);
  }

  /** Whether `autoUpgrade` awaits only the check of the instances. */
  get #isUpgradeDue(): boolean {
    const { version, autoUpgrade } = this.#host.codeVersions.newest;
    const servers = this.#poll.survey?.servers;
    if (!this.#isStaging || !autoUpgrade || !servers || this.lacksCode) return false;
    const { machinesVersion, upgradedFrom } = this.#host.getStore();
    const isPending = machinesVersion > 0 && machinesVersion < version && upgradedFrom === 0;
    return isPending && [...servers.values()].every((it) => it?.deployed === version);
  }

  get #isOutdated(): boolean {
    const { codeVersions } = this.#host;
    return (
      !codeVersions.isDevelopment && this.#code.version < this.#host.getStore().machinesVersion
    );
  }

  // ---- on every server

  /** Call it before each entry, and with 0 after a restore. */
  onEntry(index: number): void {
    this.#index = index;
  }

  /** Call it before the store is replaced. */
  releaseStore(): void {
    this.#check.current = undefined;
  }

  /** Call it before other charts become active, with the log time of that entry. */
  beforeActivation({ relabels }: Pick<Activation, 'relabels'>, logTimeMs: number): void {
    // Whether the instances fit depends on the labels.
    if (relabels) this.#check.current = undefined;
    else if (
      logTimeMs >= this.#startedMs &&
      hasCodeFor(this.#host.getStore(), this.#host.codeVersions)
    )
      this.#send({ type: 'replaced' });
  }

  /** Call it whenever the state may have changed. */
  reconcile(): void {
    if (!this.lacksCode) {
      if (!this.#isUpgradeDue) this.#check.current = this.#check.obstacle = undefined;
      if (!this.#isStaging) this.#poll.survey = undefined;
      if (this.#state.value.standing === 'warned') this.#send({ type: 'activated' });
      if (this.#leader !== undefined && this.#relabelling()) this.#planAfter(0);
      return;
    }
    // That the instances of an old snapshot fit says nothing about those at the time of the deploy.
    const fit = this.#check.current?.fit;
    if (fit !== undefined && this.#host.isReplaying())
      fit.passedRevisionMin = fit.host.store.revision;
    if (!this.#isSuperseded) this.#checkSoon();
    if (this.#leader !== undefined) this.#planAfter(0);
  }

  /** Starts the check once the server has caught up, since a replay passes through older charts. */
  #checkSoon(): void {
    const { log } = this.#host;
    if (this.#check.current?.fit.host.store === this.#host.getStore())
      return this.#fitCheck()?.update(false);
    if (this.#checkTimer !== undefined) return;
    this.#checkTimer = log.clock.schedule(pollMs, () => {
      this.#checkTimer = undefined;
      // A later entry calls this method again.
      if (!this.lacksCode || (this.#index > 0 && log.commitIndex() > this.#index + lagMax)) return;
      this.#fitCheck()?.update(false);
      this.#reportIfBlocked();
    });
  }

  /** Returns the check of the instances, unless this server's version is too old for any. */
  #fitCheck(): BackgroundCheck | undefined {
    return this.#isOutdated ? undefined : this.#check.fitFor(this.lacksCode);
  }

  #reportIfBlocked(): void {
    if (this.#blockedBy !== undefined) this.#send({ type: 'blocked' });
  }

  // ---- on the leader

  /** Runs the leader's loop, until the returned function is called. */
  lead(leader: LeaderContext<SystemCommand>): () => void {
    this.#leader = leader;
    this.#send({ type: 'elected', hasBefore: this.#host.codeVersions.all().length > 1 });
    this.reconcile();
    if (this.#isStaging) this.#planAfter(0);
    return () => {
      this.#planTimer?.();
      this.#leader = this.#planTimer = undefined;
      this.#send({ type: 'deposed' });
    };
  }

  /** Returns the charts to activate before the next entry, or `wait` to hold it. */
  plan(): Activation | 'wait' | undefined {
    const { codeVersions, assumedCharts } = this.#host;
    const store = this.#host.getStore();
    if (hasCodeFor(store, codeVersions)) return this.#relabelling();
    const set = ownChartsFor(store, codeVersions);
    if (store.machinesVersion === 0)
      return activationOf(store, set, store.servesAnyShard ? set.version : 0);
    if (store.charts === undefined)
      return activationOf(store, assumedCharts ?? set, store.machinesVersion);
    const survey = this.#poll.refresh();
    const fit = this.#fitCheck();
    fit?.update(true);
    this.#send({ type: 'decide', facts: this.#factsOf(set, survey, fit) });
    const { decision } = this.#state.value;
    if (decision === 'activating') return activationOf(store, set, set.version);
    return decision === 'refusing' ? undefined : 'wait';
  }

  #factsOf(set: ChartSet, survey: Survey, fit: BackgroundCheck | undefined): DeployFacts {
    const store = this.#host.getStore();
    const id = deployIdOf(set, store.charts);
    const members = [...(survey.servers?.values() ?? [])];
    const isMajority = (test: (versions: ServerVersions) => boolean | undefined): boolean =>
      2 * members.filter((versions) => versions && test(versions)).length > members.length;
    // No member may have the active code, so a migration that has fitted before gets the reserve.
    const room = roomFor(store, this.#host.getMemory(), reserveFraction);
    return {
      hasPolled: survey.servers !== undefined,
      isInformed: isMajority(() => true),
      hasMajority: isMajority(({ chartSets }) => chartSets?.includes(id)),
      hasSuccessor: this.#successors().length > 0,
      mayHold: this.#host.log.clock.monotonicMs() < survey.sinceMs + holdMsMax,
      canCheck: fit !== undefined,
      hasResult: fit?.hasResult === true,
      fits: fit?.fits === true,
      isCurrent: fit?.isCurrent === true,
      hasFitted: fit?.hasPassed === true || members.some((it) => it?.fittedCharts === id),
      lacksRoom: fit?.hasResult === true && describeShortage(fit.totalGrowth, room) !== undefined,
      isReversible: set.version === store.machinesVersion,
    };
  }

  /** Returns the members that have the active code, the best one first. */
  #successors(): readonly ServerId[] {
    const servers = this.#poll.survey?.servers;
    if (servers === undefined) return [];
    return rankSuccessors(servers, (it) => it !== undefined && this.#hasActiveCode(it)).able;
  }

  #hasActiveCode({ chartSets, deployed }: ServerVersions): boolean {
    const { charts, machinesVersion } = this.#host.getStore();
    // Shards from a group of an earlier release can bring a version without its charts.
    if (charts!.version !== machinesVersion) return this.#isOutdated && deployed >= machinesVersion;
    return chartSets?.includes(charts!.deployId) === true;
  }

  #handOver(): void {
    const [survey, successors] = [this.#poll.survey!, this.#successors()];
    const successor = successors[survey.handOverCount % successors.length];
    if (successor !== undefined && this.#host.log.handOver(successor)) survey.handOverCount++;
  }

  #relabelling(): Activation | undefined {
    return this.#relabeller.activationFor(this.#host.getStore());
  }

  #planAfter(delayMs: number): void {
    this.#planTimer ??= this.#host.log.clock.schedule(delayMs, () => {
      this.#planTimer = undefined;
      if (!this.lacksCode && !this.#isStaging && !this.#relabelling()) return;
      // A leader with the active code holds no entries, so its time to hold them has not begun.
      if (!this.lacksCode && this.#isStaging)
        this.#poll.refresh().sinceMs = this.#host.log.clock.monotonicMs();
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

  /** Only a fresh poll starts an upgrade, since a member may lose the code during the check. */
  #upgradeIfDue(): void {
    const fit = this.#isUpgradeDue ? this.#fitCheck() : undefined;
    fit?.update(false);
    if (fit?.fits !== true) return;
    const [machinesVersion, since] = [this.#code.version, fit.checkedRevision];
    this.#leader?.propose({ kind: 'upgrade', release: machinesVersion, since });
  }
}
