import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { latestViolation } from '../../../../machines/basics/invariant.js';
import { shardedCounters } from '../testSupport/shardedCounters.fixture.js';
import { jsonTransactionCodec } from '../transactions/transactionCodec.js';
import { jsonShardCodec } from './shardCodec.js';
import { sharded } from './sharded.js';

const number = fc.oneof(
  { arbitrary: fc.nat(7), weight: 20 },
  { arbitrary: fc.constantFrom(-1, 0.5, 2 ** 53, '3', 'x', null, undefined), weight: 1 },
);
const commands = fc.array(fc.record({ shard: number, by: fc.constant(1) }), { maxLength: 2 });
const group = fc.constantFrom('a', 'b');
const common = { from: group, life: fc.nat(1), floor: number };
const move = fc.record({
  ...common,
  order: fc.constantFrom('begin', 'stage', 'decide', 'end'),
  to: group,
  first: number,
  last: number,
  move: number,
  attempt: number,
  place: number,
  pieces: fc.nat(2),
  isTaken: fc.boolean(),
  bytes: fc.constant(new TextEncoder().encode('[]')),
});
const step = fc.record({
  ...common,
  order: fc.constantFrom('run', 'begin', 'hold', 'decide', 'end', 'close'),
  transaction: number,
  commands,
  parts: fc.array(fc.record({ group, commands }), { maxLength: 2 }),
  isReady: fc.boolean(),
  isDone: fc.boolean(),
});
const request = fc.oneof(
  move.map((command) => jsonShardCodec.order(command as never)),
  step.map((command) => jsonTransactionCodec.order(command as never)),
);

it('no control command of a client violates an invariant, in any order', async () => {
  const earlier = latestViolation();
  const verdicts = new Set<unknown>();
  const neighbours = { execute: () => new Promise(() => {}) };
  const run = (isFirst: boolean, requests: unknown[]) => {
    const machine = sharded(shardedCounters(), { group: 'a', isFirst, neighbours });
    for (const [index, command] of requests.entries()) {
      try {
        const result: any = machine.apply(command as never, { index, term: 1, at: index } as never);
        verdicts.add((jsonTransactionCodec.readAnswer(result) ?? result).verdict);
      } catch {
        // A malformed command fails as a request.
      }
    }
    expect(latestViolation()).toBe(earlier);
  };
  const requests = fc.array(request, { minLength: 20, maxLength: 40 });
  await fc.assert(fc.property(fc.boolean(), requests, run), { seed: 1, numRuns: 300 });
  expect([...verdicts]).toEqual(expect.arrayContaining(['begun', 'taken', 'held', 'decided']));
});
