import { expect, it } from 'vitest';
import { drawn } from '../../properties/search/campaign.js';
import { type KvSchedule, kvSchedules } from '../../properties/services/kv/kvSchedules.js';
import { type KvCase, playKv } from '../../properties/services/kv/playKv.js';
import { withFaultBursts } from './faultBursts.js';

const isRecovered = ({ losses }: KvSchedule) => losses?.[0]?.survivor !== undefined;
const isTight = ({ dataBytes }: KvSchedule) => dataBytes !== undefined && dataBytes < 2_000;

it.each([
  ['the operator repaired a group', 3, isRecovered],
  ['a write was rejected for lack of memory', 1, isTight],
])('under many faults, %s', (situation, groups, isSuitable) => {
  const schedules = withFaultBursts(kvSchedules({ groups, isDense: true }));
  const cases = Array.from({ length: 40 }, (_, run) => drawn(schedules, 5, run) as KvCase);
  const testCase = cases.find(({ schedule }) => schedule.servers === 3 && isSuitable(schedule))!;
  const { violations, sometimes, faults } = playKv(testCase);
  expect(violations).toEqual([]);
  expect(sometimes[situation]).toBeGreaterThan(0);
  expect(Object.values(faults).reduce((sum, { fired }) => sum + fired, 0)).toBeGreaterThan(8);
});
