/**
 * Upgrades of the machines in a log without stored charts. Every server needs both versions. Below
 * feature level 4, only the state is migrated, at the instance's next step.
 */
import { supports } from '../../../../actors/capabilities.js';
import type { Instance } from '../../model/state/instance.js';
import type { Draft } from '../../model/stepResult.js';
import type { VersionCode } from '../../step/machineVersions.js';
import { MigrationTimeout } from '../../step/timeLimit.js';
import { Upgrader } from '../applying/upgrader.js';
import { olderServerReason } from './singleActorStepper.js';

export class LegacyUpgrader extends Upgrader {
  protected override get recheckedMax(): number {
    return this.host.getStore().hasActorSystems ? super.recheckedMax : 0;
  }

  protected override isTimeout(error: unknown): boolean {
    if (this.host.getStore().logsResults) return super.isTimeout(error);
    return error instanceof MigrationTimeout;
  }

  override begin(version: number, since: number | undefined): void {
    const store = this.host.getStore();
    if (store.logsResults) return super.begin(version, since);
    // Release 0.1.0 has no check.
    if (since !== undefined && supports(store.semanticsLevel, 'failedInstances'))
      this.recheck(this.host.codeVersions.get(version), version, since);
    if (store.hasActorSystems) store.upgradedFrom ||= store.machinesVersion;
    store.machinesVersion = version;
    this.rescan();
  }

  protected override tryAdapting(instance: Instance, versionCode: VersionCode): Draft | undefined {
    if (this.host.getStore().hasActorSystems) return super.tryAdapting(instance, versionCode);
    this.tryMigrating(instance, versionCode);
    const draft = super.tryAdapting(instance, versionCode);
    if (!draft || describePendingWork(draft) === describePendingWork(instance)) return draft;
    throw new Error(`its timers or invocations must change, but ${olderServerReason}`);
  }
}

/** Describes an instance's timers and activities, to detect whether an upgrade changes them. */
function describePendingWork(
  instance: Pick<Instance, 'timers' | 'activities' | 'failure'>,
): string {
  const { timers, activities } = instance.failure ?? instance;
  const timerParts = timers.flatMap(({ event, dueMs }) =>
    event === undefined ? [] : [[event, dueMs]],
  );
  const parts = [...timerParts, ...activities.map(({ id, source }) => [id, source])];
  return parts
    .map((part) => JSON.stringify(part))
    .sort()
    .join();
}
