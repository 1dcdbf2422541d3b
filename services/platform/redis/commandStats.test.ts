import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { localPort } from '../../kv/testSupport/commandPort.contract.js';
import { testFrontEnd } from '../../kv/testSupport/testClient.fixture.js';

/** A front end whose writes take 2 ms. */
function setUp() {
  const port = localPort();
  const waiterClock = new ManualClock();
  const execute: typeof port.execute = (command, done) => {
    port.nowMs += 2;
    port.execute(command, done);
  };
  const { connect } = testFrontEnd({ ...port, execute }, { waiterClock });
  const [client, observer] = [connect(), connect()];
  const send = (...lines: string[]) => lines.map((line) => client.send(...line.split(' ')));
  const statsOf = (name: string) =>
    observer.send('INFO', 'commandstats').split(`cmdstat_${name}:`)[1]?.split('\r\n')[0];
  const countsOf = (name: string) => statsOf(name)?.replace(/usec=.*,rej/u, 'rej');
  return { port, waiterClock, client, send, statsOf, countsOf };
}

describe('INFO commandstats', () => {
  it('counts calls, their time, rejections and failures', () => {
    const { send, statsOf, countsOf } = setUp();
    send('INCR n', 'INCR', 'SET n text', 'INCR n', 'INCR n', 'CLIENT ID', 'NOSUCH');
    expect(statsOf('incr')).toBe(
      'calls=3,usec=6000,usec_per_call=2000.00,rejected_calls=1,failed_calls=2',
    );
    expect(countsOf('client|id')).toBe('calls=1,rejected_calls=0,failed_calls=0');
    expect(statsOf('nosuch')).toBeUndefined();
  });

  it('attributes each reply of a pipeline to its own command', () => {
    const { client, countsOf } = setUp();
    client.sendRaw('SET a x\r\nINCR a\r\nGET a\r\nNOSUCH\r\nPING\r\n*x\r\n');
    expect(countsOf('incr')).toBe('calls=1,rejected_calls=0,failed_calls=1');
    for (const name of ['set', 'get', 'ping'])
      expect(countsOf(name), name).toBe('calls=1,rejected_calls=0,failed_calls=0');
  });

  it('counts the commands of a transaction only if they run', () => {
    const { send, countsOf } = setUp();
    send('MULTI', 'SET a x', 'DISCARD', 'MULTI', 'SET a x', 'GET', 'EXEC');
    expect(countsOf('set')).toBeUndefined();
    send('MULTI', 'SET a x', 'HELLO 3', 'INCR a', 'EXEC', 'MULTI', 'PING', 'EXEC');
    expect(countsOf('set')).toBe('calls=1,rejected_calls=0,failed_calls=0');
    expect(countsOf('incr')).toBe('calls=1,rejected_calls=0,failed_calls=1');
    expect(countsOf('ping')).toBe('calls=1,rejected_calls=0,failed_calls=0');
    expect(countsOf('exec')).toBe('calls=3,rejected_calls=0,failed_calls=1');
  });

  it('excludes the time for which a client is blocked', () => {
    const { port, waiterClock, client, send, statsOf } = setUp();
    expect(send('BLPOP jobs 1')).toEqual(['']);
    port.nowMs += 1_000;
    waiterClock.advance(1_000);
    expect(client.tick()).toBe('*-1\r\n');
    expect(statsOf('blpop')).toMatch('calls=1,usec=0,');
  });

  it('is no default section, and starts again at CONFIG RESETSTAT', () => {
    const { send, statsOf } = setUp();
    send('PING');
    const replies = send('INFO', 'INFO default', 'INFO all', 'INFO default commandstats');
    expect(replies.map((text) => text.includes('cmdstat_ping'))).toEqual([
      false,
      false,
      true,
      true,
    ]);
    send('CONFIG RESETSTAT');
    expect(statsOf('ping')).toBeUndefined();
  });
});
