/** WATCH of a missing key, in the store: snapshots, slot moves and logs of earlier releases. */
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { TransactionEncoder } from '../../platform/redis/protocol/transactionEncoder.js';
import { formatReply } from '../testSupport/formatReply.fixture.js';
import { operation } from './kvCommand.js';
import { shardableKvStateMachine } from './kvStore.js';

const allSlots = { first: 0, last: 16_383 };

function group(number = 1, isTracking = true) {
  const store = shardableKvStateMachine(number);
  let index = 0;
  const apply = (command: Uint8Array) =>
    formatReply(store.apply(command, { index: ++index, term: 1, at: 0, random: () => 0 }));
  const run = (opcode: number, ...words: readonly string[]) =>
    apply(encodeCommand(opcode, 0, ...words.map((word) => latin1Bytes(word))));
  if (isTracking) run(operation.trackCreations);
  return {
    store,
    run,
    snapshot: () => Buffer.concat([...store.snapshot()]),
    watch: (key: string) => {
      const version = Number(run(operation.versions, key).slice(2, -1));
      return new TransactionEncoder().encode([{ key: latin1Bytes(key), version }]).command;
    },
    commits: (exec: Uint8Array) => apply(exec) === '[]',
    createAndRemove: (key: string) => {
      run(operation.set, key, '');
      run(operation.remove, key);
    },
  };
}

describe('a watched key that is missing', () => {
  it('is judged alike by a server that restored a snapshot', () => {
    const [leader, restored] = [group(), group(1, false)];
    leader.run(operation.set, 'stays', '');
    const [changed, unchanged] = [leader.watch('a'), leader.watch('b')];
    leader.createAndRemove('a');
    const view = leader.store.snapshot();
    const bytes = leader.snapshot();
    leader.createAndRemove('b');
    restored.store.restore(view);
    expect(restored.snapshot().equals(bytes)).toBe(true);
    expect([restored.commits(changed), restored.commits(unchanged)]).toEqual([false, true]);
    restored.createAndRemove('b');
    expect(restored.snapshot().equals(leader.snapshot())).toBe(true);
    expect(() => restored.store.restore([bytes.subarray(0, 100_000)])).toThrow(/truncated/);
  });

  it('counts as changed after its slot has moved, also back again', () => {
    const [first, second] = [group(1), group(2)];
    const exec = first.watch('a');
    first.store.drop(allSlots);
    expect([second.commits(exec), group(3, false).commits(exec)]).toEqual([false, false]);
    expect([first.commits(exec), first.commits(first.watch('a'))]).toEqual([false, true]);
    expect(first.commits(second.watch('a'))).toBe(false);
  });

  it('is rarely disturbed by other keys, even of its own slot', slow, () => {
    const { watch, createAndRemove, commits, snapshot } = group();
    const execs = Array.from({ length: 1_000 }, (_, n) => watch(`{tag}lock:${n}`));
    for (let n = 0; n < 10_000; n++) createAndRemove(`{tag}other:${n}`);
    expect(execs.filter((exec) => !commits(exec)).length).toBeLessThan(5);
    expect(snapshot().length).toBeLessThan(400_000);
  });

  it('is judged as in 0.2.0, with the same snapshot format, until creations are tracked', () => {
    const { watch, createAndRemove, commits, snapshot, run } = group(1, false);
    const exec = watch('a');
    createAndRemove('a');
    expect(commits(exec)).toBe(true);
    expect([...snapshot()]).toEqual([0, 0, 0, 5, 0x4b, 0x56, 1, 0, 0]);
    run(operation.trackCreations);
    expect(commits(exec)).toBe(true);
  });
});
