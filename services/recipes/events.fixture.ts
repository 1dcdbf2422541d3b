/** Test fixture: arbitrary events for the recipes, from domains small enough to collide. */
import * as fc from 'fast-check';

const few = fc.constantFrom('a', 'b');
const many = fc.constantFrom('a', 'b', 'c', 'd', 'e');
const token = fc.integer({ min: 1, max: 4 });
const early = fc.constantFrom(1, 1, 2);
const leaseMs = fc.constantFrom(40, 250, 1_500, 1_500);
const of = <T extends string>(type: T) => fc.constant(type);

/** Events for locks and semaphores. */
export const semaphoreEvent = fc.oneof(
  {
    arbitrary: fc.record({
      type: of('acquire'),
      claim: many,
      holder: many,
      leaseMs,
      mayWait: fc.constantFrom(true, true, false),
    }),
    weight: 2,
  },
  fc.record({ type: of('renew'), claim: many, token, leaseMs }),
  fc.record({ type: of('release'), claim: many, token }, { requiredKeys: ['type', 'claim'] }),
);

/** The start time of every simulation: 1 January 2020. */
export const beginningMs = 1_577_836_800_000;

const tickMs = fc.nat(10).map((ticks) => beginningMs + 400 * ticks);
const mayRepeat = fc.constantFrom(true, true, false);
const cronClaim = fc
  .record({ type: of('claim'), claim: few, runner: few, tickMs, leaseMs, mayRepeat })
  .map((event) => ({
    ...event,
    atMs: event.tickMs + 30,
    ...(!event.mayRepeat && { latestMs: event.tickMs + 300 }),
  }));
export const cronEvent = fc.oneof(
  fc.constant({ type: 'look' } as const),
  { arbitrary: cronClaim, weight: 4 },
  { arbitrary: fc.record({ type: of('done'), claim: few, token: early }), weight: 2 },
  fc.record({ type: of('decline'), claim: few, token: early }),
  fc.record({ type: of('renew'), claim: few, token, leaseMs }),
);
export const queueEvent = fc.oneof(
  { arbitrary: fc.record({ type: of('push'), value: few }), weight: 3 },
  { arbitrary: fc.record({ type: of('take'), claim: many, leaseMs }), weight: 4 },
  { arbitrary: fc.record({ type: of('acknowledge'), token }), weight: 3 },
  fc.record({ type: of('renew'), claim: many, token, leaseMs }),
  fc.record({ type: of('giveBack'), token }),
  fc.record({ type: of('leave'), claim: many }),
);
const version = fc.option(fc.nat(6), { nil: undefined });
export const mapEvent = fc.oneof(
  fc.record({ type: of('set'), key: few, value: fc.nat(9), version }),
  fc.record({ type: of('delete'), key: few, version }),
);

const group = fc.constantFrom('a', 'b', 'c', 'd');
const someGroups = fc.uniqueArray(group, { minLength: 1, maxLength: 2 });
/** Events for a controller of ten shards. */
export const shardsEvent = fc.oneof(
  {
    arbitrary: someGroups.map((names) => ({
      type: 'join' as const,
      groups: Object.fromEntries(names.map((name) => [name, [`${name}1`]])),
    })),
    weight: 2,
  },
  fc.record({ type: of('leave'), groups: someGroups }),
  fc
    .record({ type: of('move'), first: fc.nat(9), group })
    .map((event) => ({ ...event, last: event.first })),
);

export const counterEvent = fc.record({ type: of('add'), by: fc.integer({ min: -3, max: 9 }) });
