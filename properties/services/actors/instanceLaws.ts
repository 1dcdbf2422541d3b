/** Follows the instances of a simulated cluster, and checks a user's invariants on them. */

import { resolveSnapshot } from '../../../services/replicated/model/packing/packedState.js';
import {
  firesAtMs,
  type Instance,
  parseAddress,
} from '../../../services/replicated/model/state/instance.js';
import type { InstanceViews } from '../../../services/replicated/reads/instanceViews.js';
import type { ListedInstance, MachinesByName } from '../../../services/replicated/replicate.js';
import { publicNameOf } from '../../../services/replicated/step/machineVersions.js';
import type { AppliedInGroup, GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import { forConditions, holds } from '../../search/conditions.js';
import type { ActivityAttempt } from './activitySimulator.js';
import type { ReceivedReply } from './receivedReplies.js';

/** The state of all instances after a log entry. */
export interface ActorsState<Ms extends MachinesByName = MachinesByName> {
  readonly instances: readonly ListedInstance<Ms>[];
  /** Every call of an activity so far, in order. */
  readonly attempts: readonly ActivityAttempt[];
  /** The replies that have reached clients, in order. A search always sets it. */
  readonly replies?: readonly ReceivedReply[];
}

/** Conditions by name. A condition holds only if it returns `true`. */
export type ActorInvariants<Ms extends MachinesByName = MachinesByName> = Readonly<
  Record<string, (state: ActorsState<Ms>) => boolean>
>;

interface Observed {
  readonly instance: Instance;
  readonly listed: ListedInstance<MachinesByName>;
}

/** The most instances, attempts and replies that the description of a violation shows. */
const describedMax = 8;

export class InstanceObserver implements ActorsState {
  readonly attempts: readonly ActivityAttempt[];
  /** Increases whenever an instance changes. */
  changeCount = 0;
  readReplies: () => readonly ReceivedReply[] = () => [];
  readonly #onInstance: (machine: string) => void;
  readonly #observed = new Map<string, Observed>();
  readonly #lastIndexes = new Map<string, number>();
  /** The log time of the latest entry in the group that serves each instance, in ms. */
  readonly #logTimesMs = new Map<string, number>();

  constructor(attempts: readonly ActivityAttempt[], onInstance: (machine: string) => void) {
    this.attempts = attempts;
    this.#onInstance = onInstance;
  }

  get instances(): ActorsState['instances'] {
    return Array.from(this.#observed.values(), ({ listed }) => listed);
  }

  get replies(): readonly ReceivedReply[] {
    return this.readReplies();
  }

  /** Reads a group's instances. Does nothing if another server applied the entry first. */
  record({ group, index }: AppliedInGroup, views: InstanceViews): undefined {
    if (index <= (this.#lastIndexes.get(group) ?? 0)) return;
    this.#lastIndexes.set(group, index);
    const { store } = views;
    for (const address of this.#observed.keys()) {
      if (!store.isServed(address) || store.get(address) !== undefined) continue;
      this.#observed.delete(address);
      this.changeCount++;
    }
    for (const instance of store.table.instances()) {
      const { address, digest } = instance;
      if (!store.isServed(address)) continue;
      this.#logTimesMs.set(address, views.logTimeMs);
      const known = this.#observed.get(address)?.instance.digest;
      if (known?.low === digest.low && known.high === digest.high) continue;
      if (known === undefined) this.#onInstance(parseAddress(address).machine);
      this.#observed.set(address, { instance, listed: listedOf(instance, views) });
      this.changeCount++;
    }
  }

  /** Whether a timer or an activity starts within `ms` of log time. */
  hasWorkWithin(ms: number): boolean {
    return [...this.#observed.values()].some(({ instance: { address, timers, activities } }) => {
      const untilMs = this.#logTimesMs.get(address)! + ms;
      return (
        timers.some((timer) => timer.event !== undefined && firesAtMs(timer) <= untilMs) ||
        // A worker may be lost, and its attempt then runs again.
        activities.some(
          ({ claim, notBeforeMs = 0 }) =>
            (!claim || claim.worker !== undefined) && notBeforeMs <= untilMs,
        )
      );
    });
  }

  describeFailure(): string | undefined {
    for (const { instance } of this.#observed.values()) {
      if (instance.failure === undefined) continue;
      return `${instance.address} has failed: ${JSON.stringify(instance.reason)}${this.describe()}`;
    }
    return undefined;
  }

  /** Returns a line for each instance, and for the latest attempts and replies. */
  describe(): string {
    const instances = this.instances.slice(0, describedMax).map(({ machine, key, snapshot }) => {
      const { value, context } = snapshot as Record<'value' | 'context', unknown>;
      return `${machine}/${key} is in ${textOf(value)} with ${textOf(context)}`;
    });
    const attempts = this.attempts.slice(-describedMax).map((item) => {
      const call = `${item.activity}(${textOf(item.input)}) of ${item.machine}/${item.key}`;
      const outcome = textOf(item.outcome ?? 'hangs');
      return `at ${item.at} ms, attempt ${item.attempt} of ${call}: ${outcome}`;
    });
    const replies = this.replies
      .slice(-describedMax)
      .map(
        ({ at, machine, key, event, reply }) =>
          `at ${at} ms, the reply of ${machine}/${key} to ${textOf(event)}: ${textOf(reply)}`,
      );
    return [...instances, ...attempts, ...replies].map((line) => `\n  ${line}`).join('');
  }
}

/** Returns an instance whose snapshot is built on first use, since most are never read. */
function listedOf(instance: Instance, views: InstanceViews): ListedInstance<MachinesByName> {
  const { machine, key } = parseAddress(instance.address);
  const { machines } = views.versionCode();
  const { original } = machines.get(machine)!.chart;
  let snapshot: ListedInstance<MachinesByName>['snapshot'] | undefined;
  return {
    machine: publicNameOf(views.versionCode(), machine),
    key,
    get snapshot() {
      return (snapshot ??= forConditions(
        resolveSnapshot(original, views.stateOf(instance)),
        Array.from(machines.values(), ({ chart }) => chart.original),
      ));
    },
  };
}

function textOf(value: unknown): string {
  const replace = (_: string, item: unknown) => {
    if (item instanceof Map || item instanceof Set) return [...item];
    return item instanceof Error || typeof item === 'bigint' ? String(item) : item;
  };
  return JSON.stringify(value, replace) ?? '';
}

function violationOf(name: string, condition: ActorInvariants[string], observer: InstanceObserver) {
  try {
    return holds(name, condition, observer)
      ? undefined
      : `the condition is false${observer.describe()}`;
  } catch (error) {
    return `${String(error)}${observer.describe()}`;
  }
}

export function invariantLaws(
  invariants: ActorInvariants,
  observer: InstanceObserver,
): GroupsLaw[] {
  return Object.entries(invariants).map(([name, condition]) => {
    let checkedCount = 0;
    const check = () => {
      const count = observer.changeCount + observer.attempts.length + observer.replies.length;
      if (count === checkedCount) return undefined;
      checkedCount = count;
      return violationOf(name, condition, observer);
    };
    const watch = () => ({ sometimes: {}, appliedIn: check, ended: check });
    return { name, sentence: 'This invariant holds after every log entry.', watch };
  });
}

/** `isExcused` returns true if the run cannot tell whether the conditions would become true. */
export function livenessLaws(
  conditions: ActorInvariants,
  observer: InstanceObserver,
  isExcused: () => boolean,
): GroupsLaw[] {
  return Object.entries(conditions).map(([name, condition]) => {
    const check = () => (isExcused() ? undefined : violationOf(name, condition, observer));
    const watch = () => ({ sometimes: {}, isWaiting: () => !!check(), allLeftAlone: check });
    return { name, sentence: 'This condition holds within settleMs of the last fault.', watch };
  });
}

export function noFailureLaw(observer: InstanceObserver): GroupsLaw {
  return {
    name: 'No Instance Fails',
    sentence: 'No instance throws on a timer or an outcome, or leaves an error unhandled.',
    watch: () => ({ sometimes: {}, appliedIn: () => observer.describeFailure() }),
  };
}
