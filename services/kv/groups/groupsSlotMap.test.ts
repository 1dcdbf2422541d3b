import { expect, it } from 'vitest';
import { latin1, latin1Bytes } from '../protocol/latin1.js';
import type { SlotGroup } from '../redis/slotMap.js';
import { encodeCommand, operation } from '../store/kvCommand.js';
import { MovingGroups } from './movingGroups.fixture.js';

const fronts = { s1: '10.0.0.1:7001', s2: '10.0.0.2:7001' };

/** Two groups. `secondFronts` has the Redis addresses of the second group's servers. */
function cluster(secondFronts: Readonly<Record<string, string>>) {
  const groups = new MovingGroups(['main', 'main/2'], () => 1);
  Object.assign(groups.group('main'), { fronts, leader: 's1' });
  Object.assign(groups.group('main/2'), { fronts: secondFronts, leader: 's2' });
  const ranges = [
    { first: 0, last: 8_000, group: 'main/2' },
    { first: 8_001, last: 16_383, group: 'main' },
  ];
  groups.plan = { ...groups.plan, number: 2, ranges };
  groups.move('main', 'main/2', { first: 0, last: 8_000 });
  const fetchGroups = (slots: ReturnType<typeof groups.process>['slots']) => {
    let result: readonly SlotGroup[] | undefined;
    slots.groups((slotGroups) => {
      result = slotGroups;
    });
    groups.clock.advance(2_000);
    return result;
  };
  return { groups, fetchGroups };
}

it('gives the same map and the same process ids on every process', () => {
  const { groups, fetchGroups } = cluster(fronts);
  const [all, first, second] = [['main', 'main/2'], ['main'], ['main/2']].map(
    (hosted) => groups.process(hosted, 's2').slots,
  );
  const slotGroups = fetchGroups(all!);
  expect(fetchGroups(first!)).toEqual(slotGroups);
  expect(fetchGroups(second!)).toEqual(slotGroups);
  const [main, secondGroup] = slotGroups!;
  expect(main!.slots).toEqual([{ first: 8_001, last: 16_383 }]);
  expect(secondGroup!.slots).toEqual([{ first: 0, last: 8_000 }]);
  expect(main!.processes.map(({ address }) => address)).toEqual([fronts.s1, fronts.s2]);
  expect(secondGroup!.processes).toEqual(main!.processes.toReversed());
  expect([all!.id, first!.id]).toEqual([main!.processes[1]!.id, main!.processes[1]!.id]);
  expect(all!.id).toMatch(/^[0-9a-f]{40}$/u);
});

it('names this process for a group with no known address', () => {
  const { groups, fetchGroups } = cluster({});
  const { slots } = groups.process(['main']);
  groups.group('main/2').isUp = false;
  const [main, secondGroup] = fetchGroups(slots)!;
  expect([main!.isServed, secondGroup!.isServed]).toEqual([true, false]);
  expect(secondGroup!.slots).toEqual([{ first: 0, last: 8_000 }]);
  expect(secondGroup!.processes).toEqual([{ id: slots.id, address: undefined }]);
});

it('redirects clients to the leader of a remote group', () => {
  const { groups } = cluster({ s1: '10.0.0.3:7001', s2: '10.0.0.4:7001' });
  const { slots } = groups.process(['main']);
  const get = (key: string) => encodeCommand(operation.get, 0, latin1Bytes(key));
  const redirection = (key: string) => {
    const reply = slots.redirectFor(get(key));
    return reply && latin1(reply);
  };
  groups.clock.advance(10);
  // This process forwards the command until it knows the leader's address.
  expect(redirection('b')).toBeUndefined();
  groups.clock.advance(10);
  expect(redirection('b')).toBe('-MOVED 3300 10.0.0.4:7001');
  expect(redirection('a')).toBeUndefined();
});
