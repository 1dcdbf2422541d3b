import { expect, it } from 'vitest';
import { ChangeRing } from '../../reads/changes/changeRing.js';
import { emptyStore, put, stateJson } from '../../testSupport/stores.fixture.js';
import { IdleInstance, IdleInstances, idleLengthMin, recentLengthMax } from './idleInstances.js';
import { largeStateLengthMin, textHashOf } from './instance.js';
import { bytesOf, roughBytesOf } from './instanceBytes.js';
import { labelOf, labelOfInstance } from './instanceIndex.js';
import { InstanceStore } from './instanceStore.js';
import { utf8Of } from './textSegments.js';

const textOf = (note: string): string =>
  JSON.stringify({ status: 'active', value: 'a', context: note.repeat(1_000) });

function write(store: InstanceStore, note: string): InstanceStore {
  store.idle.lengthMax = 0;
  const fields = { text: textOf(note), timers: [], activities: [], release: 1, lastNumber: 0 };
  for (let n = 0; n < 100; n++) store.change({ ...fields, address: `m/${n}` });
  return store;
}

it('counts idle states by their UTF-8, outside the heap, until they are removed', () => {
  const [narrow, wide] = [write(new InstanceStore(), '$'), write(new InstanceStore(), '€')];
  expect([wide.bytes - narrow.bytes, wide.heapBytes]).toEqual([200_000, narrow.heapBytes]);
  expect({ ...wide.get('m/1') }.text).toBe(textOf('€'));
  for (const instance of Array.from(wide.table.instances())) wide.remove(instance);
  expect(wide.bytes).toBe(0);
});

it('keeps the states of a snapshot that is being read', () => {
  const store = write(new InstanceStore(), 'a');
  const texts: string[] = [];
  for (const { text } of store.freeze().table.instances())
    if (texts.push(text) === 1) write(write(store, 'b'), 'c');
  expect(texts).toEqual(Array(100).fill(textOf('a')));
});

it('a large store keeps a string only after a second change, and watchers get both states', () => {
  const [store, ring] = [write(new InstanceStore(), 'a'), new ChangeRing()];
  store.idle.lengthMax = recentLengthMax;
  const areIdle = ['€', '$'].map((note) => {
    const next = { ...store.get('m/1')!, address: 'm/new', text: textOf(note), lastNumber: 0 };
    ring.add({ ...store.change(next), emitted: [] });
    return store.get('m/new') instanceof IdleInstance;
  });
  expect(areIdle).toEqual([true, false]);
  write(write(store, 'b'), 'c');
  const texts = ring.changesAfter('m/new', 0)!.changes.map((it) => JSON.stringify(it.snapshot));
  expect(texts).toEqual(['€', '$'].map(textOf));
});

it.each([
  { failure: { timers: [], activities: [] }, reason: 'no' },
  { pause: { atMs: 1, inbox: [] } },
  { parent: { address: 'm/p', id: 'i' }, layout: 'b' },
])('an idle instance keeps %j, its label and its size', (fields) => {
  const store = emptyStore();
  store.idle.lengthMax = 0;
  const [plain, idle] = [put(store, 'm/k', { text: textOf('€'), ...fields }), store.get('m/k')!];
  expect(idle).toBeInstanceOf(IdleInstance);
  expect([{ ...idle }, labelOfInstance(idle), roughBytesOf(idle), textHashOf(idle)]).toEqual([
    { ...plain },
    labelOf(plain.text),
    bytesOf(plain),
    textHashOf(plain),
  ]);
});

it.each([idleLengthMin - 1, idleLengthMin])(
  'a state of %i characters is counted once',
  (length) => {
    const store = emptyStore();
    expect(bytesOf(put(store, 'm/k', { text: stateJson().padEnd(length, '\n') }))).toBe(
      store.bytes,
    );
  },
);

it('only the latest 10,000 changes keep their strings', () => {
  const [asked, text] = [[] as string[], textOf('a')];
  const idle = new IdleInstances({ get: (address: string) => void asked.push(address) } as never);
  idle.lengthMax = Infinity;
  for (let n = 0; n < 20_002; n++)
    idle.change(undefined, { address: `${n}`, text, activities: [] } as never);
  expect([asked.length, asked.every((address, n) => address === `${n}`)]).toEqual([10_002, true]);
});

it.each([
  [largeStateLengthMin - 1, 10_000, false],
  [largeStateLengthMin - 1, 10_001, true],
  [largeStateLengthMin, 10_001, false],
])('a state of %i characters, %i changes after its last, is idle: %s', (length, gap, isIdle) => {
  const store = write(new InstanceStore(), 'a');
  store.idle.lengthMax = recentLengthMax;
  store.raiseCounters({ version: store.get('m/1')!.version + gap - 1, lastNumber: 0 });
  put(store, 'm/1', { text: stateJson().padEnd(length, '\n') });
  expect(store.get('m/1') instanceof IdleInstance).toBe(isIdle);
});

it('a replaced state stays outside the heap only while a snapshot is being read', () => {
  const store = write(new InstanceStore(), 'a');
  const staysOutside = (address: string): boolean => {
    const { stored } = store.get(address) as IdleInstance;
    put(store, address);
    return utf8Of(stored) !== undefined;
  };
  const reader = store.freeze().table.instances()[Symbol.iterator]();
  reader.next();
  expect(staysOutside('m/1')).toBe(true);
  reader.return!();
  expect(staysOutside('m/2')).toBe(false);
});
