import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { assign, createMachine, raise } from 'xstate';
import { slow } from '../../../testSupport/sampling.js';
import { Instances } from '../instances.js';
import { IdleInstance, recentLengthMax } from '../model/state/idleInstances.js';
import { checkpointOf } from '../model/state/instance.js';
import { InstanceStore } from '../model/state/instanceStore.js';
import { createMessage } from '../model/state/outbox.js';
import { replicate } from '../replicate.js';
import {
  chartsWith,
  emptyStore,
  put,
  putActivity,
  stateJson,
} from '../testSupport/stores.fixture.js';
import {
  InstancesSnapshotReader,
  LineReader,
  writeInstancesSnapshot,
} from './instancesSnapshot.js';

const machine = createMachine(
  {
    context: { n: 0, at: new Date(0), seen: new Set() },
    initial: 'on',
    states: {
      on: {
        initial: 'a',
        states: {
          a: { on: { go: 'b' } },
          b: { on: { go: 'a' }, after: { 30: 'a' } },
          h: { type: 'history' },
        },
        on: { add: { actions: 'add' }, pause: 'paused', arm: { actions: 'arm' }, end: 'ended' },
      },
      paused: { on: { pause: 'on.h' } },
      ended: { type: 'final' },
    },
    output: ({ context }: any) => context.n,
  } as never,
  {
    actions: {
      add: assign(({ context }: any) => ({ n: context.n + 1, seen: context.seen.add(context.n) })),
      arm: raise({ type: 'add' }, { delay: 20 }),
    },
  } as never,
);

const replicated = replicate({ order: machine }, { finalKeptMs: 40 });
const createInstances = () => replicated('s1') as unknown as Instances;

const step = fc.record({
  key: fc.constantFrom('1', '2', 'é\n\t', '/'),
  type: fc.constantFrom('go', 'add', 'pause', 'arm', 'end', 'tick'),
  pauseMs: fc.nat(30),
});

function play(instances: Instances, steps: readonly { key: string; type: string; at: number }[]) {
  steps.forEach(({ key, type, at }, index) => {
    if (type === 'tick') return instances.tick(at);
    try {
      instances.apply({ machine: 'order', key, event: { type } }, { index, term: 1, at } as never);
    } catch (error) {
      expect((error as Error).message).toContain('is final');
    }
  });
}

function bytesOf(instances: Instances): Buffer {
  return Buffer.concat([...instances.snapshot()]);
}

function* splitIntoChunks(bytes: Uint8Array, size: number): Generator<Uint8Array> {
  for (let from = 0; from < bytes.length; from += size) yield bytes.slice(from, from + size);
}

describe('a snapshot of instances', () => {
  it('is byte-identical on a server that started from an earlier snapshot', slow, async () => {
    const steps = fc.array(step, { maxLength: 60, size: 'max' });
    await fc.assert(
      fc.property(
        steps,
        fc.nat(60),
        fc.integer({ min: 1, max: 99 }),
        (generated, splitAt, size) => {
          let at = 1_000;
          const timed = generated.map(({ pauseMs, ...rest }) => ({ ...rest, at: (at += pauseMs) }));
          const [original, restored] = [createInstances(), createInstances()];
          play(original, timed.slice(0, splitAt));
          restored.restore(splitIntoChunks(bytesOf(original), size));
          expect(bytesOf(restored)).toEqual(bytesOf(original));
          expect(restored.dueMs()).toBe(original.dueMs());
          play(original, timed.slice(splitAt));
          play(restored, timed.slice(splitAt));
          expect(bytesOf(restored).toString()).toBe(bytesOf(original).toString());
          expect(restored.digest()).toBe(original.digest());
        },
      ),
      { seed: 1, numRuns: 150 },
    );
  });

  it('excludes entries applied while it is being written', () => {
    const instances = createInstances();
    play(instances, [{ key: '1', type: 'add', at: 1 }]);
    const before = bytesOf(instances);
    const view = instances.snapshot();
    const steps = ['add', 'arm', 'end'].map((type, at) => ({ key: '1', type, at }));
    play(instances, [...steps, { key: '2', type: 'add', at: 3 }]);
    expect(Buffer.concat([...view])).toEqual(before);
    expect(Buffer.concat([...view])).toEqual(before);
  });

  it('is written in chunks of about 64 KiB', slow, () => {
    const instances = createInstances();
    const steps = Array.from({ length: 3_000 }, (_, n) => ({ key: `${n}`, type: 'add', at: 1 }));
    play(instances, steps);
    const chunks = [...instances.snapshot()];
    expect(chunks.length).toBeGreaterThan(3);
    expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(66 * 1024);
    const restored = createInstances();
    restored.restore(chunks);
    expect(restored.size).toMatchObject({ instances: 3_000, timers: 0 });
    expect(bytesOf(restored).equals(Buffer.concat(chunks))).toBe(true);
  });

  it('lists instances in the same order, regardless of earlier restores', slow, () => {
    const [original, restored] = [createInstances(), createInstances()];
    const keys = Array.from({ length: 6_000 }, (_, n) => `${n}`);
    const everyThird = (type: string, at: number) =>
      keys.filter((_, n) => n % 3 === 0).map((key) => ({ key, type, at }));
    play(
      original,
      keys.map((key) => ({ key, type: 'add', at: 1 })),
    );
    restored.restore(original.snapshot());
    const ticks = Array.from({ length: 20 }, () => ({ key: '', type: 'tick', at: 50 }));
    const rest = [...everyThird('end', 2), ...ticks, ...everyThird('add', 60)];
    play(original, rest);
    play(restored, rest);
    expect(original.size).toMatchObject({ instances: 6_000, timers: 0 });
    expect(bytesOf(original).equals(bytesOf(restored))).toBe(true);
  });
});

describe('a damaged snapshot', () => {
  const source = createInstances();
  play(source, [
    { key: '1', type: 'add', at: 1 },
    { key: '1', type: 'arm', at: 1 },
    { key: '2', type: 'add', at: 1 },
  ]);
  const text = bytesOf(source).toString();
  const lines = text.split('\n');

  it.each([
    ['nothing', '', 'its end is missing'],
    ['without its end', lines.slice(0, 3).join('\n'), 'its end is missing'],
    ['cut within its end', text.slice(0, -2), 'its end is missing'],
    ['with data after its end', `${text}x\n`, 'data follows its end'],
    ['without an instance', [lines[0], ...lines.slice(2)].join('\n'), '1 instances where 2 were'],
    ['with a changed state', text.replace('"n":1', '"n":2'), 'its state digest is'],
    ['with a changed timer', text.replace('"dueMs":21', '"dueMs":22'), 'its state digest is'],
    ['with an invalid timer', text.replace('"dueMs":21', '"dueMs":"x"'), 'is not a valid instance'],
    ['of another machine', text.replaceAll('order/', 'lamp/'), 'instances of lamp, which this'],
    [
      'of a newer format',
      text.replace('"formatVersion":1', '"formatVersion":7'),
      'a newer release',
    ],
    ['with an invalid id', text.replace('"dueMs"', '"id":1,"dueMs"'), 'is not a valid instance'],
    [
      'with an invalid claim',
      text.replace(
        '"timers"',
        '"activities":[{"id":"","source":"","number":1,"claim":{}}],"timers"',
      ),
      'is not a valid instance',
    ],
    ['of something else', '{"format":"kv"}\n', 'it is not a snapshot of instances'],
    ['that is not JSON', 'KV\n', 'KV is not valid JSON'],
    [
      'with a negative size',
      text.replace('"size":2', '"size":-2'),
      'its header has an invalid count',
    ],
    ['with an invalid line', `${lines[0]}\n{"a":1}\tx\n`, 'is not a valid instance'],
  ])('%s is rejected, and the state is unchanged', (_, bad, message) => {
    const instances = createInstances();
    play(instances, [{ key: '3', type: 'add', at: 1 }]);
    const before = bytesOf(instances);
    expect(() => instances.restore([new TextEncoder().encode(bad)])).toThrow(message);
    expect(bytesOf(instances)).toEqual(before);
  });

  it('keeps throwing the first error', () => {
    const restoring = createInstances().beginRestore();
    expect(() => restoring.push(new TextEncoder().encode('KV\n'))).toThrow('KV is not valid JSON');
    expect(() => restoring.push(new Uint8Array(0))).toThrow('KV is not valid JSON');
    expect(() => restoring.finish()).toThrow('KV is not valid JSON');
  });
});

describe('a watcher', () => {
  it('is notified if a snapshot changes its instance', () => {
    const source = createInstances();
    play(source, [{ key: '1', type: 'add', at: 1 }]);
    const instances = createInstances();
    const versions: (number | undefined)[][] = [];
    instances.observe('order', '1', ({ version, state }) =>
      versions.push([version, (state?.context as { n?: number } | undefined)?.n]),
    );
    instances.restore(source.snapshot());
    expect(versions).toEqual([
      [0, undefined],
      [1, 1],
    ]);
  });
});

describe('LineReader', () => {
  it('reads the same lines for any chunk boundaries', async () => {
    const line = fc.string({ unit: 'grapheme' }).filter((text) => !text.includes('\n'));
    const lengths = fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1 });
    await fc.assert(
      fc.property(fc.array(line), lengths, (lines, cuts) => {
        const bytes = new TextEncoder().encode(lines.map((text) => `${text}\n`).join(''));
        const read: string[] = [];
        const reader = new LineReader(1_000, (text) => read.push(text));
        for (let from = 0, cut = 0; from < bytes.length; cut++) {
          const to = from + cuts[cut % cuts.length]!;
          reader.push(bytes.subarray(from, to));
          from = to;
        }
        expect(read).toEqual(lines);
        expect(reader.hasPartialLine).toBe(false);
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it('rejects an overlong line before it ends', () => {
    const reader = new LineReader(10, () => {});
    reader.push(new Uint8Array(10).fill(65));
    expect(reader.hasPartialLine).toBe(true);
    expect(() => reader.push(new Uint8Array([65]))).toThrow('a line of more than 10 bytes');
  });

  it('rejects invalid UTF-8', () => {
    const reader = new LineReader(10, () => {});
    expect(() => reader.push(new Uint8Array([0xff, 10]))).toThrow(TypeError);
  });
});

it.each([
  [5, 1],
  [6, 2],
  [7, 3],
])(
  'under rules %i, a snapshot has format %i and restores all of a store',
  (level, formatVersion) => {
    const counters = {
      version: 9,
      lastNumber: 8,
      release: 3,
      rules: level,
      upgradedFrom: 2,
      tokenOffset: 5,
      lastMessage: 4,
      charts: chartsWith(),
    };
    const [store, text] = [new InstanceStore(counters), stateJson('€'.repeat(25_000))];
    expect(store.counters).toEqual(counters);
    store.idle.lengthMax = 0;
    put(store, 'm/a', { text, failure: { timers: [], activities: [] }, reason: 'no' });
    put(store, 'm/b', {
      text,
      pause: { atMs: 1, inbox: [] },
      parent: { address: 'm/a', id: 'i' },
      layout: 'b',
    });
    putActivity(store, 1, { claim: { term: 1, token: 2 }, checkpoint: checkpointOf(1) });
    store.outbox.add(createMessage('m/a', 'm/b', {}), 0);
    store.outbox.restoreWatermark([1, 2, 3]);
    store.histories.set('m/a', 'line\n');
    store.receipts.add({ address: 'm/a', id: 'i', at: 1, index: 1, outcomes: [] });
    const contentsOf = (of: InstanceStore) => {
      const { table, receipts, histories, ...rest } = of.freeze();
      return [
        rest,
        Array.from(table.instances(), (each) => ({ ...each })),
        [...receipts],
        [...histories],
      ];
    };
    const [chunks, onRestored] = [[...writeInstancesSnapshot(store.freeze())], vi.fn()];
    const codeVersions = { hasMachine: () => true, newest: { indexes: new Map([['m', ['n']]]) } };
    const reader = new InstancesSnapshotReader(codeVersions as never, onRestored);
    for (const chunk of chunks) reader.push(chunk);
    reader.finish();
    const restored: InstanceStore = onRestored.mock.lastCall![0];
    expect(contentsOf(restored)).toEqual(contentsOf(store));
    expect([chunks.length, restored.idle.lengthMax, restored.fieldIndex?.fields]).toEqual([
      3,
      recentLengthMax,
      codeVersions.newest.indexes,
    ]);
    expect(restored.get('m/a')).toBeInstanceOf(IdleInstance);
    expect(Buffer.from(chunks[0]!).toString()).toContain(`"formatVersion":${formatVersion}`);
    expect(() => reader.finish()).toThrow('is finished');
  },
);

it('idle states of any length share a chunk', () => {
  const chunks = [0, Infinity].map((lengthMax) => {
    const store = emptyStore();
    store.idle.lengthMax = lengthMax;
    for (const length of [200, 2_000, 5_000])
      put(store, `m/${length}`, { text: stateJson('€'.repeat(length)) });
    return Buffer.concat([...writeInstancesSnapshot(store.freeze())]).toString();
  });
  expect(chunks[0]).toBe(chunks[1]);
});

it.each([7, 8, 11])('a snapshot keeps the version of the machines beside rules %i', (level) => {
  const store = new InstanceStore({ version: 0, lastNumber: 0, release: 1, rules: level });
  const onRestored = vi.fn();
  const reader = new InstancesSnapshotReader(undefined, onRestored);
  for (const chunk of writeInstancesSnapshot(store.freeze())) reader.push(chunk);
  reader.finish();
  expect(onRestored.mock.lastCall![0].counters).toMatchObject({ release: 1, rules: level });
});
