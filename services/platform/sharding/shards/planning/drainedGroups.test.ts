/** Tests the removal of a group while transactions name it as their last participant. */
import { describe, expect, it } from 'vitest';
import { SyncPromise } from '../../../../../sim/groups/syncPromise.js';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { slow } from '../../../../../testSupport/sampling.js';
import { fromShardReducer } from '../fromShardReducer.js';
import { jsonShardCodec as codec } from '../shardCodec.js';
import { isGroupDrained } from '../shardConfiguration.js';
import { sharded } from '../sharded.js';

const sums = fromShardReducer({
  shardCount: 3,
  initial: 0,
  shardOf: (shard: number) => shard,
  apply: (sum) => ({ state: sum + 1, result: sum + 1 }),
});

/** The groups a, b and c, which own the shards 0, 1 and 2. The planner is a. */
function cluster() {
  const clock = new ManualClock();
  const link = {
    isDown: (_from: string, _to: string, _isTransaction: boolean) => false,
    delayMs: (_to: string, _order: string | undefined) => 1,
  };
  let index = 0;
  const apply = (group: string, command: any): any =>
    machines[group]!.apply(command, { index: ++index, term: 1, at: index, random: () => 0 });
  const create = (group: string) => {
    const execute = (to: string, command: any): any =>
      new SyncPromise((resolve, reject) =>
        clock.schedule(link.delayMs(to, codec.readOrder(command)?.order), () => {
          const isTransaction = codec.transactions!.readOrder(command) !== undefined;
          if (link.isDown(group, to, isTransaction)) reject(new Error('down'));
          else resolve(apply(to, command));
        }),
      );
    return sharded(sums(), { group, isFirst: group === 'a', neighbours: { execute } });
  };
  const machines = Object.fromEntries(['a', 'b', 'c'].map((name) => [name, create(name)]));
  for (const [name, machine] of Object.entries(machines)) {
    const propose = (command: unknown, onSettled?: (isApplied: boolean) => void) =>
      void clock.schedule(1, () => {
        apply(name, command);
        onSettled?.(true);
      });
    machine.lead!({ term: 1, clock, propose });
  }
  const plan = (event: any) => apply('a', codec.order({ order: 'plan', event }));
  plan({ type: 'join', groups: { a: [], b: [], c: [] } });
  clock.advance(3_000);
  for (const id of Object.keys(machines)) apply(id, codec.order({ order: 'identify', id }));
  const step = (group: string, command: any): any =>
    codec.transactions!.readAnswer(apply(group, codec.transactions!.order(command)));
  /** Begins a transaction of `from` and c, whose coordinator then dies. Returns its commit. */
  const begin = (from: 'a' | 'b') => {
    const parts = [
      { group: from, commands: [from === 'a' ? 0 : 1] },
      { group: 'c', commands: [2] },
    ];
    const { transaction, life, floor } = step(from, { order: 'begin', parts });
    const identity = { from, transaction, life, floor };
    return () => step('c', { order: 'decide', ...identity, commands: [2], isReady: true }).isDone;
  };
  const sumOf = (shard: number) => {
    const owns = ({ first, last }: any) => first <= shard && shard <= last;
    const owner = Object.values(machines).find((item) => item.shardStatus().owned.some(owns))!;
    return owner.query!(shard);
  };
  const isDrained = () => isGroupDrained(machines.a!.shardStatus().plan, 'c');
  const isLocked = (group: string) => machines[group]!.shardActivity!().lockHolders.length > 0;
  const leave = () => plan({ type: 'leave', groups: ['c'] });
  const sendPlanTo = (group: string) =>
    apply(group, codec.order({ order: 'follow', configuration: machines.a!.shardStatus().plan }));
  return { clock, link, sendPlanTo, plan, leave, begin, sumOf, isDrained, isLocked };
}

describe('a leaving group', () => {
  it.each(['a', 'b'] as const)('stays until %s has learned what it committed', (from) => {
    const { clock, link, leave, begin, sumOf, isDrained } = cluster();
    link.isDown = (_from, _to, isTransaction) => isTransaction;
    expect(begin(from)()).toBe(true);
    leave();
    clock.advance(30_000);
    expect(isDrained()).toBe(false);
    link.isDown = () => false;
    clock.advance(30_000);
    expect([isDrained(), sumOf(from === 'a' ? 0 : 1), sumOf(2)]).toEqual([true, 1, 1]);
  });

  it('stays for a transaction that it commits between two reports of one poll', slow, () => {
    const { clock, link, sendPlanTo, leave, begin, isDrained } = cluster();
    link.isDown = (_from, _to, isTransaction) => isTransaction;
    // The planner's first request is so slow that c has meanwhile got the plan from another group.
    let count = 0;
    link.delayMs = (to, order) => (to === 'c' && order === 'follow' && count++ === 0 ? 5_000 : 1);
    leave();
    clock.advance(10);
    expect(begin('b')()).toBe(true);
    sendPlanTo('c');
    clock.advance(30_000);
    expect(isDrained()).toBe(false);
  });
});

describe('a transaction that names a drained group', () => {
  function afterRemoval() {
    const world = cluster();
    world.leave();
    world.clock.advance(5_000);
    expect(world.isDrained()).toBe(true);
    world.link.isDown = (_from, to) => to === 'c';
    return world;
  }

  it.each(['a', 'b'] as const)('is aborted by %s once no coordinator can commit it', (from) => {
    const { clock, begin, sumOf, isLocked } = afterRemoval();
    begin(from);
    clock.advance(7_900);
    expect(isLocked(from)).toBe(true);
    clock.advance(3_000);
    expect([isLocked(from), sumOf(0), sumOf(1)]).toEqual([false, 0, 0]);
  });

  it('is not aborted by a group that has missed the return of that group', slow, () => {
    const { clock, link, plan, begin, sumOf, isLocked } = afterRemoval();
    link.isDown = (from, to) => from === 'b' || to === 'b';
    plan({ type: 'join', groups: { c: [] } });
    clock.advance(5_000);
    expect(begin('b')()).toBe(true);
    clock.advance(30_000);
    expect(isLocked('b')).toBe(true);
    link.isDown = () => false;
    clock.advance(30_000);
    expect([sumOf(1), sumOf(2)]).toEqual([1, 1]);
  });
});
