/** Rebalances a store between two groups on a virtual clock, under the limits on moves. */

import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../../testSupport/manualClock.js';
import { storeCommandsByName } from '../../../../kv/store/commands/commandTable.js';
import { operation, setFlag } from '../../../../kv/store/kvCommand.js';
import { shardableKvStateMachine } from '../../../../kv/store/kvStore.js';
import { encodeCommand } from '../../../redis/protocol/commandEncoding.js';
import { keySlot } from '../../../redis/protocol/keySlot.js';
import { latin1, latin1Bytes } from '../../../redis/protocol/latin1.js';
import { slotCodec } from '../../../redis/protocol/slotCodec.js';
import type { Shards } from '../../shardable/shardRanges.js';
import type { ShardOrder } from '../controlCommands.js';
import { type ShardedStateMachine, sharded } from '../sharded.js';
import type { ShardStatus } from '../shardStatus.js';
import { Destinations } from './destinations.js';

const keyCount = 200;
const valueBytes = 5_000;
const lease = latin1Bytes('lease');

function setUp(aheadMs = 0) {
  const clock = new ManualClock();
  clock.advance(1_000_000);
  const limits = {
    memoryBytes: Number.POSITIVE_INFINITY,
    isAnswering: true,
    hasObstacle: false,
  };
  const stores = { west: shardableKvStateMachine(1), east: shardableKvStateMachine(2) };
  let index = 0;
  const apply = (group: 'west' | 'east', command: Uint8Array) => {
    const at = clock.wallMs() + (group === 'east' ? aheadMs : 0);
    return machines[group].apply(command, { index: ++index, term: 1, at, random: () => 0 });
  };
  const create = (
    group: 'west' | 'east',
  ): ShardedStateMachine<Uint8Array, Uint8Array, Uint8Array, Uint8Array> =>
    sharded(stores[group], {
      group,
      isFirst: group === 'west',
      codec: slotCodec,
      neighbours: { execute: async (_, command) => apply('east', command) },
      probe(_, done) {
        const room = {
          bytes: Math.max(0, limits.memoryBytes - stores.east.heldBytes()),
          server: 's2',
        };
        const obstacleFor = (slots: Shards) =>
          limits.hasObstacle && slots.last >= keySlot(latin1Bytes('foo')) ? 'too old' : undefined;
        const report = { wallMs: clock.wallMs() + aheadMs, room, obstacleFor };
        clock.schedule(2, () => done(limits.isAnswering ? report : undefined));
      },
    });
  const machines = { west: create('west'), east: create('east') };
  const control = (command: ShardOrder) => apply('west', slotCodec.order(command));
  for (let key = 0; key < keyCount; key++)
    apply(
      'west',
      encodeCommand(operation.set, 0, latin1Bytes(`k${key}`), new Uint8Array(valueBytes)),
    );
  apply(
    'west',
    encodeCommand(operation.set, setFlag.expiresIn, lease, lease, latin1Bytes('300000')),
  );
  control({ order: 'plan', event: { type: 'join', groups: { west: [], east: [] } } });
  control({ order: 'plan', event: { type: 'move', first: 0, last: 16_383, group: 'east' } });
  machines.west.lead!({
    term: 1,
    clock,
    propose: (command, onSettled) =>
      clock.schedule(1, () => {
        apply('west', command);
        onSettled?.(true);
      }),
  });
  const status = () =>
    slotCodec.readAnswer(machines.west.query!(slotCodec.statusQuery)) as ShardStatus;
  return {
    limits,
    status,
    east: stores.east,
    writeToWest: (command: Uint8Array) => apply('west', command),
    movedKeys: () => stores.east.counts().keys,
    limitRate: (moveBytesPerSecond: number | undefined) => {
      const { plan } = status();
      const configuration = { ...plan, number: plan.number + 1, moveBytesPerSecond };
      control({ order: 'follow', configuration } as ShardOrder);
    },
    remainingMs: (key: Uint8Array) =>
      Number(latin1(apply('east', encodeCommand(operation.expiry, 0, key, latin1Bytes('0'))), 1)),
    run: async (ms: number) => {
      for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 2) {
        clock.advance(2);
        await Promise.resolve();
      }
    },
  };
}

describe('a rebalance', () => {
  it('pauses before the destination is full, says why, and resumes with more room', async () => {
    const { limits, east, status, movedKeys, run } = setUp();
    limits.memoryBytes = 700_000;
    await run(2_000);
    expect(movedKeys()).toBeGreaterThan(0);
    expect(east.heldBytes()).toBeLessThan(limits.memoryBytes);
    const reason = expect.stringContaining('east has too little memory on s2') as string;
    expect(status()).toMatchObject({ open: [], blocked: [{ to: 'east', reason }] });
    limits.memoryBytes = 7_000_000;
    await run(2_000);
    expect([movedKeys(), status().blocked]).toEqual([keyCount + 1, undefined]);
  });

  it('freezes no slot with data that the destination cannot store', async () => {
    const { limits, status, movedKeys, writeToWest, run } = setUp();
    limits.hasObstacle = true;
    const { opcode } = storeCommandsByName.get('rpush')!.operation!;
    writeToWest(encodeCommand(opcode, 0, latin1Bytes('foo'), latin1Bytes('job')));
    await run(1_000);
    expect(movedKeys()).toBeGreaterThan(0);
    expect(status()).toMatchObject({ open: [], blocked: [{ to: 'east', reason: 'too old' }] });
    limits.hasObstacle = false;
    await run(2_000);
    expect([movedKeys(), status().blocked]).toEqual([keyCount + 2, undefined]);
  });

  it('freezes no slot while the destination does not answer the probe', async () => {
    const { limits, status, movedKeys, run } = setUp();
    limits.isAnswering = false;
    await run(1_000);
    expect([movedKeys(), status().open]).toEqual([0, []]);
  });

  it('keeps to the rate limit, until the limit is removed', async () => {
    const { limitRate, movedKeys, run } = setUp();
    limitRate(200_000);
    await run(2_000);
    expect(movedKeys() * valueBytes).toBeGreaterThan(350_000);
    expect(movedKeys() * valueBytes).toBeLessThanOrEqual(450_000);
    limitRate(undefined);
    await run(400);
    expect(movedKeys()).toBe(keyCount + 1);
  });

  it.each([
    [600_000, 2],
    [-600_000, 2],
    [0, 0],
  ])('keeps the time to live if the clock there is %i ms ahead', async (aheadMs, errorMaxMs) => {
    const { remainingMs, run } = setUp(aheadMs);
    await run(1_000);
    expect(remainingMs(lease)).toBeGreaterThanOrEqual(299_000);
    expect(remainingMs(lease)).toBeLessThanOrEqual(299_000 + errorMaxMs);
    expect(remainingMs(latin1Bytes('k1'))).toBe(-1);
  });
});

describe('the report of a destination', () => {
  function startProbing() {
    const [clock, probe] = [new ManualClock(), vi.fn()];
    const destinations = new Destinations(clock, probe);
    const reserve = (bytes: number) => destinations.reserve('b', { first: 0, last: 0 }, bytes);
    reserve(0);
    return {
      clock,
      probe,
      destinations,
      reserve,
      report: (value?: object) => probe.mock.calls.shift()![1](value),
    };
  }

  it('admits a quarter of the free memory, or one move that fits twice', () => {
    const { destinations, reserve, report } = startProbing();
    const room = { bytes: 80, server: 's1' };
    report({ room });
    expect([5, 5, 1].map(reserve)).toEqual(['reserved', 'reserved', 'unknown']);
    report({ room });
    expect([40, 41].map(reserve)).toEqual(['reserved', 'blocked']);
    expect(destinations.blocked).toHaveLength(1);
    destinations.unblock('b');
    expect(destinations.blocked).toEqual([]);
  });

  it('admits nothing while it is pending or a second old, and is renewed in time', () => {
    const { clock, probe, reserve, report } = startProbing();
    const reserveAfter = (ms: number) => {
      clock.advance(ms);
      return reserve(1);
    };
    report({ room: { bytes: 80, isPending: true } });
    expect(reserveAfter(500)).toBe('unknown');
    report({});
    expect([[500, 499, 1].map(reserveAfter), probe.mock.calls.length]).toEqual([
      ['reserved', 'reserved', 'unknown'],
      1,
    ]);
  });

  it('that is volatile admits only the move that has asked for it', () => {
    const { reserve, report } = startProbing();
    const outcomes = [{ isVolatile: true }, undefined, { isVolatile: true }].map((value) => {
      report(value);
      return reserve(1);
    });
    expect([...outcomes, reserve(1)]).toEqual(['unknown', 'unknown', 'reserved', 'unknown']);
  });

  it.each([
    [undefined, undefined],
    [{}, 0],
    [{ wallMs: -20 }, 0],
    [{ wallMs: -21 }, -21],
    [{ wallMs: 30 }, 0],
    [{ wallMs: 31 }, 31],
  ])('%j after a round trip of 10 ms gives the clock offset %s', (value, offsetMs) => {
    const [{ clock, destinations, report }, done] = [startProbing(), vi.fn()];
    destinations.clockOffset('b', done);
    clock.advance(10);
    report(value);
    expect(done.mock.calls).toEqual([[offsetMs]]);
  });
});

it('a volatile report that one rebalance has not used does not admit a move of the next', () => {
  const destinations = new Destinations(new ManualClock(), (_, done) => done({ isVolatile: true }));
  const reserve = () => destinations.reserve('b', { first: 0, last: 0 }, 1);
  reserve();
  destinations.unblock('b');
  expect([reserve(), reserve()]).toEqual(['unknown', 'reserved']);
});
