import { describe, expect, it } from 'vitest';
import { logStoreContract } from '../../testing/contracts/logStoreContract.js';
import { memoryStore } from './memoryStore.js';

describe('the memory store', () => {
  logStoreContract(
    async () => {
      const store = memoryStore({ defer: queueMicrotask });
      return { store, reopen: async () => store };
    },
    { describe, it },
  );

  it('reports several writes once, asynchronously', () => {
    const deferred: (() => void)[] = [];
    const store = memoryStore({ defer: (run) => deferred.push(run) });
    const persistedNumbers: number[] = [];
    store.listen({
      persisted: (number) => persistedNumbers.push(number),
      failed: () => {},
      room: () => {},
    });
    const vote = { currentTerm: 1, votedFor: 's1', isVote: true, entries: [] };
    for (const number of [1, 2, 3]) store.append({ ...vote, number });
    expect(persistedNumbers).toEqual([]);
    for (const run of deferred.splice(0)) run();
    expect(persistedNumbers).toEqual([3]);
    store.append({ ...vote, number: 4 });
    for (const run of deferred.splice(0)) run();
    expect(persistedNumbers).toEqual([3, 4]);
  });
});

it.each([undefined, {}])('memoryStore(%j) names the missing option', (options) => {
  expect(() => memoryStore(options as never)).toThrow('memoryStore needs the option defer');
});
