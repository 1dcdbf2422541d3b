/** A port of the test harness of the MIT 6.824 labs. Failed assertions throw `ScenarioFailed`. */

import { maxOf } from '../../../../machines/basics/arrays.js';
import type { Fault } from '../../../../sim/faults/fault.js';
import type { Heal } from '../../../../sim/heal.js';
import type { NetworkFault } from '../../../../sim/network/activeFaults.js';
import { reorderingNetwork, unreliableNetwork } from './labNetwork.js';
import type { LabSettings } from './labSettings.js';
import { LabTime } from './labTime.js';
import { assertThat, ScenarioFailed } from './scenarioAssertions.js';
import type { Task } from './task.js';

/** How long a test waits for an election, in ms. This is not the servers' election timeout. */
export const labElectionTimeoutMs = 1_000;

export interface AcceptedCommand {
  readonly index: number;
  readonly term: number;
}

/** What the servers have applied. An index counts only commands, from 1. */
export interface AppliedLog {
  serversAt(index: number): number;
  commandAt(index: number): unknown;
  readonly commands: readonly unknown[];
  /** The number of snapshots that servers have stored. */
  readonly snapshots: number;
}

/** `LabCluster` provides raftchart's servers, and `PeerLab` provides those of a user's Raft. */
export abstract class Lab extends LabTime {
  abstract readonly servers: number;
  abstract readonly applied: AppliedLog;
  /** Whether the scenarios also check what raftchart promises beyond the labs' requirements. */
  abstract readonly hasTighterChecks: boolean;
  protected abstract readonly isRequest: (messageType: string) => boolean;
  readonly #isolations: (Heal | undefined)[] = [];
  readonly #crashes: (Heal | undefined)[] = [];
  #healUnreliable: Heal | undefined;
  #healReordering: Heal | undefined;
  #healPartition: Heal | undefined;
  #rpcCount = 0;
  #roundCount = 0;
  /** The numbers of the only rounds that run, in a shrunk scenario. */
  keptRounds: ReadonlySet<number> | undefined;
  /** The numbers of the rounds that have begun. */
  readonly begunRounds: number[] = [];

  abstract get sent(): { readonly messages: number; readonly bytes: number };
  abstract isLeader(server: number): boolean;
  abstract term(server: number): number;
  abstract start(server: number, command: unknown): AcceptedCommand | undefined;
  abstract raftStateBytes(server: number): number;
  protected abstract begin(fault: Fault): Heal;
  protected abstract addNetworkFault(fault: NetworkFault): Heal;

  /** A subclass calls this once its network exists. */
  protected setUpNetwork({ unreliable }: LabSettings): void {
    const touches = ({ type }: { readonly type: string }) => {
      if (this.isRequest(type)) this.#rpcCount++;
      return false;
    };
    this.addNetworkFault({ touches, mattered: () => {} });
    if (unreliable === true) this.setUnreliable(true);
  }

  /**
   * Counts the rounds of a loop from 0. Shrinking leaves rounds out, so a correct Raft must pass
   * the scenario with any subset of them.
   */
  *rounds(count: number): Generator<number> {
    const first = this.#roundCount;
    this.#roundCount += count;
    for (let round = 0; round < count; round++) {
      if (this.keptRounds?.has(first + round) === false) continue;
      this.begunRounds.push(first + round);
      yield round;
    }
  }

  // ---- Faults

  get numbers(): readonly number[] {
    return Array.from({ length: this.servers }, (_, number) => number);
  }

  /** Returns the server `offset` positions after this one, wrapping around. */
  serverAfter(server: number, offset = 1): number {
    return (server + offset) % this.servers;
  }

  isConnected(server: number): boolean {
    return this.#isolations[server] === undefined && this.#crashes[server] === undefined;
  }

  isUp(server: number): boolean {
    return this.#crashes[server] === undefined;
  }

  disconnect(...servers: readonly number[]): void {
    for (const server of servers)
      this.#isolations[server] ??= this.begin({ kind: 'isolate', server });
  }

  connect(...servers: readonly number[]): void {
    for (const server of servers) {
      this.#isolations[server]?.();
      this.#isolations[server] = undefined;
    }
  }

  /** Simulates a power failure of these servers. They may lose writes that were not fsynced. */
  crash(...servers: readonly number[]): void {
    for (const server of servers) this.#crashes[server] ??= this.begin({ kind: 'crash', server });
  }

  /** Restarts those of these servers that are down, and reconnects all of them. */
  restart(...servers: readonly number[]): void {
    for (const server of servers) {
      this.#crashes[server]?.();
      this.#crashes[server] = undefined;
      this.connect(server);
    }
  }

  /** Partitions `side` from the other servers, replacing any earlier partition. */
  partition(side: readonly number[]): void {
    this.heal();
    this.#healPartition = this.begin({ kind: 'partition', side });
  }

  heal(): void {
    this.#healPartition?.();
    this.#healPartition = undefined;
  }

  setUnreliable(isUnreliable: boolean): void {
    this.#healUnreliable?.();
    this.#healUnreliable = isUnreliable
      ? this.addNetworkFault(unreliableNetwork(this.seed, this.isRequest))
      : undefined;
  }

  setReordering(isReordering: boolean): void {
    this.#healReordering?.();
    this.#healReordering = isReordering
      ? this.addNetworkFault(reorderingNetwork(this.seed, this.isRequest))
      : undefined;
  }

  // ---- Requests and checks

  startOrFail(server: number, command: unknown): AcceptedCommand {
    const started = this.start(server, command);
    assertThat(started !== undefined, `leader ${server} refused ${String(command)}`);
    return started;
  }

  /** The number of requests that servers have sent each other. */
  get rpcs(): number {
    return this.#rpcCount;
  }

  /** The connected servers that consider themselves leader. */
  get leaders(): readonly number[] {
    return this.numbers.filter((server) => this.isConnected(server) && this.isLeader(server));
  }

  /** Returns the connected leader with the highest term, polling up to ten times. */
  checkOneLeader(): number {
    for (let attempt = 0; attempt < 10; attempt++) {
      this.sleep(450 + this.draw(100));
      const { leaders } = this;
      const terms = leaders.map((server) => this.term(server));
      assertThat(
        new Set(terms).size === terms.length,
        `two leaders share a term: ${terms.join(', ')}`,
      );
      if (leaders.length > 0) return leaders[terms.indexOf(maxOf(terms))]!;
    }
    throw new ScenarioFailed('no leader was elected');
  }

  checkNoLeader(): void {
    const { leaders } = this;
    assertThat(leaders.length === 0, `expected no leader, but found ${leaders.join(', ')}`);
  }

  /** Asserts that all connected servers are in the same term, and returns it. */
  checkTerms(): number {
    const terms = new Set(
      this.numbers.filter((server) => this.isConnected(server)).map((server) => this.term(server)),
    );
    assertThat(terms.size === 1, () => `servers are in different terms: ${[...terms].join(', ')}`);
    return [...terms][0]!;
  }

  /**
   * Submits a command, waits until `servers` servers have applied it, and returns its index. An
   * attempt times out after two seconds. With `retry`, further attempts are made for up to ten
   * seconds.
   */
  agreeOn(command: unknown, servers: number, retry = false): number {
    return this.perform(this.agreementTask(command, servers, retry));
  }

  *agreementTask(command: unknown, servers: number, retry = false): Task<number> {
    const { applied } = this;
    const deadlineMs = this.nowMs + 10_000;
    while (this.nowMs < deadlineMs) {
      const index = this.#proposeToAnyServer(command);
      for (let waitedMs = 0; index !== undefined && waitedMs < 2_000; waitedMs += 20) {
        const isOnEnoughServers = applied.serversAt(index) >= servers;
        if (isOnEnoughServers && applied.commandAt(index) === command) return index;
        yield 20;
      }
      if (index !== undefined && !retry) break;
      yield 50;
    }
    throw new ScenarioFailed(`${servers} servers did not agree on ${String(command).slice(0, 50)}`);
  }

  /**
   * Waits until `servers` servers have applied `index`, and returns the command there. If `term` is
   * given, returns undefined as soon as a server is in a later term.
   */
  waitUntilApplied(index: number, servers: number, term?: number): unknown {
    for (
      let attempt = 0, ms = 10;
      attempt < 30;
      attempt++, ms = Math.min(2 * ms, labElectionTimeoutMs)
    ) {
      if (this.applied.serversAt(index) >= servers) return this.applied.commandAt(index);
      this.sleep(ms);
      const hasLaterTerm = this.numbers.some(
        (server) => this.term(server) > (term ?? this.term(server)),
      );
      if (hasLaterTerm) return undefined;
    }
    throw new ScenarioFailed(`fewer than ${servers} servers have applied anything at ${index}`);
  }

  checkUncommitted(index: number): void {
    const count = this.applied.serversAt(index);
    assertThat(count === 0, `${count} servers have applied something at ${index}`);
  }

  checkRaftState(bytesMax: number): void {
    for (const server of this.numbers) {
      const bytes = this.raftStateBytes(server);
      assertThat(bytes <= bytesMax, `the Raft state of server ${server} has ${bytes} bytes`);
    }
  }

  #proposeToAnyServer(command: unknown): number | undefined {
    for (const server of this.numbers) {
      const accepted = this.isConnected(server) ? this.start(server, command) : undefined;
      if (accepted !== undefined) return accepted.index;
    }
    return undefined;
  }
}
