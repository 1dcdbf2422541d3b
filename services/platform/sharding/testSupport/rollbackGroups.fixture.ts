/**
 * Groups of counters whose logs a test can cut short. Each group is one sharded state machine with
 * its leader's duties. Requests and responses between groups are delayed, and may be reordered.
 */
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { rangeContaining } from '../shardable/shardRanges.js';
import type { ShardOrder, ShardVerdict } from '../shards/controlCommands.js';
import { isRecovering } from '../shards/identity/groupIdentity.js';
import type { GroupPeers } from '../shards/identity/groupPeers.js';
import { PeerMonitor, servedShards } from '../shards/identity/peerMonitor.js';
import type { ShardsEvent } from '../shards/planning/nextConfiguration.js';
import { jsonShardCodec as codec } from '../shards/shardCodec.js';
import { type ShardedStateMachine, sharded } from '../shards/sharded.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import type { ParticipantResult, TransactionCommand } from '../transactions/transactionCommand.js';
import { type Add, counterShards, shardedCounters } from './shardedCounters.fixture.js';

export const allShards = Array.from({ length: counterShards }, (_, shard) => shard);

export class RollbackGroups {
  readonly clock = new ManualClock();
  readonly groups: readonly RollbackGroup[];
  readonly notices: string[] = [];
  readonly delayMs: () => number;
  #idCount = 0;

  /** The first group is the planner. All groups have joined, and the shards are balanced. */
  constructor(names: readonly string[], delayMs: () => number = () => 1) {
    this.delayMs = delayMs;
    this.groups = names.map((name, index) => new RollbackGroup(name, index === 0, this));
    this.plan({ type: 'join', groups: Object.fromEntries(names.map((name) => [name, []])) });
    this.run(1_000);
  }

  group(name: string): RollbackGroup {
    return this.groups.find((group) => group.name === name)!;
  }

  newId(): string {
    return `id${++this.#idCount}`;
  }

  /** Sends an event to the group that knows itself to be the planner. */
  plan(event: ShardsEvent): ShardVerdict | undefined {
    const isPlanner = ({ name, status, isUp }: RollbackGroup) =>
      isUp && (status.plan.planner ?? name) === name;
    return this.groups.find(isPlanner)?.control({ order: 'plan', event });
  }

  move(shard: number, group: string): void {
    this.plan({ type: 'move', first: shard, last: shard, group });
  }

  /** Advances the time, and throws as soon as two groups serve a shard. */
  run(ms: number, mayHaveTwoOwners = false): void {
    for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 5) {
      this.clock.advance(5);
      const disputed = allShards.find((shard) => this.serversOf(shard).length > 1);
      if (disputed !== undefined && !mayHaveTwoOwners)
        throw new Error(`shard ${disputed} is served by ${this.serversOf(disputed).join()}`);
    }
  }

  serversOf(shard: number): readonly string[] {
    return this.groups.filter((group) => group.serves(shard)).map(({ name }) => name);
  }

  /** Adds to a shard at the group that serves it. Returns the sum, or undefined if that fails. */
  add(shard: number, by: number): number | undefined {
    const sum = this.groups.find((group) => group.serves(shard))?.apply({ shard, by });
    return typeof sum === 'number' ? sum : undefined;
  }

  /** Runs `request` at a group after a delay, and delivers its result after another one. */
  send<T>(name: string, request: (group: RollbackGroup) => T, done: (result?: T) => void): void {
    this.clock.schedule(this.delayMs(), () => {
      const group = this.group(name);
      const result = group.isUp ? request(group) : undefined;
      this.clock.schedule(group.isUp ? this.delayMs() : 200, () => done(result));
    });
  }
}

export class RollbackGroup {
  readonly name: string;
  /** Whether the next leader compares itself with its peers, which `sharded` alone does not do. */
  hasMonitor = true;
  readonly #isFirst: boolean;
  readonly #cluster: RollbackGroups;
  #log: (readonly [command: unknown, at: number])[] = [];
  #machine!: ShardedStateMachine<any, unknown, any, unknown>;
  #term = 0;
  #stopLeading: (() => void) | undefined;

  constructor(name: string, isFirst: boolean, cluster: RollbackGroups) {
    this.name = name;
    this.#isFirst = isFirst;
    this.#cluster = cluster;
    this.restoreTo(0);
    this.control({ order: 'identify', id: cluster.newId() });
  }

  get isUp(): boolean {
    return this.#stopLeading !== undefined;
  }

  get logLength(): number {
    return this.#log.length;
  }

  get status(): ShardStatus {
    return this.query(codec.statusQuery) as ShardStatus;
  }

  query(query: unknown): unknown {
    return this.#machine.query!(query);
  }

  serves(shard: number): boolean {
    const status = this.#machine.shardStatus();
    const isServed = rangeContaining(servedShards(status), shard) !== undefined;
    return this.isUp && isServed && !isRecovering(status);
  }

  /** Appends and applies a command. Returns its result, or the error that it throws. */
  apply(command: unknown, at = this.#cluster.clock.wallMs()): unknown {
    const index = this.#log.push([command, at]);
    try {
      return this.#machine.apply(command, { index, term: this.#term, at, random: () => 0 });
    } catch (error) {
      return error;
    }
  }

  control(command: ShardOrder): ShardVerdict {
    return this.apply(codec.order(command)) as ShardVerdict;
  }

  transact(command: TransactionCommand<Add, number>): ParticipantResult<unknown> {
    return codec.transactions!.readAnswer(this.apply(codec.transactions!.order(command)))!;
  }

  stop(): void {
    this.#stopLeading?.();
    this.#stopLeading = undefined;
  }

  /** Restarts the group from the first `length` entries of its log, as from an old backup. */
  restoreTo(length: number, isRecovered = false): void {
    this.stop();
    const kept = this.#log.slice(0, length);
    this.#log = [];
    this.#machine = this.#createMachine();
    for (const [command, at] of kept) this.apply(command, at);
    if (isRecovered) {
      const marker = codec.order({ order: 'recovered', id: this.#cluster.newId() });
      this.apply(marker, kept.at(-1)?.[1] ?? 0);
    }
    this.restart();
  }

  /** Does what `raftchart recover` does to a server that has only the first `length` entries. */
  recoverTo(length: number): void {
    this.restoreTo(length, true);
  }

  /** Restarts the group from a snapshot of its state. */
  restart(editChunk = (chunk: Uint8Array) => chunk): void {
    this.stop();
    const statusText = JSON.stringify(this.status);
    const snapshot = [...this.#machine.snapshot()].map(editChunk);
    this.#machine = this.#createMachine();
    this.#machine.restore(snapshot);
    const textOf = (status: ShardStatus) => JSON.stringify({ ...status, transactions: undefined });
    if (textOf(this.status) !== textOf(JSON.parse(statusText)))
      throw new Error(`the snapshot of ${this.name} has changed its status`);
    const { clock, notices } = this.#cluster;
    const term = ++this.#term;
    const propose = (command: unknown, onSettled?: (isApplied: boolean) => void) =>
      void clock.schedule(this.#cluster.delayMs(), () => {
        const isLeading = this.isUp && term === this.#term;
        if (isLeading) this.apply(command);
        onSettled?.(isLeading);
      });
    const stopLeading = this.#machine.lead!({ term, clock, propose });
    this.#stopLeading = stopLeading;
    if (!this.hasMonitor) return;
    const monitor = new PeerMonitor({
      group: this.name,
      clock,
      status: () => this.#machine.shardStatus(),
      peers: this.#peers(),
      randomId: () => this.#cluster.newId(),
      noun: 'shards',
      log: (line) => notices.push(`${this.name}: ${line}`),
    });
    this.#stopLeading = () => {
      monitor.stop();
      stopLeading();
    };
  }

  #peers(): GroupPeers {
    const cluster = this.#cluster;
    return {
      status: (name, done) => cluster.send(name, (group) => group.status, done),
      control: (name, command, done) => cluster.send(name, (group) => group.control(command), done),
      endTransaction: (name, end, done) => cluster.send(name, (group) => group.transact(end), done),
    };
  }

  #createMachine() {
    // A promise whose handlers run in virtual time.
    const execute = (name: string, command: unknown) =>
      ({
        // biome-ignore lint/suspicious/noThenProperty: the object stands in for a promise
        // oxlint-disable-next-line unicorn/no-thenable -- a promise that settles in virtual time
        then: (resolve: (result: unknown) => void, reject: () => void) =>
          this.#cluster.send(
            name,
            (group) => group.apply(command),
            (result) => (result === undefined ? reject() : resolve(result)),
          ),
      }) as Promise<unknown>;
    const options = { group: this.name, isFirst: this.#isFirst, neighbours: { execute } };
    return sharded(shardedCounters(), options);
  }
}
