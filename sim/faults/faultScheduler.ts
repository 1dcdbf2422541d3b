/** Starts each fault of a simulation at its scheduled time or trigger event, and ends it later. */
import type { ServerStep } from '../../actors/serverActor.js';
import { maxOf } from '../../machines/basics/arrays.js';
import { type Heal, noopHeal } from '../heal.js';
import type { Host } from '../host.js';
import type { MembershipTracker } from '../membershipTracker.js';
import type { ActiveFaults } from '../network/activeFaults.js';
import type { Network } from '../network/network.js';
import type { FaultCount } from '../run.js';
import { resolveTarget } from '../simulatedServer.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { Tracer } from '../tracer.js';
import { durabilityTriggersOf, isVote, triggersOf } from './detectTriggers.js';
import { type Fault, type FaultWindow, targetOf } from './fault.js';
import { beginFault, isSurvivable } from './faults.js';
import { requestMembers } from './memberChangeRequests.js';
import { type Deed, isTrigger } from './trigger.js';

/** No scheduled fault starts before this time, in ms, because bootstrapping is not under test. */
export const bootstrapMs = 10;

export interface FaultSchedulerOptions<C, R> {
  readonly hosts: readonly Host<C, R>[];
  readonly members: MembershipTracker;
  readonly seed: number;
  readonly clock: VirtualClock;
  readonly activeFaults: ActiveFaults;
  readonly network: Network;
  readonly tracer: Tracer;
  /** Recognizes a vote, if the network carries the messages of another implementation. */
  readonly isVote?: typeof isVote | undefined;
}

export class FaultScheduler<C, R> {
  /** For each fault kind, how often it was injected and how often it had an effect. */
  readonly counts: Record<string, FaultCount> = {};
  readonly #options: FaultSchedulerOptions<C, R>;
  /** The end times of the faults that have started, in virtual ms. */
  readonly #endTimesMs: number[] = [];
  readonly #awaitingTrigger: { readonly trigger: Deed; readonly window: FaultWindow }[] = [];
  #startedCount = 0;
  #isStopped = false;

  constructor(options: FaultSchedulerOptions<C, R>) {
    this.#options = options;
  }

  /** Stops starting faults. Returns the latest end time among the faults that end by `limitMs`. */
  stop(limitMs: number): number {
    this.#isStopped = true;
    return maxOf([0, ...this.#endTimesMs.filter((at) => at <= limitMs)]);
  }

  /** Schedules a fault for the present or a later time. */
  schedule(window: FaultWindow): void {
    const { clock } = this.#options;
    const { at, fault, when } = window;
    clock.schedule(Math.max(at, bootstrapMs) - clock.nowMs, () => {
      const target = targetOf(fault);
      const trigger = when ?? (isTrigger(target) ? target : undefined);
      if (trigger === undefined) this.#startWindow(window, undefined);
      else this.#awaitTrigger(trigger, window);
    });
  }

  /** Starts a fault immediately. It lasts until the returned function is called. */
  begin(fault: Fault): Heal {
    const target = targetOf(fault);
    const host = isTrigger(target) ? undefined : resolveTarget(this.#options.hosts, target);
    const hasTarget = host !== undefined || target === undefined;
    return hasTarget ? this.#beginFault(fault, Number.POSITIVE_INFINITY, host) : noopHeal;
  }

  /** Checks whether a step fires the trigger of a waiting fault. */
  onStep(host: Host<C, R>, step: ServerStep): void {
    if (this.#awaitingTrigger.length === 0) return;
    this.onTriggers(host, [
      ...triggersOf(step),
      ...durabilityTriggersOf(host, step, this.#options.hosts),
    ]);
  }

  /** Starts the first fault that is waiting for one of these triggers. */
  onTriggers(host: Host<C, R>, triggers: readonly Deed[]): void {
    const index = this.#awaitingTrigger.findIndex(({ trigger }) => triggers.includes(trigger));
    if (index >= 0) this.#startWindowSoon(this.#awaitingTrigger.splice(index, 1)[0]!.window, host);
  }

  /** Resolves the target of a scheduled fault, starts the fault, and schedules its end. */
  #startWindow(
    { dur: durationMs, fault }: FaultWindow,
    triggeringHost: Host<C, R> | undefined,
  ): void {
    if (this.#isStopped) return;
    const { hosts, clock } = this.#options;
    const target = targetOf(fault);
    const host = isTrigger(target) ? triggeringHost : resolveTarget(hosts, target);
    if (host === undefined && target !== undefined) return;
    this.#endTimesMs.push(clock.nowMs + durationMs);
    clock.schedule(durationMs, this.#beginFault(fault, durationMs, host));
  }

  #beginFault(fault: Fault, durationMs: number, host: Host<C, R> | undefined): Heal {
    const { hosts, members, seed, clock, activeFaults, tracer } = this.#options;
    if (!isSurvivable({ fault, host, hosts }, members)) return noopHeal;
    const faultNumber = ++this.#startedCount;
    const count = (this.counts[fault.kind] ??= { fired: 0, mattered: 0 });
    count.fired++;
    let wasEffective = false;
    const mattered = () => {
      if (!wasEffective) count.mattered++;
      wasEffective = true;
    };
    tracer.fault('fault', faultNumber, fault, host?.id);
    const endIncident = tracer.timeline.begin('fault', { fault, server: host?.number });
    const heal = beginFault({
      fault,
      dur: durationMs,
      number: faultNumber,
      host,
      hosts,
      seed,
      clock,
      activeFaults,
      mattered,
      requestMembers: (change, onAccepted) => requestMembers(hosts, clock, change, onAccepted),
    });
    return () => {
      tracer.fault('healed', faultNumber, fault, host?.id);
      endIncident();
      activeFaults.healedMs = clock.nowMs;
      heal();
    };
  }

  /** Starts a fault when its trigger fires. The trigger `voter` is detected by the network. */
  #awaitTrigger(trigger: Deed, window: FaultWindow): void {
    const { network, hosts, isVote: matches = isVote } = this.#options;
    if (trigger !== 'voter') this.#awaitingTrigger.push({ trigger, window });
    else network.onceSent(matches, (voter) => this.#startWindowSoon(window, hosts[voter]!));
  }

  #startWindowSoon(window: FaultWindow, host: Host<C, R>): void {
    this.#options.clock.schedule(0, () => this.#startWindow(window, host));
  }
}
