/** A process that runs a user's code, with a local clock, a transport and seeded randomness. */
import type { AnyEventObject } from 'xstate';
import type { Cancel, Clock } from '../../actors/time/clock.js';
import type { Transport, TransportOptions } from '../../actors/transport/transport.js';
import type { Message } from '../../machines/state/messages.js';
import type { Deed } from '../../sim/faults/trigger.js';
import { type Heal, type OnFaultEffect, reportFaultEffect } from '../../sim/heal.js';
import type { Network } from '../../sim/network/network.js';
import { draw, purposes } from '../../sim/random.js';
import { LocalTime, processClock } from '../../sim/time/localTime.js';
import { ProcessScheduler } from '../../sim/time/processScheduler.js';
import type { VirtualClock } from '../../sim/time/virtualClock.js';
import type { Tracer } from '../../sim/tracer.js';
import { type VirtualPlatform, withVirtualGlobals } from './virtualGlobals.js';

/** What causes a step: a start, a timer, a call or a message. */
export interface StepInput {
  readonly event: string;
  readonly from?: string;
}

export interface NodeEnvironment {
  readonly ids: readonly string[];
  readonly seed: number;
  readonly clock: VirtualClock;
  readonly network: Network;
  readonly tracer: Tracer;
  /** Called after each step, before its messages leave, with the fault triggers that it fired. */
  onStep(node: SimulatedNode, input: StepInput, triggers: readonly Deed[]): void;
  onMessage(message: Message): void;
  onTimer(ms: number): void;
  onCrash(node: SimulatedNode): void;
}

/** The share of its range that a random number keeps during the fault `impatient`. */
const impatientShare = 1 / 64;

/** Has the members of a `Host` that faults of the network, the process and the clock use. */
export abstract class SimulatedNode implements VirtualPlatform {
  readonly id: string;
  readonly number: number;
  readonly time: LocalTime;
  readonly scheduler: ProcessScheduler;
  readonly shortTimerFaults = new Set<OnFaultEffect>();
  isUp = false;
  protected readonly environment: NodeEnvironment;
  /** The messages of the current step. */
  readonly outbox: { readonly to: string; readonly message: AnyEventObject }[] = [];
  /** The clock of the current or next process. Its timers end with that process. */
  #clock: Clock;
  #transport: Transport | undefined;
  #activeCrashCount = 0;
  #drawCount = 0;

  constructor(environment: NodeEnvironment, number: number) {
    this.environment = environment;
    this.id = environment.ids[number]!;
    this.number = number;
    this.time = new LocalTime(environment.clock);
    this.scheduler = new ProcessScheduler(environment.clock);
    this.#clock = this.#createClock();
  }

  /** The name of the state, for the run page. */
  abstract get state(): string;
  /** The variables whose changes the run page shows. */
  abstract get variables(): object;
  /** Starts the user's code from its saved state. */
  protected abstract boot(): void;
  protected abstract receive(message: Message): unknown;
  /** Discards the volatile state. */
  protected abstract halt(): void;
  /** Calls `run`, which enters the user's code, and returns the fault triggers that it fired. */
  protected abstract execute(run: () => unknown, input: StepInput): readonly Deed[];

  /** Starts the process, unless it is up or a crash keeps it down. */
  start(): void {
    if (this.isUp || this.#activeCrashCount > 0) return;
    this.isUp = true;
    const transport = (this.#transport = this.environment.network.transport(this.number));
    // A node keeps its identity, so that the network's handshake always admits it.
    const identity: Partial<TransportOptions> = {
      serverId: this.id,
      storeId: this.id,
      knownStores: {},
    };
    transport.open(identity as TransportOptions, () => {});
    transport.messages$.subscribe((message) => this.#deliver(message));
    this.step({ event: 'Restart' }, () => this.boot());
  }

  /** Crashes the node. It starts again when all of its crashes have healed. */
  crash(onEffect: () => void): Heal {
    this.#activeCrashCount++;
    if (this.isUp) {
      onEffect();
      this.environment.onCrash(this);
    }
    this.stop();
    let isHealed = false;
    return () => {
      if (isHealed) return;
      isHealed = true;
      this.#activeCrashCount--;
      this.start();
    };
  }

  stop(): void {
    this.isUp = false;
    withVirtualGlobals(this, () => this.halt());
    this.outbox.length = 0;
    this.#clock = this.#createClock();
    this.scheduler.dropTasks();
    this.environment.network.disconnect(this.number);
  }

  wallMs(): number {
    return this.time.wallMs;
  }

  monotonicMs(): number {
    return this.time.monotonicMs;
  }

  random(): number {
    const bits = draw(this.environment.seed, purposes.server, this.number, ++this.#drawCount);
    reportFaultEffect(this.shortTimerFaults);
    return (bits / 2 ** 32) * (this.shortTimerFaults.size > 0 ? impatientShare : 1);
  }

  setTimer(ms: number, run: () => unknown): Cancel {
    this.environment.onTimer(ms);
    return this.stepAfter(ms, { event: `after ${Math.round(ms * 100) / 100} ms` }, run);
  }

  /** Takes a step after `ms`, unless the process dies first. */
  protected stepAfter(ms: number, input: StepInput, run: () => unknown): Cancel {
    return this.#clock.schedule(ms, () => this.step(input, run));
  }

  /** Takes a step after the current one, unless the process dies first. */
  protected stepSoon(input: StepInput, run: () => unknown): void {
    this.#clock.defer(() => this.step(input, run));
  }

  protected step(input: StepInput, run: () => unknown): void {
    const { environment } = this;
    let triggers: readonly Deed[] = [];
    const takeStep = () => {
      triggers = withVirtualGlobals(this, () => this.execute(run, input));
    };
    environment.tracer.nodeStepped({ server: this.id, ...input }, takeStep, () => this.state);
    environment.onStep(this, input, triggers);
    const { codec } = environment.network;
    for (const { to, message } of this.outbox.splice(0)) {
      if (to !== this.id) this.#transport!.send(to, 0, message as Message);
      else this.#deliver(codec.decode(codec.encode(message as Message), to));
    }
  }

  #deliver(message: Message): void {
    this.stepSoon({ event: message.type, from: message.from }, () => {
      this.environment.onMessage(message);
      return this.receive(message);
    });
  }

  #createClock(): Clock {
    const clock: Clock = processClock(this.environment.clock, this.time, {
      isAlive: () => this.#clock === clock,
      wake: (run) => this.scheduler.dispatch('inputs', run),
    });
    return clock;
  }
}
