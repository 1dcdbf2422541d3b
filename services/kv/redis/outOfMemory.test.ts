/** Replies while the data exceeds the memory limit, worded as in Redis 7. */
import { describe, expect, it } from 'vitest';
import { localPort } from '../testSupport/commandPort.contract.js';
import { testFrontEnd } from '../testSupport/testClient.fixture.js';

const oom = "OOM command not allowed when used memory > 'maxmemory'.";

/** A client of a front end with a memory limit. `fill` writes a 60 kB value. */
function client(maxBytes: number) {
  const port = localPort();
  const memory = {
    maxBytes,
    startupMaxBytes: maxBytes,
    setMaxBytes(bytes: number) {
      memory.maxBytes = bytes;
    },
    get usedBytes() {
      return port.store.heldBytes();
    },
    get isFull() {
      return memory.usedBytes > memory.maxBytes;
    },
  };
  const { connect } = testFrontEnd({ ...port, memory });
  const [testClient, secondClient] = [connect(), connect()];
  const value = 'x'.repeat(60_000);
  const send = (line: string) => testClient.send(...line.split(' ')).replace(/\r\n$/, '');
  return {
    send,
    fill: (key: string) => send(`SET ${key} ${value}`),
    fillFromSecondClient: (key: string) => secondClient.send('SET', key, value),
  };
}

describe('a front end over its memory limit', () => {
  it('rejects commands that may grow the data until memory is freed', () => {
    const { send, fill } = client(100_000);
    expect([fill('a'), fill('b'), fill('c')]).toEqual(['+OK', '+OK', `-${oom}`]);
    for (const line of ['INCR n', 'APPEND a x', 'MSET c 1', 'SETRANGE a 0 x', 'COPY a c']) {
      expect(send(line), line).toBe(`-${oom}`);
    }
    expect(send('DEL a')).toBe(':1');
    expect(send('INCR n')).toBe(':1');
  });

  it('still allows reads, deletions and expiries', () => {
    const { send, fill } = client(0);
    fill('a');
    for (const [line, expected] of [
      ['STRLEN a', ':60000'],
      ['EXPIRE a 100', ':1'],
      ['PERSIST a', ':1'],
      ['RENAME a b', '+OK'],
      ['UNLINK b', ':1'],
      ['FLUSHALL', '+OK'],
      ['GETDEL a', '$-1'],
      ['SET', "-ERR wrong number of arguments for 'set' command"],
    ]) {
      expect(send(line!), line).toBe(expected);
    }
  });

  it('aborts a transaction that may grow the data', () => {
    const { send, fill, fillFromSecondClient: other } = client(100_000);
    fill('a');
    expect([send('MULTI'), send('SET n 1')]).toEqual(['+OK', '+QUEUED']);
    other('b');
    expect(send('EXEC')).toBe(`-EXECABORT Transaction discarded because of: ${oom}`);
    expect([send('MULTI'), send('SET n 1')]).toEqual(['+OK', `-${oom}`]);
    expect(send('EXEC')).toBe('-EXECABORT Transaction discarded because of previous errors.');
    expect(send('GET n')).toBe('$-1');
    expect([send('MULTI'), send('DEL a'), send('EXEC')]).toEqual(['+OK', '+QUEUED', '*1\r\n:1']);
  });

  it('lets CONFIG SET lower the limit, but not lift the one of the start', () => {
    const { send, fill } = client(100_000);
    const limit = () => send('CONFIG GET maxmemory').split('\r\n').at(-1);
    fill('a');
    expect([send('CONFIG SET maxmemory 1kb'), limit()]).toEqual(['+OK', '1024']);
    expect(send('SET n 1')).toBe(`-${oom}`);
    expect(send('CONFIG SET maxmemory 100001')).toMatch('the most is 100000; for more, restart');
    for (const value of ['-1', 'bla', '0.5'])
      expect(send(`CONFIG SET maxmemory ${value}`)).toMatch('must be a memory value');
    expect(send('CONFIG SET maxmemory 0 maxclients 1')).toMatch('immutable');
    expect(limit()).toBe('1024');
    expect([send('CONFIG SET maxmemory 0'), limit()]).toEqual(['+OK', '100000']);
    expect(send('SET n 1')).toBe('+OK');
  });

  it('reports the limit in INFO', () => {
    const { send, fill } = client(1_572_864);
    fill('a');
    const info = send('INFO memory');
    expect(info).toMatch(/\r\nused_memory:6\d{4}\r\nused_memory_human:\d\d\.\d\dK\r\n/u);
    expect(info).toContain(
      '\r\nmaxmemory:1572864\r\nmaxmemory_human:1.50M\r\nmaxmemory_policy:noeviction\r\n',
    );
  });
});
