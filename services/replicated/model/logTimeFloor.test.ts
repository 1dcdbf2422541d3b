import { expect, it } from 'vitest';
import { floorAt } from './logTimeFloor.js';

it('the floor counts microseconds from 2025 on, and leaves room in safe integers', () => {
  const floors = [-1, 0, 1.5, 2].map((ms) => floorAt(Date.UTC(2025, 0) + ms));
  expect(floors).toEqual([0, 0, 1_000, 2_000]);
  expect(floorAt(Date.UTC(9000, 0))).toBeLessThan(Number.MAX_SAFE_INTEGER - 1e15);
});
