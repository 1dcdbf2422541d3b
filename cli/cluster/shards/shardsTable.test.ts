import { describe, expect, it } from 'vitest';
import type { ShardGroupReport } from '../../../services/platform/sharding/admin/shardsReport.js';
import { progressText, shardsTable } from './shardsTable.js';

const group = (name: string, overrides: Partial<ShardGroupReport> = {}): ShardGroupReport => ({
  name,
  servers: ['a:1', 'b:1'],
  leaderId: 's1',
  error: null,
  isLeaving: false,
  slots: 8_192,
  ranges: [],
  slotsPlanned: 8_192,
  rangesPlanned: [],
  keys: 12,
  leaving: [],
  waiting: [],
  ...overrides,
});
const report = (...groups: ShardGroupReport[]) => ({ plan: 2, groups, left: [] });
const leaving = [{ to: 'main/2', slots: 300, now: 64 }];
const unreachable = group('main/2', {
  error: 'main/2 does not answer',
  leaderId: null,
  slots: null,
  keys: null,
});

describe('the table of groups', () => {
  it('has a line for each group and for each move', () => {
    expect(shardsTable(report(group('main', { leaving }), group('main/2')))).toEqual([
      'GROUP   LEADER  SLOTS  KEYS  SERVERS',
      'main    s1       8192    12  a:1, b:1',
      'main/2  s1       8192    12  a:1, b:1',
      '300 slots of main moving to main/2: 64 of them in flight',
    ]);
  });

  it('lists what waits for a group without a majority', () => {
    expect(shardsTable(report(group('main', { leaving }), unreachable)).slice(2)).toEqual([
      'main/2  -           -     -  a:1, b:1',
      'main/2 does not answer; 8,192 slots wait for it',
      '300 slots of main moving to main/2: waiting for that group',
    ]);
  });
});

it('names the group that a transaction with locked slots waits for', () => {
  const waiting = [{ slots: 2, forMs: 5_400, groups: ['main', 'main/2', 'main/3'] }];
  const lines = shardsTable(report(group('main', { waiting }), unreachable));
  expect(lines.at(-1)).toBe(
    '2 slots of main locked for 5 seconds by a transaction, which waits for main/2',
  );
});

describe('the progress of a change', () => {
  it('reports the slots moved, and estimates the remaining time', () => {
    const moving = report(group('main', { leaving, slots: 8_492 }), group('main/2'));
    expect(progressText(moving, 300, 0)).toBe('0 of 300 slots moved');
    expect(progressText(moving, 1_200, 9_000)).toBe(
      '900 of 1,200 slots moved, about 3 seconds left',
    );
  });

  it('is not complete until a leaving group is removed', () => {
    const empty = group('main/3', { isLeaving: true, slots: 0, slotsPlanned: 0 });
    const text = progressText(report(group('main'), group('main/2'), empty), 300, 0);
    expect(text).toBe('the groups confirm that nothing is left in main/3');
  });

  it('names an unreachable group', () => {
    const text = progressText(report(group('main', { leaving }), unreachable), 300, 0);
    expect(text).toBe('300 slots to move; main/2 does not answer');
  });
});
