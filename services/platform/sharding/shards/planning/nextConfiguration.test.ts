import { describe, expect, it } from 'vitest';
import { createActor } from 'xstate';
import type { ShardConfiguration } from '../shardConfiguration.js';
import { needsIdentity, nextConfiguration, type ShardsEvent } from './nextConfiguration.js';
import { shards } from './shardController.js';

/** East is leaving, and still owns the shards from 7. */
const draining: ShardConfiguration = {
  number: 3,
  planner: 'west',
  groups: { west: ['a:1'] },
  leaving: { east: ['b:1'] },
  ranges: [{ first: 0, last: 9, group: 'west' }],
};
const owners = [{ first: 7, last: 9, group: 'east' }];
const cancel: ShardsEvent = { type: 'cancel', number: 3, owners };
const after = (...events: readonly ShardsEvent[]) =>
  events.reduce((plan, event) => nextConfiguration(plan, event, 10), draining);

describe('cancel', () => {
  it('leaves shards with their owners, and keeps a leaving group that has some', () => {
    expect(after(cancel)).toEqual({
      number: 4,
      cancelled: 4,
      planner: 'west',
      groups: { west: ['a:1'], east: ['b:1'] },
      ranges: [{ first: 0, last: 6, group: 'west' }, ...owners],
    });
  });

  it('lets a drained group leave', () => {
    expect(after({ ...cancel, owners: draining.ranges }).leaving).toEqual(draining.leaving);
  });

  it('is rejected if the plan has changed since the owners were fetched', () => {
    expect(() => after({ type: 'emptied', groups: ['east'] }, cancel)).toThrow('has changed');
  });
});

it('rebalances uneven groups, and rejects a rebalance of even ones', () => {
  const rebalance = { type: 'rebalance' } as const;
  expect(after(cancel, rebalance).ranges.at(-1)).toEqual({ first: 5, last: 9, group: 'east' });
  expect(() => after(cancel, rebalance, rebalance)).toThrow('evenly already');
});

it('keeps a rate limit through other changes, until it is set to 0', () => {
  const limit = { type: 'limit', bytesPerSecond: 5 } as const;
  expect(after(limit, { ...cancel, number: 4 }).moveBytesPerSecond).toBe(5);
  expect(after(limit, { ...limit, bytesPerSecond: 0 })).toEqual({ ...draining, number: 5 });
});

it('reinstates a leaving group if all others are lost, which older servers cannot apply', () => {
  const lose = { type: 'lose', groups: ['west'] } as const;
  const reinstating = { ...lose, reinstate: ['east'] };
  expect(() => after(lose)).toThrow('no group would be left');
  expect(after(reinstating).ranges).toEqual([{ first: 0, last: 9, group: 'east' }]);
  expect([lose, reinstating].map(needsIdentity)).toEqual([false, true]);
});

it('rejects an empty join, an unknown owner and a known plan, and cancels a single shard', () => {
  const cancelAt = (group: string) => after({ ...cancel, owners: [{ first: 9, last: 9, group }] });
  expect(() => after({ type: 'join', groups: {} })).toThrow('name a group');
  expect(() => cancelAt('north')).toThrow('north is no group');
  expect(cancelAt('east').ranges).toHaveLength(2);
  const learn = { type: 'learn', configuration: draining } as const;
  expect(() => nextConfiguration({ ...draining, takeovers: [3] }, learn, 10)).toThrow(
    'already known',
  );
});

it.each([
  ['a planner keeps all', 'west', 0],
  ['a standalone controller forgets the oldest', undefined, 1],
])('of more than 100 leaving groups, %s', (_, planner, forgottenCount) => {
  const names = Array.from({ length: 100 }, (__, n) => `g${n}`);
  const leaving = Object.fromEntries(names.map((name) => [name, []]));
  const plan = { ...draining, groups: { west: [], east: [] }, leaving, planner };
  const next = nextConfiguration(plan, { type: 'leave', groups: ['east'] }, 10);
  expect(Object.keys(next.leaving!)).toEqual([...names.slice(forgottenCount), 'east']);
});

it('the state of the controller shows whether it has groups, and whether they recover', () => {
  const controller = createActor(shards(4)).start();
  const events: ShardsEvent[] = [
    { type: 'join', groups: { a: [], b: [] } },
    { type: 'lose', groups: ['b'] },
    { type: 'found', seeking: 2, has: { a: { owned: [], open: [] } } },
    { type: 'leave', groups: ['a'] },
  ];
  const states = events.map((event) => {
    controller.send(event);
    return controller.getSnapshot().value;
  });
  expect(states).toEqual(['divided', 'seeking', 'divided', 'empty']);
});
