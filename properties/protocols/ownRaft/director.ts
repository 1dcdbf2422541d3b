/**
 * Directs a user's Raft into a situation, by reacting to its terms, logs and applied entries.
 *
 * The director never reads a message, so it works with any implementation. It chooses the server
 * that acts by making that server's clock fast, and the servers that take part by a partition.
 * Raft's safety does not depend on clocks (§5.6).
 *
 * The result is an ordinary schedule, which the search plays and shrinks. A move that does not
 * reach its goal times out, and the script continues. So a script cannot fail a correct Raft.
 */
import { maxOf } from '../../../machines/basics/arrays.js';
import { bootstrapMs } from '../../../sim/faults/faultScheduler.js';
import type { Case } from '../../../sim/format/scheduleFormat.js';
import type { Heal } from '../../../sim/heal.js';
import { benign } from '../../../sim/schedule.js';
import type { NodeCluster } from '../nodeCluster.js';
import { ActionRecorder, orderingMs } from './actionRecorder.js';
import { createPeerCluster } from './peerCluster.js';
import type { PeerNode } from './peerNode.js';
import type { MakePeer } from './raftPeer.js';

export interface Script {
  readonly servers: number;
  /** The service takes a snapshot after each command. */
  readonly hasSnapshots?: boolean;
  /** By server, how long such a snapshot takes, in calls of `wait`. */
  readonly snapshotWaits?: readonly number[];
  run(director: Director): void;
}

export interface Timing {
  /** About the election timeout. */
  readonly electionMs: number;
  /** The rate of the acting server's clock. */
  readonly speed: number;
}

/** Runs a script, and returns its actions as a case. */
export function direct(
  make: MakePeer,
  script: Script,
  timing: Timing,
  seed: number,
): Case<unknown> {
  const schedule = {
    ...benign(script.servers, 0),
    // A round trip is faster than a save that waits for a timer. A power of two keeps times exact.
    delayScale: 2 ** -5,
    ...(script.hasSnapshots && { settings: { snapshotAfterEntries: 1 } }),
    ...(script.snapshotWaits && {
      slowDisksMs: script.snapshotWaits.map((count) => Math.ceil(count * timing.electionMs)),
    }),
  };
  const { cluster } = createPeerCluster(make, { schedule, seed });
  const director = new Director(cluster, timing);
  cluster.run(() => {
    cluster.runUntil(bootstrapMs);
    script.run(director);
    director.finish();
  });
  return { schedule: { ...schedule, ...director.recorder.actions }, seed };
}

export class Director {
  readonly recorder: ActionRecorder;
  readonly #cluster: NodeCluster<PeerNode>;
  readonly #nodes: readonly PeerNode[];
  readonly #timing: Timing;
  #acting: { readonly server: number; readonly heal: Heal } | undefined;
  #partition: { readonly key: string; readonly heal: Heal | undefined } | undefined;
  /** For each call of `hold`, the functions that deliver its remaining messages. */
  readonly #held: (() => void)[][] = [];
  #lastCommand = 100;

  constructor(cluster: NodeCluster<PeerNode>, timing: Timing) {
    this.#cluster = cluster;
    this.#nodes = cluster.nodes;
    this.#timing = timing;
    this.recorder = new ActionRecorder(cluster, () => this.#nextMoment());
  }

  /** Cuts these servers off from the others, which also drops the messages in flight. */
  connect(...servers: readonly number[]): void {
    const side = servers.toSorted((a, b) => a - b);
    const [key, previous] = [side.join(), this.#partition];
    if (key === previous?.key) return;
    const isAll = side.length === this.#nodes.length;
    const heal = isAll ? undefined : this.recorder.begin({ kind: 'partition', side });
    this.#partition = { key, heal };
    previous?.heal?.();
  }

  /** Returns when `candidate` has begun a term, before its requests arrive. */
  campaign(candidate: number, voters: readonly number[]): void {
    const node = this.#nodes[candidate]!;
    const { term } = node;
    this.#activate(candidate, voters);
    this.#runElection(() => node.term > term);
    this.#setActing(undefined);
  }

  /** Returns when `candidate`, or else a voter, leads a new term, before its requests arrive. */
  elect(candidate: number, voters: readonly number[]): void {
    const side = [candidate, ...voters].map((server) => this.#nodes[server]!);
    const lastTerm = maxOf(side.map(({ term }) => term));
    this.#activate(candidate, voters);
    this.#runElection(() => side.some(({ isLeader, term }) => isLeader && term > lastTerm));
  }

  /** Gives `leader` commands, and returns when it has applied them or has had the time to. */
  replicate(leader: number, followers: readonly number[], count = 1): void {
    const node = this.#nodes[leader]!;
    this.#activate(leader, followers);
    const last = Array.from({ length: count }, () =>
      this.recorder.submit(leader, ++this.#lastCommand),
    ).at(-1);
    if (followers.length === 0) this.wait(() => last?.isPending !== true);
    else this.wait(() => node.lastApplied >= (last?.position?.index ?? Infinity));
  }

  /** Lets `leader` send what it has, and returns early if it applies an entry. */
  catchUp(leader: number, followers: readonly number[]): void {
    const node = this.#nodes[leader]!;
    const { lastApplied } = node;
    this.#activate(leader, followers);
    this.wait(() => node.lastApplied > lastApplied);
  }

  /**
   * Holds back the messages from `senders` to `receivers` during a move, or else until each link
   * has carried one. Returns a function that connects these servers and delivers them.
   */
  hold(senders: readonly number[], receivers: readonly number[], move?: () => void): () => void {
    const { activeFaults, clock, network } = this.#cluster;
    const links = new Set<string>();
    const deliveries: (() => void)[] = [];
    this.#held.push(deliveries);
    const stopHolding = activeFaults.add({
      mattered() {},
      holds: (from, to, resume, message) => {
        if (message === undefined || !senders.includes(from) || !receivers.includes(to))
          return false;
        const arrivalMs = clock.nowMs;
        links.add(`${from} ${to}`);
        deliveries.push(() => {
          const extraMs = (this.#nextMoment() - arrivalMs) / network.delayScale;
          this.recorder.recordDeviation({ from, to, message, extraMs });
          resume();
        });
        return true;
      },
    });
    if (move === undefined) this.wait(() => links.size === senders.length * receivers.length);
    else move();
    stopHolding();
    return () => {
      this.connect(...senders, ...receivers);
      for (const deliver of deliveries.splice(0)) deliver();
    };
  }

  restart(...servers: readonly number[]): void {
    for (const server of servers) this.recorder.begin({ kind: 'crash', server })();
    this.wait(() => this.#nodes.every(({ isReady }) => isReady));
  }

  /** Each message of the move arrives a second time, within the next `wait`. */
  duplicate(move: () => void): void {
    const maxMs = Math.ceil(this.#waitMs / this.#cluster.network.delayScale);
    const heal = this.recorder.begin({ kind: 'replay', percent: 100, maxMs });
    move();
    heal();
  }

  /** Waits for a few heartbeats of the acting server at most. */
  wait(isDone?: () => boolean): void {
    this.#cluster.runUntil(this.#cluster.clock.nowMs + this.#waitMs, isDone);
  }

  /** Releases the held messages at last. As losses, they would fail calls sooner in a replay. */
  finish(): void {
    this.wait();
    for (const deliver of this.#held.flat()) deliver();
  }

  get #waitMs(): number {
    return Math.ceil(this.#timing.electionMs / this.#timing.speed);
  }

  /** Voters may ignore a candidate until their own timeouts have passed (thesis §4.2.3). */
  #runElection(isDone: () => boolean): void {
    const timeoutMs = Math.ceil(3 * this.#timing.electionMs);
    this.#cluster.runUntil(this.#cluster.clock.nowMs + timeoutMs, isDone);
  }

  #activate(server: number, peers: readonly number[]): void {
    this.connect(server, ...peers);
    this.#setActing(server);
  }

  #setActing(server: number | undefined): void {
    if (server === this.#acting?.server) return;
    this.#acting?.heal();
    const percent = 100 * (this.#timing.speed - 1);
    this.#acting =
      server === undefined
        ? undefined
        : { server, heal: this.recorder.begin({ kind: 'drift', server, percent }) };
  }

  /** Advances to a time without other events, so that a replay has the same order. */
  #nextMoment(): number {
    const { clock } = this.#cluster;
    let hasEvent;
    do {
      hasEvent = clock.hasEventBy(clock.nowMs + orderingMs);
      this.#cluster.runUntil(clock.nowMs + orderingMs);
    } while (hasEvent && this.#cluster.violation === undefined);
    // Time stops at a violation, and later actions must not precede it in a replay.
    return clock.nowMs + (this.#cluster.violation === undefined ? 0 : orderingMs);
  }
}
