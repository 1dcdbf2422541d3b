/**
 * A whole cluster in virtual time: the server actors that ship, over a virtual clock, network and
 * disks. One schedule and one seed in, one run out, to the byte. A run can be stepped, looked at
 * between steps, given another fault at any time, and forked; `simulate` plays a schedule to its
 * end.
 */
import { jsonCodec } from '../actors/applying/stateMachine.js';
import type { Step } from '../actors/serverActor.js';
import { withGuardOutcomes } from '../machines/guardOutcomes.js';
import { server as serverMachine } from '../machines/server.js';
import { otherwise } from './chance.js';
import { Clients } from './clients/clients.js';
import type { Deed, Fault, FaultWindow } from './faults/fault.js';
import { Misfortunes } from './faults/faultScheduler.js';
import type { Heal } from './faults/heal.js';
import type { ForkOptions } from './forkOptions.js';
import { Host } from './host.js';
import { Members } from './members.js';
import { Weather } from './network/activeFaults.js';
import { type Crossing, Network } from './network/network.js';
import { Observer } from './observer.js';
import { leaveAlone, type Quiet } from './quiet.js';
import type { Operation, Refusal, Run, ServerView } from './run.js';
import type { LoadItem } from './schedule.js';
import type { SimulatedServer } from './simulatedServer.js';
import type { Intervention, SimulationOptions, Surroundings } from './simulationOptions.js';
import { VirtualClock } from './time/virtualClock.js';
import { Tracer } from './tracer.js';

export type { SimulationOptions } from './simulationOptions.js';

export class Simulation<C = unknown, R = unknown> {
  readonly #options: SimulationOptions<C, R>;
  readonly #clock: VirtualClock;
  readonly #weather = new Weather();
  readonly #members: Members;
  readonly #network: Network;
  readonly #hosts: readonly Host<C, R>[];
  readonly #observer: Observer;
  readonly #tracer: Tracer;
  readonly #clients: Clients<C, R>;
  readonly #misfortunes: Misfortunes<C, R>;
  readonly #detected: Refusal[] = [];
  #steps = 0;
  readonly #interventions: Intervention<Simulation<C, R>>[] = [];
  #isHandled = false;
  /** From when on chance draws as if of another seed; 0: it does not. */
  #future = 0;

  /** With the `clock` of others it runs in their time, and cannot be forked by itself. */
  constructor(options: SimulationOptions<C, R>, clock = new VirtualClock()) {
    const { schedule, seed = 0, stateMachine, laws = [] } = options;
    this.#options = options;
    this.#clock = clock;
    const ids = Array.from({ length: schedule.servers }, (_, number) => `s${number + 1}`);
    this.#members = new Members(ids.slice(0, schedule.founders));
    const [weather, tracer] = [this.#weather, new Tracer(clock, options.onEvent)];
    const observer = new Observer(clock, laws, tracer);
    const network = new Network(clock, seed, weather, ids, schedule.deviations, (to, hear) =>
      this.#hosts[to]!.whenRunning(hear),
    );
    network.meetings.areTold = schedule.founders !== undefined;
    network.onLoss = ({ from, to, message }) => tracer.lost(ids[from]!, ids[to]!, message.type);
    network.onUnreadable = (from, reason) => observer.unreadable(this.#hosts[from]!, reason);
    const world = {
      clock,
      seed,
      schedule,
      network,
      observer,
      addresses: Object.fromEntries(ids.map((id) => [id, id])),
      stateMachine,
      codec: options.codec ?? jsonCodec,
      machine: this.#machine(),
      stepped: (number: number, step: Step) => this.#stepped(this.#hosts[number]!, step),
      did: (number: number, deed: Deed) => this.#misfortunes.did(this.#hosts[number]!, [deed]),
      lost: (operations: readonly Operation<C, R>[]) => this.#clients.lost(operations),
      refused: (refusal: Refusal) => this.#detected.push(refusal),
    };
    this.#network = network;
    this.#observer = observer;
    this.#tracer = tracer;
    this.#hosts = ids.map((id, number) => new Host(world, number, id));
    const [machine, settings, hosts] = [options.clientMachine, schedule.clients, this.#hosts];
    const shared = { clock, seed, network, tracer };
    this.#clients = new Clients({ ...shared, servers: hosts, observer, settings, machine });
    this.#misfortunes = new Misfortunes({ ...shared, hosts, weather, members: this.#members });
    this.#begin();
  }

  #stepped(host: Host<C, R>, step: Step): void {
    this.#members.stepped(step.after.context);
    this.#observer.stepped(host, step);
    this.#misfortunes.stepped(host, step);
  }

  #begin(): void {
    const { windows, load } = this.#options.schedule;
    for (const host of this.#hosts) host.found();
    for (const window of windows) this.#misfortunes.plan(window);
    for (const item of load) this.#clock.schedule(item.at, () => this.#clients.request(item));
  }

  get nowMs(): number {
    return this.#clock.nowMs;
  }

  /** Whether a law is broken: the run is over then. */
  get isBroken(): boolean {
    return this.#observer.violations.length > 0;
  }

  /** The servers, to be looked at and asked. Whoever acts on them cannot fork this run any more. */
  get servers(): readonly SimulatedServer<C, R>[] {
    this.#isHandled = true;
    return this.#hosts;
  }

  /**
   * For those who add something of their own to a run: weather, clients. It cannot be forked any
   * more.
   */
  get surroundings(): Surroundings {
    this.#isHandled = true;
    const [clock, weather] = [this.#clock, this.#weather];
    return { clock, weather, network: this.#network, observer: this.#observer };
  }

  /** Messages and bytes that servers have sent to each other. */
  get sent(): { readonly messages: number; readonly bytes: number } {
    return this.#network.sent;
  }

  /** Every message as it is delivered, for a diagram. */
  set onDelivery(listener: ((crossing: Crossing) => void) | undefined) {
    this.#network.onDelivery = listener;
  }

  /** Lets one thing happen. Answers whether there was one, and no law was broken by it. */
  step(): boolean {
    if (this.isBroken || !otherwise(this.#future, () => this.#clock.step())) return false;
    this.#steps++;
    return !this.isBroken;
  }

  /** Runs up to this virtual time, or to the first broken law. */
  runUntil(ms: number): void {
    for (let at = this.#clock.nextMs; at !== undefined && at <= ms; at = this.#clock.nextMs) {
      if (!this.step()) return;
    }
    if (!this.isBroken) this.#clock.runUntil(ms);
  }

  /** Adds a fault at or after now. */
  inject(window: FaultWindow): void {
    this.#intervene((simulation) => simulation.#misfortunes.plan(window));
  }

  /** Begins a fault at once, without an end; answers what ends it. */
  begin(fault: Fault): Heal {
    const heals = new Map<Simulation<C, R>, Heal>();
    this.#intervene((simulation) => {
      heals.set(simulation, simulation.#misfortunes.begin(fault));
    });
    return () => this.#intervene((simulation) => heals.get(simulation)!());
  }

  /** A client asks for something now. */
  request(item: Omit<LoadItem<C>, 'at'>): void {
    this.#intervene((simulation) =>
      simulation.#clients.request({ ...item, at: simulation.#clock.nowMs }),
    );
  }

  /**
   * The same run once more, as it is now: what is done to one of the two from here on does not
   * touch the other. It is played again from its beginning. With a `future` of its own it goes on
   * as chance would have it with another seed.
   */
  fork({ future = 0, ...options }: ForkOptions = {}): Simulation<C, R> {
    if (this.#isHandled) throw new Error('a run whose servers were handed out cannot be forked');
    const fork = new Simulation<C, R>({ ...this.#options, onEvent: undefined, ...options });
    for (const { steps, nowMs, apply } of this.#interventions) {
      fork.#repeat(steps, nowMs);
      fork.#intervene(apply);
    }
    fork.#repeat(this.#steps, this.nowMs);
    if (future !== 0) fork.#intervene((simulation) => (simulation.#future = future));
    return fork;
  }

  /**
   * Lets no more faults begin, and leaves the servers alone, for `quietMs` at most, until a new
   * entry is committed and all clients know what became of their requests.
   */
  leaveAlone(quietMs: number): void {
    leaveAlone(this.#quiet(), quietMs);
  }

  /** Goes on to the end of the schedule, or to the first broken law. */
  finish(): void {
    const { forMs, quietMs = 0 } = this.#options.schedule;
    this.runUntil(forMs);
    if (quietMs > 0 && !this.isBroken) this.leaveAlone(quietMs);
    this.end();
  }

  /** The run is over: laws about all of it are held against it. */
  end(): void {
    if (!this.isBroken) this.#observer.ended(this.#clients.history, this.#hosts);
  }

  /** Every server as it is now. */
  view(): readonly ServerView[] {
    return this.#hosts.map(({ id, actor }) => ({
      id,
      isUp: actor !== undefined,
      snapshot: actor?.snapshot,
      lastApplied: actor?.lastApplied ?? 0,
    }));
  }

  /** The run so far. */
  result(): Run {
    const { digest, events, violations, sometimes } = this.#observer;
    return {
      ok: !this.isBroken,
      digest,
      virtualMs: this.#clock.nowMs,
      events,
      violations,
      history: this.#clients.history,
      faults: this.#misfortunes.counts,
      detected: [...this.#detected],
      sometimes,
    };
  }

  #machine(): typeof serverMachine | undefined {
    const { machine, guards = false } = this.#options;
    if (!guards) return machine;
    return withGuardOutcomes(machine ?? serverMachine, ({ guard, holds }) =>
      this.#tracer.guard({ guard, holds }),
    );
  }

  #quiet(): Quiet<C, R> {
    const [nowMs, isBroken] = [() => this.nowMs, () => this.isBroken];
    return {
      hosts: this.#hosts,
      members: this.#members,
      weather: this.#weather,
      observer: this.#observer,
      clients: this.#clients,
      misfortunes: this.#misfortunes,
      get nowMs() {
        return nowMs();
      },
      get isBroken() {
        return isBroken();
      },
      runUntil: (ms) => this.runUntil(ms),
      intervene: (apply) => this.#intervene((one) => apply(one.#quiet())),
    };
  }

  #intervene(apply: (simulation: Simulation<C, R>) => void): void {
    this.#interventions.push({ steps: this.#steps, nowMs: this.nowMs, apply });
    otherwise(this.#future, () => apply(this));
  }

  /** Goes on to where another run of the same beginning was after so many steps. */
  #repeat(steps: number, nowMs: number): void {
    while (this.#steps < steps && this.step());
    if (!this.isBroken) this.#clock.runUntil(nowMs);
  }
}

/** Plays a schedule to its end, or to the first broken law. */
export function simulate<C, R>(options: SimulationOptions<C, R>): Run {
  const simulation = new Simulation(options);
  simulation.finish();
  return simulation.result();
}
