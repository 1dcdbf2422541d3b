import { expect, it } from 'vitest';
import { Dice } from '../../../properties/testSupport/runs/dice.js';
import { limits } from '../sandbox/limits.js';
import { InstanceStore } from '../state/instanceStore.js';
import { MemoryLoans } from './memoryLoans.js';

const poolBytes = 10_000;

function createLender(count: number) {
  const [store, loans] = [new InstanceStore(), new MemoryLoans()];
  const addresses = Array.from({ length: count }, (_, n) => `m/${n}`);
  const text = '{"status":"active","value":"a","context":0}';
  for (const [number, address] of addresses.entries()) {
    const activities = [{ id: 'a', source: 'a', number }];
    store.change({ address, text, timers: [], activities, release: 1, lastNumber: count });
  }
  store.onChange = (address) => loans.settle(address, store);
  const limitBytes = store.heldBytes + poolBytes;
  const free = (): number => limitBytes - store.heldBytes;
  const grow = (address: string, work: string, bytes: number): boolean => {
    const before = store.get(address)!;
    const draft = { ...before, text: before.text + ' '.repeat(bytes), lastNumber: count };
    const isAdmitted = loans.admitStep({ work, address, store, freeBytes: free() }, draft, 0);
    if (isAdmitted) store.change(draft);
    return isAdmitted;
  };
  const attempt = (address: string, work: string): boolean =>
    loans.admitAttempt(
      { work, address, store, freeBytes: free() },
      store.get(address)!.activities[0]!,
    );
  return { store, addresses, free, grow, attempt };
}

it('workflows with loops all end in bounded memory, beside instances that never end', () => {
  for (let seed = 0; seed < 8; seed++) {
    const dice = new Dice(seed);
    const { store, addresses, free, grow } = createLender(100);
    const bytes = dice.pick([10, 300, 2_000]);
    for (const address of addresses.splice(50)) grow(address, 'stay', bytes);
    const path = Array.from({ length: 6 }, () => dice.pick(['a', 'b', 'c']));
    const positions = new Map(addresses.map((address) => [address, 0]));
    for (let round = 0; round < 400; round++) {
      for (const [address, position] of positions) {
        if (position === path.length) {
          positions.delete(address);
          store.remove(store.get(address)!);
        } else if (grow(address, path[position]!, bytes)) positions.set(address, position + 1);
      }
      if (positions.size > 0) expect(-free()).toBeLessThan(3 * path.length * bytes);
    }
    expect({ seed, left: positions.size }).toEqual({ seed, left: 0 });
  }
});

it('an instance whose account is used up can still do other work', () => {
  const { addresses, grow } = createLender(10);
  for (let round = 0; round < 20; round++) for (const it of addresses) grow(it, 'tick', 100);
  expect(addresses.filter((it) => grow(it, 'tick', 100))).toHaveLength(1);
  expect(addresses.filter((it) => grow(it, 'close', 10))).toEqual(addresses);
});

it('attempts that do not end hold back only their own activity', () => {
  const { store, addresses, attempt } = createLender(limits.finishersMax + 1);
  const last = addresses.at(-1)!;
  expect(addresses.filter((address) => !attempt(address, 'poll'))).toEqual([last]);
  expect(attempt(last, 'ship')).toBe(true);
  store.remove(store.get(addresses[0]!)!);
  expect(attempt(last, 'poll')).toBe(true);
});
