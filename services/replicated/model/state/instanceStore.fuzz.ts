/**
 * A store of random instances must match a map, while they change, become idle and leave the served
 * shards. So must its speculative views, snapshots and moves, and a damaged snapshot is refused.
 * Lists and counts over groups that fail or share shards must match a filter over all instances.
 */
import { matchesState } from 'xstate';
import { decoder, encoder } from '../../../../actors/wire/utf8.js';
import { thrownBy } from '../../../../properties/evidence/searches/components/checks.js';
import {
  around,
  interleave,
  sumOf,
  times,
} from '../../../../properties/evidence/searches/components/draws.js';
import {
  beginSnapshotCheck,
  checkBookkeeping,
  checkMove,
} from '../../../../testSupport/actorProbes/storeChecks.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../../testSupport/runs/programChecks.js';
import { countInstances, listInstances } from '../../client/listInstances.js';
import {
  InstancesSnapshotReader,
  instanceLine,
  writeInstancesSnapshot,
} from '../../log/instancesSnapshot.js';
import { SpeculativeStore } from '../../log/results/speculativeStore.js';
import {
  beginImport,
  exportShards,
  importShards,
  lastShardThatFits,
  measureShards,
} from '../../log/sharding/shardTransfer.js';
import { InstanceViews } from '../../reads/instanceViews.js';
import { validateFilter } from '../../reads/listing/listFilter.js';
import { scanInstances } from '../../reads/listing/scanInstances.js';
import { allShardsBut, emptyStore, put } from '../../testSupport/stores.fixture.js';
import { copyJson } from '../packing/pack.js';
import {
  checkpointOf,
  firesAtMs,
  type Instance,
  payloadDigestOf,
  withLargeMark,
} from './instance.js';
import { bytesOf, roughBytesOf } from './instanceBytes.js';
import { InstanceStore } from './instanceStore.js';
import { headOf, resultStateOf } from './stateText.js';

const values = ['a', 'b', 'q",', { a: 'x' }, { a: 'y', b: { c: '}\\' } }];
const everyShard = { first: 0, last: 255 };
const isPresent = (instance: Instance | undefined): instance is Instance => instance !== undefined;

function drawFields(dice: Dice, store: InstanceStore, before: Instance | undefined): object {
  let { lastNumber } = store;
  const payload = 'x'.repeat(dice.pick([1, 300]));
  const some = <T>(items: readonly T[] = []): T[] => items.filter(() => !dice.oneIn(3));
  const timer = (): object => ({
    id: 't',
    dueMs: dice.between(0, 9),
    number: ++lastNumber,
    event: payload,
    ...payloadDigestOf(payload),
    ...(dice.oneIn(5) && { heldUntilMs: 5 }),
  });
  const activity = (): object => ({
    id: 'a',
    source: 'work',
    number: ++lastNumber,
    uid: 'u',
    ...dice.pick([
      {},
      { failures: 1 },
      { checkpoint: checkpointOf(1) },
      { claim: { term: 1, token: 1, worker: dice.pick(['v', 'w']) } },
    ]),
  });
  const work = {
    timers: [...some(before?.timers), ...dice.list(0, 3, timer)],
    activities: [...some(before?.activities), ...dice.list(0, 1, activity)],
  };
  const note = dice.pick(['x', 'é']).repeat(dice.pick([0, dice.between(30, 70), 1_100]));
  const context = {
    kind: dice.pick([1, '1', true, null]),
    owner: { name: dice.pick(['ann', 'an', note]) },
    note,
  };
  const text = withLargeMark(
    JSON.stringify({ status: dice.pick(['active', 'done']), value: dice.pick(values), context }),
    768,
  );
  const inbox = dice.list(0, 2, () => ({ from: 'm/x', to: 'm/y', event: '{}', atMs: 0 }));
  const [first, second] = dice.subset(0, 2, [
    {},
    {},
    { timers: [], activities: [], failure: work, reason: 'no' },
    { pause: { atMs: 0, inbox } },
    { parent: { address: 'm/p', id: '' } },
  ]);
  return { text, ...work, lastNumber, ...first, ...second };
}

function checkStore(
  dice: Dice,
  store: InstanceStore,
  model: ReadonlyMap<string, Instance | undefined>,
): void {
  const all = [...model.values()].filter(isPresent);
  const running = all.filter((it) => !it.pause);
  const timers = running
    .flatMap((it) => (store.isServed(it.address) ? it.timers : []))
    .sort((a, b) => firesAtMs(a) - firesAtMs(b) || a.dueMs - b.dueMs || a.number - b.number);
  const [nowMs, number, address] = [
    dice.between(0, 3),
    dice.between(0, store.lastNumber),
    dice.pick(['', ...model.keys()]),
  ];
  checkEqual(
    'whether a timer is due',
    store.hasDueTimer(nowMs),
    timers.some((it) => firesAtMs(it) <= nowMs),
  );
  checkEqual(
    'the timers',
    [store.timerCount, store.earliestTimer()?.timer],
    [timers.length, timers[0]],
  );
  checkEqual(
    'the count and the digest',
    [store.instanceCount, store.digest.low],
    [all.length, sumOf(all, (it) => it.digest.low) | 0],
  );
  checkEqual(
    'whether messages wait',
    store.backlogBytes !== 0,
    all.some((it) => it.pause?.inbox.length),
  );
  checkEqual(
    "an activity's instance",
    store.activities.get(number),
    running.find((it) => it.activities.some((one) => one.number === number))?.address,
  );
  const [actual, expected] = [store.get(address), model.get(address)];
  checkEqual(
    'an instance',
    actual && [instanceLine(actual), bytesOf(actual)],
    expected && [instanceLine(expected), bytesOf(expected)],
  );
  if (actual === undefined) return;
  const { context, ...head } = JSON.parse(actual.text);
  checkEqual(
    'a state',
    [headOf(actual.text), copyJson(resultStateOf(actual.text))],
    [head, { ...head, context }],
  );
}

function fill(
  dice: Dice,
  store: InstanceStore,
  model: Map<string, Instance | undefined>,
  count: number,
): void {
  const drawAddress = (): string => `${dice.pick(['m', 'm', 'n'])}/${dice.between(8, 15)}`;
  const change = (address = drawAddress()): void => {
    const before = store.get(address);
    if (!store.isServed(address)) return;
    if (before && dice.oneIn(4)) {
      store.remove(before);
      return void model.set(address, undefined);
    }
    model.set(address, put(store, address, drawFields(dice, store, before)));
    if (!store.isSpeculative) store.histories.append(address, `${store.revision}\n`, 2);
    if (dice.oneIn(3))
      store.receipts.add({ address, id: `${store.revision}`, at: 0, index: 0, outcomes: [] });
  };
  const speculate = (): void => {
    const [view, changed] = [new SpeculativeStore(store), new Map(model)];
    fill(dice, view, changed, dice.between(0, 6));
    checkEqual(
      'the growth in a view',
      view.uncommittedBytes,
      sumOf(changed.keys(), (it) => roughBytesOf(view.get(it)) - roughBytesOf(store.get(it))),
    );
  };
  const others = store.isSpeculative
    ? []
    : [speculate, () => store.setServed(allShardsBut(drawAddress()))];
  interleave(dice, count, [...times(8, () => change), ...others], () =>
    checkStore(dice, store, model),
  );
}

function filledStore(dice: Dice, model: Map<string, Instance | undefined>): InstanceStore {
  const store = emptyStore(dice.pick([5, 6, 7]));
  store.idle.lengthMax = dice.pick([0, 1_500, 1e6]);
  store.indexFields(new Map([['m', dice.subset(0, 2, ['kind', 'owner.name'])]]));
  fill(dice, store, model, 25);
  return store;
}

function checkDamage(dice: Dice, text: string): void {
  const at = dice.between(0, text.length - 1);
  const field = dice.pick(
    'format formatVersion version release size digest dueMs number source inbox note'.split(' '),
  );
  const damaged = dice.pick([
    text.slice(0, at),
    text + dice.pick(['{', text.slice(text.lastIndexOf('{'))]),
    text.replace(/\n\[.*/u, ''),
    text.replace('\n{', '\n'),
    text.replace('"size":', '$&1'),
    text.replace(`"${field}":`, '$&-1,"was":'),
  ]);
  let installCount = 0;
  const reader = new InstancesSnapshotReader(undefined, () => installCount++);
  const bytes = encoder.encode(damaged);
  for (const part of [bytes.subarray(0, at), bytes.subarray(at, at + 9), bytes.subarray(at + 9)])
    thrownBy(() => reader.push(part));
  const [error] = times(2, () => thrownBy(() => reader.finish()));
  checkEqual(
    'the end of a restore',
    [error?.name, installCount],
    damaged === text ? [undefined, 1] : ['UnreadableInstances', 0],
  );
}

/** No counter of an instance falls in a move, and the older version of two groups is upgraded. */
function checkArrival(dice: Dice, source: InstanceStore): void {
  const target = emptyStore(dice.pick([4, 7]));
  const [sourceIndex, index, isUsed] = [dice.between(0, 9), dice.between(0, 9), dice.oneIn(2)];
  const [theirs, own] = ([source.machinesVersion, target.machinesVersion] = [
    dice.between(1, 3),
    dice.between(1, 3),
  ]);
  if (isUsed) put(target, 'other/k');
  source.outbox.lastNumber = source.tokenOffset = dice.between(0, 9);
  const take = beginImport(() => target);
  importShards(
    target,
    take.push(
      exportShards(source, sourceIndex, { shards: everyShard, from: undefined, bytesMax: Infinity })
        .piece,
    ),
    index,
  );
  take.finish();
  checkEqual('the moved ids', [...target.receipts.freeze()], [...source.receipts.freeze()]);
  checkEqual(
    'the versions',
    [target.machinesVersion, target.upgradedFrom],
    [Math.max(own, theirs), theirs < own || (own < theirs && isUsed) ? Math.min(own, theirs) : 0],
  );
  check(
    index + target.tokenOffset >= sourceIndex + source.tokenOffset &&
      target.revision > source.revision,
    'a token or a version falls',
  );
  check(
    target.outbox.lastNumber >= source.outbox.lastNumber && target.semanticsLevel >= 5,
    'a counter falls',
  );
  const bytesUntil = (last: number): number => measureShards(source, { first: 0, last }).bytes;
  const bytesMax = around(dice, bytesUntil(dice.between(0, 255)));
  const last = lastShardThatFits(source, everyShard, bytesMax);
  check(
    (last === 0 || bytesUntil(last) <= bytesMax) &&
      (last === 255 || bytesUntil(last + 1) > bytesMax),
    'other shards fit',
  );
}

export function playTables(dice: Dice): void {
  const model = new Map<string, Instance | undefined>();
  const store = filledStore(dice, model);
  const snapshot = writeInstancesSnapshot(store.freeze());
  const finish = dice.oneIn(3) ? beginSnapshotCheck(store, snapshot) : undefined;
  fill(dice, store, model, 6);
  checkEqual(
    'a fault',
    finish?.() ?? checkBookkeeping(store) ?? (dice.oneIn(8) ? checkMove(store, dice) : undefined),
    undefined,
  );
  checkDamage(dice, Array.from(snapshot, (chunk) => decoder.decode(chunk)).join(''));
  if (dice.oneIn(4)) checkArrival(dice, store);
}

/** Returns three groups on one store. For a few responses, the groups disagree on their shards. */
function connectionTo(dice: Dice, store: InstanceStore, fault: string): any {
  const views = new InstanceViews({ codeVersions: { newest: {} } as never });
  views.install(store);
  const clock = new ManualClock();
  clock.schedule = (ms, run) => {
    clock.stall(ms);
    void Promise.resolve().then(run);
    return () => {};
  };
  let unsettledCount = dice.between(0, 4);
  const groups = times(3, (group) => ({
    async query(query: any): Promise<unknown> {
      if (group === 2 && fault !== 'gap' && unsettledCount < -9) throw new Error('down');
      if (group === 1 && fault === 'down') throw new Error('down');
      const border = unsettledCount-- > 0 ? dice.between(1, 254) : 128;
      store.setServed(
        (shard) => Number(shard >= border) === group && (fault !== 'gap' || shard > 0),
      );
      return scanInstances(views, query);
    },
  }));
  return { clock, connections: async () => groups };
}

/** A client sorts the pages of its groups, which would hide a wrong order within a short one. */
function checkIndexOrder(store: InstanceStore, rows: readonly any[]): void {
  const views = new InstanceViews({ codeVersions: { newest: {} } as never });
  views.install(store);
  store.setServed(() => true);
  const query = { scan: 'list', machine: 'm', context: { kind: 1 }, limit: 100 } as const;
  const matches = rows.filter((it) => it.address.startsWith('m') && `${it.context.kind}` === '1');
  checkEqual(
    'the page of a group',
    scanInstances(views, query).instances.map((it) => it.address),
    matches.map((it): string => it.address).sort(),
    'Lists Match a Full Scan',
  );
}

export async function playLists(dice: Dice): Promise<void> {
  const model = new Map<string, Instance | undefined>();
  const [store, fault] = [
    filledStore(dice, model),
    dice.oneIn(8) ? dice.pick(['gap', 'down']) : '',
  ];
  // More instances, or longer ones, than one query examines.
  const [count, length] = dice.oneIn(40)
    ? dice.pick([
        [10_300, 0],
        [7, 500_000],
        [7, 500_000],
      ])
    : [0, 0];
  const text = JSON.stringify({
    status: 'active',
    value: 'a',
    context: { kind: 1, note: 'x'.repeat(length) },
  });
  for (const address of times(count, (n) => `m/1-${n}`))
    model.set(address, put(store, address, { text }));
  const rows = [...model.values()]
    .filter(isPresent)
    .map((it) => ({ ...it, ...JSON.parse(it.text) }));
  if (count === 0) checkIndexOrder(store, rows);
  for (let round = 0; round < 3; round++) {
    const [state, prefix, name] = [
      dice.pick(values),
      dice.pick(['1', '9', '10']),
      dice.pick(['an', 'x'.repeat(1_100), 'x'.repeat(200)]),
    ];
    const criteria = dice.subset<[object, (row: any) => boolean]>(0, 2, [
      [{ machine: 'm' }, (row) => row.address.startsWith('m')],
      [{ prefix }, (row) => row.address.startsWith(prefix, 2)],
      [{ state }, (row) => matchesState(state as never, row.value)],
      [{ status: 'done' }, (row) => row.status === 'done'],
      dice.pick([
        [{ condition: 'failed' }, (row) => row.failure],
        [{ condition: 'paused' }, (row) => row.pause && !row.failure],
      ]),
      [
        { machine: 'm', context: { kind: 1, ...(round === 0 && { 'owner.name': name }) } },
        ({ address, context }) =>
          address.startsWith('m') &&
          `${context.kind}` === '1' &&
          (round > 0 || context.owner?.name === name),
      ],
    ]);
    const filter = { ...criteria[0]?.[0], ...criteria[1]?.[0] };
    const flaw = dice.pick<object>([
      { machine: 'x' },
      { prefix: 1 },
      { state: null },
      { state: 1 },
      { status: 'x' },
      { context: {}, machine: undefined },
      { context: dice.pick([[], 1, { kind: undefined }]), machine: 'm' },
    ]);
    checkEqual(
      'which filters are valid',
      [filter, { ...filter, ...flaw }].map(
        (it) => !thrownBy(() => validateFilter(it, new Map([['m', 0]]))),
      ),
      [true, false],
    );
    const expected = rows.filter((row) => criteria.every(([, matches]) => matches(row)));
    const counting = countInstances(connectionTo(dice, store, fault), filter, {
      timeoutMs: fault ? 100 : 60_000,
    });
    if (fault)
      return checkEqual(
        'the error of a count',
        await counting.catch((it) => it.code ?? it.message),
        fault === 'gap' ? 'RAFT_TIMEOUT' : fault,
      );
    const { total, byState } = await counting;
    checkEqual(
      'the counts',
      [total, byState['a.x'] ?? 0],
      [expected.length, expected.filter((it) => it.value.a === 'x').length],
    );
    const [after, limit] = [
      dice.pick([undefined, dice.pick([undefined, ...model.keys()])]),
      dice.between(1, 9),
    ];
    const rest = expected
      .map((it): string => it.address)
      .filter((it) => it > (after ?? ''))
      .sort();
    const { states, next } = await listInstances(connectionTo(dice, store, ''), {
      ...filter,
      after,
      limit,
      isSummary: dice.oneIn(3),
    });
    checkEqual(
      'a page',
      states.map((it) => it.address),
      rest.slice(0, limit),
      'Lists Match a Full Scan',
    );
    checkEqual(
      'what follows a page',
      rest.filter((it) => next && it > next),
      rest.slice(limit),
    );
  }
}
