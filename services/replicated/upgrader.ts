/**
 * The servers' side of an upgrade of the machines.
 *
 * Under rules 4 every instance is adapted to the new version (`instanceUpgrade.ts`), because an
 * idle instance may gain a timer or an invocation. The work is spread over log entries, so that no
 * server blocks: each tick adapts the first few instances that are left, in the order of the table,
 * and a step adapts its own instance first. `store.upgradedFrom` is set until none is left. Under
 * earlier rules, a state is only migrated, at its next step.
 */
import { CannotApply } from '../../actors/applying/stateMachine.js';
import type { Draft, DraftOptions } from './instanceDraft.js';
import { MissingState, upgradeDraft } from './instanceUpgrade.js';
import { type MachineRelease, migratedStateOf, type Releases } from './machineVersions.js';
import { parseState } from './packing/packedState.js';
import { olderServerReason } from './runInSandbox.js';
import { actorSystemRules } from './semanticsVersions.js';
import { type Instance, parseAddress } from './state/instance.js';
import type { InstanceStore } from './state/instanceStore.js';
import { ObstacleList, type UpgradeCheckResult, type UpgradeQuery } from './upgrade.js';

/** About how many instances one query checks or one entry adapts. Both take whole pages. */
const instancesPerBatch = 256;

/**
 * How many changed instances are checked fully when the upgrade is applied. For the rest, only the
 * state is checked, so that servers do not block. Any of those that cannot be adapted fails.
 */
const recheckedMax = 1_000;

export interface UpgraderHost {
  readonly releases: Releases;
  getStore(): InstanceStore;
  draftOptions(): DraftOptions;
  /** Stores an adapted instance. */
  store(draft: Draft): void;
  /** Marks an instance as failed although the check before the upgrade passed it. */
  fail(instance: Instance, error: Error): void;
}

export class Upgrader {
  readonly #host: UpgraderHost;
  /**
   * The first page that may hold an instance to adapt, or undefined if only shards that are being
   * moved hold any. It is not replicated: a server that starts from page 0 finds the same ones.
   */
  #page: number | undefined = 0;
  #hasSkipped = false;

  constructor(host: UpgraderHost) {
    this.#host = host;
  }

  /** Whether `sweep` has work to do. */
  get isAdapting(): boolean {
    return this.#host.getStore().upgradedFrom > 0 && this.#page !== undefined;
  }

  /** Must be called when instances or shards arrive or leave, other than by steps. */
  rescan(): void {
    this.#page = 0;
    this.#hasSkipped = false;
  }

  /** Finds the instances that a version cannot take over, in one batch of the table. */
  check({ upgrade, page }: UpgradeQuery): UpgradeCheckResult {
    const { releases } = this.#host;
    const { version, release, table } = this.#host.getStore();
    if (upgrade <= release)
      return { unfit: {}, version, ...(this.isAdapting && { isAdapting: true }) };
    if (!releases.has(upgrade)) {
      const reason = `the leader has version ${releases.newest.version} of the machines`;
      throw new Error(`${reason}: deploy version ${upgrade} to all servers first`);
    }
    const { instances, next } = table.pagesFrom(page, instancesPerBatch);
    const target = releases.get(upgrade);
    const { unfit, keys } = obstaclesOf(instances, (instance) =>
      this.#tryAdapting(instance, target),
    );
    return { unfit, keys, version, ...(next === undefined ? {} : { next }) };
  }

  /** Switches versions, or throws if an instance changed after `since` is incompatible. */
  begin(version: number, since: number | undefined): void {
    const store = this.#host.getStore();
    const { rules, table } = store;
    // Skip this under rules 1: the first release has no such check, and all servers must agree.
    if (since !== undefined && rules > 1) {
      const target = this.#host.releases.get(version);
      const changed = [...table.instances()].filter((instance) => instance.version > since);
      let budget = rules >= actorSystemRules ? recheckedMax : 0;
      const obstacles = obstaclesOf(changed, (instance) =>
        (budget-- > 0 ? this.#tryAdapting : this.#tryMigrating)(instance, target),
      );
      const problem = obstacles.describe(version);
      if (problem !== undefined) throw new Error(problem);
    }
    if (rules >= actorSystemRules) store.upgradedFrom ||= store.release;
    store.release = version;
    this.rescan();
  }

  /** Adapts the next batch of instances, if an upgrade is in progress. */
  sweep(): void {
    if (!this.isAdapting) return;
    const store = this.#host.getStore();
    for (let count = 0; this.#page !== undefined; ) {
      const { instances, next } = store.table.pagesFrom(this.#page, 1);
      const outdated = instances.filter((instance) => this.#isOutdated(instance));
      const served = outdated.filter(({ address }) => store.isServed(address));
      if (served.length > 0 && count >= instancesPerBatch) return;
      for (const { address } of served) this.adapt(address);
      count += served.length;
      this.#hasSkipped ||= served.length < outdated.length;
      this.#page = next;
    }
    if (!this.#hasSkipped) store.upgradedFrom = 0;
  }

  /** Adapts one instance, if an upgrade in progress has not reached it. Returns whether it did. */
  adapt(address: string | undefined): boolean {
    const store = this.#host.getStore();
    if (store.upgradedFrom === 0 || address === undefined) return false;
    const instance = store.get(address);
    if (instance === undefined || !this.#isOutdated(instance) || !store.isServed(address))
      return false;
    // A server that lacks one of these versions must stop, so they are looked up outside the `try`.
    const release = this.#host.releases.get(store.release);
    const previous = this.#previousOf(instance);
    try {
      this.#host.store(upgradeDraft({ previous, release }, instance, this.#host.draftOptions()));
    } catch (cause) {
      const problem = reasonOf(cause) ?? 'the new chart lacks its state';
      const reason = `version ${release.version} cannot take it over: ${problem}`;
      this.#host.fail(instance, new Error(reason, { cause }));
    }
    return true;
  }

  #isOutdated({ release, failure }: Instance): boolean {
    const store = this.#host.getStore();
    return release < store.release && failure?.refusedBy !== store.release;
  }

  /** Returns the machine version under which an instance last ran. Its state may be even older. */
  #previousOf(instance: Instance): MachineRelease {
    const { upgradedFrom, release } = this.#host.getStore();
    return this.#host.releases.get(Math.max(instance.release, upgradedFrom || release));
  }

  readonly #tryAdapting = (instance: Instance, release: MachineRelease): void => {
    const options = this.#host.draftOptions();
    if (options.rules < actorSystemRules) this.#tryMigrating(instance, release);
    const draft = upgradeDraft(
      { previous: this.#previousOf(instance), release },
      instance,
      options,
    );
    if (options.rules >= actorSystemRules || scheduleOf(draft) === scheduleOf(instance)) return;
    throw new Error(`its timers or invocations must change, but ${olderServerReason}`);
  };

  /** Checks only the state, as rules 2 do. */
  readonly #tryMigrating = (instance: Instance, release: MachineRelease): void => {
    const { stepContext, rules } = this.#host.draftOptions();
    const hosted = release.machines.get(parseAddress(instance.address).machine)!;
    if (!hosted.hasState(migratedStateOf(release, instance, stepContext, rules))) {
      throw new MissingState();
    }
  };
}

function obstaclesOf(instances: readonly Instance[], attempt: (instance: Instance) => void) {
  const obstacles = new ObstacleList();
  for (const instance of instances) {
    try {
      attempt(instance);
    } catch (error) {
      if (error instanceof CannotApply) throw error;
      const { machine, key } = parseAddress(instance.address);
      const subject = `${machine} in ${JSON.stringify(parseState(instance.text).value)}`;
      const reason = reasonOf(error);
      obstacles.add(reason === undefined ? subject : `${subject}\n${reason}`, 1, [key]);
    }
  }
  return obstacles;
}

function reasonOf(thrown: unknown): string | undefined {
  if (thrown instanceof MissingState) return undefined;
  return (thrown instanceof Error ? thrown.message : String(thrown)).slice(0, 300);
}

/** Describes the timers and activities of an instance, for a comparison. */
function scheduleOf(instance: Pick<Instance, 'timers' | 'activities' | 'failure'>): string {
  const { timers, activities } = instance.failure ?? instance;
  const pending = timers.flatMap(({ event, dueMs }) =>
    event === undefined ? [] : [[event, dueMs]],
  );
  const parts = [...pending, ...activities.map(({ id, source }) => [id, source])];
  return parts
    .map((part) => JSON.stringify(part))
    .sort()
    .join();
}
