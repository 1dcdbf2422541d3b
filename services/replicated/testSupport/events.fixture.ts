/** Test fixture: arbitrary events for the recipes, from domains small enough to collide. */
import * as fc from 'fast-check';

const twoNames = fc.constantFrom('a', 'b');
const fiveNames = fc.constantFrom('a', 'b', 'c', 'd', 'e');
const token = fc.integer({ min: 1, max: 4 });
const earlyToken = fc.constantFrom(1, 1, 2);
const leaseMs = fc.constantFrom(40, 250, 1_500, 1_500);
const typeTag = <T extends string>(type: T) => fc.constant(type);

/** Events for locks and semaphores. */
export const semaphoreEvent = fc.oneof(
  {
    arbitrary: fc.record({
      type: typeTag('acquire'),
      claim: fiveNames,
      holder: fiveNames,
      leaseMs,
      mayWait: fc.constantFrom(true, true, false),
    }),
    weight: 2,
  },
  fc.record({ type: typeTag('renew'), claim: fiveNames, token, leaseMs }),
  fc.record(
    { type: typeTag('release'), claim: fiveNames, token },
    { requiredKeys: ['type', 'claim'] },
  ),
);

/** The start time of every simulation: 1 January 2020. */
export const beginningMs = 1_577_836_800_000;

const tickMs = fc.nat(10).map((ticks) => beginningMs + 400 * ticks);
const mayRepeat = fc.constantFrom(true, true, false);
const cronClaim = fc
  .record({ type: typeTag('claim'), claim: twoNames, runner: twoNames, tickMs, leaseMs, mayRepeat })
  .map((event) => ({
    ...event,
    atMs: event.tickMs + 30,
    ...(event.runner === event.claim && { repeatsMax: 1 }),
    ...(!event.mayRepeat && { latestMs: event.tickMs + 300 }),
  }));
export const cronEvent = fc.oneof(
  fc.constant({ type: 'look' } as const),
  { arbitrary: cronClaim, weight: 4 },
  {
    arbitrary: fc.record({ type: typeTag('done'), claim: twoNames, token: earlyToken }),
    weight: 2,
  },
  fc.record({ type: typeTag('decline'), claim: twoNames, token: earlyToken }),
  fc.record({ type: typeTag('renew'), claim: twoNames, token, leaseMs }),
);
export const queueEvent = fc.oneof(
  { arbitrary: fc.record({ type: typeTag('push'), value: twoNames }), weight: 3 },
  { arbitrary: fc.record({ type: typeTag('take'), claim: fiveNames, leaseMs }), weight: 4 },
  { arbitrary: fc.record({ type: typeTag('acknowledge'), token }), weight: 3 },
  fc.record({ type: typeTag('renew'), claim: fiveNames, token, leaseMs }),
  fc.record({ type: typeTag('giveBack'), token }),
  fc.record({ type: typeTag('leave'), claim: fiveNames }),
);
const version = fc.option(fc.nat(6), { nil: undefined });
export const mapEvent = fc.oneof(
  fc.record({ type: typeTag('set'), key: twoNames, value: fc.nat(9), version }),
  fc.record({ type: typeTag('delete'), key: twoNames, version }),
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
  fc.record({ type: typeTag('leave'), groups: someGroups }),
  fc
    .record({ type: typeTag('move'), first: fc.nat(9), group })
    .map((event) => ({ ...event, last: event.first })),
);

export const counterEvent = fc.record({
  type: typeTag('add'),
  by: fc.integer({ min: -3, max: 9 }),
});
