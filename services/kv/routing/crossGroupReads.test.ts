/** Cross-group reads, which use local replicas and write no log entries. */
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../testSupport/manualClock.js';
import type { PortOutcome, PortSuccess } from '../../platform/redis/commandPort.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import type { Reply } from '../../platform/redis/protocol/reply.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { TransactionEncoder } from '../../platform/redis/protocol/transactionEncoder.js';
import type { ShardOrder } from '../../platform/sharding/shards/controlCommands.js';
import { sharded } from '../../platform/sharding/shards/sharded.js';
import { operation, setFlag } from '../store/kvCommand.js';
import { shardableKvStateMachine } from '../store/kvStore.js';
import { formatReply } from '../testSupport/formatReply.fixture.js';
import { CrossGroupReads } from './crossGroupReads.js';

/** The second group's first slot. Key `a` is in the second group, `b` and `c` in the first. */
const boundarySlot = 8_192;
const bytes = (text: string) => new TextEncoder().encode(text);
const command = (opcode: number, ...words: readonly string[]) =>
  encodeCommand(opcode, 0, ...words.map(bytes));

/** A leader and a follower, which lags while `isBehind` is set. */
class Group {
  readonly #leader;
  readonly #follower;
  #index = 0;
  #log: (readonly [command: Uint8Array, index: number, at: number])[] = [];
  isBehind = false;
  isUp = true;
  queries = 0;

  constructor(name: string, number: number) {
    const neighbours = { execute: () => Promise.reject(new Error('This group has no leader.')) };
    const options = { group: name, isFirst: number === 1, neighbours, codec: slotCodec };
    this.#leader = sharded(shardableKvStateMachine(number), options);
    this.#follower = sharded(shardableKvStateMachine(number), options);
  }

  execute(command: Uint8Array, at = 0): Reply {
    this.#log.push([command, ++this.#index, at]);
    const reply = this.#leader.apply(command, { index: this.#index, term: 1, at } as never);
    this.catchUp();
    return reply;
  }

  order(order: ShardOrder): void {
    this.execute(slotCodec.order(order));
  }

  /** Advances the leader's log time. */
  tick(at: number): void {
    this.#leader.tick!(at, ++this.#index);
  }

  catchUp(): void {
    if (this.isBehind) return;
    for (const [command, index, at] of this.#log.splice(0)) {
      this.#follower.apply(command, { index, term: 1, at } as never);
    }
  }

  peek(query: Uint8Array): PortSuccess {
    const index = this.#log[0]?.[1] ?? this.#index + 1;
    return { type: 'done', index: index - 1, value: this.#follower.query!(query) };
  }

  query(query: Uint8Array, done: (outcome: PortOutcome) => void): void {
    this.queries++;
    if (!this.isUp) return done({ type: 'notDone', reason: 'no leader' });
    done({ type: 'done', index: this.#index, value: this.#leader.query!(query) });
  }
}

function twoGroups() {
  const [first, second] = [new Group('main', 1), new Group('main/2', 2)];
  const half = { first: boundarySlot, last: 16_383 };
  first.order({ order: 'begin', ...half, to: 'main/2' });
  const moveFields = { from: 'main', move: 1, floor: 1, attempt: 1, pieces: 1 };
  second.order({ order: 'decide', ...moveFields, ...half, bytes: new Uint8Array(0) });
  first.order({ order: 'end', move: 1, isTaken: true });
  for (const group of [first, second]) group.execute(command(operation.set, 'none', ''));
  const clock = new ManualClock();
  const transacted: Uint8Array[] = [];
  const reads = new CrossGroupReads({
    access: (name) => (name === 'main' ? first : second) as never,
    groupOf: (slot) => (slot < boundarySlot ? 'main' : 'main/2'),
    onRedirect: () => {},
    clock,
    transact: (query) => void transacted.push(query),
  });
  const read = (query: Uint8Array) => {
    let result: PortOutcome | undefined;
    reads.run(query, (outcome) => void (result = outcome));
    return () => {
      for (let ms = 0; ms < 20; ms++) {
        clock.settle();
        clock.advance(1);
      }
      return result?.type === 'done' ? formatReply(result.value) : result?.reason;
    };
  };
  return { first, second, read, transacted };
}

describe('reads of keys in two groups', () => {
  const { getAll, exists, set, get, remove } = operation;

  it('return results in key order', () => {
    const { first, second, read } = twoGroups();
    second.execute(command(set, 'a', '1'));
    first.execute(command(set, 'b', '2'));
    expect(read(command(getAll, 'c', 'a', 'b', 'a', 'nothing'))()).toBe('[_ $1 $2 $1 _]');
    expect(read(command(exists, 'a', 'b', 'b', 'c'))()).toBe(':3');
    const exec = new TransactionEncoder();
    for (const queued of [command(get, 'b'), command(getAll, 'a', 'b')]) exec.add(queued);
    expect(read(exec.encode([]).command)()).toBe('[$2 [$1 $2]]');
  });

  it('share one validation query per group', () => {
    const { first, second, read } = twoGroups();
    const results = Array.from({ length: 10 }, () => read(command(getAll, 'a', 'b')));
    expect(results.map((result) => result())).toEqual(results.map(() => '[_ _]'));
    expect([first.queries, second.queries]).toEqual([1, 1]);
  });

  it('see acknowledged writes even if the local replica lags', () => {
    const { first, second, read } = twoGroups();
    second.isBehind = true;
    second.execute(command(set, 'a', '1'));
    expect(formatReply(second.peek(command(get, 'a')).value)).toBe('_');
    expect(read(command(getAll, 'a', 'b'))()).toBe('[$1 _]');
    expect([first.queries, second.queries]).toEqual([3, 3]);
  });

  it('detect changes made before all groups have responded', () => {
    const { first, second, read } = twoGroups();
    const expiring = encodeCommand(set, setFlag.expiresAt, ...['b', 'old', '500'].map(bytes));
    first.execute(expiring);
    second.execute(command(set, 'a', '1'));
    const removed = read(command(getAll, 'a', 'b'));
    second.execute(command(remove, 'a'));
    second.execute(command(set, 'a', '1'));
    expect(removed()).toBe('[$1 $old]');
    expect(second.queries).toBe(3);
    const expired = read(command(getAll, 'a', 'b'));
    first.tick(500);
    expect(expired()).toBe('[$1 _]');
  });

  it('fall back to a transaction if slots stay unavailable', () => {
    const { first, read, transacted } = twoGroups();
    first.order({ order: 'begin', first: 0, last: boundarySlot - 1, to: 'main/2' });
    const query = command(getAll, 'a', 'b');
    expect(read(query)()).toBeUndefined();
    expect(transacted).toEqual([query]);
  });

  it('fail if a group does not respond', () => {
    const { second, read } = twoGroups();
    second.isUp = false;
    expect(read(command(getAll, 'a', 'b'))()).toBe('group main/2 does not answer');
  });
});
