/**
 * Fake groups for routing tests. Each is a store with some of the slots, and migrates them when the
 * test says so. Requests arrive in order but delayed; responses and status updates are delayed too.
 */
import type { Clock } from '../../../actors/time/clock.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import type { GroupAccess, HostedGroup } from '../../platform/host/connections/hostedGroup.js';
import type { OnOutcome } from '../../platform/redis/commandPort.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { slotCount } from '../../platform/redis/protocol/keySlot.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import type { ShardObjection } from '../../platform/sharding/shardable/shardable.js';
import {
  coalesceRanges,
  overlap,
  type ShardRange,
  type Shards,
  subtractRange,
} from '../../platform/sharding/shardable/shardRanges.js';
import {
  type ShardConfiguration,
  unplanned,
} from '../../platform/sharding/shards/shardConfiguration.js';
import type { OpenMove, ShardStatus } from '../../platform/sharding/shards/shardStatus.js';
import { ShardTransactions } from '../../platform/sharding/transactions/shardTransactions.js';
import { GroupsPort } from '../routing/groupsPort.js';
import { operation } from '../store/kvCommand.js';
import { shardableKvStateMachine } from '../store/kvStore.js';
import { encodeRedirect, slotsOf } from '../store/slots.js';

export class MovingGroups<C extends Clock = ManualClock> {
  readonly clock: C;
  readonly delayMs: () => number;
  readonly groups: readonly MovingGroup[];
  plan: ShardConfiguration;

  /** The first group starts with all slots. `delayMs` returns the delay of the next message. */
  constructor(
    names: readonly string[],
    delayMs: () => number = () => 0,
    clock = new ManualClock() as Clock as C,
  ) {
    this.clock = clock;
    this.delayMs = delayMs;
    this.groups = names.map((name, index) => new MovingGroup(name, this, index + 1));
    const groups = Object.fromEntries(names.map((name) => [name, ['127.0.0.1:1']]));
    const ranges = [{ first: 0, last: slotCount - 1, group: names[0]! }];
    this.plan = { number: names.length - 1, groups, ranges };
  }

  group(name: string): MovingGroup {
    return this.groups.find((group) => group.name === name)!;
  }

  /** The group that serves a slot; undefined while the slot migrates. */
  ownerOf(slot: number): string | undefined {
    return this.groups.find((group) => group.serves(slot))?.name;
  }

  /** The group that serves all of these slots, if there is one. */
  soleOwnerOf({ first, last }: Shards): string | undefined {
    const slots = Array.from({ length: last - first + 1 }, (_, index) => first + index);
    return this.groups.find((group) => slots.every((slot) => group.serves(slot)))?.name;
  }

  /**
   * Migrates slots in `takesMs`, or immediately. The migration is aborted if `shouldSucceed` is
   * false or the destination still owns some of the slots.
   */
  move(from: string, to: string, slots: Shards, takesMs = 0, shouldSucceed = true): void {
    const [source, destination] = [this.group(from), this.group(to)];
    const exportChunk = source.begin(slots, to);
    const decide = () => {
      const isTaken =
        shouldSucceed && !destination.status().owned.some((range) => overlap(range, slots));
      if (isTaken) destination.take(slots, exportChunk());
      return () => source.end(slots, isTaken);
    };
    const decideWhenUnlocked = (): void => {
      if (source.isAnyLocked(slots)) this.clock.schedule(1, decideWhenUnlocked);
      else this.clock.schedule(this.delayMs(), decide());
    };
    if (takesMs === 0) decide()();
    else this.clock.schedule(takesMs, decideWhenUnlocked);
  }

  /** Creates the port of a process that hosts server `id` of the given groups. */
  process(hosted = this.groups.map(({ name }) => name) as readonly string[], id = 's1') {
    const connections = new Map(this.groups.map((group) => [group.name, group.connect()]));
    return new GroupsPort({
      hosted: hosted.map((name) => this.group(name).hosted(connections.get(name)!, id)),
      remote: (name) => connections.get(name)!,
      processInfo: { status: () => ({ id: 'process' }), wallMs: () => this.clock.wallMs() },
      clock: this.clock,
    });
  }

  /** Creates the port of a process whose server of the first group has applied nothing yet. */
  restartedProcess(): GroupsPort {
    const group = this.groups[0]!;
    const initialStatus = { ...group.status(), plan: unplanned, owned: [] };
    return new GroupsPort({
      hosted: [{ ...group.hosted(group.connect(), 's1'), shardStatus: () => initialStatus }],
      remote: (name) => this.group(name).connect(),
      processInfo: { status: () => ({}), wallMs: () => this.clock.wallMs() },
      clock: this.clock,
    });
  }
}

class MovingGroup {
  readonly name: string;
  readonly #cluster: MovingGroups<Clock>;
  readonly #store: ReturnType<typeof shardableKvStateMachine>;
  readonly #transactions: ShardTransactions<Uint8Array, Uint8Array>;
  #owned: readonly Shards[];
  #openMoves: readonly OpenMove[] = [];
  #movedAway: readonly ShardRange[] = [];
  #index = 0;
  #status: ShardStatus | undefined;
  /** If false, every request fails after a second. */
  isUp = true;
  leader = 's1';
  /** The Redis address of each server. */
  fronts: Readonly<Record<ServerId, string>> = {};

  constructor(name: string, cluster: MovingGroups<Clock>, number: number) {
    this.name = name;
    this.#cluster = cluster;
    this.#store = shardableKvStateMachine(number);
    this.#owned = number === 1 ? [{ first: 0, last: slotCount - 1 }] : [];
    this.#transactions = new ShardTransactions({
      group: name,
      machine: this.#store,
      codec: slotCodec.transactions,
      neighbours: { execute: () => Promise.reject(new Error('This group has no leader.')) },
      redirectFor: (slot) => this.#redirectFor(slot),
      mayAge: (slot) => this.#store.mayAge!(slot),
      incarnation: () => undefined,
      isGroupLost: () => false,
    });
  }

  get keyCount(): number {
    return this.#store.counts().keys;
  }

  serves(slot: number): boolean {
    return this.#owned.some(containsSlot(slot)) && !this.#openMoves.some(containsSlot(slot));
  }

  isAnyLocked(slots: Shards): boolean {
    return this.#transactions.isAnyLocked(slots);
  }

  begin(slots: Shards, to: string): () => Uint8Array {
    const wallMs = this.#cluster.clock.wallMs();
    this.#openMoves = [...this.#openMoves, { ...slots, to, move: ++this.#index, at: wallMs }];
    this.#status = undefined;
    return () => this.#store.give(slots, undefined, 2 ** 30).piece;
  }

  take(slots: Shards, chunk: Uint8Array): void {
    this.#store.take(chunk, ++this.#index);
    this.#owned = coalesceRanges([...this.#owned, slots]);
    this.#movedAway = subtractRange(this.#movedAway, slots);
    this.#status = undefined;
  }

  end(slots: Shards, isTaken: boolean): void {
    const move = this.#openMoves.find(containsSlot(slots.first))!;
    this.#openMoves = this.#openMoves.filter((candidate) => candidate !== move);
    this.#status = undefined;
    if (!isTaken) return;
    this.#store.drop(slots);
    this.#owned = subtractRange(this.#owned, slots);
    this.#movedAway = [...subtractRange(this.#movedAway, slots), { ...slots, group: move.to }];
  }

  status(): ShardStatus {
    const { fronts, leader } = this;
    const [owned, open, { plan }] = [this.#owned, this.#openMoves, this.#cluster];
    return (this.#status ??= { owned, open, plan, fronts, leader });
  }

  /** Opens a connection, on which requests arrive in order. */
  connect(): GroupAccess {
    const { clock, delayMs } = this.#cluster;
    let lastMs = 0;
    const deliver = (run: () => Uint8Array, done: OnOutcome): void => {
      if (!this.isUp) {
        clock.schedule(1000, () => done({ type: 'notDone', reason: 'no leader' }));
        return;
      }
      lastMs = Math.max(lastMs, clock.monotonicMs() + delayMs());
      clock.schedule(lastMs - clock.monotonicMs(), () => {
        const outcome = { type: 'done', value: run(), index: this.#index } as const;
        clock.schedule(delayMs(), () => done(outcome));
      });
    };
    return {
      execute: (command, done) => deliver(() => this.#apply(command), done),
      query: (query, done, whenWritable = (run) => run()) =>
        whenWritable(() => deliver(() => this.#runQuery(query), done)),
    };
  }

  hosted(port: GroupAccess, serverId: ServerId): HostedGroup {
    let visibleStatus = this.status();
    const { clock, delayMs } = this.#cluster;
    let isRefreshScheduled = false;
    const refresh = () => {
      visibleStatus = this.status();
      isRefreshScheduled = false;
    };
    return {
      name: this.name,
      serverId,
      port,
      shardStatus: () => {
        if (visibleStatus !== this.#status && !isRefreshScheduled)
          clock.schedule(delayMs(), refresh);
        isRefreshScheduled ||= visibleStatus !== this.#status;
        return visibleStatus;
      },
      leaderId: () => this.leader,
    };
  }

  #apply(command: Uint8Array): Uint8Array {
    const entry = {
      index: ++this.#index,
      term: 1,
      at: this.#cluster.clock.wallMs(),
      random: () => 0,
    };
    const result = this.#transactions.apply(command, entry);
    return result ?? this.#redirectReply(command) ?? this.#store.apply(command, entry);
  }

  #runQuery(query: Uint8Array): Uint8Array {
    if (slotCodec.isStatusQuery(query)) return slotCodec.answer(this.status());
    if (this.#store.needsCreationTracking(query))
      this.#apply(encodeCommand(operation.trackCreations, 0));
    const nowMs = this.#cluster.clock.wallMs();
    if ((this.#store.dueMs() ?? nowMs + 1) <= nowMs) this.#store.tick(nowMs);
    return this.#redirectReply(query) ?? this.#store.query(query);
  }

  #redirectReply(command: Uint8Array): Uint8Array | undefined {
    const slots = slotsOf(command);
    const lockConflict = this.#transactions.lockConflict(slots);
    const redirects = slots === 'all' ? [] : slots.map((slot) => this.#redirectFor(slot));
    const firstRedirect = lockConflict ?? redirects.find((redirect) => redirect !== undefined);
    return (
      firstRedirect && encodeRedirect(firstRedirect.why, firstRedirect.shard, firstRedirect.to)
    );
  }

  #redirectFor(slot: number): ShardObjection | undefined {
    const move = this.#openMoves.find(containsSlot(slot));
    if (move !== undefined) return { why: 'busy', shard: slot, to: move.to };
    const to = this.#movedAway.find(containsSlot(slot))?.group ?? '';
    return this.#owned.some(containsSlot(slot)) ? undefined : { why: 'moved', shard: slot, to };
  }
}

const containsSlot =
  (slot: number) =>
  ({ first, last }: Shards) =>
    first <= slot && slot <= last;
