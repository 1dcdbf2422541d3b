/** What the instances report to their server: versions, warnings, statistics and needs. */
import type { StateReports } from '../../../actors/applying/stateMachine.js';
import { type LogBudget } from '../../../actors/applying/stateMachine.js';
import type { InstanceWarning } from '../../../actors/failedActors.js';
import type { VersionStatus } from '../../../actors/versionStatus.js';
import type { InstanceStatistics } from '../../platform/operations/monitoring/machineOverview.js';
import { serverStatus } from '../leader/deploys/describeVersions.js';
import { logBudgetOf } from '../model/state/memoryBudget.js';
import { announcedIdsOf } from '../model/state/storedCharts.js';
import { chartSetOf } from '../step/adapting/skeleton.js';
import { publicNameOf } from '../step/machineVersions.js';

import type { SharedState } from './sharedState.js';

export class StatusReports implements StateReports {
  readonly #state: SharedState;

  constructor(state: SharedState) {
    this.#state = state;
  }

  versions(snapshotIndex: number): VersionStatus {
    const deployed = this.#state.options.codeVersions.newest.version;
    const active = this.#state.context.store.machinesVersion;
    const oldestNeeded = this.#state.versionUse.oldestAfter(snapshotIndex);
    const { charts } = this.#state.context.store;
    const chartSets = announcedIdsOf(
      this.#state.options.codeVersions.all().map(chartSetOf),
      charts,
    );
    const wantsToLead = this.#state.interruptions.count === 0 && !this.#state.isDraining;
    const own = {
      active,
      deployed,
      oldestNeeded,
      chartSets,
      wantsToLead,
      ...this.#state.deployment?.role,
    };
    const status = this.#state.leaderTasks?.deployment.groupStatus(own) ?? serverStatus(own);
    if (active === 0 || this.#state.deployment === undefined) return status;
    return this.#state.deployment.describe(
      status,
      this.#state.versionUse.replaysWithCode(snapshotIndex),
    );
  }

  loggedFeatureLevel(): number {
    return this.#state.context.store.semanticsLevel;
  }

  holdsReads(): boolean {
    return this.#state.context.store.isBelowFloor;
  }

  snapshotNeed(snapshotIndex: number): 'due' | 'unsafe' | undefined {
    if (!this.#state.digests.isVerified(this.#state.isReplaying)) return 'unsafe';
    return this.#state.versionUse.needsSnapshot(snapshotIndex) ? 'due' : undefined;
  }

  replayCostFactor(): number {
    return 4;
  }

  logBudget(): LogBudget | undefined {
    const memory = this.#state.memory?.own;
    return memory && logBudgetOf(memory);
  }

  whenWarned(listener: (warning: InstanceWarning) => void): void {
    const { newest } = this.#state.options.codeVersions;
    this.#state.diagnostics.onWarning = (warning) =>
      listener(
        'machine' in warning
          ? { ...warning, machine: publicNameOf(newest, warning.machine) }
          : warning,
      );
  }

  instanceStatistics(nowMs: number): InstanceStatistics {
    const runningCount = this.#state.leaderTasks?.runner.runningCount ?? 0;
    const statistics = this.#state.diagnostics.statistics(
      this.#state.context.store,
      nowMs,
      runningCount,
    );
    const { count, bytes } = this.#state.context.store.receipts;
    const ids = { count, bytes, keptMs: this.#state.options.idKeptMs };
    const activityWaitMs = this.#state.leaderTasks?.runner.longestWait?.ms ?? 0;
    return {
      ...statistics,
      ids,
      activityWaitMs,
      interruptedSteps: this.#state.interruptions.count,
    };
  }
}
