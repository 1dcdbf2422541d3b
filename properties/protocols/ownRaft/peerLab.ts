/** Runs a scenario of the labs on a user's Raft, and records its actions as a schedule. */
import type { Fault } from '../../../sim/faults/fault.js';
import type { Case } from '../../../sim/format/scheduleFormat.js';
import type { Heal } from '../../../sim/heal.js';
import type { NetworkFault } from '../../../sim/network/activeFaults.js';
import type { Run } from '../../../sim/run.js';
import { benign } from '../../../sim/schedule.js';
import { type AcceptedCommand, type AppliedLog, Lab } from '../labScenarios/lab/lab.js';
import { failureOf } from '../labScenarios/lab/labTime.js';
import type { Scenario } from '../labScenarios/lab/scenario.js';
import { ScenarioFailed } from '../labScenarios/lab/scenarioAssertions.js';
import type { NodeListeners } from '../nodeCluster.js';
import { ActionRecorder, orderingMs } from './actionRecorder.js';
import { allServers, createPeerCluster, type PeerCluster } from './peerCluster.js';
import type { PeerNode, Submission } from './peerNode.js';
import type { MakePeer } from './raftPeer.js';

const startTimeoutMs = 1_000;

export class PeerLab extends Lab {
  readonly servers: number;
  readonly applied: AppliedLog;
  readonly hasTighterChecks = false;
  protected readonly isRequest = (type: string) => this.#peers.isRequestByType.get(type) === true;
  readonly #scenario: Scenario<Lab>;
  readonly #peers: PeerCluster;
  readonly #nodes: readonly PeerNode[];
  readonly #recorder: ActionRecorder;
  #lastActionMs = 0;

  constructor(
    make: MakePeer,
    scenario: Scenario<Lab>,
    seed: number,
    listeners?: NodeListeners<PeerNode>,
  ) {
    const peers = createPeerCluster(make, { schedule: emptySchedule(scenario), seed }, listeners);
    super(seed, peers.cluster.clock);
    const { nodes } = peers.cluster;
    const { invariants } = peers;
    this.servers = scenario.servers;
    this.#scenario = scenario;
    this.#peers = peers;
    this.#nodes = nodes;
    this.#recorder = new ActionRecorder(peers.cluster, () => this.#actionMs());
    this.applied = {
      serversAt: (index) =>
        nodes.filter(({ lastApplied }) => invariants.commandCountAt(lastApplied) >= index).length,
      commandAt: (index) => invariants.commands[index - 1],
      commands: invariants.commands,
      get snapshots() {
        return nodes.filter(({ hasSnapshot }) => hasSnapshot).length;
      },
    };
    this.setUpNetwork(scenario);
  }

  /** Runs the scenario, or some of its rounds. A failed assertion is a violation of its name. */
  play(rounds?: readonly number[]): Run {
    this.keptRounds = rounds && new Set(rounds);
    const { cluster } = this.#peers;
    const { name } = this.#scenario;
    return cluster.run(() => {
      const failure = failureOf(() => this.#scenario.run(this), this);
      if (failure !== undefined)
        cluster.fail(name, 'This scenario of the labs failed.', allServers, failure);
    });
  }

  /** The faults, requests and message delays so far, as a case that the shrinker can work on. */
  get recordedCase(): Case<unknown> {
    const schedule = { ...emptySchedule(this.#scenario), ...this.#recorder.actions };
    return { schedule, seed: this.seed };
  }

  get sent(): Lab['sent'] {
    return this.#peers.cluster.network.sent;
  }

  checkLaws(): void {
    const { violation } = this.#peers.cluster;
    if (violation !== undefined) throw new ScenarioFailed(violation.detail);
  }

  isLeader(server: number): boolean {
    return this.#nodes[server]!.isLeader;
  }

  term(server: number): number {
    return this.#nodes[server]!.term;
  }

  raftStateBytes(server: number): number {
    return this.#nodes[server]!.raftStateBytes;
  }

  start(server: number, command: unknown): AcceptedCommand | undefined {
    const node = this.#nodes[server]!;
    const position = this.#positionOf(this.#recorder.submit(server, command));
    if (position === undefined) return undefined;
    // The scenarios count only commands, so the index leaves out no-ops.
    const appliedIndex = Math.min(node.lastApplied, position.index);
    const appliedNoOps = appliedIndex - this.#peers.invariants.commandCountAt(appliedIndex);
    const pendingNoOps = (node.log ?? []).filter(
      (entry) => entry.index > appliedIndex && entry.command === undefined,
    );
    return { ...position, index: position.index - appliedNoOps - pendingNoOps.length };
  }

  protected begin(fault: Fault): Heal {
    return this.#recorder.begin(fault);
  }

  protected addNetworkFault(fault: NetworkFault): Heal {
    return this.#peers.cluster.activeFaults.add({
      ...fault,
      touches: (outgoing) => {
        if (fault.touches?.(outgoing) !== true) return false;
        const { from, to, number: message, isLost, extraMs } = outgoing;
        const effect = isLost ? { drop: true as const } : { extraMs };
        this.#recorder.recordDeviation({ from, to, message, ...effect });
        return true;
      },
    });
  }

  /** Lets time pass while an async `start` waits, such as for a lock or a write. */
  #positionOf(submission: Submission): Submission['position'] {
    if (!submission.isPending) return submission.position;
    this.#peers.cluster.runUntil(this.nowMs + startTimeoutMs, () => !submission.isPending);
    this.checkLaws();
    if (!submission.isPending) return submission.position;
    throw new ScenarioFailed(
      `start did not return within ${startTimeoutMs} ms; it must not wait for other servers`,
    );
  }

  #actionMs(): number {
    return (this.#lastActionMs = Math.max(this.#lastActionMs, this.nowMs) + orderingMs);
  }
}

function emptySchedule({ servers, snapshotEvery }: Scenario<Lab>): Case<unknown>['schedule'] {
  return {
    ...benign(servers, 0),
    ...(snapshotEvery && { settings: { snapshotAfterEntries: snapshotEvery } }),
  };
}
