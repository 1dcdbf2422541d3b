import { expect, it } from 'vitest';
import { InstanceStore } from './instanceStore.js';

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
