/** Generators of client requests. */
import * as fc from 'fast-check';
import { type LoadItem, sessionClientsFrom } from '../../sim/schedule.js';
import { instant } from './faultSketches.js';

/** Generates the shutdown of a client that has a session. */
export function stop(forMs: number): fc.Arbitrary<{ at: number; client: number; stop: true }> {
  return fc.record({
    at: instant(forMs),
    client: fc.integer({ min: sessionClientsFrom, max: 9 }),
    stop: fc.constant(true as const),
  });
}

export function loadItem<C>(
  forMs: number,
  command: fc.Arbitrary<C>,
  query: fc.Arbitrary<unknown>,
): fc.Arbitrary<LoadItem<C>> {
  const when = { at: instant(forMs), client: fc.nat(9) };
  const patience = fc.option(fc.integer({ min: 1, max: 400 }), { freq: 8 });
  const item = fc.oneof(
    { arbitrary: fc.record({ ...when, patience, command }), weight: 3 },
    { arbitrary: fc.record({ ...when, patience, query }), weight: 1 },
  );
  return item.map(({ patience: abortAfterMs, ...rest }) => {
    const plain =
      'query' in rest && rest.query === undefined ? { at: rest.at, client: rest.client } : rest;
    return abortAfterMs === null ? plain : { ...plain, abortAfterMs };
  });
}
