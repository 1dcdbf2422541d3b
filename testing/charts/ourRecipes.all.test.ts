/**
 * Model-based tests of the recipes, over every transition. Each machine is compared with a hosted
 * instance of itself, which is serialized and deserialized at every step.
 */
import { afterEach, beforeEach, describe, it, vi } from 'vitest';
import {
  balanceShards,
  isOwnedBy,
} from '../../services/platform/sharding/shardable/shardRanges.js';
import type { ShardsEvent } from '../../services/platform/sharding/shards/planning/nextConfiguration.js';
import { shards } from '../../services/platform/sharding/shards/planning/shardController.js';
import {
  type ShardConfiguration,
  unplanned,
} from '../../services/platform/sharding/shards/shardConfiguration.js';
import { counter } from '../../services/replicated/recipes/counter.js';
import { type CronContext, type CronEvent, cron } from '../../services/replicated/recipes/cron.js';
import { map } from '../../services/replicated/recipes/map.js';
import { type QueueEvent, queue } from '../../services/replicated/recipes/queue.js';
import { type SemaphoreEvent, semaphore } from '../../services/replicated/recipes/semaphore.js';
import { hostedSut, logTimeMs } from '../testSupport/hostedSut.fixture.js';
import { testPaths } from './testPaths.js';

beforeEach(() => void vi.spyOn(Date, 'now').mockReturnValue(logTimeMs));
afterEach(() => void vi.restoreAllMocks());

const claims = ['ann', 'bob'] as const;
const leaseMs = 1_000;
/** Every step serializes the instance, so pairs of steps get less than the default budget. */
const pairStepsMax = 300;

describe('a hosted instance matches its machine on every transition', () => {
  it.each([1, 2])('for a semaphore with %i permits', async (permits) => {
    const machine = semaphore(permits);
    await testPaths(machine, {
      sut: () => hostedSut(machine),
      pairStepsMax,
      events: ({ context }) =>
        claims.flatMap((claim): SemaphoreEvent[] => [
          { type: 'acquire', claim, holder: claim, leaseMs, mayWait: true },
          { type: 'acquire', claim, holder: claim, leaseMs, mayWait: false },
          { type: 'renew', claim, token: context.lastToken, leaseMs },
          { type: 'release', claim },
          { type: 'release', claim, token: context.lastToken },
        ]),
      abstract: ({ value, context: { lastToken, holders, waiters } }) =>
        JSON.stringify([
          value,
          holders.map(({ claim, token }) => [claim, token === lastToken]),
          waiters.map(({ claim }) => claim),
        ]),
      invariants: {
        Fair: ({ context: { holders, waiters } }) =>
          holders.length <= permits && (waiters.length === 0 || holders.length === permits),
      },
    });
  });

  it('for a shard controller', async () => {
    const machine = shards(4);
    // This controller replaced a lost one, which had published a newer plan than this one knows.
    const latest = { ...unplanned, number: 2, takeovers: [2] };
    const from = machine.resolveState({ value: 'empty', context: { latest, earlier: [] } });
    await testPaths(machine, {
      from,
      sut: () => hostedSut(machine, from),
      pairStepsMax,
      // Events that name an unknown group throw, and the chart has no transition for that.
      events: ({ context }) => claims.flatMap((group) => shardsEvents(context.latest, group)),
      abstract: ({ value, context: { latest } }) => {
        const { ranges, groups, leaving = {}, lost = {}, takeovers } = latest;
        const names = [groups, leaving, lost].map((set) => Object.keys(set).toSorted());
        return JSON.stringify([value, ranges, names, takeovers]);
      },
    });
  });

  it('for a cron job', async () => {
    const context: CronContext = { lastMs: logTimeMs - 10_000, lastToken: 0 };
    const from = cron.resolveState({ value: 'waiting', context });
    await testPaths(cron, {
      from,
      sut: () => hostedSut(cron, from),
      pairStepsMax,
      events: ({ context: { lastMs, lastToken, owedMs } }) =>
        claims.flatMap((claim): CronEvent[] => [
          ...[lastMs + 1, owedMs ?? lastMs].flatMap((tickMs) =>
            [false, true].map((mayRepeat) => {
              const due = { tickMs, atMs: tickMs, leaseMs, mayRepeat };
              return { type: 'claim', claim, runner: claim, ...due } as const;
            }),
          ),
          ...(['renew', 'done', 'decline'] as const).map(
            (type) => ({ type, claim, token: lastToken, leaseMs }) as const,
          ),
          { type: 'look' },
        ]),
      abstract: ({ value, context: { run, owedMs } }) =>
        JSON.stringify([value, run?.claim, run?.mayRepeat, owedMs !== undefined]),
      invariants: {
        HasRun: ({ value, context: { run } }) => (value === 'running') === (run !== undefined),
      },
    });
  });

  it('for a queue', async () => {
    await testPaths(queue, {
      sut: () => hostedSut(queue),
      pairStepsMax,
      events: ({ context: { ready, taken, lastToken } }): readonly QueueEvent[] => [
        ...(ready.length + taken.length < 2 ? [{ type: 'push', value: 'parcel' } as const] : []),
        ...taken.map(({ token }) => ({ type: 'acknowledge', token }) as const),
        ...claims.flatMap((claim): QueueEvent[] => [
          { type: 'take', claim, leaseMs },
          ...taken
            .filter((item) => item.claim === claim)
            .map(({ token }) => ({ type: 'renew', claim, token, leaseMs }) as const),
          { type: 'leave', claim },
        ]),
        { type: 'giveBack', token: lastToken },
      ],
      abstract: ({ value, context: { ready, taken, lastToken } }) =>
        JSON.stringify([
          value,
          ready.length,
          taken.map(({ claim, token }) => [claim, token === lastToken]),
        ]),
      unreachable: {
        'queue: acknowledge line 1': 'it rejects an unknown token: its action always throws',
      },
    });
  });

  it('for a map', async () => {
    await testPaths(map, {
      sut: () => hostedSut(map),
      pairStepsMax,
      events: ({ context: { entries } }) =>
        ['a', 'b'].flatMap((key) => [
          { type: 'set', key, value: 1, version: entries.get(key)?.version ?? 0 } as const,
          { type: 'set', key, value: 2 } as const,
          { type: 'delete', key } as const,
        ]),
      abstract: ({ context: { entries } }) => [...entries.keys()].toSorted().join(),
    });
  });

  it('for a counter', async () => {
    await testPaths(counter, {
      sut: () => hostedSut(counter),
      pairStepsMax,
      events: () => [
        { type: 'add', by: 2 },
        { type: 'add', by: -1 },
      ],
      abstract: ({ context }) => String(Math.max(-2, Math.min(2, context.value))),
    });
  });
});

/** Returns the events that are valid for `group` under the plan `latest`. */
function shardsEvents(latest: ShardConfiguration, group: string): readonly ShardsEvent[] {
  const { groups, leaving = {}, lost = {}, ranges, seeking, takeovers = [] } = latest;
  const [name, address] = [[group], { [group]: [`${groups[group]?.[0] ?? ''}1`] }];
  const range = { first: 0, last: 1, group };
  const names = Object.keys(groups);
  const isUneven =
    names.length > 1 && !balanceShards(ranges, names, 4).every((one) => isOwnedBy(ranges, one));
  const hasLeaving = Object.keys(leaving).length > 0;
  const events: (ShardsEvent | false)[] = [
    group in groups && { type: 'leave', groups: name },
    group in groups && { type: 'locate', groups: address },
    group in groups && !isOwnedBy(ranges, range) && { type: 'move', ...range },
    group in groups && Object.keys(groups).length > 1 && { type: 'lose', groups: name },
    !(group in groups) && !(group in lost) && { type: 'join', groups: address },
    isUneven && { type: 'rebalance' },
    group in groups &&
      seeking === undefined &&
      hasLeaving && { type: 'cancel', number: latest.number, owners: [range] },
    latest.moveBytesPerSecond === undefined && { type: 'limit', bytesPerSecond: 1_000 },
    group in leaving && { type: 'emptied', groups: name },
    seeking !== undefined && {
      type: 'found',
      seeking,
      has: Object.fromEntries(
        Object.keys({ ...groups, ...leaving }).map((id) => [id, { owned: [], open: [] }]),
      ),
    },
    takeovers[0] === 2 && { type: 'learn', configuration: { ...unplanned, number: 3 } },
  ];
  return events.filter((event) => event !== false);
}
