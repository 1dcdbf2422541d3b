import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { IncomingMoves } from '../../../platform/sharding/shards/moves/incomingMoves.js';
import { ShardMover } from '../../../platform/sharding/shards/moves/shardMover.js';
import type { Instances } from '../../instances.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { newestSemantics } from '../../model/semanticsVersions.js';
import { createMessage } from '../../model/state/outbox.js';
import { StoredCharts } from '../../model/state/storedCharts.js';
import { replicate } from '../../replicate.js';
import { chartSetOf } from '../../step/adapting/skeleton.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { chartsWith, emptyStore, put } from '../../testSupport/stores.fixture.js';
import { shardOf } from './shardsOfRequest.js';
import {
  dropShards,
  exportShards,
  importShards,
  lastShardThatFits,
  measureShards,
} from './shardTransfer.js';

it('keeps fencing tokens rising if a group passes shards on as soon as they arrive', () => {
  const create = replicate({ idle: createMachine({}) });
  const [first, second, third] = [1, 2, 3].map(() => create() as unknown as Instances);
  const chunkOf = (group: Instances) => group.give({ first: 0, last: 0 }, undefined, 1_000).piece;
  first!.tick(0, 100);
  second!.take(chunkOf(first!), 20);
  third!.take(chunkOf(second!), 5);
  const nextToken = 6 + third![attachSearch]().store.tokenOffset;
  expect(nextToken).toBe(101);
});

it('a group that gets its first charts with a shard adapts its own instances', () => {
  const [source, target] = [1, 2].map(() => {
    const log = new InstancesLog(createMachine({}));
    log.send({ type: 'look' });
    return log.instances;
  });
  const [from, to] = [source![attachSearch]().store, target![attachSearch]().store];
  from.semanticsLevel = to.semanticsLevel = newestSemantics;
  from.charts = StoredCharts.first(chartSetOf(versionCodeOf(createMachine({}))), true);
  expect([to.charts, to.upgradedFrom]).toEqual([undefined, 0]);
  importShards(to, source!.give({ first: 0, last: 0 }, undefined, 1_000).piece, 5);
  expect(to.upgradedFrom).toBe(1);
});

it.each([
  ['new', 9, 9, [{ order: 'decide' }]],
  ['new', 10, 9, [{ order: 'end', isTaken: false }]],
  ['new', 10, 10, [{ order: 'decide' }]],
  ['half-sent', 10, 9, [{ order: 'stage' }, { order: 'end', isTaken: false }]],
  ['resumed', 10, 9, []],
  ['resumed', 10, 10, [{ order: 'decide' }]],
])('a %s move from rules %i to %i goes on with %j', async (kind, from, to, expected) => {
  const [source, target] = [from, to].map((own) => {
    const log = new InstancesLog(createMachine({}));
    log.instances[attachSearch]().store.semanticsLevel = own;
    return log;
  });
  const receipt = { address: 'm/k', id: 'a', at: 0, index: 1, outcomes: [] };
  const { store } = source!.instances[attachSearch]();
  store.receipts.add(receipt);
  if (kind === 'half-sent') {
    // The source is upgraded after the first of several chunks.
    for (let n = 0; n < 50_000; n++) store.receipts.add({ ...receipt, id: `${n}` });
    store.semanticsLevel = to;
  }
  const [clock, orders] = [new ManualClock(), [] as object[]];
  const record = (order: object) => orders.push(order);
  const receive = (order: { order: unknown }) => {
    record(order);
    store.semanticsLevel = from;
    return order.order === 'stage' ? { verdict: 'staged' } : new Promise(() => {});
  };
  const during = { open: [{ move: 1, to: 'b', first: 0, last: 255 }], nextMove: 2, plan: {} };
  let table = kind === 'resumed' ? during : { open: [], nextMove: 0, plan: {} };
  const mover = new ShardMover({
    leaderContext: { term: 1, clock, propose: record },
    machine: source!.instances,
    codec: { order: (order: object) => order, readAnswer: (result: object) => result },
    neighbours: {
      execute: async (_: string, command: object) =>
        'order' in command ? receive(command) : target!.apply(command),
    },
    destinations: { clockOffset: (_: string, done: (ms: number) => void) => done(0) },
    table: () => table,
    isLocked: () => false,
    onDecided: () => {},
  } as never);
  table = during;
  mover.reconcile();
  for (let round = 0; round < 5; round++) {
    clock.settle();
    await setImmediate();
  }
  mover.stop();
  expect(orders).toMatchObject(expected);
});

it('a destination reads the ids as they arrive, with the same result as after a restore', () => {
  const create = replicate({ m: createMachine({}) });
  const source = create() as unknown as Instances;
  for (let n = 0; n < 5_000; n++)
    source[attachSearch]().store.receipts.add({
      address: 'm/k',
      id: `${n}`,
      at: n,
      index: 1,
      outcomes: [],
    });
  const chunks: Uint8Array[] = [];
  for (let from: Uint8Array | undefined; chunks.length === 0 || from !== undefined;) {
    const { piece, next } = source.give({ first: 0, last: 255 }, from, 1_000);
    chunks.push(piece);
    from = next;
  }
  const [prepared, restored] = [false, true].map((isRestored) => {
    const target = create() as unknown as Instances;
    const { receipts } = target[attachSearch]().store;
    const move = { from: 'a', move: 1, floor: 0, attempt: 1, first: 0, last: 255 };
    let moves = new IncomingMoves([]);
    for (const [place, chunk] of chunks.slice(0, -1).entries()) {
      for (const bytes of [chunk, chunk.slice()])
        moves.stage({ ...move, order: 'stage', place, bytes }, target);
      if (isRestored && place === 0) moves = new IncomingMoves(moves.pack());
    }
    expect(receipts.count).toBe(0);
    let takenBytes = 0;
    moves.decide(
      { ...move, order: 'decide', pieces: chunks.length, bytes: chunks.at(-1)! },
      (rests) => {
        for (const rest of rests) {
          takenBytes += rest.length;
          target.take(rest, 5);
        }
        return true;
      },
    );
    expect([receipts.count, receipts.get('m/k', '4000')?.at]).toEqual([5_000, 4_000]);
    return { takenBytes, snapshot: Buffer.concat([...target.snapshot()]).toString() };
  });
  expect(prepared!.snapshot).toBe(restored!.snapshot);
  expect(prepared!.takenBytes).toBeLessThan(restored!.takenBytes / 100);
});

it('a move takes the shards that fit its size, and at least one', () => {
  const log = new InstancesLog(createMachine({}));
  for (const key of ['a', 'b']) log.send({ type: 'look' }, 0, key);
  const [a, b] = [shardOf('m', 'a'), shardOf('m', 'b')];
  const range = { first: Math.min(a, b), last: Math.max(a, b) };
  const { store } = log.instances[attachSearch]();
  const { bytes } = measureShards(store, range);
  const ends = [bytes, bytes - 1, 0].map((bytesMax) => lastShardThatFits(store, range, bytesMax));
  expect(ends).toEqual([range.last, range.last - 1, range.first]);
});

describe('the shard of one instance', () => {
  const shards = { first: shardOf('m', 'k'), last: shardOf('m', 'k') };
  const storeWith = (fields: object) => Object.assign(emptyStore(), fields);
  const give = (store: ReturnType<typeof emptyStore>, bytesMax = 1e6) =>
    exportShards(store, 1, { shards, from: undefined, bytesMax });

  it('takes along the ids that a release before feature level 7 has stored', () => {
    const [source, target] = [emptyStore(), emptyStore()];
    const receipt = { address: 'm/k', id: 'a', at: 0, index: 1, outcomes: [{ handled: true }] };
    source.receipts.texts.add(receipt);
    importShards(target, give(source).piece, 1);
    expect(target.receipts.get('m/k', 'a')).toEqual(receipt);
  });

  it('takes its watermarks along, in chunks that end at their size', () => {
    const [source, target] = [emptyStore(), emptyStore()];
    const received = { ...createMessage('m/far', 'm/k', 0), number: 1 };
    source.outbox.markReceived(received);
    source.outbox.add(createMessage('m/k', 'm/far', 0), 0);
    const { piece } = give(source);
    const { length } = new TextDecoder().decode(piece).split('\n')[1]!;
    expect([length, length + 1].map((size) => 'next' in give(source, size))).toEqual([true, false]);
    importShards(target, piece, 1);
    dropShards(source, shards);
    expect([target.outbox.isReceived(received), source.outbox.length]).toEqual([true, 0]);
  });

  it.each([
    [1, 'own'],
    [2, 'next'],
  ])(
    'from version %i brings its earlier chart, and the chart "%s" is active',
    (release, active) => {
      const charts = chartsWith().with(chartsWith({ layout: 'next' }).packed.active);
      const source = storeWith({ charts, machinesVersion: release });
      const target = storeWith({ charts: chartsWith({ layout: 'own' }) });
      put(source, 'm/k');
      importShards(target, give(source).piece, 1);
      expect(target.charts!.machines.get('m')!.layout).toBe(active);
      expect(target.charts!.chartOf(target.get('m/k')!)?.layout).toBe('a');
    },
  );

  it('gives a group its first charts, and only instances that were there need adapting', () => {
    const [empty, used] = [emptyStore(), emptyStore()];
    const instance = put(used, 'm/other');
    for (const target of [empty, used])
      importShards(target, give(storeWith({ charts: chartsWith() })).piece, 1);
    expect([empty.upgradedFrom, used.charts!.hasActiveLayout(instance)]).toEqual([0, false]);
  });
});
