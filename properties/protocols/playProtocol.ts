/** Runs one schedule of a protocol and checks its properties. */
import type { Link } from '../../actors/observing/linkOperators.js';
import { decoder, encoder } from '../../actors/wire/utf8.js';
import { assertKnownOptions } from '../../machines/basics/knownOptions.js';
import type { Message } from '../../machines/state/messages.js';
import type { Case } from '../../sim/format/scheduleFormat.js';
import type { MessageCodec } from '../../sim/network/network.js';
import type { Run } from '../../sim/run.js';
import type { Schedule } from '../../sim/schedule.js';
import { assertConditions, forConditions, holds } from '../search/conditions.js';
import { assertTestOptions } from '../search/doubts.js';
import { type Inspector, MachineNode } from './machineNode.js';
import { allNodes, NodeCluster, type NodeListeners } from './nodeCluster.js';
import {
  assertProtocolFaults,
  type NodeView,
  type Protocol,
  type ProtocolProperty,
} from './protocol.js';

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

/** A replay takes the options of the search that found its case. */
const optionNames = {
  nodes: true,
  invariants: true,
  eventually: true,
  sometimes: true,
  link: true,
  faults: true,
  windowsMax: true,
  forMs: true,
  quietMs: true,
  latencyMs: true,
  unreachable: true,
  runs: true,
  seed: true,
  reportDirectory: true,
};

/** Throws for an unknown option, and for nodes or properties that have the wrong form. */
export function assertProtocolOptions(subject: string, protocol: Protocol): void {
  assertTestOptions(subject, protocol, optionNames);
  const { nodes, invariants, eventually, sometimes } = protocol;
  for (const [id, node] of Object.entries(nodes)) {
    if (node.machine?.root === undefined) throw new TypeError(`nodes.${id} must be { machine }`);
    assertKnownOptions(`nodes.${id}`, node, { machine: true, persist: true });
  }
  assertConditions({ invariants, eventually, sometimes });
}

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
 *     invariants: { Dark: ([it]) => it.snapshot.matches('dark') },
 *   },
 *   parseSchedule(saved, 'schedule.json'),
 * );
 * console.log(violations[0]?.law); // Dark
 * ```
 */
export function playProtocol(protocol: Protocol, testCase: Case<unknown>): Run {
  assertProtocolOptions('playProtocol', protocol);
  return new ProtocolSimulation(protocol, testCase).finish();
}

export class ProtocolSimulation {
  readonly #protocol: Protocol;
  readonly #schedule: Schedule;
  readonly #livenessMs: number;
  readonly #cluster: NodeCluster<MachineNode>;
  readonly #nodes: readonly MachineNode[];
  readonly #views: readonly NodeView[];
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
    const charts = Object.values(protocol.nodes).map(({ machine }) => machine);
    this.#views = this.#nodes.map((node) => ({
      id: node.id,
      get isUp() {
        return node.isUp;
      },
      get snapshot() {
        return forConditions(node.snapshot, charts);
      },
    }));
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
    this.#awaited = properties.filter(([name, property]) => !this.#holds(name, property));
    cluster.runUntil(healedMs + quietMs);
    cluster.runUntil(healedMs + this.#livenessMs, () => this.#awaited.length === 0);
    for (const [name, property] of this.#awaited) {
      const sentence = `"${name}" holds within ${this.#livenessMs} ms after the last fault.`;
      cluster.fail(name, sentence, allNodes, this.#flawOf(name, property));
    }
  }

  #check(node: MachineNode, event: string): void {
    if (node.snapshot.status === 'error') {
      const detail = `${event}: ${String(node.snapshot.error)}`;
      this.#cluster.fail('No Exception', 'No machine throws.', node.id, detail);
    }
    // A machine that threw while it was created has no state for the properties to read.
    if (this.#nodes.some(({ snapshot }) => snapshot.status === 'error')) return;
    const { invariants = {}, sometimes = {} } = this.#protocol;
    for (const [name, property] of Object.entries(invariants)) {
      if (this.#holds(name, property)) continue;
      this.#cluster.fail(
        name,
        `"${name}" holds after every step.`,
        node.id,
        this.#flawOf(name, property),
      );
    }
    for (const [name, property] of Object.entries(sometimes))
      if (!Object.hasOwn(this.#cluster.sometimes, name) && this.#holds(name, property))
        this.#cluster.sometimes[name] = 1;
    this.#awaited = this.#awaited.filter(([name, property]) => !this.#holds(name, property));
  }

  /** A property that throws does not hold. */
  #holds(name: string, property: ProtocolProperty): boolean {
    try {
      return holds(name, property, this.#views);
    } catch {
      return false;
    }
  }

  /** Explains a property that does not hold: with its error, or with the states of the nodes. */
  #flawOf(name: string, property: ProtocolProperty): string {
    try {
      holds(name, property, this.#views);
      return this.#statesText();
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
