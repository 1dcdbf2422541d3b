/**
 * The Raft state machine that hosts the instances of replicated statecharts. See `replicate.ts` for
 * an overview.
 *
 * The first event for a key creates its instance. `after` transitions and delayed `raise` become
 * timers, which fire once each, by log time and in deadline order. The leader runs the invoked
 * activities. A final instance is retained for `finalKeptMs`, so that readers and watchers see how
 * it ended, and rejects events meanwhile. After that it is removed, and its key can be used again.
 */
import type { LeaveOffice, Office } from '../../actors/applying/office.js';
import {
  type AppliedEntry,
  CannotApply,
  type Restoring,
  type StateMachine,
} from '../../actors/applying/stateMachine.js';
import type { FailedInstance, Failures } from '../../actors/failures.js';
import { ActivityRunner, type DoWork } from './activities/activityRunner.js';
import { claim, type Waiting } from './activities/claims.js';
import { type Duty, dutyOf, type Treatment } from './activities/systemCommand.js';
import { adoptRules, newerRules } from './adoptRules.js';
import { Changes, readAfter } from './changes/changes.js';
import { instancesHere, type QueryHere, type Update, type Watchable } from './changes/watchable.js';
import { failuresIn, toldFailure } from './failure.js';
import { addressOf, digestText, partsOf } from './instance.js';
import {
  type InstanceAnswer,
  type InstanceChanges,
  type InstanceCommand,
  type InstanceQuery,
  type InstanceView,
  readAddress,
} from './instanceCommand.js';
import { InstanceSteps, type InstanceStepsOptions } from './instanceSteps.js';
import { SnapshotReader, writeSnapshot } from './instancesSnapshot.js';
import { limits } from './limits.js';
import { unpack } from './packing/unpack.js';
import { RecentDigests } from './recentDigests.js';
import { newestRules, type RuledVersion, ruledVersion } from './rules.js';
import { compare, StateChecks } from './stateChecks.js';
import type { UpgradeQuery } from './upgrade.js';

/** Must be identical on every server. */
export interface InstancesOptions extends InstanceStepsOptions {
  /**
   * Interval between comparisons of the servers' state digests, in ms. An idle cluster skips them.
   */
  readonly compareEveryMs: number;
  /** Runs activities. The default awaits their promises. */
  readonly doWork?: DoWork | undefined;
}

type Machine = StateMachine<
  InstanceCommand | Duty,
  InstanceAnswer | { readonly index: number },
  InstanceQuery,
  InstanceView | InstanceChanges | undefined
>;

/** The instances of one server. */
export class Instances implements Machine, Watchable {
  readonly #options: InstancesOptions;
  readonly #steps: InstanceSteps;
  readonly #changes: Changes;
  readonly #digests = new RecentDigests();
  #tellFailed: (failed: FailedInstance) => void = () => {};
  /** True while applying entries that this server may have applied before it restarted. */
  #isReplaying = false;
  /** Set only while this server is the leader. */
  #duties: { readonly runner: ActivityRunner; readonly checks: StateChecks } | undefined;

  constructor(options: InstancesOptions) {
    this.#options = options;
    this.#steps = new InstanceSteps(options, (instance) => {
      if (!this.#isReplaying) this.#tellFailed(toldFailure(instance));
    });
    this.#changes = new Changes(this.#steps);
  }

  apply(command: InstanceCommand | Duty, entry: AppliedEntry): InstanceAnswer {
    const { index, at } = entry;
    try {
      const duty = dutyOf(command);
      if (duty === undefined) {
        return { index, ...this.#steps.send(command as InstanceCommand, index, at) };
      }
      return { index, ...this.#perform(duty, entry) } as InstanceAnswer;
    } finally {
      this.#digests.note(index, this.#steps.population.digest);
      this.#duties?.checks.noted();
      this.#duties?.runner.look();
    }
  }

  query(query: InstanceQuery & { readonly watch: true }): InstanceChanges;
  query(query: InstanceQuery & Partial<QueryHere>): InstanceView | undefined;
  query(query: InstanceQuery & Partial<QueryHere>): InstanceView | InstanceChanges | undefined {
    query[instancesHere]?.(this);
    const { upgrade, page } = query as Partial<UpgradeQuery>;
    if (upgrade !== undefined) return this.#steps.unfitFor({ upgrade, page: page! }) as never;
    const address = this.#addressOf(query);
    if (query.watch === true) return this.#changes.now(address, readAfter(query));
    const instance = this.#steps.population.get(address);
    return instance === undefined ? undefined : this.#steps.viewOf(instance);
  }

  tick(at: number): void {
    this.#steps.fireDue(at, limits.firedPerTickMax);
    this.#duties?.runner.look();
  }

  dueMs(): number | undefined {
    return this.#steps.population.earliest()?.timer.dueMs;
  }

  snapshot(): Iterable<Uint8Array> {
    return writeSnapshot(this.#steps.population.freeze());
  }

  restore(chunks: Iterable<Uint8Array>): void {
    const restoring = this.beginRestore();
    for (const chunk of chunks) restoring.push(chunk);
    restoring.finish();
  }

  beginRestore(): Restoring {
    return new SnapshotReader(this.#options.releases, (population) => {
      this.#digests.clear();
      this.#steps.become(population);
    });
  }

  replay() {
    this.#isReplaying = true;
    return () => {
      this.#isReplaying = false;
    };
  }

  failures(): Failures {
    return failuresIn(this.#steps.population);
  }

  whenFailed(tell: (failed: FailedInstance) => void): void {
    this.#tellFailed = tell;
  }

  elected(level: number): Duty | undefined {
    return newerRules(this.#steps.population, level);
  }

  lead(office: Office<InstanceCommand | Duty>): LeaveOffice {
    const { releases, compareEveryMs, doWork } = this.#options;
    const { version } = releases.own;
    // An empty log starts at the newest version of the machines.
    if (this.#steps.population.release === 0 && version > 1) {
      office.propose({ duty: 'upgrade', release: version });
    }
    const index = () => this.#steps.population.activities;
    const runner = new ActivityRunner(office, index, doWork);
    const checks = new StateChecks(office, this.#digests, compareEveryMs);
    this.#duties = { runner, checks };
    const cancel = adoptRules(office, () => this.#steps.population);
    return () => {
      cancel();
      this.#duties = undefined;
      runner.leave();
      checks.leave();
    };
  }

  watch(query: InstanceQuery, answer: (changes: InstanceChanges) => void) {
    if (query.watch !== true) throw new Error('only a query with watch: true can be watched');
    return this.#changes.next(this.#addressOf(query), readAfter(query), answer);
  }

  observe(machine: string, key: string, take: (update: Update) => void) {
    const address = this.#addressOf({ machine, key });
    take(this.#steps.updateOf(address));
    return this.#steps.watchers.add(address, (_, update) => {
      const told = { ...update(), ...this.#steps.ofRelease };
      take(this.#isReplaying ? replayed(told) : told);
    });
  }

  /**
   * The digest of all instances. Servers that have applied the same entries have the same digest.
   */
  digest(): string {
    return digestText(this.#steps.population.digest);
  }

  /** The numbers of instances, pending timers and pending activities. */
  get size(): {
    readonly instances: number;
    readonly timers: number;
    readonly activities: number;
  } {
    const { instances, timers, activities } = this.#steps.population;
    return { instances, timers, activities: activities.size };
  }

  #addressOf(query: InstanceQuery): string {
    const { machine, key } = readAddress(query, this.#steps.release().machines);
    return addressOf(machine.name, key);
  }

  /** Applies a system command, and returns the fields of its result other than `index`. */
  #perform(duty: Duty, { index, term, at }: AppliedEntry): Partial<InstanceView> | undefined {
    this.#steps.fireDue(at, limits.firedPerCommandMax);
    switch (duty.duty) {
      case 'claim': {
        const granted = claim(this.#steps.population, duty.numbers, { term, token: index });
        for (const waiting of granted) this.#granted(waiting);
        return undefined;
      }
      case 'settle':
        this.#steps.settle(duty, at);
        return undefined;
      case 'check':
        // Skip during replay: the machines may have been fixed since the digest was recorded.
        if (!this.#isReplaying) compare(this.#digests, duty, term);
        return undefined;
      case 'upgrade':
        this.#upgrade(ruledVersion(duty.release), duty.since);
        return undefined;
      default:
        return this.#treat(duty, index, at);
    }
  }

  #treat({ duty, ...query }: Treatment, index: number, at: number) {
    const { population } = this.#steps;
    if (population.rules === 1) {
      throw new Error(`${duty}: a server of the cluster runs an earlier release of raftchart`);
    }
    const address = this.#addressOf(query);
    const instance = population.get(address);
    if (duty === 'forget') {
      if (instance !== undefined) this.#steps.forget(instance);
      return { version: population.version };
    }
    if (instance === undefined) throw new Error(`there is no instance ${address}`);
    return this.#steps.retry(instance, index, at);
  }

  /**
   * Starts a claimed activity if this server is the leader. The claim belongs to the leader of its
   * entry's term.
   */
  #granted({ instance, activity }: Waiting): void {
    if (this.#duties === undefined) return;
    const { number, source, input, claim } = activity;
    const { machine } = partsOf(instance.address);
    this.#duties.runner.granted({
      number,
      token: claim!.token,
      input: unpack(input, 'input'),
      work: this.#steps.release().machines.get(machine)?.workOf(source),
      title: `activity ${activity.id} of ${instance.address}`,
    });
  }

  #upgrade({ release: version, rules }: RuledVersion, since: number | undefined): void {
    const { population } = this.#steps;
    if (rules > newestRules) {
      const has = `the log uses rules ${rules}, and this release supports up to ${newestRules}`;
      throw new CannotApply('RAFT_VERSION', `${has}: start it with a newer release of raftchart`);
    }
    if (rules > 1) {
      population.rules = Math.max(rules, population.rules);
      return;
    }
    if (version < population.release) {
      const back = `it cannot go back to ${version}`;
      throw new Error(`the log is at version ${population.release} of the machines: ${back}`);
    }
    const isNewer = version > population.release;
    if (isNewer && since !== undefined) this.#steps.assertFit(version, since);
    population.release = version;
    this.#steps.release();
    // Drop the recent changes: watchers may lack the code of the version that produced them.
    if (isNewer) this.#steps.watchers.recent.begin(population.version);
  }
}

/** Strips the events from a replayed change: they were delivered before the restart. */
function replayed(update: Update): Update {
  return { ...update, emitted: [], rejected: undefined };
}
