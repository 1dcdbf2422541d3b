/** Key watches on one server, whose entries and ticks the test controls. */
import { describe, expect, it } from 'vitest';
import type { Status } from '../../../actors/observing/status.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import {
  type GroupStateMachine,
  groupStateMachine,
} from '../../platform/host/group/groupStateMachine.js';
import { commandFromFields } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { storeCommandsByName } from '../store/commands/commandTable.js';
import { encodeKeyStateQuery, encodeKeyWatch } from '../store/commands/keyState.js';
import { shardableKvStateMachine } from '../store/kvStore.js';
import { keyWatchHooks } from './keyWatches.js';

const key = latin1Bytes('q');

/** The group is the second one, whose key versions differ from log indexes. */
function startServer(...lines: readonly string[]) {
  const clock = new ManualClock();
  const store = shardableKvStateMachine(2);
  const status = { role: 'follower', leaderId: 's1', disk: 'ok' } as Status;
  const server = { lastApplied: 0, isLeader: false, read: () => {}, status: () => status };
  const counts = { reads: 0 };
  const countedRead = (query: Uint8Array) => {
    counts.reads++;
    return store.query(query);
  };
  const hooks = keyWatchHooks(countedRead, { store, clock, server: () => server });
  const machine = groupStateMachine(store as unknown as GroupStateMachine, [hooks]);
  /** Applies one entry for each line, all in one tick. */
  const apply = (...commands: readonly string[]) => {
    for (const [name, ...args] of commands.map((line) => line.split(' '))) {
      const { opcode } = storeCommandsByName.get(name!)!.operation!;
      const fields = args.map((arg) => latin1Bytes(arg));
      const entry = { index: ++server.lastApplied, term: 1, at: 0, random: () => 0 };
      machine.apply(commandFromFields(opcode, 0, fields), entry);
    }
    clock.advance(0);
  };
  const read = () => ({
    key,
    seen: machine.query!(encodeKeyStateQuery(key)),
    index: server.lastApplied,
  });
  const watch = (request = read()) => {
    const result = { endCount: 0 };
    machine.watch!(encodeKeyWatch(request), () => result.endCount++);
    return result;
  };
  apply(...lines);
  return { clock, machine, server, apply, read, watch, hooks, counts, status };
}

describe('a key watch', () => {
  it.each([
    ['rpush q a', 'lpop q', 'rpush q b'],
    ['rpush q a b', 'rpush q c', 'lpop q'],
    ['zadd q 1 a', 'zpopmin q', 'zadd q 1 b'],
  ])('after %s, ends although %s and %s restore the size', (first, ...changes) => {
    const { apply, read, watch } = startServer(first);
    const request = read();
    const pending = watch(request);
    apply(...changes);
    expect([pending.endCount, watch(request).endCount]).toEqual([1, 1]);
  });

  it('stays while other keys change, until its timeout', () => {
    const { clock, apply, watch } = startServer('rpush q a');
    const pending = watch();
    apply('rpush other a');
    clock.advance(1_499);
    expect(pending.endCount).toBe(0);
    clock.advance(1);
    apply('rpush q b');
    expect(pending.endCount).toBe(1);
  });

  it('of this process costs nothing while it waits, and ends with the leader', () => {
    const { clock, apply, read, hooks, counts, status } = startServer();
    let endCount = 0;
    hooks.watchLocally(encodeKeyWatch(read()), () => endCount++);
    apply('rpush other a');
    clock.advance(60_000);
    expect([counts.reads, endCount]).toEqual([1, 0]);
    Object.assign(status, { leaderId: undefined });
    clock.advance(1_500);
    expect(endCount).toBe(1);
  });

  it('ends if the entry that served the read wrote the key afterwards', () => {
    const { apply, read, watch } = startServer();
    const request = { ...read(), index: 1 };
    apply('rpush q a');
    expect(watch(request).endCount).toBe(1);
  });

  it('ignores the older states of a server that lags behind', () => {
    const { apply, watch } = startServer();
    const pending = watch(startServer('rpush q a', 'rpush q b').read());
    apply('rpush q a');
    apply('rpush q b');
    expect(pending.endCount).toBe(0);
    apply('lpop q', 'rpush q c');
    expect(pending.endCount).toBe(1);
  });

  it('ends when a snapshot brings a change, but not for a version from another log', () => {
    const { clock, machine, server, apply, watch } = startServer('rpush q a');
    const pending = watch();
    machine.restore([...startServer('rpush q a', 'lpop q', 'rpush q b').machine.snapshot()]);
    server.lastApplied = 3;
    clock.advance(0);
    expect(pending.endCount).toBe(1);
    server.lastApplied = 1;
    const inShorterLog = watch();
    apply('rpush other a');
    expect(inShorterLog.endCount).toBe(0);
  });
});
