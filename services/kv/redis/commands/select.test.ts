/** A client that ignores a rejected SELECT must not use database 0 in place of its own. */
import { describe, expect, it } from 'vitest';
import { noKeys } from '../../../platform/redis/commands/command.js';
import { localPort } from '../../testSupport/commandPort.contract.js';
import { type FrontEndOptions, testFrontEnd } from '../../testSupport/testClient.fixture.js';
import { redisCommands } from './commandTable.js';

const rejected = /^-ERR this connection asked for a database other than 0/;

/** Returns a function that pipelines lines on one connection, and returns the last reply line. */
function connect(options: FrontEndOptions = {}) {
  const port = localPort();
  testFrontEnd(port).connect().send('SET', 'kept', '1');
  const client = testFrontEnd(port, options).connect();
  const send = (...lines: readonly string[]) =>
    client
      .sendRaw(`${lines.join('\r\n')}\r\n`)
      .split('\r\n')
      .at(-2);
  return { send, keyCount: () => port.store.counts().keys };
}

describe('after a SELECT of another database', () => {
  it('every command on keys is rejected, and others work', () => {
    const { send } = connect();
    send('SELECT 1');
    const onKeys = redisCommands.filter(({ keys, group }) => keys !== noKeys && group !== 'pubsub');
    const lines = onKeys.map(({ name, arity }) => name + ' 1'.repeat(Math.abs(arity) - 1));
    const onAllKeys = ['FLUSHDB', 'FLUSHALL', 'DBSIZE', 'KEYS *', 'SCAN 0', 'RANDOMKEY'];
    for (const line of [...lines, ...onAllKeys, 'CLUSTER GETKEYSINSLOT 1 1'])
      expect(send(line), line).toMatch(rejected);
    expect(send('PING')).toBe('+PONG');
  });

  it.each([
    [['SELECT 1', 'FLUSHDB']],
    [['SELECT x', 'FLUSHDB']],
    [['SELECT 1 2', 'FLUSHDB']],
    [['SELECT 1', 'MULTI', 'FLUSHDB', 'EXEC']],
    [['MULTI', 'SELECT 1', 'FLUSHDB', 'EXEC', 'FLUSHDB']],
    [['MULTI', 'SELECT 1', 'EXEC', 'FLUSHDB']],
    [['MULTI', 'SELECT 0', 'SELECT 1', 'FLUSHDB', 'SELECT 0', 'EXEC']],
    [['SELECT 1', 'MULTI', 'SELECT 0', 'DISCARD', 'FLUSHDB']],
    [['CLIENT REPLY SKIP', 'SELECT 1', 'FLUSHDB']],
    [['COPY kept other DB 1']],
  ])('%j leaves database 0 alone', (lines) => {
    const { send, keyCount } = connect();
    expect(send(...lines)).toMatch(/^-/);
    expect(keyCount()).toBe(1);
  });

  it('commands are rejected even if the SELECT came before AUTH', () => {
    const { send } = connect({ password: 'secret' });
    expect(send('SELECT 0', 'AUTH secret', 'DBSIZE')).toBe(':1');
    expect(send('RESET', 'SELECT 1', 'AUTH secret', 'FLUSHDB')).toMatch(rejected);
  });

  it.each([
    [['SELECT 0', 'DBSIZE']],
    [['RESET', 'DBSIZE']],
    [['MULTI', 'SELECT 0', 'DBSIZE', 'EXEC']],
    [['MULTI', 'SELECT 0', 'EXEC', 'DBSIZE']],
  ])('%j uses database 0 again', (lines) => {
    expect(connect().send('SELECT 1', ...lines)).toBe(':1');
  });
});
