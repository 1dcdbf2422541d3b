/** Rebalances a store between two groups on a virtual clock, under the limits on moves. */
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../../properties/testSupport/manualClock.js';
import { encodeCommand } from '../../../host/protocol/commandEncoding.js';
import { latin1, latin1Bytes } from '../../../host/protocol/latin1.js';
import { slotCodec } from '../../../host/protocol/slotCodec.js';
import { storeCommandsByName } from '../../../kv/store/commands/commandTable.js';
import { operation, setFlag } from '../../../kv/store/kvCommand.js';
import { shardableKvStateMachine } from '../../../kv/store/kvStore.js';
import type { Shards } from '../../shardable/shardRanges.js';
import type { ShardOrder } from '../controlCommands.js';
import { type ShardedStateMachine, sharded } from '../sharded.js';
import type { ShardStatus } from '../shardStatus.js';

const keyCount = 200;
const valueBytes = 5_000;
const lease = latin1Bytes('lease');

function setUp(aheadMs = 0) {
  const clock = new ManualClock();
  clock.advance(1_000_000);
  const limits = {
    memoryBytes: Number.POSITIVE_INFINITY,
    isAnswering: true,
    storesCollections: true,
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
          !limits.storesCollections && stores.west.holdsCollections(slots) ? 'too old' : undefined;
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

  it('freezes no slot with a collection that the destination cannot store', async () => {
    const { limits, status, movedKeys, writeToWest, run } = setUp();
    limits.storesCollections = false;
    const { opcode } = storeCommandsByName.get('rpush')!.operation!;
    writeToWest(encodeCommand(opcode, 0, latin1Bytes('foo'), latin1Bytes('job')));
    await run(1_000);
    expect(movedKeys()).toBeGreaterThan(0);
    expect(status()).toMatchObject({ open: [], blocked: [{ to: 'east', reason: 'too old' }] });
    limits.storesCollections = true;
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
