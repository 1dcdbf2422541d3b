/** Takes backups during a simulated run, and checks that each is consistent across all groups. */
import { restoreSnapshot } from '../../../actors/snapshots/restoreSnapshot.js';
import { memoryStore } from '../../../actors/store/memoryStore.js';
import { ByteWriter } from '../../../actors/wire/bytes.js';
import { ByteFeed, type ByteParser } from '../../../actors/wire/incrementalParser.js';
import { shardableKvStateMachine } from '../../../services/kv/store/kvStore.js';
import type { BackupGroup } from '../../../services/platform/operations/backup/backupFormat.js';
import { MetadataParser } from '../../../services/platform/operations/backup/groupMetadata.js';
import {
  BackupInspector,
  RestoreWriter,
  type VerifiedBackup,
} from '../../../services/platform/operations/backup/restoreWriter.js';
import { slotCount } from '../../../services/platform/redis/protocol/keySlot.js';
import { slotCodec } from '../../../services/platform/redis/protocol/slotCodec.js';
import {
  type Shards,
  subtractRange,
} from '../../../services/platform/sharding/shardable/shardRanges.js';
import { sharded } from '../../../services/platform/sharding/shards/sharded.js';
import type { ShardStatus } from '../../../services/platform/sharding/shards/shardStatus.js';
import { Digest } from '../../../sim/digest.js';
import type { AppliedInGroup, GroupsLaw, GroupsWatch } from '../../../sim/groups/groupsLaw.js';
import type { WorkloadContext } from '../../../sim/groups/workload.js';
import { encodeRequests } from './respClient.js';

/** The request with which a schedule starts a backup. */
export const backupRequest = 'BACKUP';

export class KvBackups {
  readonly law: GroupsLaw;
  readonly #context: WorkloadContext;
  /** For each group and log index, the entry's position in the cluster-wide order of applying. */
  readonly #applyOrder = new Map<string, Map<number, number>>();
  /** The state machine that has applied each group's latest entry. */
  readonly #newest = new Map<string, AppliedInGroup>();
  /** For each backup that awaits its cut, a frozen view of each group after each new entry. */
  readonly #histories = new Set<Map<string, Iterable<Uint8Array>>>();
  #lastMoment = 0;
  #lossCount = 0;
  #violation: string | undefined;
  readonly #sometimes = {
    'a backup of several groups was restored': 0,
    'a backup held an open move': 0,
    'a backup held an open transaction': 0,
    'a backup was abandoned': 0,
    'a restored backup had the data of its original': 0,
  };

  constructor(context: WorkloadContext) {
    this.#context = context;
    const watch: GroupsWatch = {
      sometimes: this.#sometimes,
      appliedIn: (applied) => {
        const { group, index } = applied;
        const moments = this.#applyOrder.get(group) ?? new Map<number, number>();
        this.#applyOrder.set(group, moments);
        if (moments.has(index)) return this.#violation;
        moments.set(index, ++this.#lastMoment);
        this.#newest.set(group, applied);
        freeze(applied, this.#histories);
        return this.#violation;
      },
      groupLost: ({ group }) => {
        this.#applyOrder.delete(group);
        this.#newest.delete(group);
        this.#lossCount++;
      },
      ended: () => this.#violation,
    };
    this.law = {
      name: 'Consistent Backup',
      sentence:
        'A backup holds all groups at one instant after its start, and restores their data.',
      watch: () => watch,
    };
  }

  /** Fetches a backup on a connection of its own, and checks it. */
  start(client: number, abortAfterMs: number | undefined): void {
    const { clock, processes } = this.#context;
    const [startMoment, lossCount] = [this.#lastMoment, this.#lossCount];
    const views = new Map<string, Iterable<Uint8Array>>();
    for (const applied of this.#newest.values()) freeze(applied, [views]);
    const bytes = new ByteWriter();
    const requestNextChunk = () =>
      socket?.send(encodeRequests([['RAFTCHART', 'BACKUP', String(bytes.length)]]));
    let isEnded = false;
    const onReply = (chunk: Uint8Array | undefined): void => {
      // The cut precedes the first chunk, and each further view would hold megabytes.
      this.#histories.delete(views);
      if (chunk !== undefined && chunk.length > 0) {
        bytes.bytes(chunk);
        return requestNextChunk();
      }
      isEnded = true;
      socket?.destroy();
      // Skip the check if a group was lost during the backup, as its log indexes are then reused.
      if (chunk !== undefined && lossCount === this.#lossCount)
        this.#violation ??= this.#check(bytes.finish(), startMoment, views);
    };
    const feed = new ByteFeed(parseReplies(onReply));
    const onData = (chunk: Uint8Array) => feed.push(chunk);
    const onClose = () => this.#histories.delete(views);
    const socket = processes()[client % processes().length]!.connect({ onData, onClose });
    if (socket !== undefined) this.#histories.add(views);
    requestNextChunk();
    if (abortAfterMs === undefined || socket === undefined) return;
    clock.schedule(abortAfterMs, () => {
      if (!isEnded) this.#sometimes['a backup was abandoned']++;
      this.#histories.delete(views);
      socket.destroy();
    });
  }

  #check(
    bytes: Uint8Array,
    startMoment: number,
    views: ReadonlyMap<string, Iterable<Uint8Array>>,
  ): string | undefined {
    try {
      const inspector = new BackupInspector();
      inspector.push(bytes);
      const backup = inspector.finish();
      const { groups } = backup.header;
      const restored = restoreAll(backup, bytes);
      const statuses = restored.map(
        (machine) => slotCodec.readAnswer(machine.query!(slotCodec.statusQuery)) as ShardStatus,
      );
      for (const [position, { name, index }] of groups.entries()) {
        const view = views.get(`${name} ${index}`);
        if (view === undefined) continue;
        const original = createStore(name, 'main');
        original.restore(view);
        if (contentOf(original) !== contentOf(restored[position]!))
          return `a restored backup differs from the data of ${name} at entry ${index}`;
        const [before, after] = [original, restored[position]!].map(pendingWorkOf);
        if (after !== before)
          return `${name} has ${before} at entry ${index}, but a restored backup has ${after}`;
        this.#sometimes['a restored backup had the data of its original']++;
      }
      if (groups.length > 1) this.#sometimes['a backup of several groups was restored']++;
      if (statuses.some(({ open }) => open.length > 0))
        this.#sometimes['a backup held an open move']++;
      if (statuses.some(({ transactions }) => transactions !== undefined))
        this.#sometimes['a backup held an open transaction']++;
      return this.#checkConsistentCut(groups, startMoment) ?? checkRestored(backup, statuses);
    } catch (error) {
      return `a backup cannot be restored: ${(error as Error).message}`;
    }
  }

  /**
   * Checks that the backup is a consistent cut: if it contains an entry, it must also contain every
   * entry that any group applied earlier.
   */
  #checkConsistentCut(groups: readonly BackupGroup[], startMoment: number): string | undefined {
    const momentOf = (name: string, index: number) => this.#applyOrder.get(name)?.get(index);
    for (const { name, index } of groups) {
      const nextEntryMoment = momentOf(name, index + 1) ?? Number.POSITIVE_INFINITY;
      const missingText = `a backup lacks entry ${index + 1} of ${name}`;
      if (nextEntryMoment <= startMoment)
        return `${missingText}, which was applied before it began`;
      const newerGroup = groups.find(
        (other) => (momentOf(other.name, other.index) ?? 0) > nextEntryMoment,
      );
      if (newerGroup !== undefined)
        return `${missingText}, but has the later entry ${newerGroup.index} of ${newerGroup.name}`;
    }
    return undefined;
  }
}

/** Parses bulk strings and errors. `onReply` receives undefined for an error. */
function* parseReplies(onReply: (chunk: Uint8Array | undefined) => void): ByteParser<never> {
  for (;;) {
    let line = '';
    while (!line.endsWith('\n')) line += String.fromCharCode((yield 1)[0]!);
    const length = line.startsWith('$') ? Number(line.slice(1)) : undefined;
    onReply(length === undefined ? undefined : (yield length + 2).subarray(0, length));
  }
}

const newAddress = 'restored:1';
const nameOf = (group: string) => group.replace('main', 'copy');

/** Adds the group's current state to each history. They share one view, which may be large. */
function freeze(
  { group, index, machine }: AppliedInGroup,
  histories: Iterable<Map<string, Iterable<Uint8Array>>>,
): void {
  let view: Iterable<Uint8Array> | undefined;
  for (const views of histories) views.set(`${group} ${index}`, (view ??= machine.snapshot()));
}

function createStore(group: string, firstGroup: string) {
  const neighbours = { execute: () => new Promise<never>(() => {}) };
  const options = { group, isFirst: group === firstGroup, neighbours, codec: slotCodec };
  const store = shardableKvStateMachine();
  return { ...sharded(store, options), store };
}

/** Returns the store's snapshot: every key with its value and expiry, and the scripts. */
function contentOf({ store }: ReturnType<typeof createStore>): string {
  const digest = new Digest();
  for (const bytes of store.snapshot()) digest.addBytes(bytes);
  return digest.toString();
}

/** Returns the records from which a group finishes its moves and transactions, as JSON. */
function pendingWorkOf(machine: ReturnType<typeof createStore>): string {
  const parser = new MetadataParser();
  for (const bytes of machine.snapshot()) parser.push(bytes);
  parser.finish();
  const { owned, open, nextMove, sources, transactions } = parser.metadata ?? {};
  // `closed` serves only the coordinators of the old cluster.
  const records = { ...(transactions as object | undefined), closed: undefined };
  const text = JSON.stringify({ owned, open, nextMove, sources, transactions: records });
  return text.replaceAll('"copy', '"main');
}

/** Restores one server of each group under a new name, and returns their state machines. */
function restoreAll(backup: VerifiedBackup, bytes: Uint8Array) {
  const tasks: (() => void)[] = [];
  const defer = (run: () => void) => void tasks.push(run);
  const run = (step: (done: (error: Error | undefined) => void) => void): void => {
    step((error) => {
      if (error !== undefined) throw error;
    });
    while (tasks.length > 0) tasks.shift()!();
  };
  const targets = backup.header.groups.map(({ name }) => {
    const store = memoryStore({ defer });
    return { group: name, id: 'r1', cluster: nameOf(name), servers: { r1: newAddress }, store };
  });
  const [random, addressesOf] = [{ integer: () => 0 }, () => [newAddress]];
  const writer = new RestoreWriter({ backup, targets, random, nameOf, addressesOf });
  run((done) => writer.open(done));
  run((done) => writer.write(bytes, done));
  run((done) => writer.commit(done));
  return targets.map(({ cluster: group, store }, position) => {
    const stateMachine = createStore(group, 'copy');
    const { index, term, stampMs } = backup.header.groups[position]!;
    const base = { index, term, stampMs };
    run((done) =>
      restoreSnapshot({ store, stateMachine, base, defer, isCancelled: () => false }, done),
    );
    return stateMachine;
  });
}

/** Checks that the restored cluster owns each slot once, and mentions no old cluster's name. */
function checkRestored(
  { starts }: VerifiedBackup,
  statuses: readonly ShardStatus[],
): string | undefined {
  const oldNames = starts.flatMap(({ metadata }) => [
    metadata?.identity?.id,
    ...Object.values(metadata?.plan?.groups ?? {}).flat(),
    ...Object.values(metadata?.fronts ?? {}),
  ]);
  const text = JSON.stringify(statuses);
  const leakedName = ['main', ...oldNames].find((name) => name && text.includes(`"${name}`));
  if (leakedName !== undefined) return `a restored cluster still knows ${leakedName}`;
  const countSlots = (ranges: readonly Shards[]) =>
    ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  const missingRanges = (ranges: readonly Shards[]) =>
    ranges.reduce<readonly Shards[]>(subtractRange, [{ first: 0, last: slotCount - 1 }]);
  const [lostRange] = missingRanges(statuses.flatMap(({ owned }) => owned));
  if (lostRange !== undefined) return `a restored cluster lacks slot ${lostRange.first}`;
  const served = statuses.flatMap(({ owned, open }) => open.reduce(subtractRange, owned));
  const isDisjoint = countSlots(served) + countSlots(missingRanges(served)) === slotCount;
  return isDisjoint ? undefined : 'two groups of a restored cluster serve the same slot';
}
