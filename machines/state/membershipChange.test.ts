/** Checks that the membership chart agrees with its functions, and that a change completes. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createActor, type EventFrom } from 'xstate';
import { members } from '../../testSupport/charts/script.js';
import { slow } from '../../testSupport/sampling.js';
import { decodeConfiguration, encodeConfiguration } from './configuration.js';
import { changeMachine, changeState, votersOf } from './membershipChange.js';

const servers = ['S1', 'S2', 'S3', 'S4', 'S5', 'S6', 'S7'];

const events: fc.Arbitrary<EventFrom<typeof changeMachine>[]> = fc.array(
  fc.oneof(
    fc
      .subarray(servers, { minLength: 1 })
      .map((wanted) => ({ type: 'ChangeMembers' as const, wanted, known: members(wanted) })),
    fc.boolean().map((hasCaughtUp) => ({ type: 'committed' as const, hasCaughtUp })),
  ),
  { maxLength: 30, size: 'max' },
);

/** Runs random event sequences, and passes each transition to `check`. */
async function runRandomChanges(check: (before: string, after: string) => void) {
  const run = (sequence: EventFrom<typeof changeMachine>[]) => {
    const initialMembers = members(['S1', 'S2', 'S3']);
    const actor = createActor(changeMachine, { input: { members: initialMembers } }).start();
    for (const event of sequence) {
      const before = actor.getSnapshot();
      actor.send(event);
      const { value, context } = actor.getSnapshot();
      const { configuration: config } = context;
      expect(changeState(config)).toBe(value);
      expect(decodeConfiguration(config.index, encodeConfiguration(config))).toEqual(config);
      // Consecutive configurations share a voter set, so their quorums intersect.
      const oldHalves = before.context.configuration.voters.map((half) => [...half].sort().join());
      const newHalves = config.voters.map((half) => [...half].sort().join());
      expect(oldHalves.some((half) => newHalves.includes(half))).toBe(true);
      check(before.value, value);
    }
  };
  await fc.assert(fc.property(events, run), { seed: 1, numRuns: 300, endOnFailure: true });
}

describe('a membership change', () => {
  it(
    'keeps chart and configuration in the same state, with overlapping quorums',
    slow,
    async () => {
      const seen = new Set<string>();
      await runRandomChanges((before, after) => seen.add(`${before} ${after}`));
      expect([...seen].sort()).toEqual([
        'joint joint',
        'joint settled',
        'learning joint',
        'learning learning',
        'learning settled',
        'settled joint',
        'settled learning',
        'settled settled',
      ]);
    },
  );

  it('ends with the target voters, and retires the removed ids', () => {
    const actor = createActor(changeMachine, { input: { members: members(['S1', 'S2']) } }).start();
    actor.send({ type: 'ChangeMembers', wanted: ['S2', 'S3'], known: members(['S2', 'S3']) });
    for (const hasCaughtUp of [false, true, true]) actor.send({ type: 'committed', hasCaughtUp });
    const { configuration: config } = actor.getSnapshot().context;
    expect(votersOf(config)).toEqual(['S2', 'S3']);
    expect(config).toMatchObject({ wanted: [], outgoing: [], retired: ['S1'] });
  });
});

it.each([
  [['S1', 'S2'], 'settled'],
  [['S1'], 'joint'],
  [['S1', 'S3'], 'learning'],
])('a change from S1 and S2 to %j begins as %s', (wanted, state) => {
  const actor = createActor(changeMachine, { input: { members: members(['S1', 'S2']) } }).start();
  actor.send({ type: 'ChangeMembers', wanted, known: members(wanted) });
  expect(actor.getSnapshot().value).toBe(state);
});
