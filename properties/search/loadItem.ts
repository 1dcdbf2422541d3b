/** Generators of client requests. */
import * as fc from 'fast-check';
import { type LoadItem, sessionClientsFrom } from '../../sim/schedule.js';
import { arbitraryTime } from './faultSketches.js';

/** Generates the shutdown of a client that has a session. */
export function clientStop(
  forMs: number,
): fc.Arbitrary<{ at: number; client: number; stop: true }> {
  return fc.record({
    at: arbitraryTime(forMs),
    client: fc.integer({ min: sessionClientsFrom, max: 9 }),
    stop: fc.constant(true as const),
  });
}

export function clientRequest<C>(
  forMs: number,
  command: fc.Arbitrary<C>,
  query: fc.Arbitrary<unknown>,
): fc.Arbitrary<LoadItem<C>> {
  const timeAndClient = { at: arbitraryTime(forMs), client: fc.nat(9) };
  const abortAfterMs = fc.option(fc.integer({ min: 1, max: 400 }), { freq: 8 });
  const item = fc.oneof(
    { arbitrary: fc.record({ ...timeAndClient, abortAfterMs, command }), weight: 3 },
    { arbitrary: fc.record({ ...timeAndClient, abortAfterMs, query }), weight: 1 },
  );
  return item.map(({ abortAfterMs, ...rest }) => {
    const request =
      'query' in rest && rest.query === undefined ? { at: rest.at, client: rest.client } : rest;
    return abortAfterMs === null ? request : { ...request, abortAfterMs };
  });
}
