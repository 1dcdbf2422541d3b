import { describe, expect, it } from 'vitest';
import type { PortOutcome } from '../../platform/redis/commandPort.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { operation } from '../store/kvCommand.js';
import { MovingGroups } from '../testSupport/movingGroups.fixture.js';

const slots = { first: 0, last: 16_383 };
const append = encodeCommand(operation.append, 0, latin1Bytes('key'), latin1Bytes('x'));
const get = encodeCommand(operation.get, 0, latin1Bytes('key'));

/** A key with the value `x`, whose slot has just started migrating. */
function startMigration() {
  const groups = new MovingGroups(['giver', 'taker'], () => 1);
  const [source, destination, { clock }] = [groups.group('giver'), groups.group('taker'), groups];
  const port = groups.process();
  port.execute(append, () => {});
  clock.advance(1_000);
  const exportChunk = source.begin(slots, 'taker');
  const results: string[] = [];
  const record = (outcome: PortOutcome) =>
    void results.push(outcome.type === 'done' ? latin1(outcome.value) : outcome.type);
  return {
    source,
    destination,
    clock,
    port,
    results,
    record,
    arrive: () => destination.take(slots, exportChunk()),
  };
}

describe('a request for a migrating slot', () => {
  it('is served by the destination before the source has finished the move', () => {
    const { clock, port, results, record, arrive } = startMigration();
    arrive();
    port.execute(append, record);
    clock.advance(4);
    expect(results).toEqual([':2']);
    port.query(get, record);
    clock.advance(2);
    expect(results).toEqual([':2', '$xx']);
  });

  it('runs exactly once if it reaches the destination before the slot does', () => {
    const { clock, port, results, record, arrive } = startMigration();
    port.execute(append, record);
    clock.advance(10);
    expect(results).toEqual([]);
    arrive();
    clock.advance(8);
    expect(results).toEqual([':2']);
  });

  it('returns to the source if the migration is aborted', () => {
    const { source, destination, clock, port, results, record } = startMigration();
    port.execute(append, record);
    clock.advance(10);
    source.end(slots, false);
    clock.advance(15);
    expect([results, source.keyCount, destination.keyCount]).toEqual([[':2'], 1, 0]);
  });

  it('is not sent to the destination once the move has taken too long', () => {
    const { destination, clock, port, results, record } = startMigration();
    destination.isUp = false;
    clock.advance(100);
    port.execute(append, record);
    clock.advance(6_000);
    expect(results).toEqual(['-TRYAGAIN slot 12539 is migrating; nothing was done, try again']);
  });
});

it('keeps a command behind a large one across groups, which starts in a later tick', () => {
  const groups = new MovingGroups(['source', 'destination']);
  groups.move('source', 'destination', { first: 0, last: 8_000 });
  const port = groups.process();
  const value = new Uint8Array(200_000);
  const pairs = [latin1Bytes('key'), value, latin1Bytes('b'), value];
  const results: string[] = [];
  for (const command of [encodeCommand(operation.setAll, 0, ...pairs), append])
    port.execute(
      command,
      (outcome) => outcome.type === 'done' && results.push(latin1(outcome.value)),
    );
  groups.clock.advance(1_000);
  expect(results).toEqual(['+OK', ':200001']);
  expect(groups.groups.map(({ keyCount }) => keyCount)).toEqual([1, 1]);
});
