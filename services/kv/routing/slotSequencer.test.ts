import { expect, it } from 'vitest';
import type { PortOutcome } from '../../platform/redis/commandPort.js';
import { CommandReader, encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { array, bulkText } from '../../platform/redis/protocol/reply.js';
import type { ShardRequest } from '../../platform/sharding/shards/routing/shardRequest.js';
import { ShardSequencer } from '../../platform/sharding/shards/routing/shardSequencer.js';
import { operation } from '../store/kvCommand.js';
import { storeBatching } from './slotRouter.js';

function keysOf(command: Uint8Array): string[] {
  const reader = new CommandReader(command);
  if (reader.opcode !== operation.batch) return [latin1(reader.field())];
  const keys: string[] = [];
  while (reader.hasMore) keys.push(...keysOf(reader.field()));
  return keys;
}

/** A key is a letter plus its slot. Slots from 5,000 on are in a second group; slot 0 migrates. */
function setUp() {
  const deferred: (() => void)[] = [];
  const requests: ShardRequest<Uint8Array, PortOutcome>[] = [];
  const results: string[] = [];
  let seenCount = 0;
  const sequencer = new ShardSequencer({
    router: { route: (request) => requests.push(request) },
    batching: storeBatching,
    shardCount: 0,
    groupOf: (slot) => (slot === 0 ? undefined : `${slot < 5_000}`),
    clock: { defer: (run) => deferred.push(run) },
  });
  const submit = (keys: string, opcode: number = operation.set, bytes = 1) => {
    for (const key of keys.split(' ')) {
      const command = encodeCommand(opcode, 0, latin1Bytes(key), new Uint8Array(bytes));
      sequencer.submit(command, [Number(key.slice(1))], (outcome) =>
        results.push(key + (outcome.type === 'done' ? latin1(outcome.value) : ` ${outcome.type}`)),
      );
    }
  };
  /** Ends the event-loop tick, and returns the keys of each new entry. */
  const sent = () => {
    for (const run of deferred.splice(0)) run();
    const newRequests = requests.slice(seenCount);
    seenCount = requests.length;
    return newRequests.map(({ message }) => keysOf(message).join(' '));
  };
  const completeBatch = (index: number, ...replies: string[]) =>
    requests[index]!.done({ type: 'done', index: 1, value: array(replies.map(bulkText)) });
  return { submit, sent, requests, completeBatch, results };
}

it('batches the commands of a slot, and sends no more until the batch completes', () => {
  const { submit, sent, requests, results } = setUp();
  submit('a1 b5000 c1');
  expect(requests).toEqual([]);
  expect(sent()).toEqual(['a1 c1', 'b5000']);
  submit('d1');
  expect(sent()).toEqual([]);
  requests[0]!.done({ type: 'notDone', reason: 'no leader' });
  expect(results).toEqual(['a1 notDone', 'c1 notDone']);
  expect(sent()).toEqual(['d1']);
});

it('batches short writes to one group, and returns each its own reply', () => {
  const { submit, sent, requests, completeBatch, results } = setUp();
  submit('a1 b5000 c2 d1 e5001');
  expect(sent()).toEqual(['a1 d1 c2', 'b5000 e5001']);
  expect(requests[0]!.shards).toEqual([1, 2]);
  submit('f2 g1');
  completeBatch(0, 'x', 'y', 'z');
  expect(results).toEqual(['a1$x', 'd1$y', 'c2$z']);
  expect(sent()).toEqual(['g1 f2']);
});

it.each([
  ['a read', operation.get, 1],
  ['a write that returns a value', operation.getAndRemove, 1],
  ['a long write', operation.set, 5_000],
])('sends %s separately and in order', (_, opcode, bytes) => {
  const { submit, sent } = setUp();
  submit('a1 b2');
  submit('c3', opcode, bytes);
  submit('d4 e5');
  expect(sent()).toEqual(['a1 b2', 'c3', 'd4 e5']);
});

it('does not let a migrating slot block others', () => {
  const { submit, sent, requests, results } = setUp();
  submit('a1 b0 c2 d1');
  expect(sent()).toEqual(['b0', 'a1 d1 c2']);
  submit('e2');
  requests[1]!.onRedirect!();
  expect(sent()).toEqual(['a1 d1', 'c2 e2']);
  expect(requests.slice(2).map(({ onRedirect }) => onRedirect)).toEqual([undefined, undefined]);
  expect(results).toEqual([]);
});

it('resends the commands that a batch did not reach, and first the slots that had no turn', () => {
  const { submit, sent, completeBatch, results } = setUp();
  submit('a1 b1 c2');
  sent();
  completeBatch(0, 'x');
  expect(sent()).toEqual(['c2 b1']);
  completeBatch(1, 'y', 'z');
  expect(results).toEqual(['a1$x', 'c2$y', 'b1$z']);
});

it.each([
  [1_001, 1, [1_000, 1]],
  [70, 4_000, [65, 5]],
])('splits %i writes of %i bytes into batches of %j', (length, bytes, lengths) => {
  const { submit, sent } = setUp();
  submit(Array.from({ length }, (_, index) => `a${index + 1}`).join(' '), operation.set, bytes);
  expect(sent().map((keys) => keys.split(' ').length)).toEqual(lengths);
});
