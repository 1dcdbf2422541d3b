/** Runs one schedule of a protocol and checks its properties. */
import type { Link } from '../../actors/observing/linkOperators.js';
import { decoder, encoder } from '../../actors/wire/utf8.js';
import type { Message } from '../../machines/state/messages.js';
import type { Case } from '../../sim/format/scheduleFormat.js';
import type { MessageCodec } from '../../sim/network/network.js';
import type { Run } from '../../sim/run.js';
import type { Schedule } from '../../sim/schedule.js';
import { type Inspector, MachineNode } from './machineNode.js';
import { allNodes, NodeCluster, type NodeListeners } from './nodeCluster.js';
import { assertProtocolFaults, type Protocol, type ProtocolProperty } from './protocol.js';

export interface ProtocolRunOptions {
  readonly listeners?: NodeListeners<MachineNode>;
  readonly inspect?: Inspector;
  readonly stepsMax?: number;
  /** Extends the quiet period up to this length while a liveness property has not held. */
  readonly livenessMs?: number;
}

const jsonMessages: MessageCodec = {
  encode: (message) => encoder.encode(JSON.stringify(message)),
  decode: (bytes) => JSON.parse(decoder.decode(bytes)) as Message,
  isMessage: (value) => typeof (value as Partial<Message> | undefined)?.type === 'string',
};

/**
 * Runs one case, such as the one that a failed search has printed, until its end or its first
 * violation. The same protocol and case always give the same run.
 *
 * @example
 * ```ts
 * import { playProtocol } from 'raftchart/properties';
 * import { parseSchedule } from 'raftchart/sim';
 * import { createMachine } from 'xstate';
 *
 * const lamp = createMachine({
 *   initial: 'dark',
 *   states: { dark: { after: { 100: 'lit' } }, lit: {} },
 * });
 * const saved = '{ "servers": 1, "seed": 7, "forMs": 500 }'; // a report's schedule.json
 * const { violations } = playProtocol(
 *   {
 *     nodes: { lamp: { machine: lamp } },
 *     always: { Dark: ([it]) => it.snapshot.matches('dark') },
 *   },
 *   parseSchedule(saved, 'schedule.json'),
 * );
 * console.log(violations[0]?.law); // Dark
 * ```
 */
export function playProtocol(protocol: Protocol, testCase: Case<unknown>): Run {
  return new ProtocolSimulation(protocol, testCase).finish();
}

export class ProtocolSimulation {
  readonly #protocol: Protocol;
  readonly #schedule: Schedule;
  readonly #livenessMs: number;
  readonly #cluster: NodeCluster<MachineNode>;
  readonly #nodes: readonly MachineNode[];
  /** The liveness properties that have not held yet. Empty until the faults have healed. */
  #awaited: (readonly [name: string, property: ProtocolProperty])[] = [];

  constructor(
    protocol: Protocol,
    { schedule, seed }: Case<unknown>,
    options: ProtocolRunOptions = {},
  ) {
    const ids = Object.keys(protocol.nodes);
    if (schedule.servers !== ids.length)
      throw new RangeError(`the schedule is for ${schedule.servers} nodes, not for ${ids.length}`);
    assertProtocolFaults(schedule.windows.map(({ fault }) => fault.kind));
    const { listeners = {}, inspect, stepsMax, livenessMs = 0 } = options;
    this.#protocol = protocol;
    this.#schedule = schedule;
    this.#livenessMs = Math.max(livenessMs, schedule.quietMs ?? 0);
    this.#cluster = new NodeCluster({
      schedule,
      seed,
      ids,
      listeners,
      stepsMax,
      codec: jsonMessages,
      link: protocol.link as unknown as Link | undefined,
      createNode: (environment, n) =>
        new MachineNode(environment, n, protocol.nodes[ids[n]!]!, inspect),
      check: (node, { event }) => this.#check(node, event),
    });
    this.#nodes = this.#cluster.nodes;
  }

  /** Runs the schedule, and then the quiet period. */
  finish(): Run {
    const { forMs, quietMs = 0 } = this.#schedule;
    return this.#cluster.run(() => {
      this.#cluster.runUntil(forMs);
      if (quietMs > 0) this.#runQuietPeriod(quietMs);
    });
  }

  /** The period never ends early, so that a liveness property cannot hide a safety violation. */
  #runQuietPeriod(quietMs: number): void {
    const cluster = this.#cluster;
    cluster.runUntilHealed();
    const healedMs = cluster.clock.nowMs;
    const properties = Object.entries(this.#protocol.eventually ?? {});
    this.#awaited = properties.filter(([, property]) => !this.#holds(property));
    cluster.runUntil(healedMs + quietMs);
    cluster.runUntil(healedMs + this.#livenessMs, () => this.#awaited.length === 0);
    for (const [name, property] of this.#awaited) {
      const sentence = `"${name}" holds within ${this.#livenessMs} ms after the last fault.`;
      cluster.fail(name, sentence, allNodes, this.#flawOf(property));
    }
  }

  #check(node: MachineNode, event: string): void {
    if (node.snapshot.status === 'error') {
      const detail = `${event}: ${String(node.snapshot.error)}`;
      this.#cluster.fail('No Exception', 'No machine throws.', node.id, detail);
    }
    // A machine that threw while it was created has no state for the properties to read.
    if (this.#nodes.some(({ snapshot }) => snapshot.status === 'error')) return;
    const { always = {}, sometimes = {} } = this.#protocol;
    for (const [name, property] of Object.entries(always)) {
      if (this.#holds(property)) continue;
      this.#cluster.fail(
        name,
        `"${name}" holds after every step.`,
        node.id,
        this.#flawOf(property),
      );
    }
    for (const [name, property] of Object.entries(sometimes))
      if (!Object.hasOwn(this.#cluster.sometimes, name) && this.#holds(property))
        this.#cluster.sometimes[name] = 1;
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
}
