/** Compares what a store of instances maintains incrementally with what brute force gives. */
import { matchesState, type StateValue } from 'xstate';
import { InstancesSnapshotReader } from '../../services/replicated/log/instancesSnapshot.js';
import { SpeculativeStore } from '../../services/replicated/log/results/speculativeStore.js';
import {
  dropShards,
  exportShards,
  importShards,
  measureShards,
} from '../../services/replicated/log/sharding/shardTransfer.js';
import { copyJson } from '../../services/replicated/model/packing/pack.js';
import { FieldIndex } from '../../services/replicated/model/state/fieldIndex.js';
import {
  addDigests,
  conditionOf,
  createInstance,
  emptyDigest,
  firesAtMs,
  type Instance,
  parseAddress,
} from '../../services/replicated/model/state/instance.js';
import {
  bytesOf,
  bytesPerCharacter,
  roughBytesOf,
} from '../../services/replicated/model/state/instanceBytes.js';
import { InstanceStore } from '../../services/replicated/model/state/instanceStore.js';
import { shardCount, shardOfAddress } from '../../services/replicated/model/state/shardMapping.js';
import type { InstanceViews } from '../../services/replicated/reads/instanceViews.js';
import {
  type ScanQuery,
  scanInstances,
} from '../../services/replicated/reads/listing/scanInstances.js';
import type { Dice } from '../runs/dice.js';
import { differenceOf } from '../runs/nodeDifference.js';

function instancesOf(store: InstanceStore): Instance[] {
  return [...store.table.instances()].sort((a, b) => (a.address < b.address ? -1 : 1));
}

export function checkBookkeeping(store: InstanceStore): string | undefined {
  const instances = instancesOf(store);
  const running = instances.filter(({ pause }) => pause === undefined);
  const activities = running.flatMap(({ address, activities: own }) =>
    own.map(({ number, claim }) => ({ address, number, worker: claim?.worker })),
  );
  const fieldIndex = store.fieldIndex && new FieldIndex(store.fieldIndex.fields);
  for (const instance of instances) fieldIndex?.change(undefined, instance);
  const actual = {
    count: store.instanceCount,
    digest: store.digest,
    timers: Array.from(store.timerQueue.inOrder(), ({ timer }) => timer),
    activities: [
      store.activities.size,
      activities.map(({ number }) => store.activities.get(number)),
    ],
    claims: [...store.activities.byWorker]
      .flatMap(([worker, numbers]) => Array.from(numbers, (number) => `${worker} ${number}`))
      .sort(),
    failed: [...store.failed].sort(),
    indexBytes: store.fieldIndex?.bytes,
  };
  return differenceOf('the store', actual, {
    count: instances.length,
    digest: instances.reduce((sum, it) => addDigests(sum, createInstance(it).digest), emptyDigest),
    timers: running
      .flatMap(({ address, timers }) => (store.isServed(address) ? timers : []))
      .sort((a, b) => firesAtMs(a) - firesAtMs(b) || a.dueMs - b.dueMs || a.number - b.number),
    activities: [activities.length, activities.map(({ address }) => address)],
    claims: activities
      .flatMap(({ worker, number }) => (worker ? `${worker} ${number}` : []))
      .sort(),
    failed: instances.flatMap(({ address, failure }) => (failure ? address : [])),
    indexBytes: fieldIndex?.bytes,
  });
}

/** A new speculation must start with the sizes and hashes of its store. */
export function checkSpeculation(store: InstanceStore): string | undefined {
  const [actual, expected] = [new SpeculativeStore(store), store].map((it) => {
    const { counters, digest, instanceCount, timerCount, receipts, outbox } = it;
    const ids = [receipts.count, receipts.bytes, receipts.isFull, receipts.texts.oldestMs];
    const messages = [outbox.length, outbox.parkedLength, outbox.lastNumber, outbox.hash];
    return { counters, digest, instanceCount, timerCount, ids, messages };
  });
  return differenceOf('a speculation', actual, expected);
}

/** Lists and counts the instances that share some properties with a random one. */
export function checkScan(views: InstanceViews, dice: Dice): string | undefined {
  const { store } = views;
  const rows = instancesOf(store).map((instance) => ({
    ...views.storedStateOf(instance),
    ...parseAddress(instance.address),
    address: instance.address,
    condition: conditionOf(instance),
  }));
  if (rows.length === 0) return undefined;
  type Row = (typeof rows)[number];
  const sample = dice.pick(rows);
  const fieldOf = (row: Row, path: string): string | undefined => {
    const field = path.split('.').reduce((value: any, name) => value?.[name], row.context);
    return typeof field === 'object' ? field?.$bigint : field?.toString();
  };
  const paths = (store.fieldIndex?.fields.get(sample.machine) ?? []).filter(
    (path) => !dice.oneIn(3) && fieldOf(sample, path) !== undefined,
  );
  const context = Object.fromEntries(paths.map((path) => [path, fieldOf(sample, path)!]));
  const { machine, status, condition } = sample;
  const [state, prefix] = [sample.value as StateValue, sample.key.slice(0, 1)];
  const criteria = dice.subset<[Partial<ScanQuery>, (row: Row) => boolean]>(0, 3, [
    [{ machine }, (row) => row.machine === machine],
    [{ prefix }, (row) => row.key.startsWith(prefix)],
    [{ state }, (row) => matchesState(state, row.value as StateValue)],
    [{ status: status as never }, (row) => row.status === status],
    [{ condition }, (row) => row.condition === condition],
    [
      { machine, context },
      (row) => row.machine === machine && paths.every((it) => fieldOf(row, it) === context[it]),
    ],
  ]);
  const filter = Object.fromEntries(criteria.flatMap(([fields]) => Object.entries(fields)));
  const expected = rows
    .filter((row) => store.isServed(row.address) && criteria.every(([, matches]) => matches(row)))
    .map(({ address }) => address);
  const listed: string[] = [];
  let after: string | undefined;
  do {
    const page = scanInstances(views, {
      ...filter,
      scan: 'list',
      limit: dice.between(1, 6),
      after,
    });
    for (const { address } of page.instances) listed.push(address);
    after = page.next;
  } while (after !== undefined && listed.length <= rows.length);
  let total = 0;
  do {
    const { counts, next } = scanInstances(views, { ...filter, scan: 'count', after });
    for (const { count } of counts) total += count;
    after = next;
  } while (after !== undefined && total <= rows.length);
  return differenceOf(
    JSON.stringify(filter),
    { listed, total },
    { listed: expected, total: expected.length },
  );
}

const sortedJson = (items: Iterable<unknown>): string[] =>
  Array.from(items, (item) => JSON.stringify(item)).sort();

/** Returns a copy of the data of all shards. It freezes no history, which would hide a fault. */
function dataOf(store: InstanceStore) {
  const instances = instancesOf(store);
  const receipts = [...store.receipts.texts.freeze()];
  return {
    instances: copyJson(instances),
    histories: instances.map(({ address }) => store.histories.get(address)),
    receipts: sortedJson(receipts.map(({ address, id }) => store.receipts.get(address, id))),
    packedIds: Array.from({ length: shardCount }, (_, shard) =>
      Array.from(store.receipts.linesOfShard(shard), (line) => line()),
    ).flat(),
    messages: sortedJson(store.outbox.messages()),
    tombstones: sortedJson(store.feeds?.freeze().filter((it) => it.tombstone) ?? []),
    watermarks: sortedJson(store.outbox.watermarks()),
    sizes: [store.histories.length, store.receipts.bytes, store.outbox.length],
  };
}

/** Returns the check of a snapshot that has just begun. Call it after the store has changed. */
export function beginSnapshotCheck(
  store: InstanceStore,
  snapshot: Iterable<Uint8Array>,
): () => string | undefined {
  const stateOf = (it: InstanceStore) => ({
    ...dataOf(it),
    feeds: copyJson(it.feeds?.freeze() ?? []),
    areIdsFull: it.receipts.isFull,
    counters: copyJson({ ...it.counters, charts: it.charts?.packed }),
    // The two stores differ in which instances are idle or patched.
    bytes: instancesOf(it).reduce(
      (sum, instance) => sum + bytesOf(instance) - roughBytesOf(instance),
      it.bytes - it.idle.heapBytes - (it.fieldIndex?.bytes ?? 0) - (it.feeds?.bytes ?? 0),
    ),
  });
  const expected = stateOf(store);
  return () => {
    let actual: unknown;
    const reader = new InstancesSnapshotReader(undefined, (twin) => void (actual = stateOf(twin)));
    for (const chunk of snapshot) {
      reader.push(chunk.subarray(0, chunk.length >> 1));
      reader.push(chunk.subarray(chunk.length >> 1));
    }
    reader.finish();
    return differenceOf('a restored store', actual, expected);
  };
}

/** The fields of an instance that its new group assigns. */
const groupFields = new Set(['number', 'version', 'digest', 'layout', 'claim']);

/** A replacer for JSON. An open call names its timers by their positions, which a move keeps. */
function withoutGroupFields(name: string, value: unknown): unknown {
  if (groupFields.has(name)) return undefined;
  const { calls, timers } = Object(value) as Partial<Instance>;
  if (!Array.isArray(calls) || timers === undefined) return value;
  const positionOf = (number: number): number => timers.findIndex((it) => it.number === number);
  const moved = (value as Instance).calls!.map((it) => ({
    ...it,
    timers: it.timers.map(positionOf),
  }));
  return { ...(value as Instance), calls: moved };
}

/** Moves a copy of all shards into an empty store, in three ranges, and then drops them there. */
export function checkMove(store: InstanceStore, dice: Dice): string | undefined {
  const [twin, shards] = [new InstanceStore(), { first: 0, last: shardCount - 1 }];
  twin.semanticsLevel = store.semanticsLevel;
  const bytesMax = 1 + store.bytes / dice.between(1, 6);
  // The middle range is one shard with data, so that a wrong bound loses or repeats something.
  const used = instancesOf(store).map(({ address }) => shardOfAddress(address));
  const middle = used.length > 0 ? dice.pick(used) : 0;
  const ranges = [
    { first: 0, last: middle - 1 },
    { first: middle, last: middle },
    { first: middle + 1, last: shards.last },
  ].filter(({ first, last }) => first <= last);
  for (const range of ranges) {
    let from: Uint8Array | undefined;
    do {
      const { piece, next } = exportShards(store, 0, { shards: range, from, bytesMax });
      importShards(twin, piece, 0, { index: 0, term: 0, stampMs: 0 });
      from = next;
    } while (from !== undefined);
  }
  const [actual, expected] = [twin, store].map((it) =>
    JSON.parse(JSON.stringify(dataOf(it), withoutGroupFields)),
  );
  const size = {
    keys: twin.instanceCount,
    bytes:
      twin.bytes -
      twin.receipts.texts.bytes -
      bytesPerCharacter * (twin.outbox.length + twin.outbox.parkedLength),
  };
  const problem =
    differenceOf('a moved store', actual, expected) ??
    differenceOf('the size of all shards', measureShards(twin, shards), size) ??
    checkBookkeeping(twin);
  for (const range of ranges) dropShards(twin, range);
  return problem ?? differenceOf('an emptied store', dataOf(twin), dataOf(new InstanceStore()));
}
