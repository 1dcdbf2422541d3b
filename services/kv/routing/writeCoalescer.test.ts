import { expect, it } from 'vitest';
import type { GroupAccess } from '../../platform/host/connections/hostedGroup.js';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { operation } from '../store/kvCommand.js';
import { plainReply, TestStore } from '../testSupport/testStore.fixture.js';
import { WriteCoalescer } from './writeCoalescer.js';

function start() {
  const store = new TestStore();
  const entries: Parameters<GroupAccess['execute']>[] = [];
  const deferred: (() => void)[] = [];
  const group: GroupAccess = {
    execute: (command, done) => void entries.push([command, done]),
    query() {},
  };
  const coalescer = new WriteCoalescer(() => group, {
    defer: (run) => void deferred.push(run),
  });
  const results: unknown[] = [];
  const send = (command: string | Uint8Array, count = 1) => {
    const bytes = typeof command === 'string' ? (store.encode(command) as Uint8Array) : command;
    for (let n = 0; n < count; n++) {
      coalescer.execute(bytes, (outcome) =>
        results.push(outcome.type === 'done' ? plainReply(outcome.value) : outcome.type),
      );
    }
  };
  const endTick = () => deferred.splice(0).forEach((run) => run());
  const commit = () => {
    for (const [command, done] of entries.splice(0))
      done({ type: 'done', index: 1, value: store.submit(command) });
  };
  return { entries, results, send, endTick, commit };
}

const countTo = (length: number) => Array.from({ length }, (_, n) => n + 1);

it('submits a pipeline in one round, with its later writes in one entry', () => {
  const { entries, results, send, endTick, commit } = start();
  send('INCR k', 100);
  expect(entries).toHaveLength(1);
  endTick();
  expect(entries).toHaveLength(2);
  commit();
  expect(results).toEqual(countTo(100));
  send('INCR k');
  expect(entries).toHaveLength(1);
});

it('keeps WATCH, FLUSHALL and long replies out of batches, in their order', () => {
  const { entries, send, endTick } = start();
  send('INCR k', 10);
  const others = [encodeCommand(operation.versions, 0), 'FLUSHALL', 'GETDEL k'];
  for (const command of others) {
    send(command);
    send('INCR k', 2);
  }
  endTick();
  const { batch, versions, clear, getAndRemove } = operation;
  expect(entries.slice(1).map(([command]) => command[0])).toEqual([
    batch,
    versions,
    batch,
    clear,
    batch,
    getAndRemove,
    batch,
  ]);
});

it('gives every command of a batch its failure', () => {
  const { entries, results, send, endTick } = start();
  send('INCR k', 4);
  endTick();
  entries[1]![1]({ type: 'unknown', reason: 'the leader was lost' });
  expect(results).toEqual(['unknown', 'unknown', 'unknown']);
});
