/**
 * The abstract log: a stand-in for the consensus of one Raft group, for searches of the code above.
 *
 * It holds the group's one true log, and appoints the leader. There are no votes, heartbeats,
 * protocol messages or files. Each server is the production `ServerActor`, with a `Replica` in
 * place of its statechart. So applying, sessions, snapshots and routing are the shipped code.
 *
 * It does whatever a Raft group may do:
 * - It delays each commit, each confirmation of reads, and each follower.
 * - A leader that hands over rejects proposals, and its transfer may fail.
 * - It replaces a leader that it cannot reach, and keeps a random part of the uncommitted entries.
 *   The old leader goes on accepting proposals for a while, and never learns their outcome.
 * - It gives a follower a snapshot in place of entries.
 *
 * The log sits on a host of its own, as if the group had further voters there. So one reachable
 * server is enough to lead, and two servers cover what needs three under Raft.
 *
 * Limits: changes of the members, and faults of files and folders, are not supported.
 */
import { type Entry, proposal } from '../../machines/state/entry.js';
import type { ActiveFaults } from '../network/activeFaults.js';
import { draw, purposes } from '../random.js';
import type { VirtualClock } from '../time/virtualClock.js';
import { Replica, type ReplicaHost, type TrueLog } from './replica.js';

export interface AbstractLogOptions {
  readonly clock: VirtualClock;
  readonly seed: number;
  readonly activeFaults: ActiveFaults;
}

/** The interval at which the log looks for faults that have begun or ended, in ms. */
const pollMs = 25;
/** How long a leader may be unreachable before it is replaced, in ms. One is drawn per term. */
const patiencesMs = [0, 0, 20, 150];

export class AbstractLog implements TrueLog {
  readonly entries: Entry[] = [];
  readonly replicas: Replica[] = [];
  readonly clock: VirtualClock;
  term = 1;
  commitIndex = 1;
  leader: Replica | undefined;
  readonly #options: AbstractLogOptions;
  #drawCount = 0;
  #patienceMs = 0;
  /** Since when the leader has been unreachable, in ms. */
  #silentSinceMs: number | undefined;
  #isRoundScheduled = false;

  constructor(options: AbstractLogOptions) {
    this.#options = options;
    this.clock = options.clock;
    this.clock.schedule(this.random(pollMs), this.#poll);
  }

  /** Adds the replica of the next host. It outlives the processes of that host. */
  addReplica(host: ReplicaHost): Replica {
    const replica = new Replica(host, this);
    this.replicas.push(replica);
    return replica;
  }

  random(below: number): number {
    return draw(this.#options.seed, purposes.abstractLog, this.#drawCount++, 0) % below;
  }

  delayMs(): number {
    return this.random(16) === 0 ? this.random(30) : (1 + this.random(16)) / 8;
  }

  reaches({ host }: Replica): boolean {
    return host.isHealthy && this.#options.activeFaults.reaches(this.replicas.length, host.number);
  }

  startRound(): void {
    if (this.#isRoundScheduled) return;
    this.#isRoundScheduled = true;
    const [term, lastIndex] = [this.term, this.entries.length];
    // Some followers get the entries before they are committed.
    if (this.random(4) === 0) this.#notifyFollowers();
    this.clock.schedule(this.delayMs(), () => {
      this.#isRoundScheduled = false;
      if (!this.#checkLeader()) return;
      const leader = this.leader!;
      if (term === this.term) {
        this.commitIndex = lastIndex;
        leader.confirm();
        this.#notifyFollowers();
      }
      if (this.commitIndex < this.entries.length) this.startRound();
    });
  }

  handOver(from: Replica, to: Replica): void {
    const { term } = this;
    this.clock.schedule(this.delayMs() + this.delayMs(), () => {
      const isCurrent = this.leader === from && this.term === term;
      if (isCurrent && this.#isConnected(to) && this.random(8) > 0)
        this.#elect(to, this.entries.length);
    });
  }

  readonly #poll = (): void => {
    this.clock.schedule(pollMs, this.#poll);
    const isLed = this.#checkLeader();
    if (isLed && (this.commitIndex < this.entries.length || this.leader!.hasReads))
      this.startRound();
    for (const replica of this.replicas)
      replica.onPoll(isLed && replica.isRunning && this.reaches(replica));
  };

  #notifyFollowers(): void {
    for (const replica of this.replicas) if (replica !== this.leader) replica.updateSoon();
  }

  #isConnected(replica: Replica): boolean {
    const isHeard = this.#options.activeFaults.reaches(replica.host.number, this.replicas.length);
    return replica.isRunning && isHeard && this.reaches(replica);
  }

  /** Returns whether the leader is reachable. If not, this may replace it. */
  #checkLeader(): boolean {
    if (this.leader !== undefined && this.#isConnected(this.leader)) {
      this.#silentSinceMs = undefined;
      return true;
    }
    this.#silentSinceMs ??= this.clock.nowMs;
    if (this.clock.nowMs < this.#silentSinceMs + this.#patienceMs) return false;
    const candidates = this.replicas.filter((replica) => this.#isConnected(replica));
    if (candidates.length === 0) return false;
    const keptCount = this.random(this.entries.length - this.commitIndex + 1);
    this.#elect(candidates[this.random(candidates.length)]!, this.commitIndex + keptCount);
    return false;
  }

  /** Begins a term. The entries after `keptIndex` are lost, unless the new leader has them. */
  #elect(leader: Replica, keptIndex: number): void {
    const { entries } = this;
    entries.length = Math.max(keptIndex, leader.matchIndex);
    this.term += this.random(4) === 0 ? 2 : 1;
    this.leader = leader;
    this.#silentSinceMs = undefined;
    this.#patienceMs = patiencesMs[this.random(patiencesMs.length)]!;
    const { index, stampMs } = entries.at(-1)!;
    entries.push({ index: index + 1, term: this.term, stampMs, ...proposal('noOp') });
    leader.takeOffice();
    this.#notifyFollowers();
    this.startRound();
  }
}
