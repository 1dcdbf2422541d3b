/**
 * Runs hostile calls of every command in the table: alone, repeated in a transaction, and in a
 * script's endless loop. It checks metered work and allocation, with limits scaled down.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { latin1 } from '../protocol/latin1.js';
import type { Reply } from '../protocol/reply.js';
import {
  fillWithHostileData,
  hostileCallsOf,
  longLength,
} from '../testSupport/hostileCommands.fixture.js';
import { LimitedStore } from '../testSupport/limitedStore.fixture.js';
import { storeCommands } from './commands/commandTable.js';
import { isOpenEnded } from './commands/commandTraits.js';
import { firstQueryOpcode } from './kvCommand.js';

const limits = { stepsMax: 300_000, allocatedBytesMax: 2 ** 20 };
const longWorkMin = 1_024;
/** Between two pauses, a command may spend this much on each byte of its request and one value. */
const stepsPerByte = 4;
const loop = 'while true do redis.pcall(unpack(ARGV)) end';

type Words = readonly string[];

const paths: Readonly<
  Record<string, (store: LimitedStore, words: Words) => Uint8Array | undefined>
> = {
  alone(store, words) {
    const encoded = store.encode(words);
    if (encoded instanceof Uint8Array) return encoded;
    return 'command' in encoded ? encoded.command : undefined;
  },
  transaction: (store, words) =>
    store.transaction(['INCR n', ...Array.from({ length: 8 }, () => words)]),
  script: (store, words) => store.encode(['EVAL', loop, '0', ...words]) as Uint8Array,
};

/** Runs a request, and counts the bytes of the arrays that it really allocates. */
function submitCounting(store: LimitedStore, request: Uint8Array): [Reply, number] {
  const original = Uint8Array;
  let bytes = 0;
  globalThis.Uint8Array = new Proxy(original, {
    construct(target, args: [number]) {
      const array = new target(args[0]);
      bytes += array.length;
      return array;
    },
  });
  try {
    return [store.submit(request), bytes];
  } finally {
    globalThis.Uint8Array = original;
  }
}

/** Returns three servers with equal state. Their trees and buffers differ, or their slicing. */
function createServers(): readonly [LimitedStore, LimitedStore, LimitedStore] {
  const servers = [new LimitedStore(), new LimitedStore(), new LimitedStore(longWorkMin)] as const;
  const [original, restored] = servers;
  original.usesSlicing = restored.usesSlicing = false;
  fillWithHostileData(original);
  original.run('EVAL return 0');
  const { state, index } = original;
  for (const server of servers) {
    if (server !== original) server.group.restore([state]);
    Object.assign(server, { index, limits });
  }
  return servers;
}

let limitedCount = 0;
let slicedCount = 0;

it.each(storeCommands.map((command) => [command.name, command] as const))(
  'bounds the work and the allocation of %s',
  (_, command) => {
    const [original, restored, sliced] = createServers();
    const calls = fc.sample(hostileCallsOf(command), { seed: 5, numRuns: 6, unbiased: true });
    for (const [run, words] of calls.entries()) {
      const [path, encode] = Object.entries(paths)[run % 3]!;
      const request = encode(original, words);
      if (request === undefined) continue;
      const label = `${path}: ${words
        .slice(0, 9)
        .map((word) => word.slice(0, 20))
        .join(' ')}`;
      const [reply, realBytes] = submitCounting(original, request);
      const { steps, bytes } = original.cost;
      const stretchMax = 60_000 + stepsPerByte * (request.length + 2 * longLength);

      // The meter misses no copy, and counts the same on every server.
      expect(realBytes, label).toBeLessThan(2 ** 18 + 150 * steps);
      for (const server of [restored, sliced])
        expect(Buffer.compare(server.submit(request), reply), label).toBe(0);
      expect(restored.cost, label).toEqual(original.cost);
      expect(restored.machine.contentBytes(), label).toBe(original.machine.contentBytes());

      // Work that its request does not pay for is limited, and runs in slices.
      expect(sliced.cost.blockSteps, label).toBeLessThan(stretchMax);
      if (!isOpenEnded(request))
        expect(steps, label).toBeLessThan(stretchMax + 200 * request.length);
      else if (request[0]! < firstQueryOpcode) {
        expect(steps, label).toBeLessThan(limits.stepsMax + 2 * stretchMax);
        expect(bytes, label).toBeLessThan(limits.allocatedBytesMax + 2 * request.length + 2 ** 20);
      }
      if (latin1(reply, 0, Math.min(reply.length, 200)).includes('exceeded the limit'))
        limitedCount++;
      if (sliced.cost.pauseCount > 0) slicedCount++;
    }
    const { state } = original;
    expect(restored.state.equals(state) && sliced.state.equals(state)).toBe(true);
  },
);

it('has reached the limits, and has run in slices', () => {
  expect(limitedCount).toBeGreaterThan(storeCommands.length);
  expect(slicedCount).toBeGreaterThan(storeCommands.length);
});
