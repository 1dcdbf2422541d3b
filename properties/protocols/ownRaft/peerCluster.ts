/** A simulated cluster of a user's Raft, and the run of one schedule on it. */
import type { Case } from '../../../sim/format/scheduleFormat.js';
import type { Run } from '../../../sim/run.js';
import { NodeCluster, type NodeListeners } from '../nodeCluster.js';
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

/** The service takes a snapshot after `snapshotAfterEntries`, and needs `slowDisksMs` for it. */
export function createPeerCluster(
  make: MakePeer,
  testCase: Case<unknown>,
  listeners: NodeListeners<PeerNode> = {},
): PeerCluster {
  const { servers, settings, slowDisksMs = [] } = testCase.schedule;
  const context = {
    make,
    invariants: new PeerInvariants((law, server, detail) =>
      cluster.fail(law, peerLaws[law], server, detail),
    ),
    snapshotEvery: settings?.snapshotAfterEntries,
    snapshotDelaysMs: slowDisksMs,
    isRequestByType: new Map<string, boolean>(),
    nodes: () => cluster.nodes,
    onSituation: (name: string) => void (cluster.sometimes[name] = 1),
  };
  const cluster: NodeCluster<PeerNode> = new NodeCluster({
    ...testCase,
    ids: peerIds(servers),
    codec: envelopeCodec,
    isVote: ({ type }) => /vote/iu.test(type) && context.isRequestByType.get(type) === false,
    listeners,
    onLoss({ from, to, message }) {
      const { callId } = message as unknown as Envelope;
      if (callId !== 0) cluster.nodes[callId > 0 ? from : to]!.calls.fail(Math.abs(callId));
    },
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
    cluster.network.delayScale = 1;
    const isCurrent = ({ term, lastApplied }: PeerNode): boolean =>
      lab === '2A'
        ? term === newestLeader(nodes)?.term
        : Number(invariants.commands[invariants.commandCountAt(lastApplied) - 1]) < 0;
    const hasProgressed = () => nodes.every(isCurrent);
    for (let attempt = 1; attempt <= progressAttempts; attempt++) {
      if (cluster.violation !== undefined || hasProgressed()) return;
      // Only these last commands are negative.
      if (lab !== '2A') submit(-attempt);
      cluster.runUntil(clock.nowMs + quietMs / progressAttempts, hasProgressed);
    }
    if (hasProgressed()) return;
    const states = nodes.map(({ id, isReady, state, term, lastApplied }) =>
      isReady
        ? `${id} is ${state} in term ${term}, applied ${lastApplied}`
        : `${id} is still in make`,
    );
    const [stuck, leader] = [nodes.filter((node) => !isCurrent(node)), newestLeader(nodes)];
    const { id } = stuck.find((node) => node === leader) ?? stuck[0]!;
    const isLeaderless = leader === undefined && stuck.length === nodes.length;
    const summary = isLeaderless ? 'no server leads' : `${id} is stuck`;
    invariants.fail('Progress', id, `after ${quietMs} ms, ${summary}: ${states.join('; ')}`);
  });
}

function newestLeader(nodes: readonly PeerNode[]): PeerNode | undefined {
  return nodes.filter(({ isLeader }) => isLeader).sort((a, b) => b.term - a.term)[0];
}
