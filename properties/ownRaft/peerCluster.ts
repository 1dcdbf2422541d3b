/** A simulated cluster of a user's Raft, and the run of one schedule on it. */
import type { Message } from '../../machines/messages.js';
import type { Case } from '../../sim/format/scheduleFormat.js';
import type { Run } from '../../sim/run.js';
import { NodeCluster, type NodeListeners } from '../protocols/nodeCluster.js';
import { RunRecorder } from '../protocols/runRecorder.js';
import { PeerInvariants, peerLaws } from './peerInvariants.js';
import { type Envelope, envelopeCodec, PeerNode } from './peerNode.js';
import type { LabPart, MakePeer } from './raftPeer.js';

export const peerIds = (count: number): string[] =>
  Array.from({ length: count }, (_, me) => `s${me}`);

/** Stands for the server in a violation that no single server has caused. */
export const allServers = 'the servers';

/** A run may send this many messages, and this many more for each server and virtual ms. */
const messageAllowance = { initial: 3_000, perServerMs: 0.5 };

export interface PeerCluster {
  readonly cluster: NodeCluster<PeerNode>;
  readonly invariants: PeerInvariants;
  readonly isRequestByType: ReadonlyMap<string, boolean>;
}

/** The schedule's setting `snapshotAfterEntries` says how often the service takes snapshots. */
export function createPeerCluster(
  make: MakePeer,
  testCase: Case<unknown>,
  listeners: NodeListeners<PeerNode> = {},
): PeerCluster {
  const { servers, settings } = testCase.schedule;
  const context = {
    make,
    invariants: new PeerInvariants((law, server, detail) =>
      cluster.fail(law, peerLaws[law], server, detail),
    ),
    snapshotEvery: settings?.snapshotAfterEntries,
    isRequestByType: new Map<string, boolean>(),
    onSituation: (name: string) => void (cluster.sometimes[name] = 1),
  };
  const cluster: NodeCluster<PeerNode> = new NodeCluster({
    ...testCase,
    ids: peerIds(servers),
    codec: envelopeCodec,
    isVote: ({ type }) => /vote/iu.test(type) && context.isRequestByType.get(type) === false,
    listeners,
    check() {
      const [{ messages }, { nowMs }] = [cluster.network.sent, cluster.clock];
      if (messages > messageAllowance.initial + messageAllowance.perServerMs * servers * nowMs)
        context.invariants.fail('No Message Storm', allServers, `they sent ${messages} messages`);
    },
    createNode: (environment, number) => new PeerNode(environment, number, context),
  });
  return { cluster, ...context };
}

/** The number of commands that the check of progress submits at most. */
const progressAttempts = 40;

/**
 * Returns the case without its duplication of messages. A correct Raft that follows each response
 * with a request multiplies duplicates, so a storm counts only if it also occurs without them.
 */
export function withoutDuplicates({ schedule, seed }: Case<unknown>): Case<unknown> {
  const windows = schedule.windows.filter(
    ({ fault: { kind } }) => kind !== 'duplication' && kind !== 'replay',
  );
  return { schedule: { ...schedule, windows }, seed };
}

/** Runs one schedule. A request without a `server` goes to each server that claims to lead. */
export function playPeers(
  make: MakePeer,
  lab: LabPart,
  testCase: Case<unknown>,
  listeners?: NodeListeners<PeerNode>,
): Run {
  const { load, forMs, quietMs = 0 } = testCase.schedule;
  const { cluster, invariants } = createPeerCluster(make, testCase, listeners);
  const { clock, nodes } = cluster;
  const submit = (command: unknown, server?: number): void => {
    for (const node of nodes)
      if (server === undefined ? node.isLeader : node.number === server) node.submit(command);
  };
  for (const { at, command = 0, server } of load) clock.schedule(at, () => submit(command, server));
  return cluster.run(() => {
    cluster.runUntil(forMs);
    if (quietMs === 0) return;
    cluster.runUntilHealed();
    // Raft promises progress only if messages are much faster than elections (§5.6).
    cluster.network.messageLatencyMs = 1;
    const hasProgressed = () =>
      lab === '2A'
        ? nodes.some(({ isLeader }) => isLeader) &&
          nodes.every(({ term }) => term === nodes[0]!.term)
        : nodes.every(
            ({ lastApplied }) =>
              Number(invariants.commands[invariants.commandCountAt(lastApplied) - 1]) < 0,
          );
    for (let attempt = 1; attempt <= progressAttempts; attempt++) {
      if (cluster.violation !== undefined || hasProgressed()) return;
      // Only these last commands are negative.
      if (lab !== '2A') submit(-attempt);
      cluster.runUntil(clock.nowMs + quietMs / progressAttempts, hasProgressed);
    }
    if (hasProgressed()) return;
    const states = nodes.map(
      (node) => `${node.id} is ${node.state} in term ${node.term}, applied ${node.lastApplied}`,
    );
    invariants.fail('Progress', allServers, `after ${quietMs} ms, ${states.join('; ')}`);
  });
}

/** Adds terms and log positions to the recorded steps. */
export class PeerRecorder extends RunRecorder<PeerNode> {
  override onStep(node: PeerNode): void {
    const { term, lastApplied, log } = node;
    const lastIndex = log?.at(-1)?.index ?? lastApplied;
    Object.assign(this.trace.at(-1)!, { term, lastIndex, commitIndex: lastApplied });
    super.onStep(node);
  }

  protected override contentsOf(message: Message): string {
    return (message as unknown as Envelope).json;
  }
}
