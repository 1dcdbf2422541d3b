/** Replies while the data exceeds the memory limit, worded as in Redis 7. */
import { describe, expect, it } from 'vitest';
import { localPort } from './commandPort.contract.js';
import { testFront } from './conversation.fixture.js';

const oom = "OOM command not allowed when used memory > 'maxmemory'.";

/** A client of a front end with a memory limit. `fill` writes a 60 kB value. */
function client(maxBytes: number) {
  const port = localPort();
  const memory = {
    maxBytes,
    get usedBytes() {
      return port.store.heldBytes();
    },
    get isFull() {
      return memory.usedBytes > maxBytes;
    },
  };
  const { connect } = testFront({ ...port, memory });
  const [conversation, another] = [connect(), connect()];
  const value = 'x'.repeat(60_000);
  const ask = (line: string) => conversation.ask(...line.split(' ')).replace(/\r\n$/, '');
  return {
    ask,
    fill: (key: string) => ask(`SET ${key} ${value}`),
    other: (key: string) => another.ask('SET', key, value),
  };
}

describe('a front end over its memory limit', () => {
  it('rejects commands that may grow the data until memory is freed', () => {
    const { ask, fill } = client(100_000);
    expect([fill('a'), fill('b'), fill('c')]).toEqual(['+OK', '+OK', `-${oom}`]);
    for (const line of ['INCR n', 'APPEND a x', 'MSET c 1', 'SETRANGE a 0 x', 'COPY a c']) {
      expect(ask(line), line).toBe(`-${oom}`);
    }
    expect(ask('DEL a')).toBe(':1');
    expect(ask('INCR n')).toBe(':1');
  });

  it('still allows reads, deletions and expiries', () => {
    const { ask, fill } = client(0);
    fill('a');
    for (const [line, answer] of [
      ['STRLEN a', ':60000'],
      ['EXPIRE a 100', ':1'],
      ['PERSIST a', ':1'],
      ['RENAME a b', '+OK'],
      ['UNLINK b', ':1'],
      ['FLUSHALL', '+OK'],
      ['GETDEL a', '$-1'],
      ['SET', "-ERR wrong number of arguments for 'set' command"],
    ]) {
      expect(ask(line!), line).toBe(answer);
    }
  });

  it('aborts a transaction that may grow the data', () => {
    const { ask, fill, other } = client(100_000);
    fill('a');
    expect([ask('MULTI'), ask('SET n 1')]).toEqual(['+OK', '+QUEUED']);
    other('b');
    expect(ask('EXEC')).toBe(`-EXECABORT Transaction discarded because of: ${oom}`);
    expect([ask('MULTI'), ask('SET n 1')]).toEqual(['+OK', `-${oom}`]);
    expect(ask('EXEC')).toBe('-EXECABORT Transaction discarded because of previous errors.');
    expect(ask('GET n')).toBe('$-1');
    expect([ask('MULTI'), ask('DEL a'), ask('EXEC')]).toEqual(['+OK', '+QUEUED', '*1\r\n:1']);
  });

  it('reports the limit in INFO', () => {
    const { ask, fill } = client(1_572_864);
    fill('a');
    const info = ask('INFO memory');
    expect(info).toMatch(/\r\nused_memory:6\d{4}\r\nused_memory_human:\d\d\.\d\dK\r\n/u);
    expect(info).toContain(
      '\r\nmaxmemory:1572864\r\nmaxmemory_human:1.50M\r\nmaxmemory_policy:noeviction\r\n',
    );
  });
});
