/** One node of a protocol: an XState actor with a local clock, a transport and saved state. */
import { type AnyActor, type AnyMachineSnapshot, createActor } from 'xstate';
import type { Cancel, Clock } from '../../actors/time/clock.js';
import type { Transport, TransportOptions } from '../../actors/transport/transport.js';
import type { Message } from '../../machines/messages.js';
import { activeStateNodes, isPromiseLogic } from '../../machines/xstateInternals.js';
import type { Heal } from '../../sim/faults/heal.js';
import type { Network } from '../../sim/network/network.js';
import { LocalTime, processClock } from '../../sim/time/localTime.js';
import { ProcessScheduler } from '../../sim/time/processScheduler.js';
import type { VirtualClock } from '../../sim/time/virtualClock.js';
import type { Tracer } from '../../sim/tracer.js';
import type { NodeDefinition, NodeInput, NodeView, SendEvent } from './protocol.js';

export interface NodeEnvironment {
  readonly ids: readonly string[];
  readonly clock: VirtualClock;
  readonly network: Network;
  readonly tracer: Tracer;
  /** Called after each step, before its messages leave. `hasWritten`: it saved or sent data. */
  readonly onStep: (node: SimulatedNode, event: string, hasWritten: boolean) => void;
  readonly onCrash: (node: SimulatedNode) => void;
}

/** A node between a start and a crash. */
interface Incarnation {
  readonly actor: AnyActor;
  readonly clock: Clock;
  readonly transport: Transport;
  /** The messages of the current step. */
  readonly outbox: SendEvent[];
}

/** Has the members of a `Host` that the faults in `protocolFaultKinds` use. */
export class SimulatedNode implements NodeView {
  readonly id: string;
  readonly number: number;
  readonly time: LocalTime;
  readonly scheduler: ProcessScheduler;
  isUp = false;
  snapshot: AnyMachineSnapshot;
  readonly #environment: NodeEnvironment;
  readonly #definition: NodeDefinition;
  /** The running incarnation, or the one that waits for the first start. */
  #incarnation: Incarnation | undefined;
  #savedJson: string | undefined;
  #activeCrashCount = 0;

  constructor(environment: NodeEnvironment, number: number, definition: NodeDefinition) {
    this.#environment = environment;
    this.#definition = definition;
    this.id = environment.ids[number]!;
    this.number = number;
    this.time = new LocalTime(environment.clock);
    this.scheduler = new ProcessScheduler(environment.clock);
    this.#incarnation = this.#incarnate();
    this.snapshot = this.#incarnation.actor.getSnapshot();
  }

  /** The paths of the innermost active states, such as `voting` or `timer.on, lock.held`. */
  get state(): string {
    if (this.snapshot.status === 'error') return 'failed';
    return activeStateNodes(this.snapshot)
      .filter(({ type }) => type === 'atomic' || type === 'final')
      .map(({ path }) => path.join('.'))
      .join(', ');
  }

  /** Starts the machine in its initial state, unless the node is up or a crash keeps it down. */
  start(): void {
    if (this.isUp || this.#activeCrashCount > 0) return;
    const incarnation = (this.#incarnation ??= this.#incarnate());
    const { actor, transport } = incarnation;
    this.isUp = true;
    // A node keeps its identity, so that the network's handshake always admits it.
    const identity: Partial<TransportOptions> = {
      serverId: this.id,
      storeId: this.id,
      knownStores: {},
    };
    transport.open(identity as TransportOptions, () => {});
    transport.messages$.subscribe((message) =>
      incarnation.clock.defer(() => this.#receive(incarnation, message)),
    );
    this.#step(incarnation, { event: 'Restart' }, () => actor.start());
  }

  /** Crashes the node. It starts again when all of its crashes have healed. */
  crash(onEffect: () => void): Heal {
    this.#activeCrashCount++;
    if (this.isUp) {
      onEffect();
      this.#environment.onCrash(this);
    }
    this.stop();
    return () => {
      this.#activeCrashCount--;
      this.start();
    };
  }

  stop(): void {
    this.isUp = false;
    this.#incarnation?.actor.stop();
    this.#incarnation = undefined;
    this.scheduler.dropTasks();
    this.#environment.network.disconnect(this.number);
  }

  #incarnate(): Incarnation {
    const { ids, clock: virtualClock, network } = this.#environment;
    const clock = processClock(virtualClock, this.time, {
      isAlive: () => this.#incarnation === incarnation,
      wake: (run) => this.scheduler.dispatch('inputs', run),
    });
    const saved: unknown = this.#savedJson === undefined ? undefined : JSON.parse(this.#savedJson);
    const input: NodeInput = { id: this.id, nodes: ids, saved };
    const actor: AnyActor = createActor(this.#definition.machine, {
      input,
      clock: {
        setTimeout: (run: () => void, ms: number) =>
          clock.schedule(ms, () => this.#step(incarnation, { event: `after ${ms} ms` }, run)),
        clearTimeout: (cancel: Cancel) => cancel(),
      },
    });
    const transport = network.transport(this.number);
    const incarnation: Incarnation = { actor, clock, transport, outbox: [] };
    actor.on('send', (event) => incarnation.outbox.push(event as SendEvent));
    // The snapshot shows an error. Without this observer, XState would also throw it globally.
    actor.subscribe({ error: () => {} });
    return incarnation;
  }

  #receive(incarnation: Incarnation, message: Message): void {
    this.#step(incarnation, { event: message.type, from: message.from }, () => {
      if (this.snapshot.status === 'active') incarnation.actor.send(message);
    });
  }

  #step(incarnation: Incarnation, input: { event: string; from?: string }, run: () => void): void {
    const { tracer, onStep } = this.#environment;
    const takeStep = () => {
      run();
      this.snapshot = incarnation.actor.getSnapshot();
    };
    tracer.nodeStepped({ server: this.id, ...input }, takeStep, () => this.state);
    if (this.snapshot.status === 'error') return onStep(this, input.event, false);
    this.#assertSynchronous(this.snapshot);
    const before = this.#savedJson;
    this.#savedJson = JSON.stringify(this.#definition.persist?.(this.snapshot));
    onStep(this, input.event, this.#savedJson !== before || incarnation.outbox.length > 0);
    for (const event of incarnation.outbox.splice(0)) this.#send(incarnation, event);
  }

  #send(incarnation: Incarnation, { to, message: event }: SendEvent): void {
    if (typeof event?.type !== 'string')
      throw new TypeError(`${this.id} emitted "send" without a message that has a type`);
    const { ids, network } = this.#environment;
    const message = { ...event, from: this.id } as Message;
    for (const id of [to].flat()) {
      if (!ids.includes(id))
        throw new TypeError(`${this.id} sent ${event.type} to ${id}, which is not a node`);
      if (id !== this.id) incarnation.transport.send(id, 0, message);
      else {
        const copy = network.codec.decode(network.codec.encode(message), id);
        incarnation.clock.defer(() => this.#receive(incarnation, copy));
      }
    }
  }

  /** A promise never settles within a run, so the search would miss every state behind it. */
  #assertSynchronous({ children = {} }: Partial<AnyMachineSnapshot>): void {
    for (const child of Object.values<AnyActor | undefined>(children)) {
      if (child === undefined) continue;
      if (isPromiseLogic(child.logic)) {
        const remedy = 'model the work with `after`, or as another node';
        throw new TypeError(`${this.id} invokes a promise, which cannot be simulated: ${remedy}`);
      }
      this.#assertSynchronous(child.getSnapshot());
    }
  }
}
