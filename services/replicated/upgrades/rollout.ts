/**
 * The leader's view of a rollout of new machines. While the leader has more than one version, it
 * polls the members for the versions that they have and need. With `autoUpgrade`, it checks the
 * instances and proposes the upgrade once every member has the new code.
 *
 * The rollout keeps no replicated state, so a new leader simply starts over.
 */
import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import type { Cancel } from '../../../actors/time/clock.js';
import { backoffMs, type RetryPolicy } from '../../../actors/time/retry.js';
import type {
  ServerVersions,
  VersionStatus,
  VersionsByServer,
} from '../../../actors/versionStatus.js';
import type { SystemCommand } from '../activities/systemCommand.js';
import type { Releases } from '../machineVersions.js';
import type { InstanceStore } from '../state/instanceStore.js';
import {
  IncompatibilityList,
  type UpgradeCheckResult,
  type UpgradeQuery,
} from './requestUpgrade.js';

export interface RolloutOptions {
  readonly leaderContext: LeaderContext<SystemCommand>;
  readonly releases: Releases;
  readonly getStore: () => InstanceStore;
  readonly check: (query: UpgradeQuery) => UpgradeCheckResult;
}

/** A refused upgrade is checked again at growing intervals, because a check reads all instances. */
const recheckPolicy: RetryPolicy = { firstMs: 1_000, maxMs: 30_000 };

export class Rollout {
  readonly #options: RolloutOptions;
  #servers: VersionsByServer | undefined;
  #blockedBy: string | undefined;
  #refusalCount = 0;
  #cancelTimer: Cancel | undefined;
  #isStopped = false;

  constructor(options: RolloutOptions) {
    this.#options = options;
    if (options.releases.all().length > 1) this.#poll();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  /** Returns the status of the group, given the leader's own versions. */
  status(own: ServerVersions): VersionStatus {
    if (this.#servers === undefined || own.active === 0) return serverStatus(own);
    const { active, deployed } = own;
    const isUpgraded = active === deployed;
    const awaited = this.#serversWithout(isUpgraded ? 'oldestNeeded' : 'deployed');
    const canRemoveBefore = isUpgraded && awaited.length === 0 && own.oldestNeeded === deployed;
    const blockedBy = isUpgraded || awaited.length > 0 ? undefined : this.#blockedBy;
    const names = awaited.join(', ') || 'the leader';
    const stage = this.#isAutomatic ? 'being checked' : 'ready for upgrade()';
    let next = `version ${deployed} is ${stage}`;
    if (canRemoveBefore) next = '`before` can be removed';
    else if (isUpgraded) next = `keep \`before\` for ${names}`;
    else if (awaited.length > 0) next = `version ${deployed} waits for its code on ${names}`;
    else if (blockedBy !== undefined) next = blockedBy.replaceAll('\n', ' ');
    const summary = `version ${active} is active; ${next}`;
    return { ...own, canRemoveBefore, ...(blockedBy && { blockedBy }), summary };
  }

  get #isAutomatic(): boolean {
    return this.#options.releases.newest.autoUpgrade === true;
  }

  /** Returns the members whose `field` is not known to have reached the leader's newest code. */
  #serversWithout(field: 'deployed' | 'oldestNeeded'): readonly string[] {
    const { version } = this.#options.releases.newest;
    const isBehind = (versions: ServerVersions | undefined) =>
      field === 'deployed' ? versions?.deployed !== version : (versions?.[field] ?? 0) < version;
    return [...this.#servers!].flatMap(([id, versions]) => (isBehind(versions) ? id : []));
  }

  #after(delayMs: number, run: () => void): void {
    if (!this.#isStopped)
      this.#cancelTimer = this.#options.leaderContext.clock.schedule(delayMs, run);
  }

  #pollAfter(policy: RetryPolicy, retryCount = 0): void {
    this.#after(backoffMs(policy, retryCount), () => this.#poll());
  }

  /** Polls the members. `since` is given if the instances have just passed the check. */
  #poll(since?: number): void {
    const { leaderContext, releases, getStore } = this.#options;
    leaderContext.pollVersions?.((servers) => {
      if (this.#isStopped) return;
      this.#servers = servers;
      const { release, isBounded, upgradedFrom } = getStore();
      const { version } = releases.newest;
      const isPending = this.#isAutomatic && release > 0 && release < version;
      const isReady =
        isBounded && upgradedFrom === 0 && this.#serversWithout('deployed').length === 0;
      if (!isPending || !isReady) {
        const isSettling = release === version && this.#serversWithout('oldestNeeded').length > 0;
        return this.#pollAfter(isSettling ? 'progress' : 'background');
      }
      if (since === undefined)
        return this.#checkFrom(0, new IncompatibilityList(), getStore().version);
      leaderContext.propose({ kind: 'upgrade', release: version, since }, () =>
        this.#pollAfter('request'),
      );
    });
  }

  /** Checks one batch of instances in each turn of the event loop. */
  #checkFrom(page: number, obstacles: IncompatibilityList, since: number): void {
    const { version } = this.#options.releases.newest;
    const result = this.#options.check({ upgrade: version, page });
    obstacles.addAll(result);
    const { next } = result;
    if (next !== undefined) return this.#after(0, () => this.#checkFrom(next, obstacles, since));
    this.#blockedBy = obstacles.describe(version);
    // The check may have taken long, so make sure that no member has lost the code meanwhile.
    if (this.#blockedBy === undefined) this.#poll(since);
    else this.#pollAfter(recheckPolicy, this.#refusalCount++);
  }
}

/** Returns the status of a server that knows nothing of the other members. */
export function serverStatus(own: ServerVersions): VersionStatus {
  const { active, deployed, oldestNeeded } = own;
  if (active === 0) return { ...own, summary: `this server has the code of version ${deployed}` };
  const parts = [
    `version ${active} is active`,
    deployed > active && `this server has the code of version ${deployed}`,
    oldestNeeded < active && `this server still needs version ${oldestNeeded}`,
  ];
  return { ...own, summary: parts.filter((part) => part !== false).join('; ') };
}
