/**
 * Runs hostile calls of every command in the table: alone, repeated in a transaction, and in a
 * script's endless loop. The most expensive of many drawn calls get the full check. It asserts on
 * metered work and allocation, with limits scaled down.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { sample } from '../../../properties/search/fastCheckRuns.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import type { Reply } from '../../platform/redis/protocol/reply.js';
import {
  fillWithHostileData,
  hostileCallsOf,
  longLength,
} from '../testSupport/hostileCommands.fixture.js';
import { LimitedStore } from '../testSupport/limitedStore.fixture.js';
import type { StoreCommand } from './commands/command.js';
import { storeCommands } from './commands/commandTable.js';
import { isOpenEnded, onlyReads } from './commands/commandTraits.js';

const limits = { stepsMax: 300_000, allocatedBytesMax: 2 ** 20 };
const longWorkMin = 1_024;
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

/** The most steps between two pauses: a trial, compiling the request, and scanning two values. */
const stretchMaxOf = (request: Uint8Array): number => 60_000 + 17 * request.length + 8 * longLength;

const labelOf = (words: Words): string =>
  words
    .slice(0, 9)
    .map((word) => word.slice(0, 20))
    .join(' ');

/** Draws calls, and returns those with the most metered steps and the most real allocation. */
function worstCallsOf(command: StoreCommand, state: Uint8Array): Set<Words> {
  const probe = new LimitedStore(longWorkMin);
  probe.limits = limits;
  probe.group.restore([state]);
  const calls = sample(fc.noBias(hostileCallsOf(command)), { seed: 5, numRuns: 24 });
  const costs = calls.map((words) => {
    const request = paths.alone!(probe, words);
    if (request === undefined) return { words, steps: 0, bytes: 0 };
    const [, bytes] = submitCounting(probe, request);
    expect(probe.cost.blockSteps, labelOf(words)).toBeLessThan(stretchMaxOf(request));
    // A long request pays for its own work, so prefer a short one.
    return { words, steps: probe.cost.steps - request.length, bytes: bytes - 4 * request.length };
  });
  const worstBy = (measure: 'steps' | 'bytes') =>
    costs.reduce((worst, cost) => (cost[measure] > worst[measure] ? cost : worst)).words;
  return new Set([worstBy('steps'), worstBy('bytes')]);
}

let limitedCount = 0;
let slicedCount = 0;

function expectBounded(
  servers: ReturnType<typeof createServers>,
  request: Uint8Array,
  label: string,
): void {
  const [original, restored, sliced] = servers;
  const [reply, realBytes] = submitCounting(original, request);
  const { steps, bytes } = original.cost;
  const stretchMax = stretchMaxOf(request);

  // The meter misses no copy, and counts the same on every server.
  // Without limits, one command may copy one value for free.
  const freeBytes = isOpenEnded(request) ? 2 ** 15 : 4 * longLength;
  expect(realBytes, label).toBeLessThan(
    freeBytes + 4 * request.length + 100 * steps + 2 * reply.length,
  );
  for (const server of [restored, sliced])
    expect(Buffer.compare(server.submit(request), reply), label).toBe(0);
  expect(restored.cost, label).toEqual(original.cost);
  expect(restored.machine.contentBytes(), label).toBe(original.machine.contentBytes());

  // Work that its request does not pay for is limited, and runs in slices.
  expect(sliced.cost.blockSteps, label).toBeLessThan(stretchMax);
  if (!isOpenEnded(request)) expect(steps, label).toBeLessThan(stretchMax + 200 * request.length);
  else if (!onlyReads(request)) {
    expect(steps, label).toBeLessThan(limits.stepsMax + 2 * stretchMax);
    expect(bytes, label).toBeLessThan(limits.allocatedBytesMax + 2 * request.length + 2 ** 20);
  }
  if (latin1(reply, 0, Math.min(reply.length, 200)).includes('exceeded the limit')) limitedCount++;
  if (sliced.cost.pauseCount > 0) slicedCount++;
}

it.each(storeCommands.map((command) => [command.name, command] as const))(
  'bounds the work and the allocation of %s',
  (_, command) => {
    const servers = createServers();
    for (const words of worstCallsOf(command, servers[0].state)) {
      for (const [path, encode] of Object.entries(paths)) {
        const request = encode(servers[0], words);
        if (request !== undefined) expectBounded(servers, request, `${path}: ${labelOf(words)}`);
      }
    }
    const [state, ...others] = servers.map((server) => server.state);
    expect(others.every((other) => other.equals(state!))).toBe(true);
  },
);

it('has reached the limits, and has run in slices', () => {
  expect(limitedCount).toBeGreaterThan(storeCommands.length);
  expect(slicedCount).toBeGreaterThan(storeCommands.length);
});
