import { expect, it } from 'vitest';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { MemoryLimit } from './group/memoryLimit.js';
import { GroupsMemory, RemoteMemory } from './groupsMemoryLimit.js';

it('is full while a remote server is, even if that server has the same id as the local one', () => {
  const clock = new ManualClock();
  const limitOf = (id: string, usedBytes: () => number) =>
    new MemoryLimit({
      id,
      maxBytes: 100,
      usedBytes,
      term: () => 1,
      clock,
      queryLeader: () => {},
      report: () => {},
    });
  let bytes = 50;
  const remoteLimit = limitOf('s1', () => bytes);
  const remoteMemory = new RemoteMemory({
    groups: () => ['main/2'],
    connectionTo: () => ({
      query: (query, done) =>
        done({ type: 'done', index: 1, value: remoteLimit.answerQuery(query)! }),
    }),
    clock,
  });
  const localLimit = limitOf('s1', () => 0);
  const memory = new GroupsMemory([{ memory: localLimit }], () => remoteMemory.fullServers);
  // The remote server reports to its leader, which is itself.
  const reporter = new MemoryLimit({
    id: 's1',
    maxBytes: 100,
    usedBytes: () => bytes,
    term: () => 1,
    clock,
    queryLeader: (query, done) => done(remoteLimit.answerQuery(query)!),
    report: () => {},
  });
  reporter.start();
  remoteMemory.start();
  clock.advance(2_000);
  expect([memory.isFull, memory.usedBytes]).toEqual([false, 0]);
  bytes = 200;
  clock.advance(2_000);
  expect([memory.isFull, memory.fullServers]).toEqual([true, ['main/2:s1']]);
  bytes = 50;
  clock.advance(2_000);
  expect(memory.isFull).toBe(false);
  remoteMemory.stop();
  reporter.stop();
  expect(clock.timers).toBe(0);
});
