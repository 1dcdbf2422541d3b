import { describe, expect, it } from 'vitest';
import { unplanned } from '../shards/shardConfiguration.js';
import type { ShardStatus } from '../shards/shardStatus.js';
import type { GroupResponse } from './fetchGroupStates.js';
import { isPlanned, shardsReport, unsettledSlots } from './shardsReport.js';

const plan = {
  number: 4,
  groups: { main: ['a:1'], 'main/2': ['b:1'] },
  ranges: [
    { first: 0, last: 9, group: 'main' },
    { first: 10, last: 29, group: 'main/2' },
  ],
  leaving: { 'main/3': ['c:1'] },
  emptied: { 'main/4': 1 },
};

const responseWith = (status: Partial<ShardStatus>): GroupResponse => ({
  status: { owned: [], open: [], plan, fronts: {}, ...status },
  keys: 7,
});

describe('shardsReport', () => {
  it('counts the owned, planned and outgoing slots of each group', () => {
    const responses = new Map([
      [
        'main',
        responseWith({
          owned: [{ first: 0, last: 24 }],
          open: [{ move: 5, at: 0, to: 'main/2', first: 10, last: 13 }],
        }),
      ],
      ['main/2', { error: 'main/2 does not answer' }],
      ['main/3', responseWith({ owned: [{ first: 25, last: 29 }] })],
    ]);
    const { groups, ...rest } = shardsReport(plan, responses, 9_000);
    expect(rest).toMatchObject({ plan: 4, left: ['main/4'], isRecovering: false });
    expect(groups).toMatchObject([
      {
        name: 'main',
        servers: ['a:1'],
        slots: 25,
        slotsPlanned: 10,
        keys: 7,
        isLeaving: false,
        leaving: [{ to: 'main/2', slots: 15, now: 4 }],
      },
      { name: 'main/2', slots: null, slotsPlanned: 20, error: 'main/2 does not answer' },
      { name: 'main/3', isLeaving: true, slots: 5, leaving: [{ to: 'main/2', slots: 5, now: 0 }] },
    ]);
  });

  it('shows one group with all slots while there is no plan', () => {
    const all = responseWith({ owned: [{ first: 0, last: 16_383 }], plan: unplanned });
    const { groups } = shardsReport(unplanned, new Map([['main', all]]), 0);
    expect(groups).toMatchObject([{ slots: 16_384, slotsPlanned: 16_384, leaving: [] }]);
  });

  it('lists transactions that have locked slots for at least a second', () => {
    const lock = { from: 'main', transaction: 7, shards: [1, 2], at: 8_000 };
    const transactions = [lock, { ...lock, at: 8_001 }];
    const { groups } = shardsReport(
      plan,
      new Map([['main/2', responseWith({ transactions })]]),
      9_000,
    );
    expect(groups).toMatchObject([
      { waiting: [{ slots: 2, forMs: 1_000, groups: ['main', 'main/2'] }] },
    ]);
  });
});

it('no change counts as planned by the report of a group that has not joined', () => {
  const report = shardsReport(unplanned, new Map([['main/2', responseWith({})]]), 0);
  expect(isPlanned(report, { type: 'rebalance' })).toBe(false);
});

it('the slots that must move to and from a silent group are all unsettled', () => {
  const responses = new Map([
    ['main', responseWith({ owned: [{ first: 3, last: 11 }] })],
    ['main/2', { error: 'down' }],
  ]);
  expect(unsettledSlots(shardsReport(plan, responses, 0))).toBe(3 + 2);
});
