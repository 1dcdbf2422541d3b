/** MULTI, EXEC and WATCH, with replies worded as in Redis 7. */
import { describe, expect, it } from 'vitest';
import { slow } from '../../../../testSupport/sampling.js';
import { localPort } from '../../../kv/testSupport/commandPort.contract.js';
import {
  encodeWords,
  type FrontEndOptions,
  testFrontEnd,
} from '../../../kv/testSupport/testClient.fixture.js';

function clients(options: FrontEndOptions = {}) {
  const port = localPort();
  const { connect } = testFrontEnd(port, options);
  const client = () => {
    const testClient = connect();
    const send = (line: string) =>
      testClient.sendRaw(encodeWords(line.split(' '))).replace(/\r\n$/, '');
    return { testClient, send };
  };
  return { port, client };
}

/** Sends each command and asserts its reply. */
function expectReplies(...lines: readonly (readonly [string, string])[]): void {
  const { send } = clients().client();
  for (const [command, expected] of lines) expect(send(command), command).toBe(expected);
}

const aborted = '-EXECABORT Transaction discarded because of previous errors.';

describe('a transaction', () => {
  it('has no effect before EXEC, and then runs as one log entry', () => {
    const { port, client } = clients();
    const [{ send }, other] = [client(), client()];
    expect(send('MULTI')).toBe('+OK');
    expect(send('SET a 1')).toBe('+QUEUED');
    expect(send('INCRBY a 41')).toBe('+QUEUED');
    expect(send('GET a')).toBe('+QUEUED');
    expect(other.send('GET a')).toBe('$-1');
    const before = port.status().appliedIndex as number;
    expect(send('EXEC')).toBe('*3\r\n+OK\r\n:42\r\n$2\r\n42');
    expect(port.status().appliedIndex).toBe(before + 1);
    expect(send('GET a')).toBe('$2\r\n42');
  });

  it('continues after a failing command, without rolling back', () => {
    expectReplies(
      ['MULTI', '+OK'],
      ['SET a abc', '+QUEUED'],
      ['INCR a', '+QUEUED'],
      ['SET a 1 FOO', '+QUEUED'],
      ['SET b 1', '+QUEUED'],
      [
        'EXEC',
        '*4\r\n+OK\r\n-ERR value is not an integer or out of range\r\n-ERR syntax error\r\n+OK',
      ],
      ['MGET a b', '*2\r\n$3\r\nabc\r\n$1\r\n1'],
    );
  });

  it.each([
    ['SET a', "-ERR wrong number of arguments for 'set' command"],
    ['SAVE', '-ERR Command not allowed inside a transaction'],
    ['NOSUCH', "-ERR unknown command 'NOSUCH', with args beginning with: "],
    ['CLIENT NOSUCH', "-ERR unknown subcommand 'NOSUCH'. Try CLIENT HELP."],
  ])('with a rejected command (%s) has no effect', (rejectedCommand, error) => {
    expectReplies(
      ['MULTI', '+OK'],
      ['SET b 1', '+QUEUED'],
      [rejectedCommand, error],
      ['SET c 1', '+QUEUED'],
      ['EXEC', aborted],
      ['EXISTS b c', ':0'],
      ['EXEC', '-ERR EXEC without MULTI'],
    );
  });

  it('gives each command the reply that it has outside', () => {
    expectReplies(
      ['SET a 1', '+OK'],
      ['MULTI', '+OK'],
      ['PING', '+QUEUED'],
      ['RENAME a a', '+QUEUED'],
      ['RENAME b b', '+QUEUED'],
      ['CLUSTER GETKEYSINSLOT 15495 1', '+QUEUED'],
      ['EXEC', '*4\r\n+PONG\r\n+OK\r\n-ERR no such key\r\n*1\r\n$1\r\na'],
    );
  });

  it('rejects nested MULTI and WATCH without being aborted', () => {
    expectReplies(
      ['MULTI', '+OK'],
      ['MULTI', '-ERR MULTI calls can not be nested'],
      ['WATCH a', '-ERR WATCH inside MULTI is not allowed'],
      ['SET a 1', '+QUEUED'],
      ['EXEC', '*1\r\n+OK'],
      ['MULTI', '+OK'],
      ['EXEC', '*0'],
    );
  });

  it('ends with DISCARD, RESET or a malformed EXEC', () => {
    expectReplies(
      ['DISCARD', '-ERR DISCARD without MULTI'],
      ['MULTI', '+OK'],
      ['SET a 1', '+QUEUED'],
      ['DISCARD', '+OK'],
      ['EXEC', '-ERR EXEC without MULTI'],
      ['MULTI', '+OK'],
      ['SET a 1', '+QUEUED'],
      ['RESET', '+RESET'],
      ['EXEC', '-ERR EXEC without MULTI'],
      ['MULTI', '+OK'],
      [
        'EXEC now',
        "-EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command",
      ],
      ['EXISTS a', ':0'],
    );
  });

  it('runs local commands in position, and applies their settings from there on', () => {
    const { send } = clients().client();
    for (const line of ['MULTI', 'PING', 'GET a', 'HELLO 3', 'GET a', 'CLIENT SETNAME me'])
      send(line);
    expect(send('SELECT 1')).toBe('+QUEUED');
    expect(send('EXEC')).toMatch(
      /^\*6\r\n\+PONG\r\n\$-1\r\n%7\r\n.*\r\n_\r\n\+OK\r\n-ERR DB index is out of range$/s,
    );
    send('SELECT 0');
    expect(send('GET a')).toBe('_');
    expect(send('CLIENT GETNAME')).toBe('$2\r\nme');
    // A transaction without reads or writes needs no log entry.
    send('MULTI');
    send('HELLO 2');
    send('ECHO x');
    expect(send('EXEC')).toMatch(/^\*2\r\n\*14\r\n.*\$1\r\nx$/s);
    expect(send('GET a')).toBe('$-1');
  });

  it('can be pipelined together with later commands', () => {
    const { testClient } = clients().client();
    const requests = 'WATCH a\r\nMULTI\r\nHELLO 3\r\nINCR a\r\nEXEC\r\nGET b\r\nQUIT\r\n';
    expect(testClient.sendRaw(requests)).toMatch(
      /^\+OK\r\n\+OK\r\n\+QUEUED\r\n\+QUEUED\r\n\*2\r\n%7\r\n.*:1\r\n_\r\n\+OK\r\n$/s,
    );
  });

  it('honours CLIENT REPLY, but replies in full if that is inside the transaction', () => {
    const { testClient } = clients().client();
    expect(testClient.sendRaw('CLIENT REPLY SKIP\r\nMULTI\r\nINCR a\r\nEXEC\r\n')).toBe(
      '+QUEUED\r\n*1\r\n:1\r\n',
    );
    const inside = 'MULTI\r\nCLIENT REPLY OFF\r\nINCR a\r\nEXEC\r\nPING\r\nCLIENT REPLY ON\r\n';
    expect(testClient.sendRaw(inside)).toBe(
      '+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:2\r\n+OK\r\n',
    );
  });

  it('that exceeds the command size limit is aborted', () => {
    const { send } = clients({ limits: { commandBytesMax: 1000 } }).client();
    send('MULTI');
    expect(send(`SET a ${'x'.repeat(600)}`)).toBe('+QUEUED');
    expect(send(`SET b ${'x'.repeat(600)}`)).toMatch(/^-ERR the transaction takes more than 1000/);
    expect(send('CLIENT LIST')).toBe('+QUEUED');
    expect(send('EXEC')).toBe(aborted);
    send('MULTI');
    for (let n = 0; n < 10; n++) send('PING');
    expect(send('EXEC')).toBe(aborted);
  });

  it('limits its reply to one message, and still runs the commands whose replies fit', slow, () => {
    const { send } = clients().client();
    send(`SET a ${'x'.repeat(4_000_000)}`);
    send('MULTI');
    for (const line of ['GET a', 'GET a', 'GET a', 'GET a', 'GETDEL a', 'SET b 1']) send(line);
    const reply = send('EXEC');
    expect(reply.split('$4000000').length - 1).toBe(3);
    expect(reply.split('-ERR the replies of a transaction exceed').length - 1).toBe(2);
    expect(reply.length).toBeLessThan(16 * 1024 * 1024);
    expect(send('EXISTS a b')).toBe(':2');
  });
});

describe('a watched key', () => {
  it.each([
    ['SET a 1'],
    ['APPEND a 1'],
    ['DEL a'],
    ['EXPIRE a 100'],
    ['FLUSHALL'],
    ['RENAME a b'],
    ['COPY z a REPLACE'],
  ])('that %s changed makes EXEC fail', (change) => {
    const { client } = clients();
    const [{ send }, other] = [client(), client()];
    send('MSET a 0 z 0');
    expect(send('WATCH z a')).toBe('+OK');
    other.send(change);
    send('MULTI');
    send('SET done 1');
    expect(send('EXEC')).toBe('*-1');
    expect(send('EXISTS done')).toBe(':0');
    send('MULTI');
    send('SET done 1');
    expect(send('EXEC'), 'no longer watched').toBe('*1\r\n+OK');
  });

  /** Watches `a`, which has a value, and `m`, which is missing. Returns whether EXEC then runs. */
  function commitsAfter(changes: string): boolean {
    const { port, client } = clients();
    const [{ send }, other] = [client(), client()];
    send('MSET a 0 z 0');
    send(changes.includes('FLUSH') ? 'WATCH m' : 'WATCH a m');
    for (const change of changes.split('; ')) other.send(change);
    port.nowMs += 1_000;
    send('MULTI');
    return send('EXEC') === '*0';
  }

  it.each([
    'SET m 1; DEL m',
    'INCR m; GETDEL m',
    'SET m 1 PX 10',
    'SET m 1; RENAME m x',
    'RENAME z m; RENAME m z',
    'COPY z m; EXPIRE m 0',
    'MSET m 1 x 1; FLUSHALL',
    'MULTI; SET m 1; DEL m; EXEC',
  ])('that was missing and is missing again makes EXEC fail: %s', (changes) => {
    expect(commitsAfter(changes)).toBe(false);
  });

  it.each([
    'RENAME a a',
    'MULTI; RENAME a a; EXEC',
    'RENAMENX a a; RENAMENX z a; RENAME m m; COPY z a',
    'SET a 1 NX; SET m 1 XX; MSETNX a 1 m 1',
    'PERSIST a; GETEX a PERSIST; EXPIRE a 100 XX; EXPIRE m 100',
    'DEL m; GETDEL m; SET x 1; DEL x',
    'FLUSHALL',
  ])('is not changed by %s', (changes) => {
    expect(commitsAfter(changes)).toBe(true);
  });

  it('that is unchanged lets EXEC run, even if other keys changed', () => {
    const { client } = clients();
    const [{ send }, other] = [client(), client()];
    send('SET a 0');
    send('WATCH a nosuch');
    other.send('SET b 1');
    other.send('GET a');
    other.send('DEL nosuch');
    send('MULTI');
    send('INCR a');
    expect(send('EXEC')).toBe('*1\r\n:1');
  });

  it("also sees the client's own writes, and is released by UNWATCH, DISCARD and EXEC", () => {
    const { send } = clients().client();
    const tryExec = () => {
      send('MULTI');
      send('PING');
      return send('EXEC');
    };
    send('WATCH a');
    send('SET a 1');
    expect(tryExec()).toBe('*-1');
    expect(tryExec()).toBe('*1\r\n+PONG');
    for (const end of ['UNWATCH', 'RESET']) {
      send('WATCH a');
      send('INCR a');
      send(end);
      expect(tryExec(), end).toBe('*1\r\n+PONG');
    }
    send('WATCH a');
    send('INCR a');
    send('MULTI');
    send('DISCARD');
    expect(tryExec()).toBe('*1\r\n+PONG');
  });

  it('counts as changed if it expires, but not if it had expired before WATCH', () => {
    const { port, client } = clients();
    const { send } = client();
    send('SET a 1 PX 100');
    send('WATCH a');
    port.nowMs += 100;
    send('MULTI');
    send('SET b 1');
    expect(send('EXEC')).toBe('*-1');
    send('SET a 1 PX 100');
    port.nowMs += 100;
    send('WATCH a');
    send('MULTI');
    send('SET b 1');
    expect(send('EXEC')).toBe('*1\r\n+OK');
  });

  it('is counted by CLIENT INFO', () => {
    const { send } = clients().client();
    send('WATCH a b a');
    expect(send('CLIENT INFO')).toContain(' multi=-1 watch=2 ');
    send('MULTI');
    send('CLIENT INFO');
    expect(send('EXEC')).toContain(' multi=-1 watch=0 ');
  });

  it('beyond the size limit is rejected, and makes EXEC fail', () => {
    const { send } = clients({ limits: { commandBytesMax: 1000 } }).client();
    expect(send(`WATCH ${'x'.repeat(600)}`)).toBe('+OK');
    expect(send('WATCH a')).toBe('-ERR too many keys are watched: UNWATCH, and begin again');
    send('MULTI');
    send('SET b 1');
    expect(send('EXEC')).toBe('*-1');
  });

  it('whose version could not be read counts as changed', () => {
    const local = localPort();
    let isDown = true;
    const { connect } = testFrontEnd({
      ...local,
      query: (query, done) =>
        isDown ? done({ type: 'notDone', reason: 'a test' }) : local.query(query, done),
    });
    const testClient = connect();
    expect(testClient.sendRaw('WATCH a\r\nMULTI\r\nSET b 1\r\nEXEC\r\n')).toMatch(
      /^-CLUSTERDOWN .*\r\n\+OK\r\n\+QUEUED\r\n\*-1\r\n$/,
    );
    isDown = false;
    expect(testClient.sendRaw('WATCH a\r\nMULTI\r\nSET b 1\r\nEXEC\r\n')).toMatch(
      /\*1\r\n\+OK\r\n$/,
    );
  });
});

describe('a transaction without a leader', () => {
  it('can be started and discarded, and EXEC reports that it was not executed', () => {
    const local = localPort();
    const { connect } = testFrontEnd({
      ...local,
      execute: (_command, done) => done({ type: 'notDone', reason: 'a test' }),
    });
    const testClient = connect();
    expect(testClient.sendRaw('MULTI\r\nSET a 1\r\nDISCARD\r\n')).toBe('+OK\r\n+QUEUED\r\n+OK\r\n');
    const replies = testClient.sendRaw('MULTI\r\nPING\r\nSET a 1\r\nEXEC\r\nEXEC\r\nPING\r\n');
    expect(replies).toMatch(/QUEUED\r\n-CLUSTERDOWN .*\r\n-ERR EXEC without MULTI\r\n\+PONG\r\n$/);
  });
});

it('refuses to watch more than 50,000 keys, and then fails EXEC', () => {
  const { send } = clients().client();
  const keys = Array.from({ length: 50_000 }, (_, index) => index);
  expect(send('WATCH a')).toBe('+OK');
  expect(send(`WATCH ${keys.join(' ')}`)).toMatch(/^-ERR too many keys are watched/u);
  expect([send('MULTI'), send('EXEC')]).toEqual(['+OK', '*-1']);
});
