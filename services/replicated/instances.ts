/**
 * Replicated instances of statecharts: the state machine that is fed with events for them.
 *
 * An instance begins with its first event. Its `after` transitions and delayed `raise` are kept
 * here and fire by log time, in the order in which they are due, each once. What it invokes the
 * leader does. When an instance is final it stays for a while, so that whoever asks or watches
 * learns how it ended; events for it are refused then. After that it is removed, and the next event
 * for its key begins another.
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

/** The same on every server. */
export interface InstancesOptions extends InstanceStepsOptions {
  /** How often a leader has the states of the servers compared, ms, where anything happens. */
  readonly compareEveryMs: number;
  /** How activities are done; as promises unless given. */
  readonly doWork?: DoWork | undefined;
}

type Machine = StateMachine<
  InstanceCommand | Duty,
  InstanceAnswer | { readonly index: number },
  InstanceQuery,
  InstanceView | InstanceChanges | undefined
>;

/** Those of one server. */
export class Instances implements Machine, Watchable {
  readonly #options: InstancesOptions;
  readonly #steps: InstanceSteps;
  readonly #changes: Changes;
  readonly #digests = new RecentDigests();
  #tellFailed: (failed: FailedInstance) => void = () => {};
  /** What is applied may have been applied here before, in an earlier run of this server. */
  #isReplaying = false;
  /** What falls to this server while it leads. */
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
    // A log that nothing is in yet is for the newest machines.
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
    if (query.watch !== true) throw new Error('what is watched is a query with watch: true');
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

  /** Of the state of all instances: the same on all servers that have applied the same entries. */
  digest(): string {
    return digestText(this.#steps.population.digest);
  }

  /** How many there are, and what they wait for. */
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

  /** What it answers besides its index. */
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
        // What a leader had once is no measure of machines that were mended since.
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
      throw new Error(`${duty}: some server of the cluster has an earlier release of raftchart`);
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

  /** A claim is of the leader of its entry's term: here, if this server is in office. */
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
      const has = `the log is at rules ${rules}, and this release knows ${newestRules}`;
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
    // What is remembered is of machines that those who watch may have no code of.
    if (isNewer) this.#steps.watchers.recent.begin(population.version);
  }
}

/** Whoever has seen a change before was told what it emitted: only the state is of use again. */
function replayed(update: Update): Update {
  return { ...update, emitted: [], rejected: undefined };
}
