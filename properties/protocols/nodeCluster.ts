/** Connects nodes that run a user's code to the simulator's clock, network and fault scheduler. */
import type { Link } from '../../actors/observing/linkOperators.js';
import type { Message } from '../../machines/state/messages.js';
import { Digest } from '../../sim/digest.js';
import { bootstrapMs, FaultScheduler } from '../../sim/faults/faultScheduler.js';
import type { Case } from '../../sim/format/scheduleFormat.js';
import type { Host } from '../../sim/host.js';
import type { Violation } from '../../sim/law.js';
import { MembershipTracker } from '../../sim/membershipTracker.js';
import { ActiveFaults } from '../../sim/network/activeFaults.js';
import { type MessageCodec, type MessageTransit, Network } from '../../sim/network/network.js';
import { VirtualLinks } from '../../sim/network/virtualLinks.js';
import type { Run } from '../../sim/run.js';
import { LocalTime, processClock } from '../../sim/time/localTime.js';
import { LivelockError, VirtualClock } from '../../sim/time/virtualClock.js';
import type { TraceEvent } from '../../sim/trace.js';
import { Tracer } from '../../sim/tracer.js';
import type { NodeEnvironment, SimulatedNode, StepInput } from './simulatedNode.js';
import { withVirtualGlobals } from './virtualGlobals.js';

/** Listeners that record a run. They do not affect it. */
export interface NodeListeners<N> {
  onEvent?(this: void, event: TraceEvent): void;
  /** Called just before the event in which the message arrives or is lost. */
  onMessage?(message: Message): void;
  onStep?(node: N, input: StepInput): void;
  /** Called when a node or a link sets a timer. */
  onTimer?(ms: number): void;
  onCrash?(node: N, atMs: number): void;
}

export interface NodeClusterOptions<N> extends Case<unknown> {
  readonly ids: readonly string[];
  readonly codec: MessageCodec;
  readonly isVote?: (message: Message) => boolean;
  readonly link?: Link | undefined;
  readonly listeners: NodeListeners<N>;
  /** Time stops after this many steps. */
  readonly stepsMax?: number | undefined;
  createNode(environment: NodeEnvironment, number: number): N;
  onLoss?(transit: MessageTransit): void;
  /** Checks the properties after a step. */
  check?(node: N, input: StepInput): void;
}

/** More events than this in one virtual ms mean a livelock or a message storm. */
const eventsPerMsMax = 5_000;

/** Stands for the server in a violation that no single node has caused. */
export const allNodes = 'the nodes';

export class NodeCluster<N extends SimulatedNode> {
  readonly clock = new VirtualClock(eventsPerMsMax);
  readonly activeFaults = new ActiveFaults();
  readonly network: Network;
  readonly nodes: readonly N[];
  readonly faults: FaultScheduler<unknown, unknown>;
  /** Has a 1 for each situation that has occurred. */
  readonly sometimes: Record<string, number> = {};
  violation: Violation | undefined;
  readonly #links: VirtualLinks | undefined;
  readonly #digest = new Digest();
  readonly #stepsMax: number;
  #stepCount = 0;

  constructor(options: NodeClusterOptions<N>) {
    const { ids, schedule, seed, link, listeners } = options;
    const { clock, activeFaults } = this;
    this.#stepsMax = options.stepsMax ?? Number.POSITIVE_INFINITY;
    const tracer = new Tracer(clock, listeners.onEvent);
    const network = new Network(clock, seed, activeFaults, ids, schedule.deviations);
    this.network = network;
    network.codec = options.codec;
    network.messageLatencyMs = schedule.latencyMs ?? network.messageLatencyMs;
    network.delayScale = schedule.delayScale ?? 1;
    network.onLoss = (transit) => {
      const { from, to, message } = transit;
      listeners.onMessage?.(message);
      tracer.lost(ids[from]!, ids[to]!, message.type);
      options.onLoss?.(transit);
    };
    if (link !== undefined) {
      const neverFails = { isAlive: () => true, wake: (run: () => void) => run() };
      const linkClock = processClock(clock, new LocalTime(clock), neverFails);
      const setTimer = (ms: number, run: () => void) => {
        listeners.onTimer?.(ms);
        return linkClock.schedule(ms, run);
      };
      this.#links = new VirtualLinks(
        link,
        ids,
        network,
        { ...linkClock, schedule: setTimer },
        seed,
      );
    }
    const parts = { seed, clock, network, tracer };
    const environment: NodeEnvironment = {
      ...parts,
      ids,
      onStep: (node: N, input, triggers) => {
        listeners.onStep?.(node, input);
        this.#stepCount++;
        this.#digest.add(clock.nowMs);
        this.#digest.add(node.number);
        this.#digest.addText(input.event);
        options.check?.(node, input);
        if (triggers.length > 0) this.faults.onTriggers(hosts[node.number]!, triggers);
      },
      onMessage: (message) => listeners.onMessage?.(message),
      onTimer: (ms) => listeners.onTimer?.(ms),
      onCrash: (node: N) => listeners.onCrash?.(node, clock.nowMs),
    };
    this.nodes = ids.map((_, number) => options.createNode(environment, number));
    // The permitted kinds of faults use only what a node has in common with a host.
    const hosts = this.nodes as unknown as readonly Host<unknown, unknown>[];
    const members = new MembershipTracker(ids);
    this.faults = new FaultScheduler({
      ...parts,
      activeFaults,
      hosts,
      members,
      isVote: options.isVote,
    });
    for (const window of schedule.windows) this.faults.schedule(window);
    // The nodes start after the earliest faults, so that their first messages can be hit too.
    for (const node of this.nodes) clock.schedule(bootstrapMs, () => node.start());
  }

  /** Calls `script`, which lets time pass. Then stops the nodes, and returns the result. */
  run(script: () => void): Run {
    withVirtualGlobals(undefined, () => {
      try {
        script();
      } catch (error) {
        if (!(error instanceof LivelockError)) throw error;
        this.fail('No Livelock', 'Virtual time advances.', allNodes, error.message);
      } finally {
        this.#links?.close();
        for (const node of this.nodes) node.stop();
      }
    });
    return {
      ok: this.violation === undefined,
      digest: this.#digest.toString(),
      virtualMs: this.clock.nowMs,
      events: this.#stepCount,
      violations: this.violation === undefined ? [] : [this.violation],
      history: [],
      faults: this.faults.counts,
      detected: [],
      sometimes: this.sometimes,
    };
  }

  /** Runs until the time `ms`, the first violation, or `isDone`. */
  runUntil(ms: number, isDone = () => false): void {
    while (this.violation === undefined && this.#stepCount < this.#stepsMax && !isDone()) {
      if (!this.clock.hasEventBy(ms)) return this.clock.runUntil(ms);
      this.clock.step();
      this.#links?.check();
    }
  }

  /** Starts no further fault, and runs until the active ones have healed. */
  runUntilHealed(): void {
    this.runUntil(this.faults.stop(Number.POSITIVE_INFINITY));
  }

  /** Records a violation, unless there is an earlier one. */
  fail(law: string, sentence: string, server: string, detail: string): void {
    this.violation ??= { law, sentence, server, detail, at: this.clock.nowMs };
  }
}
