import { describe, expect, it } from 'vitest';
import {
  identityRecord,
  incarnationOf,
  isGroupDrained,
  lastRecoveryOf,
  pendingRecoveryOf,
  plannedIdOf,
  recoveryFields,
  type ShardConfiguration,
  supersedes,
  unplanned,
} from './shardConfiguration.js';

describe('a stored plan', () => {
  const stored =
    '{"number":0,"groups":{},"ranges":[],"emptied":{"east":2},"seeking":7,' +
    '"anew":{"number":5,"ranges":[]},"identities":{"east":{"id":"e1","life":2}}}';

  it('is written with the keys of every release, in the order of the fields', () => {
    const plan: ShardConfiguration = {
      ...unplanned,
      ...recoveryFields({
        incarnations: { east: 2 },
        pendingRecovery: 7,
        lastRecovery: { number: 5, ranges: [] },
      }),
      identities: { east: identityRecord('e1', 2) },
    };
    expect(JSON.stringify(plan)).toBe(stored);
  });

  it('is read from those keys', () => {
    const plan = JSON.parse(stored) as ShardConfiguration;
    expect([pendingRecoveryOf(plan), lastRecoveryOf(plan)?.number]).toEqual([7, 5]);
    expect([incarnationOf(plan, 'east'), incarnationOf(plan, 'west')]).toEqual([2, 0]);
    expect(plannedIdOf(plan, 'east')).toBe('e1');
  });

  it('loses a field that is set to undefined, and keeps those that are not given', () => {
    const plan = { ...JSON.parse(stored), ...recoveryFields({ pendingRecovery: undefined }) };
    expect(JSON.stringify(plan)).toBe(stored.replace('"seeking":7,', ''));
  });
});

it('a replaced planner supersedes nothing, and a group that never joined is not drained', () => {
  const current = { ...unplanned, number: 2, planner: 'a', takeovers: [1] };
  expect(supersedes({ ...unplanned, number: 9, planner: 'b' }, current)).toBe(false);
  expect(supersedes({ ...current, number: 0, planner: 'b' }, current)).toBe(false);
  expect(isGroupDrained(current, 'c')).toBe(false);
});
