/** Schedules the faults of a run: waits for their time or trigger, starts them, and heals them. */
import type { Step } from '../../actors/serverActor.js';
import type { Host } from '../host.js';
import type { Members } from '../members.js';
import type { Weather } from '../network/activeFaults.js';
import type { Network } from '../network/network.js';
import type { FaultCount } from '../run.js';
import { resolveTarget } from '../simulatedServer.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { Tracer } from '../tracer.js';
import { type Deed, deedsOf, isDeed, isVote, spreadOf } from './deeds.js';
import { type Fault, type FaultWindow, targetOf } from './fault.js';
import { begin, maySurvive } from './faults.js';
import { type Heal, nothingToHeal } from './heal.js';
import { wishForMembers } from './memberChangeRequests.js';

/** No scheduled fault starts before this time, in ms, because bootstrapping is not under test. */
const foundedMs = 10;

export interface MisfortunesOptions<C, R> {
  readonly hosts: readonly Host<C, R>[];
  readonly members: Members;
  readonly seed: number;
  readonly clock: VirtualClock;
  readonly weather: Weather;
  readonly network: Network;
  readonly tracer: Tracer;
}

export class Misfortunes<C, R> {
  /** For each fault kind, how often it was injected and how often it had an effect. */
  readonly counts: Record<string, FaultCount> = {};
  readonly #options: MisfortunesOptions<C, R>;
  /** The end times of the faults that have started, in virtual ms. */
  readonly #ends: number[] = [];
  /** The faults that wait for a trigger. */
  readonly #awaited: { readonly deed: Deed; readonly window: FaultWindow }[] = [];
  #begun = 0;
  #isOver = false;

  constructor(options: MisfortunesOptions<C, R>) {
    this.#options = options;
  }

  /**
   * Keeps scheduled faults from starting. Returns the latest end time of a fault that ends by `ms`.
   */
  stop(ms: number): number {
    this.#isOver = true;
    return Math.max(0, ...this.#ends.filter((at) => at <= ms));
  }

  /** Schedules a fault for the present or a later time. */
  plan(window: FaultWindow): void {
    const { clock } = this.#options;
    const { at, fault, when } = window;
    clock.schedule(Math.max(at, foundedMs) - clock.nowMs, () => {
      const target = targetOf(fault);
      const deed = when ?? (isDeed(target) ? target : undefined);
      if (deed === undefined) this.#strike(window, undefined);
      else this.#await(deed, window);
    });
  }

  /** Starts a fault immediately. It lasts until the returned function is called. */
  begin(fault: Fault): Heal {
    const target = targetOf(fault);
    const host = isDeed(target) ? undefined : resolveTarget(this.#options.hosts, target);
    const isPossible = host !== undefined || target === undefined;
    return isPossible ? this.#begin(fault, Number.POSITIVE_INFINITY, host) : nothingToHeal;
  }

  /** Checks whether a step fires the trigger of a waiting fault. */
  stepped(host: Host<C, R>, step: Step): void {
    if (this.#awaited.length === 0) return;
    this.did(host, [...deedsOf(step), ...spreadOf(host, step, this.#options.hosts)]);
  }

  /** Starts the first waiting fault that one of these triggers matches. */
  did(host: Host<C, R>, deeds: readonly Deed[]): void {
    const at = this.#awaited.findIndex(({ deed }) => deeds.includes(deed));
    if (at >= 0) this.#strikeSoon(this.#awaited.splice(at, 1)[0]!.window, host);
  }

  /** Resolves the target of a scheduled fault, starts the fault, and schedules its end. */
  #strike({ dur, fault }: FaultWindow, doer: Host<C, R> | undefined): void {
    if (this.#isOver) return;
    const { hosts, clock } = this.#options;
    const target = targetOf(fault);
    const host = isDeed(target) ? doer : resolveTarget(hosts, target);
    if (host === undefined && target !== undefined) return;
    this.#ends.push(clock.nowMs + dur);
    clock.schedule(dur, this.#begin(fault, dur, host));
  }

  #begin(fault: Fault, dur: number, host: Host<C, R> | undefined): Heal {
    const { hosts, members, seed, clock, weather, tracer } = this.#options;
    if (!maySurvive({ fault, host, hosts }, members)) return nothingToHeal;
    const number = ++this.#begun;
    const count = (this.counts[fault.kind] ??= { fired: 0, mattered: 0 });
    count.fired++;
    let hasMattered = false;
    const mattered = () => {
      if (!hasMattered) count.mattered++;
      hasMattered = true;
    };
    tracer.fault('fault', number, fault, host?.id);
    const heal = begin({
      fault,
      dur,
      number,
      host,
      hosts,
      seed,
      clock,
      weather,
      mattered,
      wishForMembers: (to, begun) => wishForMembers(hosts, clock, to, begun),
    });
    return () => {
      tracer.fault('healed', number, fault, host?.id);
      heal();
    };
  }

  /** Arms a fault. The `voter` trigger fires when the vote is sent, so the network reports it. */
  #await(deed: Deed, window: FaultWindow): void {
    const { network, hosts } = this.#options;
    if (deed !== 'voter') this.#awaited.push({ deed, window });
    else network.onceSent(isVote, (voter) => this.#strikeSoon(window, hosts[voter]!));
  }

  #strikeSoon(window: FaultWindow, host: Host<C, R>): void {
    this.#options.clock.schedule(0, () => this.#strike(window, host));
  }
}
