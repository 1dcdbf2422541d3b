import { expect, it } from 'vitest';
import { TestStore } from '../../testSupport/testStore.fixture.js';
import { fill } from '../../testSupport/transcript.fixture.js';

it.each([
  ['hash', 'hashtable'],
  ['list', 'quicklist'],
  ['zset', 'skiplist'],
] as const)('describes a %s alike before and after a restore', (type, largeEncoding) => {
  const store = fill(fill(new TestStore(), type, 'small', 3), type, 'large', 600);
  const describeKeys = () =>
    ['small', 'large', 'none'].map((key) =>
      ['OBJECT ENCODING', 'OBJECT REFCOUNT', 'MEMORY USAGE'].map((name) =>
        store.run(`${name} ${key}`),
      ),
    );
  const described = describeKeys();
  expect(described).toEqual([
    ['listpack', 1, expect.toSatisfy((bytes: number) => bytes > 10 && bytes < 100)],
    [largeEncoding, 1, expect.toSatisfy((bytes: number) => bytes > 2400)],
    [null, null, null],
  ]);
  store.machine.restore([...store.machine.snapshot()]);
  expect(describeKeys()).toEqual(described);
});

it('describes a string by its length', () => {
  const store = new TestStore();
  store.run('SET k abc');
  const shortBytes = store.run('MEMORY USAGE k SAMPLES 0') as number;
  expect(store.run('OBJECT ENCODING k')).toBe('embstr');
  store.run(['APPEND', 'k', 'x'.repeat(5000)]);
  expect(store.run('OBJECT ENCODING k')).toBe('raw');
  // The length prefix has grown by one byte.
  expect(store.run('MEMORY USAGE k')).toBe(shortBytes + 5001);
  expect(store.run('MEMORY USAGE k SAMPLES')).toBe('-ERR syntax error');
});
