/** Runs one schedule of a protocol on the simulator's clock, network and fault scheduler. */
import type { Link } from '../../actors/observing/linkOperators.js';
import { decoder, encoder } from '../../actors/wire/utf8.js';
import type { Message } from '../../machines/messages.js';
import { Digest } from '../../sim/digest.js';
import { bootstrapMs, FaultScheduler } from '../../sim/faults/faultScheduler.js';
import type { Case } from '../../sim/format/scheduleFormat.js';
import type { Host } from '../../sim/host.js';
import type { Violation } from '../../sim/law.js';
import { MembershipTracker } from '../../sim/membershipTracker.js';
import { ActiveFaults } from '../../sim/network/activeFaults.js';
import { type MessageCodec, Network } from '../../sim/network/network.js';
import { VirtualLinks } from '../../sim/network/virtualLinks.js';
import type { Run } from '../../sim/run.js';
import type { Schedule } from '../../sim/schedule.js';
import { LocalTime, processClock } from '../../sim/time/localTime.js';
import { LivelockError, VirtualClock } from '../../sim/time/virtualClock.js';
import type { TraceEvent } from '../../sim/trace.js';
import { Tracer } from '../../sim/tracer.js';
import { assertProtocolFaults, type Protocol, type ProtocolProperty } from './protocol.js';
import { type NodeEnvironment, SimulatedNode } from './simulatedNode.js';

/** Listeners that record a run. They do not affect it. */
export interface ProtocolRecorder {
  onEvent(this: void, event: TraceEvent): void;
  onStep(node: SimulatedNode): void;
  onCrash(node: SimulatedNode, atMs: number): void;
}

/** More events than this in one virtual ms mean a livelock or a message storm. */
const eventsPerMsMax = 5_000;

/** Stands for the server in a violation that no single node has caused. */
const allNodes = 'the nodes';

const jsonMessages: MessageCodec = {
  encode: (message) => encoder.encode(JSON.stringify(message)),
  decode: (bytes) => JSON.parse(decoder.decode(bytes)) as Message,
  isMessage: (value) => typeof (value as Partial<Message> | undefined)?.type === 'string',
};

/**
 * Runs one case, such as the one that a failed search has printed, until its end or its first
 * violation. The same protocol and case always give the same run.
 */
export function playProtocol(protocol: Protocol, testCase: Case<unknown>): Run {
  return new ProtocolSimulation(protocol, testCase).finish();
}

export class ProtocolSimulation {
  readonly #protocol: Protocol;
  readonly #schedule: Schedule;
  readonly #clock = new VirtualClock(eventsPerMsMax);
  readonly #nodes: readonly SimulatedNode[];
  readonly #faults: FaultScheduler<unknown, unknown>;
  readonly #links: VirtualLinks | undefined;
  readonly #digest = new Digest();
  readonly #sometimes: Record<string, number> = {};
  /** The liveness properties that have not held yet. Empty until the faults have healed. */
  #awaited: (readonly [name: string, property: ProtocolProperty])[] = [];
  #violation: Violation | undefined;
  #stepCount = 0;

  constructor(protocol: Protocol, { schedule, seed }: Case<unknown>, recorder?: ProtocolRecorder) {
    const ids = Object.keys(protocol.nodes);
    if (schedule.servers !== ids.length)
      throw new RangeError(`the schedule is for ${schedule.servers} nodes, not for ${ids.length}`);
    assertProtocolFaults(schedule.windows.map(({ fault }) => fault.kind));
    this.#protocol = protocol;
    this.#schedule = schedule;
    const clock = this.#clock;
    const activeFaults = new ActiveFaults();
    const tracer = new Tracer(clock, recorder?.onEvent);
    const network = new Network(clock, seed, activeFaults, ids, schedule.deviations);
    network.codec = jsonMessages;
    network.messageLatencyMs = schedule.latencyMs ?? network.messageLatencyMs;
    network.onLoss = ({ from, to, message }) => tracer.lost(ids[from]!, ids[to]!, message.type);
    if (protocol.link !== undefined) {
      const neverFails = { isAlive: () => true, wake: (run: () => void) => run() };
      const linkClock = processClock(clock, new LocalTime(clock), neverFails);
      this.#links = new VirtualLinks(
        protocol.link as unknown as Link,
        ids,
        network,
        linkClock,
        seed,
      );
    }
    const environment: NodeEnvironment = {
      ids,
      clock,
      network,
      tracer,
      onStep: (node, event, hasWritten) => {
        recorder?.onStep(node);
        this.#onStep(node, event);
        if (hasWritten && event !== 'Restart')
          this.#faults.onTriggers(hosts[node.number]!, ['writer']);
      },
      onCrash: (node) => recorder?.onCrash(node, clock.nowMs),
    };
    this.#nodes = ids.map((id, n) => new SimulatedNode(environment, n, protocol.nodes[id]!));
    // The permitted kinds of faults use only what a node has in common with a host.
    const hosts = this.#nodes as unknown as readonly Host<unknown, unknown>[];
    const members = new MembershipTracker(ids);
    const parts = { seed, clock, activeFaults, network, tracer };
    this.#faults = new FaultScheduler({ ...parts, hosts, members });
    for (const window of schedule.windows) this.#faults.schedule(window);
    // The nodes start after the earliest faults, so that their first messages can be hit too.
    for (const node of this.#nodes) clock.schedule(bootstrapMs, () => node.start());
  }

  /** Runs the schedule, and then the quiet period. */
  finish(): Run {
    const { forMs, quietMs = 0 } = this.#schedule;
    try {
      this.#runUntil(forMs);
      if (quietMs > 0) this.#runQuietPeriod(quietMs);
    } catch (error) {
      if (!(error instanceof LivelockError)) throw error;
      this.#fail('No Livelock', 'Virtual time advances.', allNodes, error.message);
    } finally {
      this.#links?.close();
      for (const node of this.#nodes) node.stop();
    }
    return {
      ok: this.#violation === undefined,
      digest: this.#digest.toString(),
      virtualMs: this.#clock.nowMs,
      events: this.#stepCount,
      violations: this.#violation === undefined ? [] : [this.#violation],
      history: [],
      faults: this.#faults.counts,
      detected: [],
      sometimes: this.#sometimes,
    };
  }

  /** Lets the faults heal, and waits until each liveness property has held, if there are any. */
  #runQuietPeriod(quietMs: number): void {
    this.#runUntil(this.#faults.stop(Number.POSITIVE_INFINITY));
    const properties = Object.entries(this.#protocol.eventually ?? {});
    this.#awaited = properties.filter(([, property]) => !this.#holds(property));
    const isDone = () => properties.length > 0 && this.#awaited.length === 0;
    this.#runUntil(this.#clock.nowMs + quietMs, isDone);
    for (const [name, property] of this.#awaited) {
      const sentence = `"${name}" holds within ${quietMs} ms after the last fault.`;
      this.#fail(name, sentence, allNodes, this.#flawOf(property));
    }
  }

  #runUntil(ms: number, isDone = () => false): void {
    while (this.#violation === undefined && !isDone()) {
      if (!this.#clock.hasEventBy(ms)) return this.#clock.runUntil(ms);
      this.#clock.step();
      this.#links?.check();
    }
  }

  #onStep(node: SimulatedNode, event: string): void {
    this.#stepCount++;
    this.#digest.add(this.#clock.nowMs);
    this.#digest.add(node.number);
    this.#digest.addText(event);
    if (node.snapshot.status === 'error') {
      const detail = `${event}: ${String(node.snapshot.error)}`;
      this.#fail('No Exception', 'No machine throws.', node.id, detail);
    }
    // A machine that threw while it was created has no state for the properties to read.
    if (this.#nodes.some(({ snapshot }) => snapshot.status === 'error')) return;
    const { always = {}, sometimes = {} } = this.#protocol;
    for (const [name, property] of Object.entries(always)) {
      if (this.#holds(property)) continue;
      this.#fail(name, `"${name}" holds after every step.`, node.id, this.#flawOf(property));
    }
    for (const [name, property] of Object.entries(sometimes))
      if (!Object.hasOwn(this.#sometimes, name) && this.#holds(property)) this.#sometimes[name] = 1;
    this.#awaited = this.#awaited.filter(([, property]) => !this.#holds(property));
  }

  /** Only `true` counts, so that the promise of an async property does not pass for it. */
  #holds(property: ProtocolProperty): boolean {
    try {
      return (property(this.#nodes) as unknown) === true;
    } catch {
      return false;
    }
  }

  /** Explains a property that does not hold: with its error, or with the states of the nodes. */
  #flawOf(property: ProtocolProperty): string {
    try {
      const result: unknown = property(this.#nodes);
      return result === false ? this.#statesText() : `the property returned no boolean`;
    } catch (error) {
      return String(error);
    }
  }

  #statesText(): string {
    const texts = this.#nodes.map(
      ({ id, isUp, state }) => `${id} is ${isUp ? state || 'up' : 'down'}`,
    );
    return texts.join('; ');
  }

  #fail(law: string, sentence: string, server: string, detail: string): void {
    this.#violation ??= { law, sentence, server, detail, at: this.#clock.nowMs };
  }
}
