/** Test fixture: the instances of one server, driven by a fake log. */

import type { LeaderCleanup } from '../../../actors/applying/leaderContext.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { Instances } from '../instances.js';
import type { OfferedAttempt } from '../leader/activities/activityRun.js';
import { attachSearch } from '../leader/searchHooks.js';
import { type Stored } from '../model/state/commandCodec.js';
import type { InstanceResult } from '../model/state/instanceCommand.js';
import type { SystemCommand } from '../model/systemCommand.js';
import type { InstanceUpdate } from '../reads/changes/watchable.js';
import { replicate } from '../replicate.js';
import { activityDefinitionOf } from '../step/activity.js';
import { adoptionOf, leadAtAnyLevel } from './atLevel.fixture.js';

/** Applies each command as one entry. `at` is the log time, in ms. */
export class InstancesLog {
  readonly instances: Instances;
  readonly clock = new ManualClock();
  #index = 0;
  #term = 1;
  #proposed: {
    readonly command: Stored<SystemCommand>;
    readonly ended: (isApplied: boolean) => void;
  }[] = [];
  #stepDown: LeaderCleanup | undefined;

  /** Takes a machine, which is replicated as `m`, or existing `Instances`. */
  constructor(machine: object, options: object = {}) {
    if (machine instanceof Instances) {
      this.instances = machine;
      return;
    }
    const createInstances = replicate(
      { m: machine as never },
      { create: { m: true }, finalKeptMs: 100, traps: true, ...options },
    );
    this.instances = createInstances('s1') as unknown as Instances;
  }

  send(event: { type: string }, at = 0, key = 'k'): InstanceResult {
    return this.apply({ machine: 'm', key, event }, at) as InstanceResult;
  }

  /** Applies any command as the next entry. */
  apply(command: object, at = 0) {
    const entry = { index: ++this.#index, term: this.#term, at, random: () => 0 };
    return this.instances.apply(command as never, entry);
  }

  /** Moves the log to the newest rules under which every server runs the machines. */
  adoptNewestSemantics(): this {
    this.apply(adoptionOf(5));
    return this;
  }

  get index(): number {
    return this.#index;
  }

  // ---- leadership

  /** Passes each attempt of an `activity()` to `listener`, instead of running its function. */
  onAttempt(listener: (call: OfferedAttempt['call'], done: OfferedAttempt['done']) => void): this {
    const intercept = ({ logic, call, done }: OfferedAttempt): boolean => {
      if (activityDefinitionOf(logic) === undefined) return false;
      listener(call, done);
      return true;
    };
    this.instances[attachSearch]({ intercept });
    return this;
  }

  /** Makes the server the leader. Its proposals are queued until `commit`. */
  becomeLeader(term = this.#term): this {
    this.#term = term;
    this.showLog();
    this.#stepDown = leadAtAnyLevel(this.instances, {
      term,
      clock: this.clock,
      propose: (command, ended = () => {}) =>
        this.#proposed.push({ command: command as Stored<SystemCommand>, ended }),
    });
    return this;
  }

  /** A leader and a replay need the log. No entry passes the gate, so steps still run directly. */
  showLog(): this {
    if (this.instances.deployment() === undefined)
      this.instances.lookAhead({
        clock: this.clock,
        term: () => this.#term,
        commitIndex: () => this.#index,
        entryAt: () => undefined,
        hasPeers: () => false,
        pollVersions: () => {},
        handOver: () => false,
        beforeAppend: () => {},
      } as never);
    return this;
  }

  stepDown(): this {
    this.#stepDown?.();
    return this;
  }

  /** The proposals that are not committed yet. */
  get proposed(): readonly Stored<SystemCommand>[] {
    return this.#proposed.map(({ command }) => command);
  }

  /** Applies the queued proposals, including those that they trigger. */
  commit(at = 0): this {
    this.clock.settle();
    for (let next = this.#proposed.shift(); next !== undefined; next = this.#proposed.shift()) {
      this.apply(next.command, at);
      next.ended(true);
      this.clock.settle();
    }
    return this;
  }

  /** Fails all queued proposals. */
  dropProposals(): this {
    for (const { ended } of this.#proposed.splice(0)) ended(false);
    return this;
  }

  state(key = 'k') {
    return this.instances.query({ machine: 'm', key })?.snapshot;
  }

  watch(key = 'k'): InstanceUpdate[] {
    const updates: InstanceUpdate[] = [];
    this.instances.observe('m', key, (update) => updates.push(update));
    return updates;
  }
}
